using System.Buffers;
using System.Text.Json;
using FedActors.Analyses.Tables;
using FedActors.Protocol.Identity;

namespace FedActors.Data.Programs;

/// <summary>One patient, as a script gets her in a job with noise for patients.</summary>
/// <param name="Rows">Her rows of the folder's table; at least one.</param>
internal sealed record SinglePatient(PatientFolder Folder, int[] Rows)
{
    public bool HasFiles => Folder.HasFiles;

    /// <param name="records">The folder's training patients, or its held-out ones.</param>
    public static SinglePatient[] List(PatientFolder folder, Records records)
    {
        var patients = records.Patients.Zip(records.Rows).GroupBy(row => row.First, row => row.Second);
        return [.. patients.Select(rows => new SinglePatient(folder, [.. rows]))];
    }

    /// <summary>Identifies her in every view of a snapshot, also among patients with equal values. Her place among
    /// the job's patients would change when another patient's file is lost.</summary>
    public string ComputeKey() => $"{Rows[0]}-{Digest.Of(EncodeRows(isHeldOut: false).Span)}";

    /// <summary>Her rows as a JSON list of objects. Names and texts are those of <c>patients.csv</c>.</summary>
    public ReadOnlyMemory<byte> EncodeRows(bool isHeldOut)
    {
        var columns = Folder.Columns;
        var buffer = new ArrayBufferWriter<byte>(32 * (columns.Length + 8));
        using var json = new Utf8JsonWriter(buffer);
        json.WriteStartArray();
        foreach (var row in Rows)
        {
            json.WriteStartObject();
            foreach (var column in columns)
                json.WriteString(column.Name, column.Write(row));
            json.WriteString(PatientRoles.HeldOut, isHeldOut ? "1" : "0");
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.Flush();
        return buffer.WrittenMemory;
    }

    /// <summary>Puts her files into a folder, under their relative names.</summary>
    public void LinkFiles(string folder, OpenArchives archives) => Folder.LinkFiles(Rows, folder, archives);
}
