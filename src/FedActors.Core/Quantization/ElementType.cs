using System.Numerics.Tensors;
using System.Runtime.InteropServices;

namespace FedActors.Core.Quantization;

/// <summary>
/// The numeric type in which a model is stored and sent. Never change the values, because journals and plan hashes
/// contain them.
/// </summary>
public enum ElementType
{
    /// <summary>IEEE binary64, 8 bytes a number.</summary>
    Float64 = 1,

    /// <summary>IEEE binary32, 4 bytes a number.</summary>
    Float32 = 2,
}

/// <summary>Converts between the doubles used for computation and a model's stored little-endian numbers.</summary>
public static class Elements
{
    /// <summary>Bytes of one number.</summary>
    public static int Size(this ElementType type) => type switch
    {
        ElementType.Float64 => sizeof(double),
        ElementType.Float32 => sizeof(float),
        _ => throw new ArgumentOutOfRangeException(nameof(type), type, "Unknown type of number."),
    };

    /// <summary>The bytes of <paramref name="count"/> stored numbers, from the number with this index on.</summary>
    public static Range Locate(this ElementType type, int index, int count) =>
        new(type.Size() * index, type.Size() * (index + count));

    /// <summary>Reads stored numbers.</summary>
    /// <param name="bytes">The stored form of all <paramref name="numbers"/>.</param>
    /// <param name="numbers">Overwritten.</param>
    public static void Read(this ElementType type, ReadOnlySpan<byte> bytes, Span<double> numbers)
    {
        if (type == ElementType.Float64)
            MemoryMarshal.Cast<byte, double>(bytes).CopyTo(numbers);
        else
            TensorPrimitives.ConvertTruncating(MemoryMarshal.Cast<byte, float>(bytes), numbers);
    }

    /// <summary>Stores numbers. Binary32 rounds to the nearest number.</summary>
    /// <param name="bytes">The stored form of all <paramref name="numbers"/>. Overwritten.</param>
    public static void Write(this ElementType type, ReadOnlySpan<double> numbers, Span<byte> bytes)
    {
        if (type == ElementType.Float64)
            MemoryMarshal.AsBytes(numbers).CopyTo(bytes);
        else
            TensorPrimitives.ConvertTruncating(numbers, MemoryMarshal.Cast<byte, float>(bytes));
    }
}
