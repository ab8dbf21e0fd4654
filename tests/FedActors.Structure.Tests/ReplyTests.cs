using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Infrastructure.Api;

namespace FedActors.Structure.Tests;

/// <summary>Checks that a client gets records from the hub, and no JSON that it could index by key.</summary>
public sealed class ReplyTests
{
    [Test]
    public void No_reply_holds_untyped_json_or_a_type_of_the_hubs_machines()
    {
        var records = typeof(HubReply).Assembly.GetExportedTypes()
            .Where(type => type.Namespace == typeof(HubReply).Namespace);
        // The hub does not know an analysis's figures. It passes them on for --json, and no client reads them.
        var relayed = typeof(CommittedRound).GetProperty(nameof(CommittedRound.ByHospitals));
        var used = records.SelectMany(type => type.GetProperties()).Where(property => property != relayed)
            .SelectMany(property => property.PropertyType.GenericTypeArguments.Append(property.PropertyType)).ToList();

        Assert.That(used, Does.Contain(typeof(JobStatus)));
        Assert.That(used.Where(type => type == typeof(JsonElement) || type.IsAssignableTo(typeof(JsonNode))), Is.Empty);
        Assert.That(used.Select(type => type.Namespace), Has.None.EndsWith(".Hub").And.None.EndsWith(".Rounds"));
    }

    [TestCase("""{"kind":"job-changed","document":{"job":"a"}}""")]
    [TestCase("""{"kind":"unknown","document":{"job":"a","new":true}}""")]
    [TestCase("""{"document":{"job":"a","new":true}}""")]
    public void A_reply_with_a_missing_key_or_of_an_unknown_kind_is_refused(string json) =>
        Assert.Throws<JsonException>(() => JsonSerializer.Deserialize<OperatorReply>(json));

    [Test]
    public void A_reply_names_its_kind_beside_its_document_and_has_no_text() => Assert.That(
        JsonSerializer.Serialize(new OperatorReply(new JobChanged("a", New: true))),
        Is.EqualTo("""{"kind":"job-changed","document":{"job":"a","new":true}}"""));
}
