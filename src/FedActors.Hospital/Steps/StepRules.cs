using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Steps;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Site;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Messages;

namespace FedActors.Hospital.Steps;

/// <summary>
/// Checks the step that a hospital has derived against its policy. No rule sees patient data, so a refusal cannot
/// reveal any. A step can depend on earlier sums, however, so after the first round only researchers may read the
/// reason.
/// </summary>
internal static class StepRules
{
    /// <summary>Why the hospital does not answer this round; null if it does.</summary>
    public static RoundRefusal? Check(RoundTask round, HospitalSite site)
    {
        var policy = site.Privacy?.Policy;
        if (CheckPolicy(round, site) is { } refusal)
            return RoundRefusal.Of(refusal);
        if (CheckRemaining(round, site) is { } tooFew)
            return RoundRefusal.Of(DropReason.PrivacyRefused, tooFew.Number, $"{tooFew.What} {tooFew.Fix}");
        // The first round pays for the whole job. So it is refused if a later one would be.
        var cap = round.Run.Limits.NoiseWeightCap ?? round.Step.WeightCap;
        if (policy is not null && PolicyRules.CheckWeight(policy, cap).Refusal is not null)
            return RoundRefusal.Of(DropReason.WeightAboveCap, InputFaults.ValueOutOfRange,
                $"Its nominal-patients = {policy.NominalPatients} is more than the job's weight-cap = {cap} allows.");
        if (round.Step.FindFault() is { } fault)
            return RoundRefusal.Of(DropReason.Refused, fault.Number, fault.What);
        return null;
    }

    private static PrivacyRefusal? CheckPolicy(RoundTask round, HospitalSite site)
    {
        var policy = site.Privacy?.Policy;
        var limits = policy is null ? site.Updates : policy.Updates;
        if (PolicyRules.FindRefusal(round, policy, limits) is { } refusal)
            return refusal;
        var job = round.Run.Context;
        var patientId = site.Privacy?.PatientId;
        if (job.HasNoise && job.Privacy.PatientId is { } asked && asked != patientId)
            return new PrivacyRefusal.UnitMismatch(asked, patientId);
        return null;
    }

    // The count is a total, so this refusal reveals nothing about this hospital. A simulation has no limits.
    private static Fault? CheckRemaining(RoundTask round, HospitalSite site)
    {
        if (site is { Privacy: null, Updates: null })
            return null;
        var minimum = site.Privacy?.Policy.MinimumHospitals ?? RemainingHospitals.DefaultMinimum;
        return round.State.Find<RemainingHospitals>()?.Check(minimum);
    }
}
