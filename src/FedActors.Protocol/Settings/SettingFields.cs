using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Reflection;
using FedActors.Protocol.Text;

namespace FedActors.Protocol.Settings;

/// <summary>
/// Lists a settings record's properties: constructor parameters first, then the rest in declaration order, starting
/// with inherited ones.
/// </summary>
public static class SettingFields
{
    // Reading attributes is slow, and a hospital checks the settings of all earlier jobs of a study.
    private static readonly ConcurrentDictionary<Type, ImmutableArray<SettingField>> Known = [];

    public static ImmutableArray<SettingField> Of(Type record) => Known.GetOrAdd(record, Reflect);

    /// <summary>The constructor with all of the record's declared parameters.</summary>
    public static ConstructorInfo ConstructorOf(Type record) =>
        record.GetConstructors().MaxBy(constructor => constructor.GetParameters().Length)!;

    private static ImmutableArray<SettingField> Reflect(Type record)
    {
        var parameters = ConstructorOf(record).GetParameters();
        var ofConstructor = parameters.Select(parameter => new SettingField(
            record.GetProperty(parameter.Name!)!, parameter.GetCustomAttribute<SettingAttribute>(), parameter));
        var others = record.GetProperties()
            .Where(property => property.CanWrite && parameters.All(parameter => parameter.Name != property.Name))
            .OrderBy(property => CountBases(property.DeclaringType!)).ThenBy(property => property.MetadataToken)
            .Select(property => new SettingField(property, property.GetCustomAttribute<SettingAttribute>(), null));
        return [.. ofConstructor, .. others];
    }

    private static int CountBases(Type type) => type.BaseType is { } parent ? 1 + CountBases(parent) : 0;
}

/// <param name="Setting">Null if the property is not a key in the job file.</param>
/// <param name="Parameter">Null if the property is not a constructor parameter.</param>
public sealed record SettingField(PropertyInfo Property, SettingAttribute? Setting, ParameterInfo? Parameter)
{
    /// <summary>The key in the job file.</summary>
    public string Key => Setting?.Key ?? EnumText.Of(Property.Name);

    /// <summary>Null if the property declares none.</summary>
    public CaptionAttribute? Caption =>
        Parameter?.GetCustomAttribute<CaptionAttribute>() ?? Property.GetCustomAttribute<CaptionAttribute>();

    /// <summary>Whether the value stands for the setting's <see cref="SettingAttribute.Word"/>: null, or 0 if the
    /// property cannot be null.</summary>
    public bool IsWord(object? value)
    {
        if (Setting?.Word is null)
            return false;
        var isNullable = Nullable.GetUnderlyingType(Property.PropertyType) is not null;
        return isNullable ? value is null : value is null or 0 or 0L or 0.0;
    }
}
