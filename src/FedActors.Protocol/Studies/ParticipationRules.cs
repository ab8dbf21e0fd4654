using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Settings;

namespace FedActors.Protocol.Studies;

/// <summary>Which hospitals a round invites and needs, and how long the hub waits for them.</summary>
public sealed record ParticipationRules
{
    [Setting("Minimum number of hospitals in a round's sum, at least 3. With fewer, the round is repeated. auto: the "
        + "job starts only with all its hospitals. A training with shared noise then needs 80% of them, rounded up. "
        + "Jobs with local noise, and other training by gradient steps, need 3. Any other job needs all hospitals. "
        + "Without differential privacy, a sum that may lack a hospital needs the access level trusted.",
        Default = "auto", Minimum = 1, Maximum = 100_000, Word = "auto")]
    [Caption("Minimum participants")]
    public int? Minimum { get; init; }

    [Setting("Share of the hospitals that is invited to a round, above 0 to 1.",
        Default = "1.0", Minimum = 1e-6, Maximum = 1)]
    [Caption("Share of hospitals per round")]
    public double Fraction { get; init; } = 1;

    [Setting("Longest time from the opening of a round until its hospitals are fixed. For a script or a network, 24h "
        + "is the default.", Default = "60s", Minimum = 0.1, Maximum = 30 * SettingAttribute.Day)]
    [Caption("Round timeout")]
    public TimeSpan Deadline { get; init; } = TimeSpan.FromMinutes(1);

    [Setting("Hospitals that every round needs.")]
    [Caption("Required hospitals")]
    public ImmutableArray<HospitalId> Require { get; init; } = [];

    [Setting("Smallest share of all training patients that a round needs, 0 to 1. The hub cannot see it, so a sum "
        + "with fewer patients ends the job with its newest model.", Maximum = 1)]
    [Caption("Minimum patient share per round")]
    public double MinimumSampleShare { get; init; }

    [Setting("Attempts at one round before the job fails. They are counted since the job was last submitted. Waiting "
        + "for absent hospitals does not count as an attempt.", Minimum = 1, Maximum = 1000)]
    [Caption("Attempts per round")]
    public int Attempts { get; init; } = 3;

    [Setting("How long an exact job waits for an absent hospital before it fails and names the hospital.",
        Default = "30m", Minimum = 0.1, Maximum = 30 * SettingAttribute.Day)]
    [Caption("Wait for an offline hospital")]
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(30);

    /// <summary>The fewest hospitals in a sum, unless the job needs all.</summary>
    public int GetMinHospitals() => Minimum ?? Thresholds.MinHospitals;

    /// <summary>Whether the job leaves it to the defaults which hospitals it needs. It then starts only with all of
    /// them, because its author expects all their patients in the result.</summary>
    public bool StartsWithAll() => Minimum is null && Fraction == 1 && Require.IsEmpty;

    /// <summary>Whether these rules are content with a sum that lacks one of these hospitals.</summary>
    /// <param name="hospitals">Sorted.</param>
    public bool AllowsFewer(ImmutableArray<HospitalId> hospitals) =>
        GetMinHospitals() < hospitals.Length && !HospitalSet.IsSubset(hospitals, Require);

    /// <summary>How many of the job's hospitals a round invites.</summary>
    public int CountInvited(int members)
    {
        var min = Math.Max(GetMinHospitals(), Require.Length);
        var share = (int)Math.Ceiling(Fraction * members);
        return Math.Min(members, Math.Max(min, share));
    }

    /// <summary>The rules of a round that needs every one of these hospitals.</summary>
    public ParticipationRules NeedingAll(ImmutableArray<HospitalId> hospitals) => this with
    {
        Minimum = Math.Max(GetMinHospitals(), hospitals.Length),
        Fraction = 1,
        Require = [.. Require.Union(hospitals).Order()],
    };

    /// <summary>Why these hospitals are too few for the rules; empty if they are enough.</summary>
    public IEnumerable<Fault> FindFaults(ImmutableArray<HospitalId> hospitals)
    {
        if (GetMinHospitals() > hospitals.Length)
            yield return LackHospitals(hospitals.Length);
        foreach (var hospital in Require.Except(hospitals))
            yield return new Fault(JobFaults.UnknownHospital,
                $"The job requires '{hospital}', which is not among the hospitals.",
                "job.participation.require", $"Known: {string.Join(", ", hospitals.Order())}.");
    }

    /// <summary>Why no secure sum can follow these rules; null if one can.</summary>
    public Fault? CheckMinimum() => GetMinHospitals() >= Thresholds.MinHospitals ? null : new Fault(
        InputFaults.NotAllowedTogether,
        $"A secure sum of {Minimum} hides nothing: each of two hospitals can subtract its own update and see the "
            + "other's.",
        "job.participation.minimum", "Set it to 3 or more.");

    private Fault LackHospitals(int hospitals)
    {
        var fix = hospitals < Thresholds.MinHospitals
            ? "A secure sum needs 3 hospitals. In a simulation, check the column hospital."
            : $"Set it to {hospitals} or fewer.";
        return new Fault(InputFaults.ValueOutOfRange,
            $"The job needs {GetMinHospitals()} hospitals, but there are only {hospitals}. A revoked hospital does not "
                + "count. In a simulation, neither does a hospital without training patients.",
            "job.participation.minimum", fix);
    }
}
