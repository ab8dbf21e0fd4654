using FedActors.Protocol.Buffers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.Payloads;

/// <summary>
/// The hub's running total for an attempt without dropout recovery. Uploads are added chunk by chunk as they arrive,
/// without waiting for each other. By counting each hospital's bytes, the sum never adds a chunk twice, and is handed
/// out only if it contains complete uploads. It can live in memory because the hub acknowledges nothing in such an
/// attempt before the commit. Thread-safe.
/// </summary>
/// <param name="spare">The memory of an earlier sum, with the same length; null for new memory.</param>
public sealed class RunningSum(int wordBits, int length, byte[]? spare = null)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<HospitalId, int> _added = [];
    private readonly Dictionary<HospitalId, Digest> _files = [];                // whose bytes were added
    private byte[]? _words = spare;
    private int _filled;                                                        // the later bytes are arbitrary
    private int _downloads;
    private Stage _stage;

    private enum Stage { Adding, Finished, Replaced, Recycled }

    /// <summary>The bytes of the sum, and of each upload.</summary>
    public int Length => length;

    /// <summary>The byte at which a hospital's transfer of this file begins. The sum may have its first pieces from an
    /// earlier transfer. After a piece of one file, it takes no other file of that hospital.</summary>
    public int Resume(HospitalId hospital, Digest file)
    {
        lock (_lock)
        {
            if (!_added.TryGetValue(hospital, out var added))
                _files[hospital] = file;
            return _files.GetValueOrDefault(hospital) == file ? added : 0;
        }
    }

    /// <summary>Adds a hospital's next piece. Check it first, because nothing can remove it again.</summary>
    /// <returns>False if the sum is closed, or if this is not the hospital's next piece. Nothing is added.</returns>
    public bool TryAdd(HospitalId hospital, int offset, ReadOnlySpan<byte> piece)
    {
        lock (_lock)
        {
            if (_stage != Stage.Adding || offset != _added.GetValueOrDefault(hospital))
                return false;
            _words ??= LargeObjectCollector.Allocate(length);
            var target = _words.AsSpan(offset, piece.Length);
            var filled = Math.Min(piece.Length, _filled - offset);
            MaskStream.Add(target[..filled], piece[..filled], wordBits);
            piece[filled..].CopyTo(target[filled..]);
            _filled += piece.Length - filled;
            _added[hospital] = offset + piece.Length;
            return true;
        }
    }

    /// <summary>Closes the sum, and returns its words.</summary>
    /// <param name="uploads">The number of different hospitals whose uploads have arrived in this sum.</param>
    /// <exception cref="InvalidOperationException">The sum is closed, or holds bytes of another upload.</exception>
    public Payload Finish(int uploads)
    {
        lock (_lock)
        {
            if (_stage != Stage.Adding || _added.Count != uploads || _added.Values.Any(bytes => bytes != length))
                throw new InvalidOperationException("The running sum does not hold exactly the named uploads.");
            _stage = Stage.Finished;
            return new Payload.Accumulated(this, ByteString.Wrap(_words!), FileHash: null);
        }
    }

    /// <summary>The job has a newer sum, and offers this one from its store from now on.</summary>
    public void Replace()
    {
        lock (_lock)
        {
            if (_stage == Stage.Finished)
                _stage = Stage.Replaced;
        }
    }

    /// <summary>Keeps the words until <see cref="EndDownload"/>. Returns false if they are gone.</summary>
    public bool TryBeginDownload()
    {
        lock (_lock)
        {
            if (_stage == Stage.Recycled)
                return false;
            _downloads++;
            return true;
        }
    }

    /// <summary>A download has ended, or has failed.</summary>
    public void EndDownload()
    {
        lock (_lock)
            _downloads--;
    }

    /// <summary>Gives the memory to a later attempt. An unfinished sum takes no further piece.</summary>
    /// <returns>Null if the words are still needed, or if there are none.</returns>
    public byte[]? Recycle()
    {
        lock (_lock)
        {
            if (_stage == Stage.Finished || _downloads != 0)
                return null;
            _stage = Stage.Recycled;
            var words = _words;
            _words = null;
            return words;
        }
    }
}
