//  Weights in files
//      The header's length (u64), a JSON header, then the numbers of all tensors without gaps. All little-endian.
//  Source:   github.com/huggingface/safetensors, README, "Format".
//  Limits:   only binary32 or only binary64, at most 16 MB of header, at most 2 GB of numbers. Only start
//            weights may have other types.
//  Memory:   numbers go straight from the caller's memory to the file, and back. The largest models are never copied.

using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Core.Quantization;
using FedActors.Learning.Models;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Export;

/// <summary>Reads and writes models as safetensors files.</summary>
public static class Safetensors
{
    internal const string TooLarge = "The model is too large. Its frozen and its trained weights can each have at most "
        + "1 GiB.";

    private const int MaxHeaderLength = 1 << 24;
    private const string MetadataKey = "__metadata__";
    private const string OffsetsKey = "data_offsets";

    private static readonly Dictionary<string, int> BytesPerElement = new()
    {
        ["F64"] = 8,
        ["F32"] = 4,
        ["F16"] = 2,
        ["BF16"] = 2,
        ["I64"] = 8,
        ["I32"] = 4,
        ["I16"] = 2,
        ["I8"] = 1,
        ["U64"] = 8,
        ["U32"] = 4,
        ["U16"] = 2,
        ["U8"] = 1,
        ["BOOL"] = 1,
    };

    /// <param name="numbers">All numbers of the layout, in its type.</param>
    /// <param name="metadata">Texts for people who open the file.</param>
    public static void Write(
        Stream file, ModelLayout layout, ReadOnlySpan<byte> numbers,
        params IEnumerable<(string Key, string Value)> metadata)
    {
        var size = layout.Element.Size();
        if (numbers.Length != size * layout.Length)
            throw new ArgumentException(
                $"A model of {layout.Length} numbers has {size * layout.Length} bytes, not {numbers.Length}.",
                nameof(numbers));
        file.Write(CreateHeader(layout, metadata));
        file.Write(numbers);
    }

    /// <summary>The bytes of a file before its numbers.</summary>
    /// <param name="metadata">Texts for people who open the file.</param>
    public static byte[] CreateHeader(ModelLayout layout, params IEnumerable<(string Key, string Value)> metadata)
    {
        var size = layout.Element.Size();
        var header = new JsonObject();
        var metadataJson =
            new JsonObject([.. metadata.Select(item => KeyValuePair.Create(item.Key, (JsonNode?)item.Value))]);
        if (metadataJson.Count > 0)
            header[MetadataKey] = metadataJson;
        foreach (var tensor in layout.Tensors)
            header[tensor.Name] = new JsonObject
            {
                ["dtype"] = GetDtype(layout.Element),
                ["shape"] = new JsonArray([.. tensor.Shape.Select(length => JsonValue.Create(length))]),
                [OffsetsKey] = new JsonArray(size * tensor.Offset, size * (tensor.Offset + tensor.Length)),
            };
        var text = JsonSerializer.SerializeToUtf8Bytes(header);
        // The numbers begin at a multiple of 8, so that other programs can map them.
        var start = new byte[sizeof(ulong) + (text.Length + 7) / 8 * 8];
        start.AsSpan().Fill((byte)' ');
        BinaryPrimitives.WriteUInt64LittleEndian(start, (ulong)(start.Length - sizeof(ulong)));
        text.CopyTo(start, sizeof(ulong));
        return start;
    }

    /// <summary>The layout of the model in a file: its tensors in the order of their numbers.</summary>
    /// <param name="file">Can seek.</param>
    /// <param name="outcome">What the model predicts. The file does not tell.</param>
    /// <exception cref="FormatException">The file is damaged, or has tensors of other types. The message can contain
    /// the name of a tensor.</exception>
    public static ModelLayout ReadLayout(Stream file, OutcomeKind outcome = OutcomeKind.Binary, int outputs = 1) =>
        Open(file).Layout is { Length: > 0 } layout
            ? layout with { Outcome = outcome, Outputs = outputs }
            : throw new FormatException("The file has no numbers.");

    /// <summary>Reads a model and takes its layout from the file.</summary>
    /// <returns>The layout, and all its numbers in its type.</returns>
    /// <inheritdoc cref="ReadLayout"/>
    public static (ModelLayout Layout, byte[] Numbers) ReadAll(Stream file)
    {
        var layout = ReadLayout(file);
        var numbers = new byte[layout.Element.Size() * layout.Length];
        Read(file, layout, numbers);
        return (layout, numbers);
    }

    /// <summary>Reads initial weights, whose tensors may have several types. Integer tensors are left out, because they
    /// stay at the hospitals. All others become binary32, or binary64 if one of them has this type.</summary>
    /// <returns>The layout, and all its numbers in its type.</returns>
    /// <exception cref="FormatException">The file is damaged, or has no real numbers.</exception>
    public static (ModelLayout Layout, byte[] Numbers) ReadInitialWeights(Stream file)
    {
        var (start, tensors, _) = ReadHeader(file);
        tensors.RemoveAll(tensor => tensor.Type is not ("F64" or "F32" or "F16" or "BF16"));
        var element = tensors.Exists(tensor => tensor.Type == "F64") ? ElementType.Float64 : ElementType.Float32;
        var layout = CreateLayout(tensors, element);
        if (layout.Length == 0 || (long)element.Size() * layout.Length > Array.MaxLength)
            throw new FormatException("The file has no real numbers, or more than 2 GB of them.");
        var numbers = new byte[element.Size() * layout.Length];
        foreach (var (stored, placed) in tensors.Zip(layout.Tensors))
        {
            var target = numbers.AsSpan(element.Locate(placed.Offset, placed.Length));
            file.Position = start + stored.Start;
            if (stored.Type == GetDtype(element))
                file.ReadExactly(target);
            else
                ReadWidened(file, stored, element, target);
        }
        return (layout, numbers);
    }

    /// <summary>Reads the numbers of a model.</summary>
    /// <param name="file">A seekable stream. Its tensors may be in any order.</param>
    /// <param name="numbers">All numbers of the layout, in its type; overwritten.</param>
    /// <exception cref="FormatException">The file is damaged, or has other tensors than the layout.</exception>
    public static void Read(Stream file, ModelLayout layout, Span<byte> numbers)
    {
        var (start, found) = Open(file);
        var size = layout.Element.Size();
        var byName = found.Tensors.ToDictionary(tensor => tensor.Name);
        if (found.Element != layout.Element || byName.Count != layout.Tensors.Length
            || numbers.Length != size * layout.Length)
            throw new FormatException("The file has a different number of tensors from the model, or a different "
                + "type.");
        foreach (var tensor in layout.Tensors)
        {
            if (!byName.TryGetValue(tensor.Name, out var storedTensor)
                || !storedTensor.Shape.AsSpan().SequenceEqual(tensor.Shape.AsSpan()))
                throw new FormatException($"The file has no tensor '{tensor.Name}' of the model's shape.");
            file.Position = start + (long)size * storedTensor.Offset;
            file.ReadExactly(numbers.Slice(size * tensor.Offset, size * tensor.Length));
        }
    }

    /// <summary>Where the numbers begin, and their layout. It may be empty.</summary>
    public static (long Start, ModelLayout Layout) Open(Stream file)
    {
        var (start, tensors, _) = ReadHeader(file);
        var element = tensors.Count > 0 && tensors[0].Type == GetDtype(ElementType.Float32)
            ? ElementType.Float32
            : ElementType.Float64;
        if (tensors.Find(tensor => tensor.Type != GetDtype(element)) is { } other)
            throw new FormatException(
                $"The tensor '{other.Name}' has the type {other.Type}. All tensors must be F32, or all must be F64.");
        return (start, CreateLayout(tensors, element));
    }

    /// <param name="allowsTruncation">Whether the caller checks the length of the file.</param>
    internal static Header ReadHeader(Stream file, bool allowsTruncation = false)
    {
        try
        {
            file.Position = 0;
            Span<byte> length = stackalloc byte[sizeof(ulong)];
            file.ReadExactly(length);
            var text =
                new byte[checked((int)Math.Min(BinaryPrimitives.ReadUInt64LittleEndian(length), MaxHeaderLength + 1))];
            if (text.Length > MaxHeaderLength || text.Length > file.Length)
                throw new FormatException("This is not a safetensors file.");
            file.ReadExactly(text);
            using var header = JsonDocument.Parse(text, new JsonDocumentOptions { AllowDuplicateProperties = false });
            var (stored, dataLength) = ParseTensors(header.RootElement);
            if (!allowsTruncation && file.Length != file.Position + dataLength)
                throw new FormatException("The file is incomplete, or too long.");
            var metadataJson = header.RootElement.TryGetProperty(MetadataKey, out var found) ? found.Clone() : default;
            return new Header(file.Position, stored, metadataJson);
        }
        catch (OverflowException)
        {
            throw new FormatException(TooLarge);
        }
        catch (Exception e)
            when (e is EndOfStreamException or JsonException or KeyNotFoundException or InvalidOperationException
                or IndexOutOfRangeException)
        {
            throw new FormatException("This is not a safetensors file.");
        }
    }

    // Returns the tensors in file order, and their total size in bytes. They must follow each other without gaps.
    private static (List<StoredTensor> Tensors, int DataLength) ParseTensors(JsonElement header)
    {
        var tensors = header.EnumerateObject().Where(entry => entry.Name != MetadataKey)
            .Select(entry => (entry.Name, Type: entry.Value.GetProperty("dtype").GetString(),
                Shape: ReadArray<int>(entry.Value.GetProperty("shape"), size => size.GetInt32()),
                Bytes: ReadArray<long>(entry.Value.GetProperty(OffsetsKey), offset => offset.GetInt64())))
            .OrderBy(tensor => tensor.Bytes[0]).ThenBy(tensor => tensor.Bytes[1]).ToList();
        var stored = new List<StoredTensor>();
        var offset = 0;
        foreach (var (name, type, shape, bytes) in tensors)
        {
            if (type is null || !BytesPerElement.TryGetValue(type, out var numberBytes))
                throw new FormatException($"The tensor '{name}' has the type {type}, which is not supported.");
            if (shape.Any(size => size < 0))
                throw new FormatException($"The tensor '{name}' has a negative size.");
            var count = shape.Aggregate(1, (product, size) => checked(product * size));
            var end = checked(offset + numberBytes * count);
            if (bytes.Length != 2 || bytes[0] != offset || bytes[1] != end)
                throw new FormatException($"The numbers of the tensor '{name}' are at the wrong position.");
            stored.Add(new StoredTensor(name, type, shape, count, offset));
            offset = end;
        }
        return (stored, offset);
    }

    internal static ModelLayout CreateLayout(List<StoredTensor> tensors, ElementType element)
    {
        var layout = ImmutableArray.CreateBuilder<ModelTensor>();
        var offset = 0;
        foreach (var tensor in tensors)
        {
            layout.Add(new ModelTensor(tensor.Name, offset, tensor.Shape, tensor.Length, IsRegularized: false));
            offset += tensor.Length;
        }
        return new ModelLayout(layout.ToImmutable(), OutcomeKind.Binary, 1) { Element = element };
    }

    // Reads a tensor of smaller numbers than the model's, one block at a time.
    private static void ReadWidened(Stream file, StoredTensor tensor, ElementType element, Span<byte> numbers)
    {
        const int Block = 1 << 13;
        var size = BytesPerElement[tensor.Type];
        var stored = new byte[size * Block];
        var widened = new double[Block];
        for (var index = 0; index < tensor.Length; index += Block)
        {
            var length = Math.Min(Block, tensor.Length - index);
            file.ReadExactly(stored, 0, size * length);
            for (var i = 0; i < length; i++)
                widened[i] = ReadNumber(tensor.Type, stored.AsSpan(size * i));
            element.Write(widened.AsSpan(0, length), numbers[element.Locate(index, length)]);
        }
    }

    private static float ReadNumber(string type, ReadOnlySpan<byte> bytes) => type switch
    {
        "F16" => (float)BinaryPrimitives.ReadHalfLittleEndian(bytes),
        // The upper half of a binary32.
        "BF16" => BitConverter.UInt32BitsToSingle((uint)BinaryPrimitives.ReadUInt16LittleEndian(bytes) << 16),
        _ => BinaryPrimitives.ReadSingleLittleEndian(bytes),
    };

    private static ImmutableArray<T> ReadArray<T>(JsonElement list, Func<JsonElement, T> parse) =>
        [.. list.EnumerateArray().Select(parse)];

    private static string GetDtype(ElementType element) => element == ElementType.Float64 ? "F64" : "F32";

    /// <param name="Start">Where the numbers begin.</param>
    /// <param name="Tensors">In the order of their numbers.</param>
    internal sealed record Header(long Start, List<StoredTensor> Tensors, JsonElement Texts);

    /// <param name="Start">The position of its first byte among the file's numbers.</param>
    internal sealed record StoredTensor(string Name, string Type, ImmutableArray<int> Shape, int Length, int Start);
}
