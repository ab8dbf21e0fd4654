using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using FedActors.Protocol.Randomness;

namespace FedActors.Tables.Patients;

/// <summary>Hashes that order patients and rows, whatever their order in the file.</summary>
internal static class RowHashes
{
    // The order of patients is no secret. For more rows than this, SHA-256 would take a noticeable time.
    private const int MaxWithSha256 = 100_000;

    /// <summary>For each of these rows, a hash of its patient's id.</summary>
    public static ulong[] OfPatients(Column ids, int[] rows)
    {
        if (rows.Length > MaxWithSha256)
            return Array.ConvertAll(rows, row => QuickKeyOf(ids.Text(row)!));
        return Array.ConvertAll(OfWords([.. rows.Select(row => ids.Text(row)!)]), key => (ulong)key);
    }

    // Gives equal rows different hashes, because they are different patients. The hash decides whether a row trains or
    // tests, and the hash includes the target. With equal hashes, an outcome could be missing from the training set or
    // from the test set. Adding a patient moves no other patient between the sets. Returns the number of rows that
    // equal an earlier row of the same group.
    public static int TellApart(UInt128[] keys, Func<int, int> groupAt)
    {
        using var hash = NewHash();
        var latest = new Dictionary<int, (UInt128 OfValues, UInt128 Given)>();
        var copies = 0;
        // In this order, equal rows follow each other.
        foreach (var row in CountingSort.OrderOf(keys))
        {
            var ofValues = keys[row];
            ref var last = ref CollectionsMarshal.GetValueRefOrAddDefault(latest, groupAt(row), out var isKnown);
            if (isKnown && last.OfValues == ofValues)
            {
                keys[row] = KeyOf(MemoryMarshal.AsBytes(new Span<UInt128>(ref last.Given)), hash);
                copies++;
            }
            last = (ofValues, keys[row]);
        }
        return copies;
    }

    /// <summary>For each row, a hash of its values.</summary>
    public static UInt128[] OfRows(Table table)
    {
        var columns = table.Columns.Where(column => !PatientRoles.IsRole(column.Name))
            .OrderBy(column => column.Name, StringComparer.Ordinal)
            .Select(column => (Column: column, Words: OfWords(column.DistinctValues))).ToArray();
        var keys = new UInt128[table.Rows];
        Parallel.For(0, keys.Length, () => (Hash: NewHash(), Values: new long[columns.Length]), (row, _, own) =>
        {
            for (var k = 0; k < columns.Length; k++)
            {
                var (column, words) = columns[k];
                if (column.IsText)
                    own.Values[k] = column.Code(row) < 0 ? 0 : words[column.Code(row)];
                else
                    own.Values[k] = BitConverter.DoubleToInt64Bits(column.Number(row) + 0.0);       // -0 is 0
            }
            keys[row] = KeyOf(MemoryMarshal.AsBytes(own.Values.AsSpan()), own.Hash);
            return own;
        }, own => own.Hash.Dispose());
        return keys;
    }

    // Threads that share the static hash functions wait for one another.
    private static IncrementalHash NewHash() => IncrementalHash.CreateHash(HashAlgorithmName.SHA256);

    private static UInt128 KeyOf(ReadOnlySpan<byte> bytes, IncrementalHash hash)
    {
        Span<byte> key = stackalloc byte[SHA256.HashSizeInBytes];
        hash.AppendData(bytes);
        hash.GetHashAndReset(key);
        return BinaryPrimitives.ReadUInt128LittleEndian(key);
    }

    // FNV-1a (Fowler, Noll, Vo), and one step of SplitMix64, so that similar ids lie far apart.
    private static ulong QuickKeyOf(string id)
    {
        var key = 0xcbf29ce484222325;
        foreach (var letter in id)
            key = unchecked((key ^ letter) * 0x100000001b3);
        return new SplitMix64(key).NextUInt64();
    }

    public static long[] OfWords(ImmutableArray<string> words)
    {
        var keys = new long[words.Length];
        Parallel.For(0, keys.Length, NewHash, (k, _, hash) =>
        {
            keys[k] = unchecked((long)KeyOf(Encoding.UTF8.GetBytes(words[k]), hash));
            return hash;
        }, hash => hash.Dispose());
        return keys;
    }
}
