using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Studies;

/// <summary>How many hospitals the sum of a round needs. The job's cohort and its shared noise both have a say.
/// </summary>
/// <param name="Noise">Null unless the hospitals share the noise.</param>
public sealed record Quorum(CohortRules Cohort, SharedNoise? Noise)
{
    /// <summary>The job's own floor, for a round with so many hospitals in its cohort.</summary>
    public int CountLeast(int cohort) => Math.Max(Cohort.CountLeast(), Noise?.CountSurvivors(cohort) ?? 0);

    /// <summary>The thresholds of the secure sum.</summary>
    public Thresholds ChooseThresholds(int cohort) =>
        Thresholds.Choose(cohort, CountLeast(cohort), Noise?.Colluders ?? 0);

    /// <summary>The hospitals that must be in the sum. This exceeds <paramref name="cohort"/> if those are too few.
    /// </summary>
    public int CountNeeded(int cohort) => ChooseThresholds(cohort).MinSurvivors;

    /// <summary>The signatures that a result needs: n_c + 1, for the smallest cohort that the job allows.</summary>
    public int CountSigners()
    {
        int[] floors = [Thresholds.LeastHospitals, CountLeast(0), Cohort.Require.Length];
        return ChooseThresholds(floors.Max()).Convincing;
    }

    /// <summary>Whether a sum may lack a hospital of this cohort.</summary>
    public bool AllowsDropouts(ImmutableArray<HospitalId> cohort) =>
        CountNeeded(cohort.Length) < cohort.Length && !HospitalSet.IsSubset(cohort, Cohort.Require);

    /// <inheritdoc cref="CohortRules.NeedingAll"/>
    public Quorum NeedingAll(ImmutableArray<HospitalId> hospitals) =>
        this with { Cohort = Cohort.NeedingAll(hospitals) };

    /// <summary>The quorum of a round that invites every hospital, and not only a share.</summary>
    public Quorum InvitingAll() => this with { Cohort = Cohort with { Fraction = 1, MinimumSampleShare = 0 } };
}

/// <summary>What noise that the hospitals share demands of a sum.</summary>
/// <param name="Survivors">The least number of hospitals in a sum.</param>
/// <param name="SurvivorShare">The least share of the cohort in a sum, 0 to 1.</param>
/// <param name="Colluders">The hospitals that may reveal their noise.</param>
public sealed record SharedNoise(int Survivors, double SurvivorShare, int Colluders)
{
    /// <summary>The larger of the two limits.</summary>
    public int CountSurvivors(int cohort) => Math.Max(Survivors, (int)Math.Ceiling(SurvivorShare * cohort - 1e-9));
}
