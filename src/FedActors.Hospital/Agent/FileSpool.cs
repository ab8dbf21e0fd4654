using FedActors.Core.VectorCodes;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Storage;

namespace FedActors.Hospital.Agent;

/// <summary>A spool in a folder, with one file per digest.</summary>
/// <param name="isFlushed">Whether each write waits for the disk. A node must wait. A simulation need not.</param>
/// <param name="extension">The extension of the spool's files. It separates two spools in the same folder.</param>
public sealed class FileSpool(string folder, bool isFlushed, string extension = "masked") : ISpool
{
    private bool _hasWritten;

    public void Write(Digest name, byte[] bytes)
    {
        PrivateFile.MakeFolder(folder);
        // A crash during an earlier write leaves a file that can be as large as the model.
        foreach (var unfinished in _hasWritten ? [] : Directory.GetFiles(folder, $"*.{extension}.tmp"))
            File.Delete(unfinished);
        _hasWritten = true;
        PrivateFile.WriteAllBytes(PathOf(name), bytes, isFlushed);
        UpdateBuffers.Return(bytes);
    }

    public byte[]? Read(Digest name) => File.Exists(PathOf(name)) ? File.ReadAllBytes(PathOf(name)) : null;

    public IEnumerable<ByteString> Read(Digest name, int offset, int size, int most)
    {
        if (!File.Exists(PathOf(name)))
            yield break;
        using var file = File.OpenHandle(PathOf(name));
        var length = RandomAccess.GetLength(file);
        for (var at = (long)offset; most > 0 && at < length; most--, at += size)
        {
            var piece = new byte[(int)Math.Min(size, length - at)];
            if (RandomAccess.Read(file, piece, at) != piece.Length)
                throw new IOException("The spool file is shorter than expected.");
            yield return ByteString.Own(piece);
        }
    }

    public void Remove(Digest name) => File.Delete(PathOf(name));

    private string PathOf(Digest name) => Path.Combine(folder, $"{name}.{extension}");
}

/// <summary>A spool in memory. Its content does not survive a restart.</summary>
public sealed class MemorySpool : ISpool
{
    private readonly System.Collections.Concurrent.ConcurrentDictionary<Digest, byte[]> _kept = new();

    public void Write(Digest name, byte[] bytes) => _kept[name] = bytes;

    public byte[]? Read(Digest name) => _kept.GetValueOrDefault(name);

    public IEnumerable<ByteString> Read(Digest name, int offset, int size, int most)
    {
        if (!_kept.TryGetValue(name, out var bytes))
            yield break;
        for (var at = offset; most > 0 && at < bytes.Length; most--, at += size)
            yield return ByteString.Own(bytes.AsMemory(at, Math.Min(size, bytes.Length - at)));
    }

    public void Remove(Digest name)
    {
        if (_kept.TryRemove(name, out var bytes))
            UpdateBuffers.Return(bytes);
    }
}
