using System.Collections.Immutable;
using System.Reflection;
using FedActors.Core.Faults;

namespace FedActors.Core.Jobs;

/// <summary>
/// Lists the properties of the plan's records. A property's position in the list, from 1, is its field number in
/// network messages. The constructor's properties come first, then the others in the order of their declaration.
/// </summary>
public static class PlanFields
{
    public static ImmutableArray<PlanField> Of(Type record)
    {
        var parameters = ConstructorOf(record).GetParameters();
        var ofConstructor = parameters.Select(parameter => new PlanField(
            record.GetProperty(parameter.Name!)!, parameter.GetCustomAttribute<SettingAttribute>(), parameter));
        var others = record.GetProperties()
            .Where(property => property.CanWrite && parameters.All(parameter => parameter.Name != property.Name))
            .OrderBy(property => property.MetadataToken)
            .Select(property => new PlanField(property, property.GetCustomAttribute<SettingAttribute>(), null));
        return [.. ofConstructor, .. others];
    }

    /// <summary>The constructor with all of the record's declared parameters.</summary>
    public static ConstructorInfo ConstructorOf(Type record) =>
        record.GetConstructors().MaxBy(constructor => constructor.GetParameters().Length)!;
}

/// <param name="Setting">Null if the property is not a key in the job file.</param>
/// <param name="Parameter">Null if the property is not a constructor parameter.</param>
public sealed record PlanField(PropertyInfo Property, SettingAttribute? Setting, ParameterInfo? Parameter)
{
    /// <summary>The key in the job file.</summary>
    public string Key => Setting?.Key ?? EnumText.Of(Property.Name);
}
