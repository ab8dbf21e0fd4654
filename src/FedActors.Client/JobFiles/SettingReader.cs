using System.Collections;
using System.Collections.Immutable;
using System.Globalization;
using System.Reflection;
using System.Runtime.InteropServices;
using FedActors.Core.Settings;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Text;

namespace FedActors.Client.JobFiles;

/// <summary>Reads records of settings from the sections of a job file. Their <see cref="SettingAttribute"/>s describe
/// the keys. A property that is such a record itself is a section.</summary>
internal sealed class SettingReader
{
    /// <summary>Reads a property with custom code instead of reflection.</summary>
    /// <param name="section">The section of the property's record.</param>
    public delegate object? CustomSettingReader(HoconReader section, string key);

    private const string KindKey = "kind";

    private readonly List<HoconReader> _sections = [];
    private readonly NullabilityInfoContext _nullability = new();

    /// <summary>Custom readers for the types that have special syntax in a job file.</summary>
    public Dictionary<Type, CustomSettingReader> CustomReaders { get; } = [];

    /// <summary>Gives the defaults of a section that is a <see cref="SettingChoice"/>.</summary>
    /// <inheritdoc cref="Core.Steps.AnalysisKind.ChooseDefaults" path="/param"/>
    public delegate object ChooseDefaults(object? selectedOption, IReadOnlySet<string> givenKeys, object before);

    public ChooseDefaults? DefaultsOfChoice { get; set; }

    /// <summary>Adds to each record the keys of its section that it cannot declare, such as files.</summary>
    public Func<object, HoconReader, object> PostProcess { get; set; } = (record, _) => record;

    /// <summary>The paths of keys that the caller reads itself. Their properties keep their defaults.</summary>
    public HashSet<string> SkippedKeys { get; } = [];

    /// <summary>The keys that only other options of the job's choices have.</summary>
    public List<UnusedSetting> KeysOfOtherOptions { get; } = [];

    /// <inheritdoc cref="Core.Steps.AnalysisKind.ListChoices"/>
    public Func<string, ImmutableArray<string>> ListChoices { get; set; } = _ => [];

    /// <summary>The paths of the keys that the file sets to their default value.</summary>
    public HashSet<string> KeysAtDefault { get; } = [];

    /// <summary>The sections that were read. Several records can share one, so the caller reports their unknown keys.
    /// </summary>
    public IEnumerable<HoconReader> Sections => _sections.Distinct();

    /// <inheritdoc cref="Read(Type, HoconReader, string?)"/>
    public T Read<T>(HoconReader section, string? kind = null) => (T)Read(typeof(T), section, kind);

    /// <summary>An absent key has the default that the record declares. Without a default, the key is missing.
    /// </summary>
    /// <param name="section">Receives the faults.</param>
    /// <param name="kind">Decides about keys with <see cref="SettingAttribute.OnlyFor"/>. Null: the record's own key
    /// <c>kind</c> decides.</param>
    public object Read(Type type, HoconReader section, string? kind = null)
    {
        _sections.Add(section);
        var fields = SettingFields.Of(type);
        var arguments = fields.Where(field => field.Parameter is not null)
            .Select(field => ReadArgument(section, field));
        var record = SettingFields.ConstructorOf(type).Invoke([.. arguments]);
        foreach (var field in fields.Where(field => field.Parameter is null))
        {
            if (field.Setting?.OnlyFor is { } allowedKinds
                && !allowedKinds.Split(" or ").Contains(kind ?? FindKind(fields, record)))
                ReportKeyOfOtherKind(section, field.Key, allowedKinds);
            else if (SettingChoice.Find(field.Property.PropertyType) is { } choice)
                field.Property.SetValue(record, ReadChoice(section.Section(field.Key), choice, record));
            else if (ShouldRead(section, field))
                field.Property.SetValue(record, ReadValue(section, field));
        }
        RecordKeysAtDefault(section, record, CreateDefaults(type));
        return PostProcess(record, section);
    }

    private object CreateDefaults(Type type)
    {
        var arguments = SettingFields.Of(type).Where(field => field.Parameter is not null).Select(ReadDefault);
        return SettingFields.ConstructorOf(type).Invoke([.. arguments]);
    }

    private void RecordKeysAtDefault(HoconReader section, object record, object defaults)
    {
        foreach (var field in SettingFields.Of(record.GetType()).Where(field => field.Setting is not null))
        {
            var (value, defaultValue) = (field.Property.GetValue(record), field.Property.GetValue(defaults));
            if (StructuralComparisons.StructuralEqualityComparer.Equals(value, defaultValue))
                KeysAtDefault.Add(GetSectionOf(section, field).GetPath(field.Key));
        }
    }

    private static string? FindKind(ImmutableArray<SettingField> fields, object record)
    {
        var kind = fields.FirstOrDefault(field => field.Key == KindKey)?.Property.GetValue(record);
        return kind is Enum name ? EnumText.Of(name) : kind as string;
    }

    private static void ReportKeyOfOtherKind(HoconReader section, string key, string kind)
    {
        if (section.Keys.Contains(key) && section.Has(key) && !section.IsFaulty(KindKey))
            section.Report(InputFaults.UnknownKey, $"'{key}' is a key only for kind = {kind}.", key, "Remove it.");
    }

    private object ReadChoice(HoconReader section, SettingChoice choice, object before)
    {
        _sections.Add(section);
        var names = choice.Options.Select(option => option.Name).ToList();
        var selectedOption = section.Has(choice.Key)
            ? choice.FindOption(ReadName(section, choice.Key, names))!.Create()
            : null;
        var allOptionFields = choice.Options.SelectMany(option => SettingFields.Of(option.Type))
            .DistinctBy(field => field.Key).ToList();
        var given = allOptionFields.Where(field => IsGiven(section, field)).Select(field => field.Key).ToHashSet();
        var record = DefaultsOfChoice!(selectedOption, given, before);
        var fields = SettingFields.Of(record.GetType());
        foreach (var field in fields.Where(field => given.Contains(field.Key)))
            field.Property.SetValue(record, ReadScalarOrList(section, field));

        var path = section.GetPath()["job.".Length..];
        foreach (var field in allOptionFields.ExceptBy(fields.Select(selected => selected.Key), other => other.Key))
        {
            // The command line may have switched to another option. The value is still validated.
            if (given.Contains(field.Key))
                ReadScalarOrList(section, field);
            var owners = string.Join(" or ", choice.ListOwners(field.Key));
            KeysOfOtherOptions.Add(new UnusedSetting(
                $"{path}.{field.Key}", $"the {choice.Key} is {choice.Name(record)}",
                    $"set {path}.{choice.Key} = {owners}"));
        }
        return record;
    }

    private HoconReader GetSectionOf(HoconReader section, SettingField field)
    {
        if (field.Setting?.Section is not { } other)
            return section;
        _sections.Add(section.Section(other));
        return section.Section(other);
    }

    private static bool IsGiven(HoconReader section, SettingField field)
    {
        var key = field.Key;
        if (section.Has(key))
            return !(field.Setting!.IsAutomatic && section.Text(key) == SettingAttribute.Auto);
        if (section.Keys.Contains(key) && !field.Setting!.MayBeSection && !section.IsFaulty(key))
            section.Report(InputFaults.WrongType, $"The key '{key}' is empty.", key, "Provide a value, or remove it.");
        return false;
    }

    private bool ShouldRead(HoconReader section, SettingField field)
    {
        if (SkippedKeys.Contains(section.GetPath(field.Key)))
            return false;
        var type = field.Property.PropertyType;
        if (CustomReaders.ContainsKey(type))
            return true;
        if (!SettingRanges.HasSettings(type))
            return field.Setting is not null && IsGiven(GetSectionOf(section, field), field);
        var isOptional = _nullability.Create(field.Property).WriteState == NullabilityState.Nullable;
        return section.Has(field.Key) || !isOptional;
    }

    private object? ReadArgument(HoconReader section, SettingField field)
    {
        if (ShouldRead(section, field))
            return ReadValue(section, field);
        if (field.Setting?.Default is not null || field.Parameter!.HasDefaultValue)
            return ReadDefault(field);
        var isOptional = _nullability.Create(field.Parameter).WriteState == NullabilityState.Nullable;
        // This reports the missing key.
        return field.Setting is null || isOptional ? null : ReadValue(section, field);
    }

    // Null if the parameter has no default.
    private object? ReadDefault(SettingField field)
    {
        if (field.Setting?.Default is not { } text)
            return field.Parameter!.HasDefaultValue ? field.Parameter.DefaultValue : null;
        var defaultConfig = HoconFile.Parse($"default {{ {field.Key} = {text} }}", "a default");
        return ReadScalarOrList(HoconReader.Of(defaultConfig, "default", "a default", []), field);
    }

    private object? ReadValue(HoconReader section, SettingField field)
    {
        var type = field.Property.PropertyType;
        if (CustomReaders.TryGetValue(type, out var read))
            return read(section, field.Key);
        if (SettingRanges.HasSettings(type))
            return Read(type, section.Section(field.Key));
        return ReadScalarOrList(GetSectionOf(section, field), field);
    }

    private object? ReadScalarOrList(HoconReader section, SettingField field)
    {
        var key = field.Key;
        var setting = field.Setting!;
        var declared = field.Property.PropertyType;
        var type = Nullable.GetUnderlyingType(declared) ?? declared;
        if (setting.MayBeSection && section.HasSection(key))
            return ReadNames(section.Section(key));
        if (setting.Only.Length > 0)
            return ReadOneOf(section, key, setting);
        if (ListChoices(key) is [_, ..] choices)
            return ReadName(section, key, [.. choices]);
        if (setting.Word is { } word && section.Text(key, otherwise: word) == word)
            return declared.IsValueType ? Activator.CreateInstance(declared) : null;
        if (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ImmutableArray<>))
            return ReadList(section, key, type.GenericTypeArguments[0], setting);
        return ReadSingle(section, key, type, setting);
    }

    // Any key below a name is unknown.
    private ImmutableArray<string> ReadNames(HoconReader names)
    {
        _sections.AddRange(names.Keys.Select(name => names.Section(name)));
        return [.. names.Keys];
    }

    private static int ReadOneOf(HoconReader section, string key, SettingAttribute setting)
    {
        var numbers = setting.Only.ToDictionary(number => number.ToString(CultureInfo.InvariantCulture));
        var text = section.OneOf(key, [.. numbers.Keys.Prepend(setting.Word).OfType<string>()]);
        return numbers.GetValueOrDefault(text);
    }

    private static object ReadSingle(HoconReader section, string key, Type type, SettingAttribute setting)
    {
        if (type.IsEnum)
            return ReadEnum(section, key, type);
        if (type == typeof(int))
            return (int)section.Integer(
                key, int.CreateSaturating(setting.Minimum), int.CreateSaturating(setting.Maximum));
        if (type == typeof(long))
            return section.Integer(key, (long)setting.Minimum, (long)setting.Maximum);
        // Adding 0 turns -0 into 0, which has another hash.
        if (type == typeof(double))
            return section.Number(key, setting.Minimum, setting.Maximum) + 0.0;
        if (type == typeof(bool))
            return section.Switch(key);
        if (type == typeof(string))
            return section.Text(key);
        if (type == typeof(TimeSpan))
            return section.Duration(key, ToTime(setting.Minimum), ToTime(setting.Maximum));
        throw new InvalidOperationException($"A setting of type {type.Name} cannot be read: {key}.");

        static TimeSpan ToTime(double seconds) => TimeSpan.FromSeconds(Math.Min(seconds, int.MaxValue));
    }

    private static Enum ReadEnum(HoconReader section, string key, Type type)
    {
        var values = Enum.GetValues(type).Cast<Enum>().ToDictionary(EnumText.Of);
        return values[ReadName(section, key, [.. values.Keys])];
    }

    // Statisticians write HC0 and ATE, so upper case is accepted too.
    private static string ReadName(HoconReader section, string key, List<string> names)
    {
        var name = section.Text(key).ToLowerInvariant();
        if (names.Contains(name))
            return name;
        if (!section.IsFaulty(key))
            section.OneOf(key, [.. names.Order(StringComparer.Ordinal)]);
        // After a fault, any value will do.
        return names[0];
    }

    private object ReadList(HoconReader section, string key, Type item, SettingAttribute setting)
    {
        if (item == typeof(HospitalId))
            return section.Hospitals(key).Sort();
        List<object> items = SettingRanges.HasSettings(item)
            ? [.. ListSections(section, key).Select(entry => Read(item, entry))]
            : [.. section.Items(key).Select(reader => ReadSingle(reader, key, item, setting))];
        var array = Array.CreateInstance(item, items.Count);
        items.ToArray().CopyTo(array, 0);
        var asImmutableArray = typeof(ImmutableCollectionsMarshal)
            .GetMethod(nameof(ImmutableCollectionsMarshal.AsImmutableArray))!;
        return asImmutableArray.MakeGenericMethod(item).Invoke(null, [array])!;
    }

    private static IReadOnlyList<HoconReader> ListSections(HoconReader section, string key)
    {
        var entries = section.Entries(key);
        if (entries.Count == 0 && section.Texts(key).Count > 0)
            section.Report(InputFaults.WrongType, "This is not a list of sections.", key, "Write [{ ... }, { ... }].");
        return entries;
    }
}
