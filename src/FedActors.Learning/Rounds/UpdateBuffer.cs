using System.Buffers;
using FedActors.Core.Quantization;
using FedActors.Learning.Models;

namespace FedActors.Learning.Rounds;

/// <summary>
/// Memory for a trainer's update, in the model's type. If the update fits, it lies at the end of the values in the
/// buffer that receives its encoding. <see cref="UpdateEncoder"/> overwrites only numbers that it has already read.
/// </summary>
internal readonly struct UpdateBuffer : IDisposable
{
    // Large buffers do not come from the pool. The pool rounds lengths up to powers of two and keeps returned buffers.
    private const int MaxRentedLength = 1 << 25;

    private readonly byte[]? _rented;

    public UpdateBuffer(ModelLayout layout, UpdateEncoding encoding, Memory<byte> encoded)
    {
        var length = layout.Element.Size() * layout.Length;
        var room = encoding.ValueBytes * layout.Length;
        if (length <= room)
        {
            Bytes = encoded.Slice(room - length, length);
        }
        else if (length > MaxRentedLength)
        {
            Bytes = new byte[length];
        }
        else
        {
            _rented = ArrayPool<byte>.Shared.Rent(length);
            Bytes = _rented.AsMemory(0, length);
        }
    }

    public Memory<byte> Bytes { get; }

    public void Dispose()
    {
        if (_rented is not null)
            ArrayPool<byte>.Shared.Return(_rented, clearArray: true);
    }
}
