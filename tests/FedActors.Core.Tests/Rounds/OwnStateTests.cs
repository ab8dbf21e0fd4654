using FedActors.Core.Rounds;

namespace FedActors.Core.Tests.Rounds;

public class OwnStateTests
{
    private static readonly OwnState AfterTwo = OwnState.Empty.Trained(2, [1, 2]).Settle(lastIncluded: 2);

    [Test]
    public void Trained_state_counts_once_the_hub_confirms_its_round()
    {
        var trained = AfterTwo.Trained(5, [3, 4]);
        Assert.That(trained.Kept, Is.EqualTo(new double[] { 1, 2 }));
        Assert.That(trained.Settle(5).Kept, Is.EqualTo(new double[] { 3, 4 }));
        Assert.That(trained.Settle(5).Round, Is.EqualTo(5));
    }

    [Test]
    public void State_trained_in_an_unconfirmed_round_is_discarded()
    {
        var settled = AfterTwo.Trained(5, [3, 4]).Settle(2);
        Assert.That(settled.Kept, Is.EqualTo(new double[] { 1, 2 }));
        Assert.That(settled.PendingRound, Is.Zero);
    }

    [Test]
    public void A_hospital_without_a_confirmed_round_has_an_empty_state() =>
        Assert.That(OwnState.Empty.Trained(1, [3, 4]).Settle(0), Is.EqualTo(OwnState.Empty));

    [Test]
    public void Confirming_an_unknown_round_resets_the_state_to_round_zero() =>
        Assert.That(AfterTwo.Trained(3, [3, 4]).Settle(4).Round, Is.Zero);

    [Test]
    public void Asking_twice_changes_nothing()
    {
        var settled = AfterTwo.Trained(5, [3, 4]).Settle(5);
        Assert.That(settled.Settle(5), Is.EqualTo(settled));
    }

    [Test]
    public void A_state_comes_back_from_its_bytes()
    {
        OwnState[] states =
            [OwnState.Empty, AfterTwo, OwnState.Empty.Trained(1, [8, 9]), AfterTwo.Trained(7, [8, 9])];
        foreach (var state in states)
        {
            var read = OwnState.FromBytes(state.ToBytes(), length: 2)!;
            Assert.That((read.Round, read.PendingRound), Is.EqualTo((state.Round, state.PendingRound)));
            Assert.That(read.Kept, Is.EqualTo(state.Kept));
            Assert.That(read.Pending, Is.EqualTo(state.Pending));
        }
    }

    [Test]
    public void Bytes_that_are_no_state_of_this_length_are_not_read([Values(0, 11, 13, 20, 36, 52)] int length) =>
        Assert.That(OwnState.FromBytes(new byte[length], length: 2), Is.Null);

    [Test]
    public void A_damaged_count_is_not_followed()
    {
        var bytes = AfterTwo.ToBytes();
        bytes[8] = 200;
        Assert.That(OwnState.FromBytes(bytes, length: 2), Is.Null);
    }
}
