using System.Buffers;
using System.Text.Json;
using FedActors.Protocol.Identity;
using FedActors.Tables.Patients;

namespace FedActors.Data.Programs;

/// <summary>One patient, as a script gets her in a job with noise for patients.</summary>
/// <param name="rows">Her rows of the folder's table; at least one.</param>
internal sealed class SinglePatient(PatientFolder folder, int[] rows)
{
    public int Rows => rows.Length;

    public bool HasFiles => folder.HasFiles;

    // Writing the numbers of a wide table takes longer than a small model's gradient. So all rounds share the text.
    private byte[] TrainingRows => field ??= Encode(heldOut: "0");

    /// <param name="records">The folder's training patients, or its held-out ones.</param>
    public static SinglePatient[] List(PatientFolder folder, Records records)
    {
        var patients = records.Patients.Zip(records.Rows).GroupBy(row => row.First, row => row.Second);
        return [.. patients.Select(rows => new SinglePatient(folder, [.. rows]))];
    }

    /// <summary>Identifies her in every view of a snapshot, also among patients with equal values. Her place among
    /// the job's patients would change when another patient's file is lost.</summary>
    public string ComputeKey() => $"{rows[0]}-{Digest.Of(TrainingRows)}";

    /// <summary>Her rows as a JSON list of objects. Names and texts are those of <c>patients.csv</c>.</summary>
    public ReadOnlyMemory<byte> EncodeRows(bool isHeldOut) => isHeldOut ? Encode(heldOut: "1") : TrainingRows;

    /// <summary>Puts her files into a folder, under their relative names.</summary>
    public void LinkFiles(string target, OpenArchives archives) => folder.LinkFiles(rows, target, archives);

    private byte[] Encode(string heldOut)
    {
        var columns = folder.Columns;
        var buffer = new ArrayBufferWriter<byte>(32 * (columns.Length + 8));
        using var json = new Utf8JsonWriter(buffer);
        json.WriteStartArray();
        foreach (var row in rows)
        {
            json.WriteStartObject();
            foreach (var column in columns)
                json.WriteString(column.Name, column.Write(row));
            json.WriteString(PatientRoles.HeldOut, heldOut);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.Flush();
        return buffer.WrittenSpan.ToArray();
    }
}
