using FedActors.Core.Privacy.Ledgers;

namespace FedActors.Hospital.Records;

/// <summary>The contents of a privacy ledger file.</summary>
/// <param name="Ledger">The ledger after the last valid record. Null if not even the first record is valid.</param>
/// <param name="Damage">The damage to the next record, or null.</param>
/// <param name="WholeBytes">Number of bytes up to the end of the last valid record.</param>
public sealed record LedgerContents(PrivacyLedger? Ledger, PrivacyRefusal? Damage, long WholeBytes)
{
    private const int BufferBytes = 1 << 18;                                    // longer than any record

    /// <summary>
    /// Reads a ledger, even while another process writes to it. A half-written last record looks like damage.
    /// </summary>
    /// <param name="visit">Gets each valid record.</param>
    public static LedgerContents Of(string path, Action<LedgerRecord>? visit = null)
    {
        try
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, bufferSize: 0);
            return Of(file, visit: visit);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return new LedgerContents(null, PrivacyLedgerFile.RefusalOf(e), 0);
        }
    }

    /// <summary>The number of the last record that is still whole, also after the damage. -1 if there is none.
    /// </summary>
    /// <param name="path">The file of this reading.</param>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public long LastRecordIn(string path)
    {
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        var rest = new byte[Math.Max(0, file.Length - WholeBytes)];
        var last = Ledger?.Head.Sequence ?? -1;
        file.Position = WholeBytes;
        file.ReadExactly(rest);
        for (var index = 0; index < rest.Length;)
        {
            (last, index) =
                LedgerCodec.Read(rest.AsSpan(index), out var record, out var length) == LedgerCodec.Reading.Whole
                ? (Math.Max(last, record!.Sequence), index + length)
                : (last, index + 1);
        }
        return last;
    }

    /// <summary>Reads from the beginning and checks the hash and position of every record.</summary>
    /// <param name="until">Stops after this record.</param>
    /// <param name="visit">Gets each valid record.</param>
    public static LedgerContents Of(Stream stream, long until = long.MaxValue, Action<LedgerRecord>? visit = null)
    {
        stream.Position = 0;
        var buffer = new byte[BufferBytes];
        var start = 0;
        var end = 0;
        var position = 0L;
        var isAtEnd = false;
        PrivacyLedger? ledger = null;
        Fill();
        if (LedgerCodec.ReadVersion(buffer.AsSpan(0, end)) is { } version and not LedgerCodec.Version)
            return new LedgerContents(null, new PrivacyRefusal.LedgerOfAnotherVersion(version), 0);
        if (!buffer.AsSpan(0, end).StartsWith(LedgerCodec.Preamble))
            return Damaged(0, "the file does not start like a ledger.");
        Take(LedgerCodec.Preamble.Length);
        while (ledger is null || ledger.Head.Sequence < until)
        {
            var reading = LedgerCodec.Read(buffer.AsSpan(start, end - start), out var record, out var length);
            if (reading == LedgerCodec.Reading.CutOff && !isAtEnd)
            {
                Fill();
                continue;
            }
            if (start == end && ledger is not null)
                break;
            var next = (ledger?.Head.Sequence ?? -1) + 1;
            if (reading != LedgerCodec.Reading.Whole)
                return Damaged(next, reading == LedgerCodec.Reading.CutOff
                    ? "the file ends in the middle of the record."
                    : "the record was changed.");
            try
            {
                ledger = ledger is null ? PrivacyLedger.From(record!) : ledger.Apply(record!);
            }
            catch (InvalidOperationException e)
            {
                return Damaged(next, e.Message);
            }
            visit?.Invoke(record!);
            Take(length);
        }
        return new LedgerContents(ledger, null, position);

        LedgerContents Damaged(long record, string reason) =>
            new(ledger, new PrivacyRefusal.LedgerDamaged(record, reason), position);

        void Take(int length)
        {
            start += length;
            position += length;
        }

        void Fill()
        {
            buffer.AsSpan(start, end - start).CopyTo(buffer);
            end = end - start;
            start = 0;
            var read = stream.ReadAtLeast(buffer.AsSpan(end), buffer.Length - end, throwOnEndOfStream: false);
            (end, isAtEnd) = (end + read, end + read < buffer.Length);
        }
    }
}
