using System.Collections.Immutable;
using System.Runtime.InteropServices;
using FedActors.Protocol.Cryptography;

namespace FedActors.Core.Quantization;

/// <summary>
/// The global model's parameters followed by the strategy's state, both stored in the layout's numeric type and
/// identified by the SHA-256 of all the bytes. It is immutable and can be shared, except that a model held in
/// <see cref="JobBuffers"/> is wiped after its last use.
/// </summary>
public sealed class GlobalModel
{
    // A float32 model up to this size caches its values as doubles. A larger model converts them on each use.
    private const int MaxCachedBytes = 1 << 25;

    private readonly byte[] _content;
    private readonly int _length;
    private double[]? _cachedDoubles;

    internal GlobalModel(Digest hash, byte[] content, int length, ElementType element) =>
        (Hash, _content, _length, Element) = (hash, content, length, element);

    /// <summary>No model. Its hash is the default digest, and nobody stores or sends it.</summary>
    public static GlobalModel None { get; } = WithUnknownLayout([], default);

    /// <summary>Whether this is <see cref="None"/>.</summary>
    public bool IsEmpty => _content.Length == 0;

    /// <summary>A model whose layout is not known yet. <see cref="WithLayout"/> reads it.</summary>
    /// <inheritdoc cref="Wrap" path="/param"/>
    public static GlobalModel WithUnknownLayout(byte[] bytes, Digest hash) => new(hash, bytes, 0, ElementType.Float32);

    /// <summary>Creates a model from its parameters and state, and calculates its hashes.</summary>
    /// <param name="parameters">All finite.</param>
    /// <param name="state">The strategy's state: momentum or second moments. Empty for most
    /// strategies.
    /// </param>
    public static GlobalModel Of(
        ReadOnlySpan<double> parameters, ReadOnlySpan<double> state = default,
        ElementType element = ElementType.Float64)
    {
        var size = element.Size();
        var content = new byte[checked(size * (parameters.Length + state.Length))];
        element.Write(parameters, content.AsSpan(0, size * parameters.Length));
        element.Write(state, content.AsSpan(size * parameters.Length));
        return new GlobalModel(Digest.Of(content), content, parameters.Length, element);
    }

    /// <summary>SHA-256 of parameters and state.</summary>
    public Digest Hash { get; }

    /// <summary>The type of the stored numbers.</summary>
    public ElementType Element { get; }

    /// <summary>Number of parameters.</summary>
    public int Length => _length;

    /// <summary>Number of values in the strategy's state.</summary>
    public int StateLength => _content.Length / Element.Size() - _length;

    /// <summary>Whether all numbers are finite and within the limits of <see cref="ModelBound"/>.</summary>
    public bool IsBounded => Element == ElementType.Float64
        ? ModelBound.Holds(Parameters, State)
        // Without a copy in binary64: a large model would need twice its own memory.
        : ModelBound.Holds(MemoryMarshal.Cast<byte, float>(_content), _length);

    /// <summary>The parameters as doubles. For a large model in binary32, each call makes a copy of twice its
    /// size.</summary>
    public ReadOnlySpan<double> Parameters => Numbers[.._length];

    /// <summary>The strategy's state as doubles. Empty for most strategies.</summary>
    public ReadOnlySpan<double> State => Numbers[_length..];

    /// <summary>SHA-256 of the parameters only. Another job with another strategy can start from them.</summary>
    public Digest ParametersHash => StateLength == 0 ? Hash : Digest.Of(ParameterBytes().Span);

    /// <summary>Number of bytes in parameters and state. Hospitals download this many bytes.</summary>
    public int Bytes => _content.Length;

    /// <summary>The stored bytes of the parameters.</summary>
    public ReadOnlyMemory<byte> ParameterBytes() => _content.AsMemory(0, Element.Size() * _length);

    /// <summary>All bytes: the parameters, then the state.</summary>
    public ImmutableArray<byte> ToBytes() => ImmutableCollectionsMarshal.AsImmutableArray(_content);

    /// <summary>A copy of some numbers as doubles. The indexes of the state follow those of the parameters.</summary>
    public double[] Read(int index, int count)
    {
        var numbers = new double[count];
        Element.Read(_content.AsSpan(Element.Locate(index, count)), numbers);
        return numbers;
    }

    /// <summary>A new model without a state, whose parameters are some of these numbers.</summary>
    public GlobalModel Slice(int index, int count) =>
        FromBytes(_content.AsSpan(Element.Locate(index, count)), count, Element);

    /// <summary>A new model in which these numbers replace those from the index on.</summary>
    public GlobalModel Replace(int index, ReadOnlySpan<double> numbers)
    {
        var content = _content.AsSpan().ToArray();
        Element.Write(numbers, content.AsSpan(Element.Locate(index, numbers.Length)));
        return new GlobalModel(Digest.Of(content), content, _length, Element);
    }

    /// <summary>Whether both models use the same memory.</summary>
    public bool SharesMemory(GlobalModel other) => ReferenceEquals(_content, other._content);

    /// <summary>Reads a model from its bytes.</summary>
    /// <param name="length">Number of parameters. The remaining numbers are the strategy's state.</param>
    /// <exception cref="ArgumentException">The number of bytes does not fit a model with this many
    /// parameters.</exception>
    public static GlobalModel FromBytes(
        ReadOnlySpan<byte> bytes, int length, ElementType element = ElementType.Float64) =>
        Wrap(bytes.ToArray(), Digest.Of(bytes), length, element);

    /// <summary>Uses the bytes without a copy, because a model can take half of the memory.</summary>
    /// <param name="bytes">The caller must not change them afterwards.</param>
    /// <param name="hash">Their SHA-256, which the caller has computed.</param>
    /// <inheritdoc cref="FromBytes"/>
    public static GlobalModel Wrap(byte[] bytes, Digest hash, int length, ElementType element) =>
        bytes.Length % element.Size() == 0 && bytes.Length >= (long)element.Size() * length
            ? new GlobalModel(hash, bytes, length, element)
            : throw new ArgumentException(
                $"A model of {length} parameters cannot have {bytes.Length} bytes.", nameof(bytes));

    /// <summary>The same bytes, read as a model with so many parameters. The hash covers only the bytes, so one hash
    /// can name models of several layouts.</summary>
    /// <inheritdoc cref="FromBytes" path="/exception"/>
    public GlobalModel WithLayout(int length, ElementType element)
    {
        if (length == _length && element == Element)
            return this;
        return Wrap(_content, Hash, length, element);
    }

    private ReadOnlySpan<double> Numbers => Element == ElementType.Float64
        ? MemoryMarshal.Cast<byte, double>(_content)
        : _cachedDoubles ?? ConvertToDoubles();

    private double[] ConvertToDoubles()
    {
        var numbers = new double[_content.Length / Element.Size()];
        Element.Read(_content, numbers);
        if (_content.Length <= MaxCachedBytes)
            _cachedDoubles = numbers;
        return numbers;
    }
}
