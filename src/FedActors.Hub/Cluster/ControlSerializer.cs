using System.Buffers.Binary;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.Serialization;
using System.Text;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using Hyperion;
using static FedActors.Hub.SecureAggregators.AggregationProtocol;

namespace FedActors.Hub.Cluster;

/// <summary>
/// Serializes control messages between hub nodes with Hyperion. Because the payload names the types to create and no
/// constructors run, it is deserialized only if the hub signed it, and only into the types listed here, which contain
/// nothing but names, numbers and strings.
/// </summary>
internal static class ControlSerializer
{
    /// <summary>The manifest of all control messages. The bytes name the message's type.</summary>
    public const string Manifest = "control/1";

    /// <summary>The largest message, in bytes.</summary>
    public const int MaxMessageBytes = 64 * 1024;

    // Hyperion's markers for a named type and for a text of more than 253 bytes. A four-byte length follows each.
    private const byte NamedTypeMarker = 255, LongStringMarker = 255;

    /// <summary>The only types that can be deserialized.</summary>
    public static ImmutableArray<Type> Types { get; } =
    [
        typeof(SumRequested), typeof(SumRefused), typeof(RoundId), typeof(FaultNumber), typeof(ExitCode),
    ];

    // Hyperion applies the list only if unsafe types are disallowed.
    private static readonly Serializer Hyperion = new(new SerializerOptions(
        versionTolerance: false, preserveObjectReferences: false, surrogates: [], serializerFactories: null,
        knownTypes: null, ignoreISerializable: true, packageNameOverrides: null, disallowUnsafeTypes: true,
        new AllowList(Types)));

    // The serialized form of each type: its name, then its fields in this order.
    private static readonly FrozenDictionary<Type, (byte[] Name, ImmutableArray<Type> Fields)> Shapes =
        Types.ToFrozenDictionary(type => type, DescribeShape);

    /// <exception cref="SerializationException">The message exceeds <see cref="MaxMessageBytes"/>.</exception>
    public static byte[] Write(IControlMessage message)
    {
        using var stream = new MemoryStream();
        Hyperion.Serialize(message, stream);
        return stream.Length <= MaxMessageBytes
            ? stream.ToArray()
            : throw new SerializationException($"{message.GetType().Name} has {stream.Length} bytes.");
    }

    /// <param name="reason">Why the bytes are not a control message.</param>
    public static bool TryRead(
        byte[] bytes, [NotNullWhen(true)] out IWireMessage? message, [NotNullWhen(false)] out string? reason)
    {
        message = null;
        reason = null;
        if (bytes.Length > MaxMessageBytes || !Types.Any(type => HasShapeOf(bytes, type)))
            reason = $"{bytes.Length} bytes are not a control message.";
        else if (TryDeserialize(bytes) is IControlMessage deserialized && deserialized.IsValid())
            message = deserialized;
        else
            reason = "The bytes are not a valid control message.";
        return reason is null;
    }

    private static (byte[] Name, ImmutableArray<Type> Fields) DescribeShape(Type type)
    {
        var name = Encoding.UTF8.GetBytes(GetShortName(type));
        byte[] header = [NamedTypeMarker, .. BitConverter.GetBytes(name.Length), .. name];
        var fieldTypes = type.GetFields(BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.Public)
            .OrderBy(field => field.Name, StringComparer.Ordinal)
            .Select(field => field.FieldType);
        return (header, [.. fieldTypes]);
    }

    // Hyperion allocates up to two gigabytes for a length before it checks that the bytes exist. It also reads numbers,
    // texts and arrays without asking the filter. So Hyperion only gets bytes that have the shape of a listed type, and
    // whose lengths all fit.
    private static bool HasShapeOf(ReadOnlySpan<byte> bytes, Type type) =>
        TrySkipValue(ref bytes, type) && bytes.IsEmpty;

    // Checks one value and advances past it. Null values are refused.
    private static bool TrySkipValue(ref ReadOnlySpan<byte> bytes, Type type)
    {
        if (type == typeof(int))
            return TrySkipBytes(ref bytes, sizeof(int));
        if (type == typeof(string))
        {
            return bytes switch
            {
                [LongStringMarker, _, _, _, _, ..] =>
                    TrySkipBytes(ref bytes, 5L + BinaryPrimitives.ReadUInt32LittleEndian(bytes[1..])),
                [> 0 and < LongStringMarker and var next, ..] => TrySkipBytes(ref bytes, next),
                _ => false,
            };
        }
        var (name, fields) = Shapes[type];
        if (!bytes.StartsWith(name))
            return false;
        bytes = bytes[name.Length..];
        foreach (var field in fields)
        {
            if (!TrySkipValue(ref bytes, field))
                return false;
        }
        return true;
    }

    private static bool TrySkipBytes(ref ReadOnlySpan<byte> bytes, long count)
    {
        var hasEnoughBytes = count <= bytes.Length;
        bytes = hasEnoughBytes ? bytes[(int)count..] : [];
        return hasEnoughBytes;
    }

    private static object? TryDeserialize(byte[] bytes)
    {
        try
        {
            using var stream = new MemoryStream(bytes, writable: false);
            return Hyperion.Deserialize<object>(stream);
        }
        // Hyperion can throw any exception for malformed bytes.
        catch (Exception)
        {
            return null;
        }
    }

    private static string GetShortName(Type type) => $"{type.FullName}, {type.Assembly.GetName().Name}";

    // Hyperion asks the filter for a type's short name when it reads, and for the long name when it writes. Its own
    // filter knows only short names, so it refuses every write.
    private sealed class AllowList(IEnumerable<Type> types) : ITypeFilter
    {
        private readonly FrozenSet<string> _names = types
            .SelectMany(type => (string[])[type.AssemblyQualifiedName!, GetShortName(type)])
            .ToFrozenSet(StringComparer.Ordinal);

        public bool IsAllowed(string typeName) => _names.Contains(typeName);
    }
}
