using System.Collections.Immutable;

namespace FedActors.Protocol.Settings;

/// <summary>
/// Validates a settings record against its <see cref="SettingAttribute"/>s. Nodes do this before using a job, because
/// its author may have modified their client, and a negative number would slip under a policy's upper limit.
/// </summary>
public static class SettingRanges
{
    /// <summary>The key of the first setting that is out of its range, also in inner records; null if there is none.
    /// </summary>
    public static string? FindExcess(object settings)
    {
        foreach (var field in SettingFields.Of(settings.GetType()))
        {
            var value = field.Property.GetValue(settings);
            if (field.Setting is { } setting && !field.IsWord(value) && !IsAllowed(value, setting))
                return field.Key;
            if (value is not null && HasSettings(value.GetType()) && FindExcess(value) is { } inner)
                return $"{field.Key}.{inner}";
        }
        return null;
    }

    /// <summary>Whether this type is a record of settings. It is then a section of the job file.</summary>
    public static bool HasSettings(Type type) =>
        type.IsClass && type != typeof(string) && type.GetConstructors().Length > 0
        && SettingFields.Of(type).Any(field => field.Setting is not null);

    private static bool IsAllowed(object? value, SettingAttribute setting) => value switch
    {
        int number => setting.Allows(number),
        long number => setting.Allows(number),
        double number => setting.Allows(number),
        TimeSpan time => setting.Allows(time.TotalSeconds),
        ImmutableArray<int> numbers => numbers.All(number => setting.Allows(number)),
        ImmutableArray<double> numbers => numbers.All(setting.Allows),
        Enum name => Enum.IsDefined(name.GetType(), name),
        _ => true,
    };
}
