using System.Security.Cryptography;
using System.Text.Json;
using FedActors.Files;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Cryptography;

namespace FedActors.Hospital.Records;

//  Append-only file
//      NAME.jsonl holds the lines, each linked to the one before (ChainedEntry). NAME.head says where they end, so a
//      cut-off end is found. A writer reads only the head and the last line's link.
//  Writers:  any number of threads and processes. Each locks the head's file for one entry.
//  Order:    write the line, flush it, write the head. After a crash, lines may follow the head. Whole ones count. A
//            torn last line does not count, and the next writer removes it: nobody has acted on it.
//  Limit:    whoever can write the folder can write both files anew. Only a link that is kept elsewhere reveals that.
//            A signature would not help, because the node's key is on the same machine. See docs/research/results.md.

/// <summary>
/// An append-only, tamper-evident file of entries. Every method throws <see cref="InvalidDataException"/> if the file
/// has been altered, and <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/> if it cannot be
/// accessed.
/// </summary>
/// <param name="name">The name of both files, without an extension.</param>
/// <param name="json">Must write an entry on one line.</param>
internal sealed class AppendOnlyFile<T>(string folder, string name, JsonSerializerOptions json)
{
    private const int SaltDigits = 32;
    private const int BufferBytes = 1 << 16;

    // The threads of one process queue here, so only another process makes a writer wait for the file's lock.
    private readonly Lock _gate = new();
    private CheckedLines? _checked;

    /// <summary>The file of the lines.</summary>
    public string LinesPath { get; } = Path.Combine(folder, $"{name}.jsonl");

    /// <summary>The file of the <see cref="FileHead"/>.</summary>
    public string HeadPath { get; } = Path.Combine(folder, $"{name}.head");

    /// <summary>Writes a line. Tests make it fail.</summary>
    public Action<Stream, byte[]> WriteLine { get; set; } = (lines, bytes) => lines.Write(bytes);

    /// <summary>The length of the lines' file; 0 if it is missing. Costs one system call, and takes no lock.</summary>
    public long GetLength() => new FileInfo(LinesPath) is { Exists: true } file ? file.Length : 0;

    /// <summary>Checks that an entry can be added. Begins the file if it is missing.</summary>
    public FileHead RequireWritable() => WriteUnderLock((_, head) => head);

    /// <summary>Adds an entry durably.</summary>
    public FileHead Append(DateTimeOffset time, T entry) =>
        WriteUnderLock((lines, head) => AddLine(lines, head, time, entry));

    /// <summary>Checks the lines after a head, and passes on each sound one in order. Writers go on meanwhile.
    /// </summary>
    /// <param name="after">The default value stands for the beginning.</param>
    public FileHead Read(FileHead after, Action<ChainedEntry<T>> visit)
    {
        var storedHead = ReadStoredHead();
        using var lines = File.Exists(LinesPath) ? OpenLines(FileAccess.Read) : Stream.Null;
        return ReadAndVerifyLines(lines, after, storedHead, visit);
    }

    /// <summary>Whether a reader may continue after a head, because the file still begins with the bytes that gave it.
    /// Checks every byte again, but parses no entry. It throws nothing: a new reader finds the cause.</summary>
    public bool IsUnchangedUpTo(FileHead head)
    {
        try
        {
            var storedHead = ReadStoredHead();
            using var lines = OpenLines(FileAccess.Read);
            return BeginsWith(lines, head) && (storedHead == head || storedHead.Entries > head.Entries);
        }
        catch (Exception e) when (e is InvalidDataException or IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>Returns when each line that a reader has seen so far is flushed.</summary>
    public void WaitForWriter()
    {
        if (File.Exists(HeadPath))
            LockHead(FileAccess.Read).Dispose();
    }

    /// <summary>Copies the lines up to a head into a file that has not begun. Writers go on meanwhile.</summary>
    public void CopyTo(AppendOnlyFile<T> copy, FileHead head)
    {
        if (head == default)
            return;
        PrivateFile.WriteAllBytes(copy.HeadPath, head.Write(), isFlushed: false);
        using var lines = OpenLines(FileAccess.Read);
        using var copiedLines = PrivateFile.Create(copy.LinesPath);
        lines.CopyTo(copiedLines);
        copiedLines.SetLength(head.Bytes);
    }

    private FileHead WriteUnderLock(Func<FileStream, FileHead, FileHead> extend)
    {
        lock (_gate)
        {
            if (!File.Exists(HeadPath))
                CreateHead();
            using var headFile = LockHead(FileAccess.ReadWrite);
            var storedHead = ReadHead(headFile) ?? Initialize(headFile);
            if (!File.Exists(LinesPath))
                throw new InvalidDataException($"The file {name}.jsonl is missing.");
            using var lines = OpenLines(FileAccess.ReadWrite);
            var end = ReadAndVerifyLines(lines, from: storedHead, storedHead, visit: _ => { });
            var head = extend(lines, end);
            if (head != end)
                WriteHead(headFile, head);
            return head;
        }
    }

    private FileHead ReadStoredHead()
    {
        RequireHead();
        if (!File.Exists(HeadPath))
            return default;
        using var headFile = LockHead(FileAccess.Read);
        return ReadHead(headFile) ?? default;
    }

    // A writer creates the head before the first line.
    private void RequireHead()
    {
        if (GetLength() > 0 && !File.Exists(HeadPath))
            throw new InvalidDataException($"The file {name}.head is missing.");
    }

    private void CreateHead()
    {
        RequireHead();
        PrivateFile.EnsureFolder(folder);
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
    private FileHead Initialize(FileStream headFile)
    {
        PrivateFile.EnsureFile(LinesPath);
        FolderFlush.FlushParent(LinesPath);
        WriteHead(headFile, default);
        headFile.Flush(flushToDisk: true);
        return default;
    }

    // Null if the file has not begun.
    private FileHead? ReadHead(FileStream headFile)
    {
        if (headFile.Length == 0 && GetLength() == 0)
            return null;
        using var reader = new StreamReader(headFile, leaveOpen: true);
        return FileHead.Read(reader.ReadToEnd())
            ?? throw new InvalidDataException($"The file {name}.head was changed.");
    }

    private static void WriteHead(FileStream headFile, FileHead head)
    {
        headFile.Position = 0;
        headFile.Write(head.Write());
    }

    private static bool EndsLineAt(Stream lines, FileHead head)
    {
        var expected = ChainedEntry<T>.WriteEnd(head.Link);
        if (head.Bytes < expected.Length || head.Bytes > lines.Length)
            return false;
        var end = new byte[expected.Length];
        lines.Position = head.Bytes - end.Length;
        lines.ReadExactly(end);
        return end.AsSpan().SequenceEqual(expected);
    }

    // Reads and verifies the lines after a head. The chain must include the stored head.
    private FileHead ReadAndVerifyLines(Stream lines, FileHead from, FileHead storedHead, Action<ChainedEntry<T>> visit)
    {
        if (from != default && !EndsLineAt(lines, from))
            throw new InvalidDataException($"The record does not have entry {from.Entries} where its head says.");
        var head = from;
        var length = lines.Length;
        lines.Position = from.Bytes;
        foreach (var bytes in SplitLines(lines, length - from.Bytes))
        {
            var line = ReadLine(bytes, head);
            var isLast = head.Bytes + bytes.Length == length;
            // Ignore a torn last line beyond the stored head: a writer crashed while appending it.
            if (line is null && isLast && head.Entries >= storedHead.Entries)
                break;
            if (line is null || line.Number != head.Entries + 1)
                throw new InvalidDataException($"Entry {head.Entries + 1} was changed, removed or moved.");
            head = line.Head;
            if (head.Entries == storedHead.Entries && head != storedHead)
                throw new InvalidDataException($"Entry {head.Entries} is not the entry that the head refers to.");
            visit(line);
        }
        if (head.Entries < storedHead.Entries)
            throw new InvalidDataException(
                $"The record ends after entry {head.Entries}, but it had {storedHead.Entries} entries.");
        return head;
    }

    private ChainedEntry<T>? ReadLine(byte[] bytes, FileHead previous)
    {
        try
        {
            return ChainedEntry<T>.Read(bytes, previous, json);
        }
        catch (Exception e) when (e is JsonException or NotSupportedException)
        {
            throw new InvalidDataException($"Entry {previous.Entries + 1} is from a different version.");
        }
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

    // One hash over lines whose links were right is several times cheaper than a hash for each line.
    private bool BeginsWith(Stream lines, FileHead head)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        if (_checked is { } known && known.Head == head)
        {
            AppendBytes(hash, lines, head.Bytes);
            return hash.GetCurrentHash().SequenceEqual(known.Sha256);
        }
        Digest? link = default(Digest);
        foreach (var bytes in SplitLines(lines, head.Bytes))
        {
            hash.AppendData(bytes);
            link = link is { } previous ? ChainedEntry<T>.CheckLink(bytes, previous) : null;
        }
        if (link != head.Link)
            return false;
        _checked = new CheckedLines(head, hash.GetCurrentHash());
        return true;
    }

    private static void AppendBytes(IncrementalHash hash, Stream lines, long length)
    {
        var buffer = new byte[Math.Min(BufferBytes, length)];
        while (length > 0 && lines.Read(buffer, 0, (int)Math.Min(buffer.Length, length)) is > 0 and var read)
        {
            hash.AppendData(buffer, 0, read);
            length -= read;
        }
    }

    private FileHead AddLine(FileStream lines, FileHead head, DateTimeOffset time, T entry)
    {
        var salt = RandomNumberGenerator.GetHexString(SaltDigits, lowercase: true);
        var line = new ChainedEntry<T>(head.Entries + 1, time, entry, salt);
        var bytes = line.Write(head.Link, json, out var link);
        if (lines.Length > head.Bytes)
            lines.SetLength(head.Bytes);
        lines.Position = head.Bytes;
        WriteLine(lines, bytes);
        lines.Flush(flushToDisk: true);
        return new FileHead(line.Number, head.Bytes + bytes.Length, link);
    }

    private FileStream OpenLines(FileAccess access) =>
        new(LinesPath, FileMode.Open, access, FileShare.ReadWrite, bufferSize: 0);

    // The system frees the lock when its process ends, also after kill -9.
    private FileStream LockHead(FileAccess access) =>
        FolderLock.WaitToOpen(() => new FileStream(HeadPath, FileMode.Open, access, FileShare.None, bufferSize: 0));

    /// <param name="Sha256">Of all bytes up to the head.</param>
    private sealed record CheckedLines(FileHead Head, byte[] Sha256);
}
