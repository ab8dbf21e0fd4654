using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using FedActors.Infrastructure.Api;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;

namespace FedActors.Client.Verification;

/// <summary>Handles content from the hub that no signature covers. Such content may be displayed, but only without
/// control characters and labelled as unverified. The client must never sign anything because of it.</summary>
internal static class UnverifiedReply
{
    /// <summary>The prefix that attributes a sentence to the hub.</summary>
    public const string SentencePrefix = "The hub says: ";

    /// <summary>The prefix of each progress line that comes from the hub.</summary>
    public const string LinePrefix = "hub: ";

    private static readonly JsonSerializerOptions SanitizingOptions =
        new(ReplyJson.Options) { Converters = { new SanitizingStringConverter() } };

    /// <summary>Says which parts of an answer nobody has signed.</summary>
    /// <param name="parts">Such as "This answer".</param>
    public static string FormatNotice(string parts) => $"{parts} is unverified, because it is not signed.";

    /// <summary>FA-8213, for a reply that has failed its check.</summary>
    internal static FaultException CreateVerificationFault(string what) =>
        new(new Fault(StudyFaults.SignatureWrong, what, "",
        "Nothing in this reply was used. Try again. If the error persists, tell the federation's office."));

    /// <summary>FA-8213, for a reply that does not fit its request.</summary>
    internal static FaultException CreateWrongTypeFault() =>
        CreateVerificationFault("The hub answered a different question.");

    /// <summary>Reads a reply. No list of it holds null.</summary>
    /// <exception cref="JsonException">The text is no such reply.</exception>
    internal static T Parse<T>(string json)
    {
        var bytes = Encoding.UTF8.GetBytes(json);
        ThrowIfListHasNull(bytes);
        return JsonSerializer.Deserialize<T>(bytes, ReplyJson.Options) ?? throw new JsonException();
    }

    /// <summary>The same reply, in which each text is one line without control characters. A signed part stays as it
    /// is.</summary>
    internal static HubReply RemoveControlCharacters(HubReply reply) =>
        (HubReply)reply.ToJson().Deserialize(reply.GetType(), SanitizingOptions)!;

    /// <param name="addsPrefix">False on the hub's own machine.</param>
    internal static FailureReply SanitizeFailure(FailureReply failure, bool addsPrefix)
    {
        var faults = failure.Error.Faults.Select(fault => Quote(fault, addsPrefix));
        return new FailureReply(failure.Error with { Faults = [.. faults] });
    }

    /// <inheritdoc cref="SanitizeFailure(FailureReply, bool)"/>
    internal static FailureReply.Reason Quote(FailureReply.Reason fault, bool addsPrefix) => fault with
    {
        What = (addsPrefix ? SentencePrefix : "") + UntrustedText.RemoveControls(fault.What),
        Where = UntrustedText.RemoveControls(fault.Where),
        Fix = UntrustedText.RemoveControls(fault.Fix),
    };

    // The serializer checks the properties of a record for null, but not the items of a list.
    private static void ThrowIfListHasNull(byte[] json)
    {
        var reader = new Utf8JsonReader(json);
        var isValueOfKey = false;
        while (reader.Read())
        {
            if (reader.TokenType == JsonTokenType.Null && !isValueOfKey)
                throw new JsonException("A list contains null.");
            isValueOfKey = reader.TokenType == JsonTokenType.PropertyName;
        }
    }

    private sealed class SanitizingStringConverter : JsonConverter<string>
    {
        public override string Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            UntrustedText.RemoveControls(reader.GetString()!);

        public override string ReadAsPropertyName(
            ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            Read(ref reader, typeToConvert, options);

        public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value);
    }
}
