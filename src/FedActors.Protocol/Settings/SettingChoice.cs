using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Reflection;
using System.Text.Json.Serialization;

namespace FedActors.Protocol.Settings;

/// <summary>
/// A polymorphic settings section in which one key, such as <c>algorithm = fedavg</c>, selects the record that holds
/// the remaining keys. The abstract base declares the choices with <see cref="JsonPolymorphicAttribute"/>.
/// </summary>
/// <param name="Key">The key that names the record.</param>
/// <param name="Meaning">The documentation of that key.</param>
public sealed record SettingChoice(string Key, string Meaning, ImmutableArray<SettingChoice.Option> Options)
{
    private static readonly ConcurrentDictionary<Type, SettingChoice?> Known = [];

    /// <summary>The choice that a type declares, or that it is an option of; null if there is none.</summary>
    public static SettingChoice? Find(Type type) => Known.GetOrAdd(type, Reflect);

    /// <summary>Null if no option has this name.</summary>
    public Option? FindOption(string name) => Options.FirstOrDefault(option => option.Name == name);

    /// <summary>The name of the option that this record is; null if no job can choose it.</summary>
    public string? Name(object record) => Options.FirstOrDefault(option => option.Type == record.GetType())?.Name;

    /// <summary>The names of the options that have this key.</summary>
    public IEnumerable<string> ListOwners(string key) =>
        from option in Options
        where SettingFields.Of(option.Type).Any(field => field.Key == key)
        select option.Name;

    private static SettingChoice? Reflect(Type type)
    {
        if (type.GetCustomAttribute<JsonPolymorphicAttribute>(inherit: false) is not { } declared)
            return type.BaseType is { } parent ? Find(parent) : null;

        var options = type.GetCustomAttributes<JsonDerivedTypeAttribute>(inherit: false)
            .Select(option => new Option((string)option.TypeDiscriminator!, option.DerivedType));
        var meaning = type.GetCustomAttribute<SettingAttribute>()!.Meaning;
        return new SettingChoice(declared.TypeDiscriminatorPropertyName!, meaning, [.. options]);
    }

    public sealed record Option(string Name, Type Type)
    {
        /// <summary>The record with the defaults that it declares.</summary>
        public object Create() => Activator.CreateInstance(Type)!;
    }
}
