using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Membership;

namespace FedActors.Attacks.Tests.LyingHub;

/// <summary>One reply in an exchange, as a record. A stream has several.</summary>
/// <param name="Kind">The first word of its fields' paths.</param>
/// <param name="Subject">The study or the job that it is about; else empty.</param>
/// <param name="Write">Returns the exchange's body with another record in place of this one.</param>
internal sealed record Message(string Kind, string Subject, object Content, Func<object, byte[]> Write)
{
    public const string Failure = "failure";
    public const string MembersFile = "members-file";
    public const string Model = "model";

    private const string Data = "data: ";

    public static string NameKind(Type type) => JsonNamingPolicy.KebabCaseLower.ConvertName(type.Name);

    public static IEnumerable<Message> ReadAll(Exchange exchange)
    {
        // The list of files that the hub lacks can only choose among those that the person has just signed for.
        if (exchange.Body.Length == 0 || exchange.Path.StartsWith("/files/", StringComparison.Ordinal))
            return [];
        if (exchange.Path.StartsWith("/models/", StringComparison.Ordinal))
            return [new Message(Model, exchange.Path, exchange.Body, bytes => (byte[])bytes)];
        if (exchange.Path.StartsWith("/v1/", StringComparison.Ordinal))
            return [new(MembersFile, "", MembershipJson.Parse<SignedList>(exchange.Body), MembershipJson.Write)];
        var body = Encoding.UTF8.GetString(exchange.Body);
        if (exchange.Status >= 400)
            return [new Message(Failure, "", Parse<FailureReply>(body), failure => Encode(Serialize(failure)))];
        if (exchange.MediaType != "text/event-stream")
            return ReadReply(body, Encode);

        var lines = body.Split('\n');
        return lines.Index().Where(line => line.Item.StartsWith(Data + "{\"kind", StringComparison.Ordinal))
            .SelectMany(line => ReadReply(line.Item[Data.Length..], changed =>
                Encode(string.Join('\n', [.. lines[..line.Index], Data + changed, .. lines[(line.Index + 1)..]]))));
    }

    public IEnumerable<Field> ListFields() =>
        Fields.List(new Field(Kind, Content.GetType(), Content, value => value!));

    private static Message[] ReadReply(string json, Func<string, byte[]> wrap)
    {
        var reply = Parse<OperatorReply>(json);
        var document = reply.Document;
        return
        [
            new(NameKind(document.GetType()), NameSubject(document), document,
                changed => wrap(Serialize(reply with { Document = (HubReply)changed }))),
        ];
    }

    private static string NameSubject(HubReply reply) => reply switch
    {
        SealedExport export => export.Job.Terms.FullName,
        SealedLetters letters => letters.Job.Terms.FullName,
        _ => JsonObject.Create(reply.ToJson()) is { } keys ? $"{keys["study"] ?? keys["job"] ?? keys["hospital"]}" : "",
    };

    private static T Parse<T>(string json) => JsonSerializer.Deserialize<T>(json, ReplyJson.Options)!;

    private static string Serialize(object value) => JsonSerializer.Serialize(value, ReplyJson.Options);

    private static byte[] Encode(string text) => Encoding.UTF8.GetBytes(text);

    private sealed record SignedList(string Schema, MembersList List, string Root, string Signature);
}
