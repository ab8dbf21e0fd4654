using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.Serialization;
using Google.Protobuf;

namespace FedActors.Actors.Storage;

/// <summary>
/// One record as a Protobuf message. <see cref="RecordSchema"/> says which property has which field number. No field
/// names a type, and fields with an unknown number are skipped.
/// <para>On the wire every field is written, and a missing or meaningless one refuses the message. In the journal a
/// field with its default value is left out, as Protobuf does it, and unknown enum values are kept: a journal must stay
/// readable.</para>
/// </summary>
internal sealed class RecordCodec
{
    // Each part of a record gets its own buffer, and most parts are short. Protobuf's default is 4,096 bytes.
    private const int BufferBytes = 256;
    private const int LargestScratch = 1 << 18;

    // A new stream doubles its array while it grows. Such large arrays cause full garbage collections.
    private static readonly ConcurrentBag<MemoryStream> Scratch = [];

    private readonly bool _isJournal;
    private readonly ImmutableArray<Field> _fields;
    private readonly Func<object?[], object> _build;

    // Numbers of the constructor's fields. Other properties have a declared default and may be missing, because a peer
    // with an earlier version does not send the newest ones.
    private readonly HashSet<int> _required = [];

    /// <param name="names">Field 1, field 2, ..., as <see cref="RecordSchema"/> describes them.</param>
    /// <param name="partOf">The codec of a record within this one.</param>
    /// <exception cref="InvalidOperationException">A property has no field number, or a name is not a
    /// property.</exception>
    public RecordCodec(Type type, IReadOnlyList<string> names, Func<Type, ValueCodec> partOf, bool isJournal)
    {
        (Type, _isJournal) = (type, isJournal);
        _fields = [.. names.Select((name, index) => FieldOf(type, name, index + 1, partOf))];
        _build = BuilderOf(type, "", _fields.SelectMany(field => field.Paths, (field, path) => (field, path))
            .ToDictionary(pair => pair.path, pair => pair.field.Number - 1));
    }

    public Type Type { get; }

    /// <summary>One line for each field, for the golden file.</summary>
    public IEnumerable<string> Describe() => _fields.Select(field =>
    {
        var how = field.IsList ? " repeated" : field.IsOptional ? " optional" : "";
        return $"{Type.Name}.{field.Paths[0]} = {field.Number} {field.Codec.Name}{how}";
    });

    public void Write(CodedOutputStream output, object record)
    {
        foreach (var field in _fields)
        {
            var value = field.Get(record);
            if (field.IsList)
            {
                foreach (var item in (IEnumerable)value!)
                    field.Write(output, item!);
            }
            else if (value is not null && !(_isJournal && !field.IsOptional && field.IsDefault(value)))
            {
                field.Write(output, value);
            }
        }
    }

    /// <exception cref="SerializationException">A field is missing or has the wrong type.</exception>
    public object Read(CodedInputStream input)
    {
        var values = new object?[_fields.Length];
        while (input.ReadTag() is not 0 and var tag)
        {
            var number = WireFormat.GetTagFieldNumber(tag);
            if (number > _fields.Length)
            {
                input.SkipLastField();
                continue;
            }
            var field = _fields[number - 1];
            if (WireFormat.GetTagWireType(tag) != field.Codec.Kind)
                throw new SerializationException($"Field {number} of {Type.Name} has the wrong type.");
            var value = field.Codec.Read(input);
            if (!_isJournal && value is Enum && !Enum.IsDefined(value.GetType(), value))
                throw new SerializationException($"{value:D} is not a {value.GetType().Name}.");
            if (!field.IsList)
                values[number - 1] = value;
            else
                ((List<object>)(values[number - 1] ??= new List<object>())).Add(value);
        }
        foreach (var field in _fields)
        {
            ref var value = ref values[field.Number - 1];
            if (field.IsList)
                value = field.ToArray(value);
            else if (value is null && !field.IsOptional)
            {
                value = _isJournal ? field.Default : null;
                if (value is null && _required.Contains(field.Number))
                    throw new SerializationException($"{Type.Name}.{field.Paths[0]} is missing.");
            }
        }
        return _build(values);
    }

    /// <summary>The codec of this record within another.</summary>
    public ValueCodec AsValue() => ValueCodec.Message(Type.Name, ToBytes, bytes => Read(bytes.CreateCodedInput()));

    public byte[] ToBytes(object record)
    {
        var stream = Scratch.TryTake(out var used) ? used : new MemoryStream();
        stream.SetLength(0);
        using (var output = new CodedOutputStream(stream, BufferBytes, leaveOpen: true))
            Write(output, record);
        var bytes = stream.ToArray();
        if (stream.Capacity <= LargestScratch)
            Scratch.Add(stream);
        return bytes;
    }

    private static Field FieldOf(Type type, string name, int number, Func<Type, ValueCodec> partOf)
    {
        string[] paths = name.TrimEnd(RecordSchema.MayBeUnknown).Split(RecordSchema.Same);
        var properties = new List<PropertyInfo>();
        foreach (var step in paths[0].Split('.'))
        {
            var within = properties.Count == 0 ? type : properties[^1].PropertyType;
            properties.Add(within.GetProperty(step)
                ?? throw new InvalidOperationException($"{within.Name} has no property {step}."));
        }
        var property = properties[^1];
        var declared = property.PropertyType;
        var isNullable = Nullable.GetUnderlyingType(declared) is not null
            || new NullabilityInfoContext().Create(property).ReadState == NullabilityState.Nullable;
        var isList = declared.IsGenericType && declared.GetGenericTypeDefinition() == typeof(ImmutableArray<>)
            && ValueCodec.Of(declared) is null;
        var item = isList ? declared.GetGenericArguments()[0] : Nullable.GetUnderlyingType(declared) ?? declared;
        var codec = ValueCodec.Of(item) ?? partOf(item);
        var omitted = name[^1] == RecordSchema.MayBeUnknown ? Activator.CreateInstance(item) : codec.Default;
        return new Field(
            number, [.. paths],
            properties.Count == 1
                ? property.GetValue
                : record => properties.Aggregate((object?)record, (part, step) => step.GetValue(part)),
            codec, omitted, item, isList, isNullable);
    }

    /// <summary>Builds a record from the values of its fields.</summary>
    /// <param name="prefix">Path to this record within the one that has the fields, with a dot at its end.</param>
    /// <param name="places">Where the value of each path is.</param>
    private Func<object?[], object> BuilderOf(Type type, string prefix, Dictionary<string, int> places)
    {
        var constructor = type.GetConstructors().MaxBy(constructor => constructor.GetParameters().Length)!;
        var parameters = constructor.GetParameters();
        var arguments = parameters.Select(parameter => ValueOf(parameter.Name!, parameter.ParameterType, true))
            .ToArray();
        // A property that overrides a base property and is not a parameter follows from the other properties, such as
        // the session of a RoundOpen.
        var beside = type.GetProperties()
            .Where(property => property.CanWrite && property.GetMethod!.GetBaseDefinition() == property.GetMethod)
            .Where(property => parameters.All(parameter => parameter.Name != property.Name))
            .Select(property => (Property: property, Value: ValueOf(property.Name, property.PropertyType, false)))
            .ToArray();
        return values =>
        {
            var record = constructor.Invoke(
                BindingFlags.DoNotWrapExceptions, null, Array.ConvertAll(arguments, value => value(values)), null);
            foreach (var (property, value) in beside)
            {
                if (value(values) is { } given)
                    property.SetValue(record, given);
            }
            return record;
        };

        Func<object?[], object?> ValueOf(string name, Type part, bool isRequired)
        {
            var path = prefix + name;
            if (places.TryGetValue(path, out var place))
            {
                if (isRequired)
                    _required.Add(place + 1);
                return values => values[place];
            }
            if (places.Keys.Any(other => other.StartsWith($"{path}.", StringComparison.Ordinal)))
                return BuilderOf(part, $"{path}.", places);
            throw new InvalidOperationException(
                $"{type.Name} has no field number for {path}: append it to the record's line in the schema.");
        }
    }

    /// <param name="Paths">The properties that have this value.</param>
    private sealed record Field(
        int Number, ImmutableArray<string> Paths, Func<object, object?> Get, ValueCodec Codec, object? Default,
        Type Item, bool IsList, bool IsOptional)
    {
        private static readonly MethodInfo FreezeMethod = typeof(Field).GetMethod(nameof(Freeze))!;

        // -0.0 equals 0.0, but has another hash and another signature. So the journal must keep its sign.
        public bool IsDefault(object value) =>
            value.Equals(Default) && !(value is double one && double.IsNegative(one));

        public void Write(CodedOutputStream output, object value)
        {
            output.WriteTag(Number, Codec.Kind);
            Codec.Write(output, value);
        }

        public object ToArray(object? items) => FreezeMethod.MakeGenericMethod(Item).Invoke(null, [items])!;

        public static ImmutableArray<T> Freeze<T>(List<object>? items) => items is null ? [] : [.. items.Cast<T>()];
    }
}
