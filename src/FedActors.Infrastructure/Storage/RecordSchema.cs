using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.Serialization;

namespace FedActors.Infrastructure.Storage;

/// <summary>
/// The schema for wire or journal records. Each record has one line that lists its properties in Protobuf field order
/// (1, 2, ...). You can append a nullable property or a list to a line, because older nodes skip it. Any other change
/// needs a new <see cref="JournalFormat.Version"/> if the record is stored in a journal, and a new
/// <see cref="Transport.ProtocolVersion.Current"/> if nodes send it.
/// </summary>
public sealed class RecordSchema
{
    private readonly ImmutableDictionary<Type, SchemaLine> _lines;
    private readonly ImmutableDictionary<string, Type> _manifests;
    private readonly ConcurrentDictionary<Type, RecordCodec> _codecs = [];

    public RecordSchema(params ImmutableArray<SchemaLine> lines)
    {
        _lines = lines.ToImmutableDictionary(line => line.Type);
        _manifests = lines.Where(line => line.Manifest.Length > 0)
            .ToImmutableDictionary(line => line.Manifest, line => line.Type);
    }

    /// <summary>All messages by manifest.</summary>
    public IReadOnlyDictionary<string, Type> Manifests => _manifests;

    /// <summary>One line for each manifest and field. A test compares them with the golden file.</summary>
    public IEnumerable<string> Describe()
    {
        var messages = _manifests.Select(message => $"{message.Key} {CodecOf(message.Value).Type.Name}").ToArray();
        var fields = _codecs.Values.SelectMany(codec => codec.Describe());
        return messages.Concat(fields).Order(StringComparer.Ordinal);
    }

    /// <exception cref="SerializationException">The schema does not list the message.</exception>
    public (string Manifest, RecordCodec Codec) Of(object message) =>
        _lines.TryGetValue(message.GetType(), out var line) && line.Manifest.Length > 0
            ? (line.Manifest, CodecOf(line.Type))
            : throw new SerializationException($"{message.GetType().Name} is not a message of this schema.");

    public RecordCodec? Find(string manifest) =>
        _manifests.TryGetValue(manifest, out var type) ? CodecOf(type) : null;

    /// <summary>A record that is sent or stored by itself.</summary>
    public static SchemaLine Message<T>(string manifest, params string[] names) => new(typeof(T), manifest, names);

    /// <summary>A record within others.</summary>
    public static SchemaLine Part<T>(params string[] names) => new(typeof(T), "", names);

    // This recursion ends, because no record is a part of itself.
    private RecordCodec CodecOf(Type type) => _codecs.GetOrAdd(type, type => new RecordCodec(LineOf(type), PartOf));

    private ValueCodec PartOf(Type type) => CodecOf(type).AsValue();

    private SchemaLine LineOf(Type type) =>
        _lines.GetValueOrDefault(type)
        ?? throw new InvalidOperationException($"{type.Name} has no line in the schema.");

    /// <param name="Manifest">Empty if the record is a part of others.</param>
    /// <param name="Names">The properties, in the order of their field numbers.</param>
    public sealed record SchemaLine(Type Type, string Manifest, string[] Names)
    {
        /// <summary>The type that a reader creates. An abstract record names one of its kinds here.</summary>
        public Type ReadAs { get; init; } = Type;

        /// <summary>Boolean properties that are always written, but that older stored records lack. They read as false.
        /// </summary>
        public string[] AddedFlags { get; init; } = [];
    }
}
