using System.Security.Cryptography;
using FedActors.Actors.Storage;
using FedActors.Core.Faults;
using FedActors.Core.Hospital;
using FedActors.Core.Identity;

namespace FedActors.Actors.Site;

//  Release record
//      releases.jsonl holds the lines, each linked to the one before (ReleaseLine). releases.head says where they end,
//      so a cut-off end is found. A writer reads only the head and the last line's link.
//  Writers:  the node's trainers and the officer's command line. Each locks the head's file for one entry.
//  Order:    write the line, flush it, write the head. After a crash, lines may follow the head. Whole ones count. A
//            torn last line does not count, and the next writer removes it: its vector has not left.
//  Limit:    whoever can write the folder can write both files anew. Only a link that is kept elsewhere reveals that.
//            A signature would not help, because the node's key is on the same machine. See docs/results.md.

/// <summary>The release record in a hospital's data folder. Any number of threads and processes may use it at once.
/// </summary>
/// <param name="folder">The node's data folder.</param>
public sealed class ReleaseFile(string folder, TimeProvider clock) : IReleaseRecord
{
    private const int SaltDigits = 32;
    private const int BufferBytes = 1 << 16;

    // The threads of one process queue here, so only another process makes a writer wait for the file's lock.
    private readonly Lock _gate = new();

    /// <summary>The file of the lines.</summary>
    public string LinesPath { get; } = Path.Combine(folder, "releases.jsonl");

    /// <summary>The file of the <see cref="ReleaseHead"/>.</summary>
    public string HeadPath { get; } = Path.Combine(folder, "releases.head");

    /// <summary>Writes a line. Tests make it fail.</summary>
    internal Action<Stream, byte[]> WriteLine { get; init; } = (lines, bytes) => lines.Write(bytes);

    /// <inheritdoc/>
    /// <remarks>Begins a record if the folder has none.</remarks>
    public void Check() => Write(entry: null);

    /// <inheritdoc/>
    public Digest Append(ReleaseEntry entry) => Write(entry).Link;

    /// <summary>Records that a snapshot is deleted. Call this before the deletion.</summary>
    /// <param name="officer">Empty if the node deletes the snapshot by itself.</param>
    /// <exception cref="FaultException">FA-8200, FA-8201: the entry was not written.</exception>
    public void RecordDeletion(string study, Digest snapshot, string reason, string officer) =>
        Append(ReleaseEntry.DescribeDeletion(study, snapshot, reason, officer));

    /// <summary>Checks all lines, and passes on each sound one in order. Writers go on meanwhile.</summary>
    /// <exception cref="FaultException">FA-8201: the record was changed. FA-8200: it cannot be read.</exception>
    public ReleaseHead Verify(Action<ReleaseLine> visit)
    {
        try
        {
            if (!File.Exists(HeadPath))
                return HasLines() || HasNodeRun() ? throw Damaged("The file releases.head is missing.") : default;
            ReleaseHead stored;
            using (var headFile = LockHead(FileAccess.Read))
                stored = ReadHead(headFile) ?? default;
            using var lines = File.Exists(LinesPath) ? OpenLines(FileAccess.Read) : Stream.Null;
            return Follow(lines, from: default, stored, visit);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unavailable("read", e);
        }
    }

    /// <summary>Checks the record, and copies it into another folder. Writers go on meanwhile.</summary>
    /// <inheritdoc cref="Verify" path="/exception"/>
    /// <exception cref="IOException">The copy cannot be written.</exception>
    internal void CopyTo(ReleaseFile copy)
    {
        var head = Verify(_ => { });
        if (head == default)
            return;
        PrivateFile.WriteAllBytes(copy.HeadPath, head.Write(), isFlushed: false);
        using var lines = OpenLines(FileAccess.Read);
        using var copiedLines = PrivateFile.Create(copy.LinesPath);
        lines.CopyTo(copiedLines);
        copiedLines.SetLength(head.Bytes);
    }

    private ReleaseHead Write(ReleaseEntry? entry)
    {
        try
        {
            lock (_gate)
            {
                if (!File.Exists(HeadPath))
                    CreateHead();
                using var headFile = LockHead(FileAccess.ReadWrite);
                var stored = ReadHead(headFile) ?? Begin(headFile);
                if (!File.Exists(LinesPath))
                    throw Damaged("The file releases.jsonl is missing.");
                using var lines = OpenLines(FileAccess.ReadWrite);
                var head = FindEnd(lines, stored);
                if (entry is null)
                    return head;
                head = AddLine(lines, head, entry);
                WriteHead(headFile, head);
                return head;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unavailable("written", e);
        }
    }

    private void CreateHead()
    {
        if (HasLines() && !File.Exists(HeadPath))
            throw Damaged("The file releases.head is missing.");
        PrivateFile.MakeFolder(folder);
        try
        {
            PrivateFile.Create(HeadPath).Dispose();
        }
        catch (IOException) when (File.Exists(HeadPath))
        {
            // Another process was faster.
        }
    }

    // Both files are durable before the first line. So no crash leaves lines without a head.
    private ReleaseHead Begin(FileStream headFile)
    {
        PrivateFile.Make(LinesPath);
        FolderFlush.Of(LinesPath);
        WriteHead(headFile, default);
        headFile.Flush(flushToDisk: true);
        return default;
    }

    // Null if the record has not begun.
    private ReleaseHead? ReadHead(FileStream headFile)
    {
        if (headFile.Length == 0 && !HasLines())
            return null;
        using var reader = new StreamReader(headFile, leaveOpen: true);
        return ReleaseHead.Read(reader.ReadToEnd()) ?? throw Damaged("The file releases.head was changed.");
    }

    private static void WriteHead(FileStream headFile, ReleaseHead head)
    {
        headFile.Position = 0;
        headFile.Write(head.Write());
    }

    private ReleaseHead FindEnd(Stream lines, ReleaseHead stored)
    {
        if (stored != default && !EndsLineAt(lines, stored))
            throw Damaged($"The record does not have entry {stored.Entries} where its head says.");
        return Follow(lines, from: stored, stored, visit: _ => { });
    }

    private static bool EndsLineAt(Stream lines, ReleaseHead head)
    {
        if (head.Bytes < ReleaseLine.EndBytes || head.Bytes > lines.Length)
            return false;
        var end = new byte[ReleaseLine.EndBytes];
        lines.Position = head.Bytes - end.Length;
        lines.ReadExactly(end);
        return end.AsSpan().SequenceEqual(ReleaseLine.WriteEnd(head.Link));
    }

    // Reads the lines after a head. They must pass the stored head.
    private ReleaseHead Follow(Stream lines, ReleaseHead from, ReleaseHead stored, Action<ReleaseLine> visit)
    {
        var head = from;
        var length = lines.Length;
        lines.Position = from.Bytes;
        foreach (var bytes in SplitLines(lines, length - from.Bytes))
        {
            var line = ReleaseLine.Read(bytes, head.Link);
            var end = head.Bytes + bytes.Length;
            if (line is null && head.Entries >= stored.Entries && end == length)
                break;
            if (line is null || line.Number != head.Entries + 1)
                throw Damaged($"Entry {head.Entries + 1} was changed, removed or moved.");
            head = new ReleaseHead(line.Number, end, line.Link);
            if (head.Entries == stored.Entries && head != stored)
                throw Damaged($"Entry {head.Entries} is not the entry that the head names.");
            visit(line);
        }
        if (head.Entries < stored.Entries)
            throw Damaged($"The record ends after entry {head.Entries}, but it had {stored.Entries} entries.");
        return head;
    }

    // Each line keeps its line break. The last one may have none.
    private static IEnumerable<byte[]> SplitLines(Stream lines, long length)
    {
        var buffer = new byte[Math.Min(BufferBytes, length)];
        var line = new List<byte>();
        while (length > 0 && lines.Read(buffer, 0, (int)Math.Min(buffer.Length, length)) is > 0 and var read)
        {
            length -= read;
            var start = 0;
            while (Array.IndexOf(buffer, (byte)'\n', start, read - start) is >= 0 and var end)
            {
                yield return [.. line, .. buffer.AsSpan(start..(end + 1))];
                line.Clear();
                start = end + 1;
            }
            line.AddRange(buffer.AsSpan(start..read));
        }
        if (line.Count > 0)
            yield return [.. line];
    }

    private ReleaseHead AddLine(FileStream lines, ReleaseHead head, ReleaseEntry entry)
    {
        var salt = RandomNumberGenerator.GetHexString(SaltDigits, lowercase: true);
        var line = new ReleaseLine(head.Entries + 1, clock.GetUtcNow(), entry, salt);
        var bytes = line.Write(head.Link, out var link);
        if (lines.Length > head.Bytes)
            lines.SetLength(head.Bytes);
        lines.Position = head.Bytes;
        WriteLine(lines, bytes);
        lines.Flush(flushToDisk: true);
        return new ReleaseHead(line.Number, head.Bytes + bytes.Length, link);
    }

    private FileStream OpenLines(FileAccess access) =>
        new(LinesPath, FileMode.Open, access, FileShare.ReadWrite, bufferSize: 0);

    // The system frees the lock when its process ends, also after kill -9.
    private FileStream LockHead(FileAccess access) =>
        FolderLock.WaitToOpen(() => new FileStream(HeadPath, FileMode.Open, access, FileShare.None, bufferSize: 0));

    private bool HasLines() => new FileInfo(LinesPath) is { Exists: true, Length: > 0 };

    // A node begins its record at each start.
    private bool HasNodeRun() => File.Exists(Path.Combine(folder, "state.db"));

    private FaultException Damaged(string what) => new(ExitCode.VerificationFailed, new Fault(
        FaultNumber.ReleaseRecordDamaged, $"The release record is damaged. {what}", LinesPath,
        "Tell the data officer, and compare the record with a backup. To begin a new record, move releases.jsonl and "
            + "releases.head to an archive. The node needs no restart."));

    private FaultException Unavailable(string verb, Exception cause) => new(ExitCode.Failed, new Fault(
        FaultNumber.ReleaseNotRecorded, $"The release record cannot be {verb}: {cause.Message.TrimEnd('.')}.",
        LinesPath, "Free some disk space, and check that this user may use the node's data folder."));
}
