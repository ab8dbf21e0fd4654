using FedActors.Protocol.Messages;

namespace FedActors.Protocol.Tests.Messages;

public sealed class RoundDescriptionsTests
{
    [Test]
    public void Every_phase_has_words([Values] RoundPhase phase) =>
        Assert.That(RoundDescriptions.Describe(phase), Is.Not.Empty);

    [Test]
    public void Every_reason_says_what_happened_and_what_to_do([Values] DropReason reason)
    {
        var (what, fix) = RoundDescriptions.Describe(reason);

        Assert.That(what, Does.EndWith("."));
        Assert.That(fix, Does.EndWith("."));
    }
}
