using System.Collections.Immutable;
using System.Runtime.InteropServices;

namespace FedActors.Core.Aggregation;

/// <summary>
/// The single updates of a round: n vectors of d finite binary32 numbers. Only plain sums can provide them. They are
/// read in blocks. Updates in a stream are loaded one window of coordinates at a time. Not thread-safe.
/// </summary>
public sealed class SingleUpdates
{
    // Number of coordinates in a window that is read from a stream. For 100 updates, a window takes 26 MB.
    internal const int StreamWindow = 1 << 16;

    private readonly IReadOnlyList<ReadOnlyMemory<float>>? _vectors;
    private readonly Stream? _stream;
    private readonly float[] _buffer = [];
    private readonly ImmutableArray<long> _places;
    private readonly int _window;
    private int _offset;
    private int _size;

    /// <param name="vectors">At least one. All have the same length.</param>
    /// <exception cref="ArgumentException">There are no vectors, or their lengths differ.</exception>
    public SingleUpdates(IReadOnlyList<ReadOnlyMemory<float>> vectors)
    {
        if (vectors.Count == 0 || vectors.Any(vector => vector.Length != vectors[0].Length))
            throw new ArgumentException("There must be at least one update, and all need one length.", nameof(vectors));
        (_vectors, Count, Length) = (vectors, vectors.Count, vectors[0].Length);
    }

    /// <param name="stream">Must support seeking. The caller disposes it.</param>
    /// <param name="places">The position of each update in the stream, at least one. The numbers are
    /// little-endian.</param>
    /// <param name="length">d.</param>
    public SingleUpdates(Stream stream, ImmutableArray<long> places, int length)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(places.Length, 1);
        (_stream, _places, Count, Length) = (stream, places, places.Length, length);
        _window = Math.Min(length, StreamWindow);
        _buffer = new float[(long)Count * _window];
    }

    /// <summary>n: the number of updates.</summary>
    public int Count { get; }

    /// <summary>d: the number of coordinates in an update.</summary>
    public int Length { get; }

    /// <summary>Goes through all coordinates in blocks. Read the current block with <see cref="Row"/>.</summary>
    /// <param name="most">The largest size of a block. It must divide <see cref="StreamWindow"/>.</param>
    internal IEnumerable<(int Offset, int Size)> Blocks(int most)
    {
        for (_offset = 0; _offset < Length; _offset += _size)
        {
            if (_stream is not null && _offset % StreamWindow == 0)
                LoadWindow(_stream);
            _size = Math.Min(most, Length - _offset);
            yield return (_offset, _size);
        }
    }

    /// <summary>The current block of one update.</summary>
    internal ReadOnlySpan<float> Row(int update) => _vectors is not null
        ? _vectors[update].Span.Slice(_offset, _size)
        : _buffer.AsSpan(update * _window + _offset % StreamWindow, _size);

    private void LoadWindow(Stream stream)
    {
        var length = Math.Min(_window, Length - _offset);
        for (var update = 0; update < Count; update++)
        {
            stream.Position = _places[update] + sizeof(float) * (long)_offset;
            stream.ReadExactly(MemoryMarshal.AsBytes(_buffer.AsSpan(update * _window, length)));
        }
    }
}
