using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Runtime.Serialization;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using Google.Protobuf;
using CoreBytes = FedActors.Protocol.Cryptography.ByteString;
using ProtoBytes = Google.Protobuf.ByteString;

namespace FedActors.Infrastructure.Storage;

/// <summary>Encodes and decodes one type of value following its Protobuf field tag.</summary>
/// <param name="Name">The name in the golden schema.</param>
public sealed record ValueCodec(
    string Name, WireFormat.WireType Kind, Action<CodedOutputStream, object> Write, Func<CodedInputStream, object> Read)
{
    private static readonly ImmutableDictionary<Type, ValueCodec> ScalarCodecs = new Dictionary<Type, ValueCodec>
    {
        [typeof(int)] = CreateVarint("int32", value => (int)value, value => checked((int)value)),
        [typeof(long)] = CreateVarint("int64", value => (long)value, value => value),
        [typeof(bool)] = CreateVarint("bool", value => (bool)value ? 1 : 0, value => value != 0),
        [typeof(TimeSpan)] =
            CreateVarint("ticks", value => ((TimeSpan)value).Ticks, value => TimeSpan.FromTicks(value)),
        [typeof(DateTimeOffset)] = CreateVarint("utc-ticks",
            value => ((DateTimeOffset)value).UtcTicks, value => new DateTimeOffset(value, TimeSpan.Zero)),
        [typeof(DateOnly)] = CreateVarint("day",
            value => ((DateOnly)value).DayNumber, value => DateOnly.FromDayNumber(checked((int)value))),
        [typeof(FaultNumber)] =
            CreateVarint("fault", value => PackFault((FaultNumber)value), value => UnpackFault(value)),
        [typeof(double)] = new("double", WireFormat.WireType.Fixed64,
            (output, value) => output.WriteDouble((double)value), input => input.ReadDouble()),
        [typeof(string)] = new("string", WireFormat.WireType.LengthDelimited,
            (output, value) => output.WriteString((string)value), input => input.ReadString()),
        [typeof(HospitalId)] = new("hospital", WireFormat.WireType.LengthDelimited,
            (output, value) => output.WriteString(value.ToString()), input => new HospitalId(input.ReadString())),
        [typeof(Digest)] = CreateBytes<Digest>("digest", value => value.ToBytes(), bytes => new Digest(bytes)),
        [typeof(Signature)] = CreateBytes<Signature>("signature",
            value => value.Span.ToArray(), bytes => bytes.Length == 0 ? default : new Signature(bytes)),
        [typeof(CoreBytes)] =
            CreateBytes<CoreBytes>("bytes", value => value.AsMemory(), bytes => CoreBytes.Wrap(bytes)),
        [typeof(ImmutableArray<byte>)] = CreateBytes<ImmutableArray<byte>>("bytes",
            value => value.AsMemory(), ImmutableCollectionsMarshal.AsImmutableArray),
    }.ToImmutableDictionary();

    /// <summary>The codec of a scalar, or null if the type is a record.</summary>
    public static ValueCodec? Of(Type type) => type.IsEnum ? CreateEnum(type) : ScalarCodecs.GetValueOrDefault(type);

    /// <summary>A message within another.</summary>
    public static ValueCodec Message(string name, Func<object, byte[]> write, Func<ProtoBytes, object> read) => new(
        name, WireFormat.WireType.LengthDelimited,
        (output, value) => WriteBytes(output, write(value)), input => read(input.ReadBytes()));

    // The exit code is the last decimal digit.
    private static long PackFault(FaultNumber number) => number.Value * 10L + (int)number.ExitCode;

    private static FaultNumber UnpackFault(long packed)
    {
        var number = new FaultNumber(checked((int)(packed / 10)), (ExitCode)(packed % 10));
        return number.IsValid() ? number : throw new SerializationException($"{packed} is not the number of a fault.");
    }

    private static ValueCodec CreateVarint(string name, Func<object, long> write, Func<long, object> read) => new(
        name, WireFormat.WireType.Varint,
        (output, value) => output.WriteInt64(write(value)), input => read(input.ReadInt64()));

    private static ValueCodec CreateBytes<T>(
        string name, Func<T, ReadOnlyMemory<byte>> write, Func<byte[], T> read) where T : struct =>
        new(name, WireFormat.WireType.LengthDelimited,
            (output, value) => WriteBytes(output, write((T)value)), input => read(GetArray(input.ReadBytes())));

    private static ValueCodec CreateEnum(Type type) => CreateVarint(
        "enum", value => Convert.ToInt64(value, null), number => Enum.ToObject(type, number));

    private static void WriteBytes(CodedOutputStream output, ReadOnlyMemory<byte> bytes) =>
        output.WriteBytes(UnsafeByteOperations.UnsafeWrap(bytes));

    // The caller owns these bytes, so a 64,000-byte chunk needs no second copy.
    private static byte[] GetArray(ProtoBytes bytes) =>
        MemoryMarshal.TryGetArray(bytes.Memory, out var segment) && segment.Count == segment.Array!.Length
            ? segment.Array
            : bytes.ToByteArray();
}
