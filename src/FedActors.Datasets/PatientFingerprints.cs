using System.Text;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Randomness;
using FedActors.Tables.Patients;

namespace FedActors.Datasets;

/// <summary>
/// Tells by how many patients two snapshots differ, even after one is deleted. Two results without noise reveal the
/// patients that are in only one of them. Each patient has a keyed hash, and 16 bits that change with the patient's
/// values.
/// </summary>
public sealed class PatientFingerprints(IReadOnlyDictionary<ulong, ushort> marks)
{
    private readonly IReadOnlyDictionary<ulong, ushort> _marks = marks;

    /// <summary>The patients that are in this snapshot, but not in the other.</summary>
    public int CountMissingIn(PatientFingerprints other) =>
        _marks.Keys.Count(patient => !other._marks.ContainsKey(patient));

    /// <summary>The patients that are in both snapshots, with different values.</summary>
    public int CountChanged(PatientFingerprints other) =>
        _marks.Count(own => other._marks.TryGetValue(own.Key, out var mark) && mark != own.Value);

    internal static PatientFingerprints Compute(PatientRecords all)
    {
        var patientHashes = all.Table.PatientHashes!.Value;
        var rows = (ulong[])patientHashes.Clone();
        foreach (var column in all.Table.Columns.OrderBy(column => column.Name, StringComparer.Ordinal))
        {
            var words = column.DistinctValues.Select(HashWord).ToArray();
            for (var row = 0; row < rows.Length; row++)
            {
                var value = column.IsText
                    ? words.ElementAtOrDefault(column.Code(row))
                    : BitConverter.DoubleToUInt64Bits(column.Number(row));
                rows[row] = new SplitMix64(rows[row] ^ value).NextUInt64();
            }
        }
        var marks = new Dictionary<ulong, ushort>();
        for (var row = 0; row < rows.Length; row++)
            marks[patientHashes[row]] = unchecked((ushort)(marks.GetValueOrDefault(patientHashes[row]) + rows[row]));
        return new PatientFingerprints(marks);
    }

    internal static PatientFingerprints Read(BinaryReader reader) => new(Enumerable.Range(0, reader.ReadInt32())
        .ToDictionary(_ => reader.ReadUInt64(), _ => reader.ReadUInt16()));

    internal void Write(BinaryWriter writer)
    {
        writer.Write(_marks.Count);
        foreach (var (patient, mark) in _marks)
        {
            writer.Write(patient);
            writer.Write(mark);
        }
    }

    private static ulong HashWord(string word) =>
        BitConverter.ToUInt64(Digest.Of(Encoding.UTF8.GetBytes(word)).ToBytes());
}
