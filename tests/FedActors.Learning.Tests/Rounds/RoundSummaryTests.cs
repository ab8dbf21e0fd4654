using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Learning.Tests.Rounds;

public sealed class RoundSummaryTests
{
    [Test]
    public void A_result_names_the_members_that_no_round_has_invited()
    {
        ImmutableArray<HospitalId> invited = [new("berlin"), new("milan"), new("paris")];
        RoundRecord[] rounds = [new(new RoundId("job", 1, 1), invited, [], default)];
        var run = TestPlans.Small().Open();
        var summary = new RoundSummary(run, run.Quorum, rounds);
        var result = summary.Begin();

        var warned = summary.WarnOfUninvited(result, invited.Add(new("rome")));

        Assert.That(warned.Warnings.Single().Text, Does.Contain("these hospitals: rome."));
        Assert.That(summary.WarnOfUninvited(result, invited).Warnings, Is.Empty);
    }
}
