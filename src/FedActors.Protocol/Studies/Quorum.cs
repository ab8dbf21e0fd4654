using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Studies;

/// <summary>
/// How many hospitals a round's sum needs, as determined by both the job's participation rules and its shared noise.
/// </summary>
/// <param name="Noise">Null unless the hospitals share the noise.</param>
public sealed record Quorum(ParticipationRules Participation, SharedNoise? Noise)
{
    /// <summary>The job's own floor, for a round with so many participants.</summary>
    public int GetMinHospitals(int participants) =>
        Math.Max(Participation.GetMinHospitals(), Noise?.CountSurvivors(participants) ?? 0);

    /// <summary>The thresholds of the secure sum.</summary>
    public Thresholds ChooseThresholds(int participants) =>
        Thresholds.Choose(participants, GetMinHospitals(participants), Noise?.Colluders ?? 0);

    /// <summary>The hospitals that must be in the sum. This exceeds <paramref name="participants"/> if those are too
    /// few.
    /// </summary>
    public int CountNeeded(int participants) => ChooseThresholds(participants).MinSurvivors;

    /// <summary>How many of a round's participants may be missing from its sum.</summary>
    public int GetMaxDropouts(int participants)
    {
        var needed = Math.Max(CountNeeded(participants), Participation.Require.Length);
        return Math.Max(0, participants - needed);
    }

    /// <summary>The signatures that a result needs: n_c + 1, for the smallest set of participants that the job
    /// allows.</summary>
    public int CountSigners()
    {
        int[] floors = [Thresholds.MinHospitals, GetMinHospitals(0), Participation.Require.Length];
        return ChooseThresholds(floors.Max()).SignatureThreshold;
    }

    /// <summary>Whether a sum may lack one of these participants.</summary>
    public bool AllowsDropouts(ImmutableArray<HospitalId> participants) =>
        CountNeeded(participants.Length) < participants.Length
            && !HospitalSet.IsSubset(participants, Participation.Require);

    /// <inheritdoc cref="ParticipationRules.NeedingAll"/>
    public Quorum NeedingAll(ImmutableArray<HospitalId> hospitals) =>
        this with { Participation = Participation.NeedingAll(hospitals) };

    /// <summary>The quorum of a round that invites every hospital, and not only a share.</summary>
    public Quorum InvitingAll() =>
        this with { Participation = Participation with { Fraction = 1, MinimumSampleShare = 0 } };
}

/// <summary>
/// The requirements that distributed noise places on a sum: the minimum number of survivors and the assumed colluders.
/// </summary>
/// <param name="Survivors">The least number of hospitals in a sum.</param>
/// <param name="SurvivorShare">The least share of the participants in a sum, 0 to 1.</param>
/// <param name="Colluders">The hospitals that may reveal their noise.</param>
public sealed record SharedNoise(int Survivors, double SurvivorShare, int Colluders)
{
    /// <summary>The larger of the two limits.</summary>
    public int CountSurvivors(int participants) =>
        Math.Max(Survivors, (int)Math.Ceiling(SurvivorShare * participants - 1e-9));
}
