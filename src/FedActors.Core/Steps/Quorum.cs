using System.Collections.Immutable;
using FedActors.Core.Settings;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Steps;

/// <summary>How many hospitals the sum of a round needs. The job's cohort and its shared noise both have a say.
/// </summary>
public sealed record Quorum(CohortRules Cohort, PrivacyPlan Privacy)
{
    /// <summary>The job's own floor, for a round that invites so many hospitals.</summary>
    public int CountLeast(int invited)
    {
        if (!Privacy.IsDistributed)
            return Cohort.Minimum;
        return Math.Max(Cohort.Minimum, Privacy.SurvivorsOf(invited));
    }

    /// <summary>The thresholds of the secure sum.</summary>
    public Thresholds ChooseThresholds(int invited) => Thresholds.Choose(invited, CountLeast(invited));

    /// <summary>The hospitals that must be in the sum. This exceeds <paramref name="invited"/> if those are too few.
    /// </summary>
    public int CountNeeded(int invited) => ChooseThresholds(invited).MinSurvivors;

    /// <inheritdoc cref="CohortRules.NeedingAll"/>
    public Quorum NeedingAll(ImmutableArray<HospitalId> hospitals) =>
        this with { Cohort = Cohort.NeedingAll(hospitals) };
}
