using System.Collections.Concurrent;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Core.Settings;

/// <summary>
/// Serializes a settings record to and from JSON, using the job file's keys. Parsing is strict, because the text may be
/// untrusted.
/// </summary>
public static class SettingsJson
{
    private static readonly JsonSerializerOptions Options = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.KebabCaseLower,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        AllowDuplicateProperties = false,
        AllowOutOfOrderMetadataProperties = true,
        RespectRequiredConstructorParameters = true,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.KebabCaseLower, allowIntegerValues: false) },
        TypeInfoResolver = new DefaultJsonTypeInfoResolver
        {
            Modifiers = { KeepOnlySettings, OptionalSettings.OmitDefaults },
        },
    };

    private static readonly ConcurrentDictionary<Type, string[]> ChoiceWords = [];

    public static string Write(object settings) => JsonSerializer.Serialize(settings, Options);

    public static JsonElement ToElement(object settings) => JsonSerializer.SerializeToElement(settings, Options);

    /// <exception cref="FaultException">FA-1003: the text has a key that this version does not know. FA-1004, FA-1005:
    /// a value has the wrong type or is out of its range.</exception>
    public static T Read<T>(string text) where T : notnull
    {
        try
        {
            using var document = JsonDocument.Parse(text);
            ParsingBudget.ReserveLists(document.RootElement);
            CheckKeys(document.RootElement, typeof(T), "job");
            var settings = document.Deserialize<T>(Options)!;
            if (settings is not JsonElement && SettingRanges.FindExcess(settings) is { } key)
                throw Refuse(InputFaults.ValueOutOfRange, $"{key} is out of range.", $"job.{key}");
            return settings;
        }
        catch (JsonException e)
        {
            var place = $"job{e.Path?.TrimStart('$')}";
            throw Refuse(InputFaults.WrongType, "This node cannot read the job's settings.", place);
        }
    }

    // The serializer would ignore an unknown key, and would put a null into a list.
    private static void CheckKeys(JsonElement value, Type type, string place)
    {
        if (value.ValueKind == JsonValueKind.Null)
            throw Refuse(InputFaults.WrongType, "A setting has no value.", place);

        var shape = Options.GetTypeInfo(Nullable.GetUnderlyingType(type) ?? type);
        // A newer version may add a choice, as it may add a key.
        if (shape.Type.IsEnum && value.ValueKind == JsonValueKind.String && !IsChoice(shape.Type, value.GetString()!))
            throw RefuseChoice(value, place);
        if (value.ValueKind == JsonValueKind.Array && shape.ElementType is { } itemType)
        {
            foreach (var item in value.EnumerateArray())
                CheckKeys(item, itemType, place);
        }
        if (value.ValueKind != JsonValueKind.Object || shape.Kind == JsonTypeInfoKind.None)
            return;

        var choice = SettingChoice.Find(type);
        if (choice is not null)
            shape = Options.GetTypeInfo(FindChosen(value, choice, place));
        foreach (var entry in value.EnumerateObject().Where(entry => entry.Name != choice?.Key))
        {
            var key = $"{place}.{entry.Name}";
            var entryType = shape.ElementType ?? FindType(shape, entry.Name)
                ?? throw Refuse(
                    InputFaults.UnknownKey, $"This node does not know the setting {Quote(entry.Name)}.", key);
            CheckKeys(entry.Value, entryType, key);
        }
    }

    private static Type FindChosen(JsonElement section, SettingChoice choice, string place)
    {
        var key = $"{place}.{choice.Key}";
        if (!section.TryGetProperty(choice.Key, out var name) || name.ValueKind != JsonValueKind.String)
            throw Refuse(InputFaults.WrongType, "A setting has no value.", key);
        return choice.FindOption(name.GetString()!)?.Type ?? throw RefuseChoice(name, key);
    }

    private static FaultException RefuseChoice(JsonElement name, string place) =>
        Refuse(InputFaults.UnknownKey, $"This node does not know the choice {Quote(name.GetString()!)}.", place);

    private static bool IsChoice(Type choices, string word) => ChoiceWords.GetOrAdd(choices, ListWords).Contains(word);

    private static string[] ListWords(Type choices) =>
        [.. Enum.GetValues(choices).Cast<object>().Select(choice => ToElement(choice).GetString()!)];

    // An officer reads these faults. A stranger must not write sentences into them.
    private static string Quote(string word) => HospitalId.IsPlain(word) ? $"'{word}'" : "that the job specifies";

    private static Type? FindType(JsonTypeInfo record, string key) =>
        record.Properties.FirstOrDefault(property => property.Name == key)?.PropertyType;

    // A computed property is no setting. A key that is left out for null cannot be required.
    private static void KeepOnlySettings(JsonTypeInfo type)
    {
        foreach (var property in type.Properties.ToList())
        {
            if (property.Set is null)
                type.Properties.Remove(property);
            else if (property.IsSetNullable)
                property.IsRequired = false;
        }
    }

    private static FaultException Refuse(FaultNumber number, string what, string place) => new(new Fault(
        number, UntrustedText.Sanitize(what), UntrustedText.Sanitize(place),
        "Submit the job with the version of FedActors that this node has, or update the node."));
}
