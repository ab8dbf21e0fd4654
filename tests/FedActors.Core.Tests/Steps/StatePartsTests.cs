using CsCheck;
using FedActors.Core.Steps;

namespace FedActors.Core.Tests.Steps;

public sealed class StatePartsTests
{
    [Test]
    public void A_restarted_node_reads_every_bit_of_a_number() =>
        Gen.Long.Where(bits => !double.IsNaN(BitConverter.Int64BitsToDouble(bits))).Sample(bits =>
        {
            var stored = StateParts.None.With(new Mean(BitConverter.Int64BitsToDouble(bits))).Bytes;

            return BitConverter.DoubleToInt64Bits(StateParts.Parse(stored.AsSpan()).Find<Mean>()!.Value) == bits;
        });

    [Test]
    public void The_hash_depends_on_the_records_and_not_on_their_order()
    {
        var findings = StateParts.None.With(new Mean(1)).With(new Label("age"));

        Assert.That(StateParts.None.With(new Label("age")).With(new Mean(1)).Hash, Is.EqualTo(findings.Hash));
        Assert.That(findings.With(new Mean(2)).Hash, Is.Not.EqualTo(findings.Hash));
    }

    [Test]
    public void A_text_cannot_smuggle_in_another_record()
    {
        var label = new Label("\nMean {\"Value\":7}\n");

        var read = StateParts.Parse(StateParts.None.With(label).Bytes.AsSpan());

        Assert.That(read.Find<Label>(), Is.EqualTo(label));
        Assert.That(read.Find<Mean>(), Is.Null);
    }

    [StatePart("mean")]
    private sealed record Mean(double Value);

    [StatePart("label")]
    private sealed record Label(string Text);
}
