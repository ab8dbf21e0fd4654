using FedActors.Hub.RoundSupervisors;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Messages;

namespace FedActors.Hub.Tests.RoundSupervisors;

public sealed class QuorumCheckTests
{
    [Test]
    public void A_failed_attempt_names_a_restarted_hospital_first()
    {
        var absent = Dropout.NotAsked(new("berlin"), RoundPhase.Training, "suspended");
        var restarted = new Dropout(new("madrid"), RoundPhase.Training, DropReason.NeedsKeys, "")
        {
            Number = SumFaults.SecaggSecretsLost,
        };

        Assert.That(QuorumCheck.AddReasons("Too few.", [absent, restarted]),
            Is.EqualTo("madrid was restarted. Too few. Missing: berlin (It was not invited (suspended).)"));
    }
}
