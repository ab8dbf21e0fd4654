using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Analyses.Tests.Training;

public sealed class RoundSummaryTests
{
    [Test]
    public void A_result_names_the_members_that_no_round_has_invited()
    {
        ImmutableArray<HospitalId> invited = [new("berlin"), new("milan"), new("paris")];
        RoundRecord[] rounds =
            [new(new RoundId("job", 1, 1), invited, [], default, 0.5, null, 24, 0, 0, TimeSpan.Zero, default)];
        var result = RoundSummary.Begin(PrivatePlans.Of(features: 1), rounds);

        var warned = RoundSummary.WarnOfUninvited(result, rounds, invited.Add(new("rome")));

        Assert.That(warned.Warnings.Single().Text, Does.Contain("these hospitals: rome."));
        Assert.That(RoundSummary.WarnOfUninvited(result, rounds, invited).Warnings, Is.Empty);
    }
}
