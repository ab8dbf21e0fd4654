using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Runtime.Storage;

/// <summary>Studies, signed jobs and decisions as JSON that an auditor can read. Hashes and signatures are hex digits.
/// </summary>
public static class StudyJson
{
    public static JsonSerializerOptions Options { get; } = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        WriteIndented = true,
        NewLine = "\n",
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        IgnoreReadOnlyProperties = true,
        RespectRequiredConstructorParameters = true,
        RespectNullableAnnotations = true,
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { NameEvents } },
        Converters =
        {
            new JsonText<Digest>(digest => $"{digest}", text => new Digest(Convert.FromHexString(text))),
            new JsonText<Signature>(
                one => Convert.ToHexStringLower(one.Span), text => new Signature(Convert.FromHexString(text))),
            new JsonText<string>(text => text, text => text),
            new JsonText<HospitalId>(hospital => $"{hospital}", text => new HospitalId(text)),
        },
    };

    private static void NameEvents(JsonTypeInfo type)
    {
        if (type.Type != typeof(StudyEvent))
            return;
        type.PolymorphismOptions = new JsonPolymorphismOptions { TypeDiscriminatorPropertyName = "event" };
        foreach (var kind in typeof(StudyEvent).GetNestedTypes())
            type.PolymorphismOptions.DerivedTypes.Add(new JsonDerivedType(kind, EnumText.Of(kind.Name)));
    }
}
