using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.Serialization;
using Google.Protobuf;

namespace FedActors.Infrastructure.Storage;

/// <summary>
/// Encodes one record as a Protobuf message, using the field numbers from <see cref="RecordSchema"/>. Fields never name
/// a type, and unknown field numbers are skipped.
/// <para>Every value except null is written. A record with a missing field or an unknown enum value is rejected.</para>
/// </summary>
public sealed class RecordCodec
{
    // Each part of a record gets its own buffer, and most parts are short. Protobuf's default is 4,096 bytes.
    private const int BufferBytes = 256;
    private const int MaxScratchLength = 1 << 18;

    // A new stream doubles its array while it grows. Such large arrays cause full garbage collections.
    private static readonly ConcurrentBag<MemoryStream> Scratch = [];

    private readonly ImmutableArray<Field> _fields;
    private readonly ConstructorInfo _constructor;
    private readonly Field[] _arguments;
    private readonly Field[] _otherFields;
    private readonly Field[] _addedFlags;

    /// <param name="partOf">The codec of a record within this one.</param>
    /// <exception cref="InvalidOperationException">A property has no field number, or a name is not a
    /// property.</exception>
    public RecordCodec(RecordSchema.SchemaLine line, Func<Type, ValueCodec> partOf)
    {
        Type = line.Type;
        _fields = [.. line.Names.Select((name, index) => CreateField(Type, name, index + 1, partOf))];
        _constructor = line.ReadAs.GetConstructors().MaxBy(constructor => constructor.GetParameters().Length)!;
        _arguments = [.. _constructor.GetParameters().Select(parameter => FindField(parameter.Name!))];
        // A property that overrides a base property and is not a parameter follows from the other properties.
        var stored = Type.GetProperties()
            .Where(property => property.CanWrite && property.GetMethod!.GetBaseDefinition() == property.GetMethod);
        _otherFields = [.. stored.Select(property => FindField(property.Name)).Except(_arguments)];
        _addedFlags = [.. line.AddedFlags.Select(FindField)];
    }

    public Type Type { get; }

    /// <summary>One line for each field, for the golden file.</summary>
    public IEnumerable<string> Describe() => _fields.Select(field =>
    {
        var how = field switch
        {
            { IsList: true } => " repeated",
            { IsOptional: true } => " optional",
            _ => "",
        };
        return $"{Type.Name}.{field.Property.Name} = {field.Number} {field.Codec.Name}{how}";
    });

    public void Write(CodedOutputStream output, object record)
    {
        foreach (var field in _fields)
        {
            var value = field.Property.GetValue(record);
            if (field.IsList)
            {
                foreach (var item in (IEnumerable)value!)
                    field.Write(output, item!);
            }
            else if (value is not null)
            {
                field.Write(output, value);
            }
        }
    }

    /// <exception cref="SerializationException">A field is missing or has the wrong type.</exception>
    public object Read(CodedInputStream input)
    {
        var values = new object?[_fields.Length];
        foreach (var flag in _addedFlags)
            values[flag.Number - 1] = false;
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
            if (value is Enum && !Enum.IsDefined(value.GetType(), value))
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
                throw new SerializationException($"{Type.Name}.{field.Property.Name} is missing.");
        }
        return Build(values);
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
        if (stream.Capacity <= MaxScratchLength)
            Scratch.Add(stream);
        return bytes;
    }

    private static Field CreateField(Type type, string name, int number, Func<Type, ValueCodec> partOf)
    {
        var property = type.GetProperty(name)
            ?? throw new InvalidOperationException($"{type.Name} has no property {name}.");
        var declared = property.PropertyType;
        var isNullable = Nullable.GetUnderlyingType(declared) is not null
            || new NullabilityInfoContext().Create(property).ReadState == NullabilityState.Nullable;
        var isList = declared.IsGenericType && declared.GetGenericTypeDefinition() == typeof(ImmutableArray<>)
            && ValueCodec.Of(declared) is null;
        var item = isList ? declared.GetGenericArguments()[0] : Nullable.GetUnderlyingType(declared) ?? declared;
        var codec = ValueCodec.Of(item) ?? partOf(item);
        return new Field(number, property, codec, item, isList, isNullable);
    }

    private Field FindField(string name) =>
        _fields.FirstOrDefault(field => field.Property.Name == name) ?? throw new InvalidOperationException(
            $"{Type.Name} has no field number for {name}: append it to the record's line in the schema.");

    /// <param name="values">The value of field 1, field 2, ...</param>
    private object Build(object?[] values)
    {
        var arguments = Array.ConvertAll(_arguments, field => values[field.Number - 1]);
        var record = _constructor.Invoke(BindingFlags.DoNotWrapExceptions, null, arguments, null);
        foreach (var field in _otherFields)
            field.Property.SetValue(record, values[field.Number - 1]);
        return record;
    }

    private sealed record Field(
        int Number, PropertyInfo Property, ValueCodec Codec, Type Item, bool IsList, bool IsOptional)
    {
        private static readonly MethodInfo FreezerMethod = typeof(Field).GetMethod(nameof(CreateFreezer))!;

        /// <summary>Turns the items of a list into its array.</summary>
        public Func<object?, object> ToArray =>
            field ??= (Func<object?, object>)FreezerMethod.MakeGenericMethod(Item).Invoke(null, [])!;

        public void Write(CodedOutputStream output, object value)
        {
            output.WriteTag(Number, Codec.Kind);
            Codec.Write(output, value);
        }

        public static Func<object?, object> CreateFreezer<T>() =>
            items => items is List<object> list ? list.Cast<T>().ToImmutableArray() : ImmutableArray<T>.Empty;
    }
}
