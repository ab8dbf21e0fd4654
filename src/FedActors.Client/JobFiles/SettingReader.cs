using System.Collections.Immutable;
using FedActors.Analyses.Training;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Settings;
using FedActors.Runtime.Hocon;

namespace FedActors.Client.JobFiles;

/// <summary>Reads a record of the plan from a section of a job file. The record's settings describe the keys.</summary>
internal static class SettingReader
{
    /// <param name="reader">Receives the faults.</param>
    /// <param name="isAsked">Whether this job has a setting that the constructor does not take. If it has not, the
    /// setting's key is unknown.</param>
    /// <returns>Properties without a setting have the default of their type. An absent key has the default that the
    /// record declares; without one, the key is missing.</returns>
    public static T Read<T>(HoconReader reader, Func<T, SettingAttribute, bool>? isAsked = null) where T : notnull
    {
        var fields = SettingFields.Of(typeof(T));
        var record = (T)SettingFields.ConstructorOf(typeof(T)).Invoke(
            [.. fields.Where(field => field.Parameter is not null).Select(Argument)]);
        foreach (var field in fields.Where(field => field.Parameter is null))
        {
            if (field.Setting is { } setting && isAsked?.Invoke(record, setting) != false && reader.Has(field.Key))
                field.Property.SetValue(record, ValueOf(reader, field));
        }
        return record;

        object? Argument(SettingField field)
        {
            if (field.Setting is null)
                return null;
            var isAbsent = field.Parameter!.HasDefaultValue && !reader.Has(field.Key);
            return isAbsent ? field.Parameter.DefaultValue : ValueOf(reader, field);
        }
    }

    private static object? ValueOf(HoconReader reader, SettingField field)
    {
        var (key, setting) = (field.Key, field.Setting!);
        var type = Nullable.GetUnderlyingType(field.Property.PropertyType);
        var isNullable = type is not null;
        type ??= field.Property.PropertyType;
        if (setting.Only.Length > 0)
            return int.TryParse(reader.OneOf(key, [setting.Word!, .. setting.Only.Select(n => $"{n}")]), out var only)
                ? only
                : 0;
        if (setting.Word is { } word && reader.Text(key, otherwise: word) == word)
            return isNullable ? null : Activator.CreateInstance(type);
        if (type.IsEnum)
            return Names.Read(reader, key, type);
        if (type == typeof(int))
            return (int)reader.Integer(key, (long)setting.Minimum, (long)Math.Min(setting.Maximum, int.MaxValue));
        if (type == typeof(long))
            return reader.Integer(key, (long)setting.Minimum, (long)setting.Maximum);
        if (type == typeof(double))
            return reader.Number(key, setting.Minimum, setting.Maximum);
        if (type == typeof(bool))
            return reader.Switch(key);
        if (type == typeof(string))
            return reader.Text(key);
        if (type == typeof(TimeSpan))
            return reader.Duration(key, TimeSpan.FromSeconds(setting.Minimum), TimeSpan.FromSeconds(setting.Maximum));
        // EvaluationSection reads both, because one key can name an entry of the other.
        if (type == typeof(Metric) || type == typeof(ImmutableArray<Metric>))
            return null;
        if (type == typeof(ImmutableArray<string>))
            return reader.Texts(key).ToImmutableArray();
        if (type == typeof(ImmutableArray<HospitalId>))
            return reader.Hospitals(key).Sort();
        if (type == typeof(ImmutableArray<int>))
            return reader.Integers(key, (long)setting.Minimum, (long)setting.Maximum).Select(size => (int)size)
                .ToImmutableArray();
        throw new InvalidOperationException($"A setting of type {type.Name} cannot be read: {key}.");
    }
}
