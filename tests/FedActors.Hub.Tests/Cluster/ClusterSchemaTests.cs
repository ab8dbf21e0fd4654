using CsCheck;
using FedActors.Hub.Cluster;
using FedActors.Hub.SecureAggregators;
using FedActors.Infrastructure.Transport;

namespace FedActors.Hub.Tests.Cluster;

public sealed class ClusterSchemaTests
{
    private static readonly Type[] Messages =
    [
        .. typeof(AggregationProtocol).GetNestedTypes()
            .Where(type => !type.IsInterface && type.IsAssignableTo(typeof(AggregationProtocol.IAggregationMessage)))
            .Where(type => !type.IsAssignableTo(typeof(AggregationProtocol.IControlMessage))),
    ];

    [Test]
    public void Every_long_message_of_a_session_has_a_manifest() =>
        Assert.That(ClusterSchema.Records.Manifests.Values, Is.EquivalentTo(Messages));

    [TestCaseSource(nameof(Messages))]
    public void A_message_reads_back_at_a_hub_and_not_from_a_hospitals_connection(Type type) =>
        Samples.Of(type).Sample(message =>
        {
            var (manifest, codec) = ClusterSchema.Records.Of(message);
            var bytes = codec.ToBytes(message);

            Assert.That(WireSerializer.TryRead(ClusterSchema.Records, manifest, bytes, out var read, out _), Is.True);
            Assert.That(Samples.Same(read, message), Is.True);
            Assert.That(WireSerializer.TryRead(manifest, bytes, out _, out _), Is.False);
        }, iter: 50);

    /// <summary>If you change the file, raise <see cref="ProtocolVersion.Current"/>.</summary>
    [Test]
    public void Manifests_and_field_numbers_are_those_of_the_golden_file()
    {
        var file = Path.Combine(Checkout.Root, "tests", "FedActors.Hub.Tests", "Cluster", "cluster.golden.txt");
        var schema = ClusterSchema.Records.Describe().ToArray();
        if (Environment.GetEnvironmentVariable("FEDACTORS_WRITE_REFERENCE") == "true")
            File.WriteAllLines(file, schema);

        Assert.That(schema, Is.EqualTo(File.ReadAllLines(file)));
    }
}
