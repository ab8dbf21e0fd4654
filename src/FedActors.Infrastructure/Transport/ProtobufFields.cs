using Google.Protobuf;
using static Google.Protobuf.WireFormat;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// Reads the fields of a Protobuf message whose generated class is internal to Akka. It throws on a duplicate field,
/// which Akka would merge and so read differently from what was checked.
/// </summary>
/// <remarks>Every member throws <see cref="InvalidProtocolBufferException"/> or <see cref="InvalidDataException"/> if
/// the bytes are malformed. A field that is missing has its default value.</remarks>
internal sealed class ProtobufFields
{
    // Enough for the gossip of several hundred nodes.
    private const int MaxFields = 4096;

    private readonly List<Field> _fields = [];

    public ProtobufFields(ByteString message)
    {
        using var input = message.CreateCodedInput();
        while (input.ReadTag() is > 0 and var tag)
        {
            if (_fields.Count == MaxFields)
                throw new InvalidDataException();
            _fields.Add(GetTagWireType(tag) switch
            {
                WireType.Varint => new Field(tag, input.ReadUInt64(), ByteString.Empty),
                WireType.Fixed64 => new Field(tag, input.ReadFixed64(), ByteString.Empty),
                WireType.LengthDelimited => new Field(tag, 0, input.ReadBytes()),
                _ => throw new InvalidDataException(),
            });
        }
    }

    public bool Contains(int field) => _fields.Exists(item => GetTagFieldNumber(item.Tag) == field);

    public ulong ReadVarint(int field) => FindOnly(field, WireType.Varint)?.Number ?? 0;

    public ulong ReadFixed64(int field) => FindOnly(field, WireType.Fixed64)?.Number ?? 0;

    public ByteString ReadBytes(int field) => FindOnly(field, WireType.LengthDelimited)?.Bytes ?? ByteString.Empty;

    public string ReadText(int field) => ReadBytes(field).ToStringUtf8();

    public ProtobufFields ReadMessage(int field) => new(ReadBytes(field));

    public List<ByteString> ReadRepeated(int field) =>
        [.. FindAll(field, WireType.LengthDelimited).Select(item => item.Bytes)];

    private Field? FindOnly(int field, WireType type) => FindAll(field, type) switch
    {
        [] => null,
        [var only] => only,
        _ => throw new InvalidDataException(),
    };

    private List<Field> FindAll(int field, WireType type) => _fields.FindAll(item => item.Tag == MakeTag(field, type));

    private sealed record Field(uint Tag, ulong Number, ByteString Bytes);
}
