using System.Security.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Storage;
using FedActors.Runtime.Transport;

namespace FedActors.Hospital.Connection;

/// <summary>
/// A file that a hospital is receiving, such as start weights or a sealed sum.
/// The bytes go straight to their final place in memory. A slow or
/// interrupted download is also saved in a file, so that it continues after a restart. Not thread-safe.
/// </summary>
public sealed class Download
{
    private const int PieceBytes = 1 << 18;

    // On a slow line, a whole piece can take longer than the caller waits.
    private const int LeastBytes = 1 << 14;

    // A restart takes longer than this. So it does not pay to save a faster download.
    private static readonly TimeSpan SaveAfter = TimeSpan.FromSeconds(5);

    private readonly string _folder, _path;
    private readonly TimeProvider _clock;
    private readonly long _start;
    private byte[]? _bytes;
    private int _saved;
    private bool _isIntact;

    /// <param name="folder">Holds the saved part of one download.</param>
    /// <param name="name">The SHA-256 that the bytes must have.</param>
    public Download(string folder, Digest name, TimeProvider clock)
    {
        (_folder, _path, Name) = (folder, Path.Combine(folder, $"{name}.part"), name);
        (_clock, _start) = (clock, clock.GetTimestamp());
        if (new FileInfo(_path) is { Exists: true, Length: <= int.MaxValue } file)
            Received = _saved = (int)file.Length;
    }

    public Digest Name { get; }

    /// <summary>Hears of each piece; null if nobody watches.</summary>
    public TransferProgress? Progress { get; init; }

    /// <summary>The number of bytes that are here. The download continues with the next one.</summary>
    public int Received { get; private set; }

    /// <summary>Reads the missing bytes.</summary>
    /// <param name="rest">Starts at the byte <see cref="Received"/>.</param>
    /// <param name="total">The length of the whole file.</param>
    /// <param name="progressed">Called before each read of 16 to 256 KB.</param>
    /// <exception cref="IOException">The stream ended early. Call again with the new rest.</exception>
    /// <exception cref="InvalidDataException">The file cannot have this length.</exception>
    public async Task ReadAsync(Stream rest, long total, Action progressed, CancellationToken stop)
    {
        if (total < Received || total > Array.MaxLength || _bytes is not null && total != _bytes.Length)
            throw new InvalidDataException($"The file cannot have {total} bytes.");
        var bytes = _bytes ??= Load((int)total);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        // Another thread hashes the pieces that are here while the next ones arrive.
        var hashing = Task.CompletedTask;
        var hashed = 0;
        try
        {
            while (Received < total)
            {
                progressed();
                var piece = bytes.AsMemory(Received, Math.Min(PieceBytes, bytes.Length - Received));
                var count = await rest.ReadAtLeastAsync(
                    piece, Math.Min(piece.Length, LeastBytes), throwOnEndOfStream: false, stop);
                Received += count > 0 ? count : throw new EndOfStreamException("The connection ended early.");
                Progress?.Report(Received, total);
                if (hashing.IsCompleted && Received - hashed >= PieceBytes)
                {
                    var from = hashed;
                    var to = hashed = Received;
                    hashing = Task.Run(() => hash.AppendData(bytes, from, to - from), CancellationToken.None);
                }
                if (Received - _saved >= PieceBytes && _clock.GetElapsedTime(_start) >= SaveAfter)
                    Save();
            }
        }
        finally
        {
            await hashing;
            if (Received < total)
                Save();
        }
        hash.AppendData(bytes.AsSpan(hashed));
        _isIntact = new Digest(hash.GetHashAndReset()) == Name;
    }

    /// <summary>Deletes the folder of a job's downloads, with a saved part if there is one.</summary>
    public static void DeleteFolder(string folder)
    {
        if (Directory.Exists(folder))
            OnDisk(() => Directory.Delete(folder, recursive: true));
    }

    /// <summary>Ends the download and deletes the saved part.</summary>
    /// <returns>All bytes. Null if some are missing, or if their SHA-256 is not <see cref="Name"/>.</returns>
    public byte[]? End()
    {
        if (File.Exists(_path))
            OnDisk(() => File.Delete(_path));
        return _isIntact ? _bytes : null;
    }

    // The array is not zeroed first, because this would write all of the memory twice.
    private byte[] Load(int total)
    {
        var bytes = GC.AllocateUninitializedArray<byte>(total);
        if (_saved > 0)
            OnDisk(() =>
            {
                using var file = File.OpenRead(_path);
                file.ReadExactly(bytes, 0, _saved);
            });
        return bytes;
    }

    private void Save() => OnDisk(() =>
    {
        if (_saved == 0)
        {
            PrivateFile.MakeFolder(_folder);
            // Abandoned downloads are never continued.
            Array.ForEach(Directory.GetFiles(_folder, "*.part"), File.Delete);
            PrivateFile.Make(_path);
        }
        using var file = File.OpenHandle(_path, FileMode.Open, FileAccess.Write);
        RandomAccess.Write(file, _bytes.AsSpan(_saved..Received), _saved);
        _saved = Received;
    });

    private static void OnDisk(Action work)
    {
        try
        {
            work();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The saved part only saves time. A download needs no disk, and the hash shows any damage.
        }
    }
}
