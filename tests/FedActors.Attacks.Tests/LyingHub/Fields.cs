using System.Collections;
using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Payloads;

namespace FedActors.Attacks.Tests.LyingHub;

/// <summary>One field of a reply, at any depth.</summary>
/// <param name="Path">Such as <c>study-details.hospitals.away</c>. A list and its items have the same path.</param>
/// <param name="Replace">Returns a copy of the whole reply with another value in this field.</param>
internal sealed record Field(string Path, Type Type, object? Value, Func<object?, object> Replace);

/// <summary>Finds the fields of a reply by reflection, and makes false values for them. It knows no reply.</summary>
internal static class Fields
{
    /// <summary>Is in each invented text.</summary>
    public const string Forgery = "FORGED";

    // It sets the clipboard, clears the screen, and turns the line round.
    private const string Hostile = $"\e]52;c;aGk=\a\e[2J\u009b2J\u202e\r{Forgery}";

    private const BindingFlags Own = BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly MethodInfo Clone = typeof(object).GetMethod("MemberwiseClone", Own)!;

    /// <summary>The field, and all fields within it.</summary>
    public static IEnumerable<Field> List(Field outer)
    {
        yield return outer;
        foreach (var field in ListInner(outer).SelectMany(List))
            yield return field;
    }

    /// <summary>The paths that a value of this type can have.</summary>
    public static IEnumerable<string> ListPaths(string path, Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (FindItemType(type) is { } item)
            return ListPaths(path, item);
        return ListMembers(type).SelectMany(member => ListPaths(Append(path, member), member.PropertyType))
            .Prepend(path);
    }

    /// <summary>The field without its value. A list may also lose one item.</summary>
    public static IEnumerable<object?> Empty(Field field, Random random)
    {
        if (field.Value is null)
            yield break;
        if (ListItems(field) is { } items)
        {
            yield return MakeList(field.Type, []);
            var lost = random.Next(items.Count);
            if (items.Count > 1)
                yield return MakeList(field.Type, [.. items.Where((_, index) => index != lost)]);
            yield break;
        }
        if (field.Type == typeof(string))
            yield return "";
        yield return field.Type.IsValueType ? Activator.CreateInstance(field.Type) : null;
    }

    /// <summary>Other values of the field's type.</summary>
    public static IEnumerable<object?> Alter(Field field, Random random)
    {
        if (field.Value is null)
            return [Invent(field.Type)];
        if (ListItems(field) is { } items)
        {
            var added = items.Count > 0 ? items[random.Next(items.Count)] : Invent(FindItemType(field.Type)!);
            return [MakeList(field.Type, [.. items, added]), MakeList(field.Type, [.. items.AsEnumerable().Reverse()])];
        }
        return field.Value switch
        {
            string text => [text + Hostile, text + "x"],
            bool flag => [!flag],
            int number => [number + 1, random.Next(2) == 0 ? -1 : int.MaxValue],
            long number => [number + 1],
            double number => [number + 0.25],
            DateTimeOffset time => [time.AddDays(1), DateTimeOffset.MaxValue],
            DateOnly day => [day == DateOnly.MinValue ? day.AddDays(1) : day.AddDays(-1)],
            TimeSpan span => [span + TimeSpan.FromSeconds(1)],
            Enum value => [Enum.GetValues(value.GetType()).Cast<object>().First(other => !other.Equals(value))],
            HospitalId hospital => [new HospitalId($"{hospital}" == "berlin" ? "paris" : "berlin")],
            Digest digest => [new Digest(Flip(digest.ToBytes(), random))],
            Signature signature => [new Signature(Flip(signature.Span, random))],
            ByteString bytes => [ByteString.Wrap(Flip(bytes.Span, random))],
            ImmutableArray<byte> bytes => [ImmutableArray.Create(Flip(bytes.AsSpan(), random))],
            byte[] bytes => [Flip(bytes, random)],
            IDictionary or JsonElement => [Invent(field.Type)],
            _ when ListMembers(field.Value.GetType()).Any() => [],
            _ => throw new NotSupportedException($"Say how to alter {field.Path}, which is a {field.Type}."),
        };
    }

    private static IEnumerable<Field> ListInner(Field outer)
    {
        if (outer.Value is null)
            return [];
        if (ListItems(outer) is { } items)
            return items.Select((item, index) => new Field(outer.Path, FindItemType(outer.Type)!, item, value =>
                outer.Replace(MakeList(outer.Type, [.. items[..index], value, .. items[(index + 1)..]]))));
        return ListMembers(outer.Value.GetType()).Select(member => new Field(
            Append(outer.Path, member), member.PropertyType, member.GetValue(outer.Value), value =>
            {
                var copy = Clone.Invoke(outer.Value, null)!;
                member.SetValue(copy, value);
                return outer.Replace(copy);
            }));
    }

    // The settable properties of one of our records. Names, hashes and bytes have none.
    private static IEnumerable<PropertyInfo> ListMembers(Type type)
    {
        if (type.Namespace?.StartsWith("FedActors", StringComparison.Ordinal) != true || type == typeof(HospitalId))
            return [];
        return type.GetProperties(BindingFlags.Instance | BindingFlags.Public).Where(property => property.CanWrite);
    }

    private static string Append(string path, PropertyInfo member) =>
        $"{path}.{JsonNamingPolicy.CamelCase.ConvertName(member.Name)}";

    private static Type? FindItemType(Type type)
    {
        var isList = type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ImmutableArray<>);
        var item = isList ? type.GenericTypeArguments[0] : type.GetElementType();
        return item == typeof(byte) ? null : item;
    }

    private static List<object?>? ListItems(Field field) =>
        FindItemType(field.Type) is null ? null : [.. ((IEnumerable)field.Value!).Cast<object?>()];

    private static object MakeList(Type type, object?[] items)
    {
        var array = Array.CreateInstance(FindItemType(type)!, items.Length);
        items.CopyTo(array, 0);
        return type.IsArray ? array : Activator.CreateInstance(type, Own, null, [array], null)!;
    }

    private static byte[] Flip(ReadOnlySpan<byte> bytes, Random random)
    {
        var copy = bytes.IsEmpty ? new byte[1] : bytes.ToArray();
        copy[random.Next(copy.Length)] ^= 1;
        return copy;
    }

    // For a field that the honest hub has left empty.
    private static object Invent(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (FindItemType(type) is { } item)
            return MakeList(type, [Invent(item)]);
        if (type.IsAssignableFrom(typeof(ImmutableDictionary<string, string>)))
            return ImmutableDictionary<string, string>.Empty.Add(Hostile, Hostile);
        if (type.IsAssignableFrom(typeof(Dictionary<string, int>)))
            return new Dictionary<string, int> { [Hostile] = 1 };
        if (type == typeof(string))
            return Hostile;
        if (type == typeof(JsonElement))
            return JsonSerializer.SerializeToElement(new { Auroc = Hostile });
        if (type == typeof(HospitalId))
            return new HospitalId(Forgery.ToLowerInvariant());
        if (type == typeof(Payload))
            return Invent(typeof(Payload.Plain));
        if (type.IsPrimitive)
            return Convert.ChangeType(1, type);
        var invented = RuntimeHelpers.GetUninitializedObject(type);
        foreach (var member in ListMembers(type))
            member.SetValue(invented, Invent(member.PropertyType));
        return invented;
    }
}
