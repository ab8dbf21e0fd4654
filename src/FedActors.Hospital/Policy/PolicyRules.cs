using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Noise;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Steps;
using FedActors.Hospital.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Hospital.Policy;

/// <summary>
/// Checks a job against every rule in a hospital's policy. It reads only the job and the policy, so a refusal reveals
/// nothing about patients.
/// </summary>
public static class PolicyRules
{
    /// <summary>One verdict for each rule, in a fixed order. The job may run if there is no refusal.</summary>
    /// <param name="invited">The number of hospitals in the round; null before a round is opened.</param>
    /// <exception cref="FaultException">No noise reaches the job's epsilon.</exception>
    public static ImmutableArray<RuleVerdict> Check(HospitalPolicy policy, AnalysisRun run, int? invited = null)
    {
        var privacyVerdicts = run.Context.HasNoise
            ? CheckDifferentialPrivacy(policy, run, invited)
            : CheckWithoutDifferentialPrivacy(policy, run);
        var limitVerdicts = policy.Updates is { } updates ? updates.Training.Check(run.Model) : [];
        return
        [
            .. privacyVerdicts,
            CheckParticipants(policy, run.Quorum, invited),
            CheckPatients(policy, run.Context.Patients),
            .. limitVerdicts,
        ];
    }

    /// <summary>The first rule that the job or this round of it breaks; null if there is none.</summary>
    /// <param name="policy">Null if the hospital has no policy file.</param>
    /// <param name="limits">The limits from the policy or from the node's settings; null for none.</param>
    public static PrivacyRefusal? FindRefusal(RoundTask round, HospitalPolicy? policy, UpdateLimits? limits)
    {
        // Limits on the job's size come first, because the other rules compute with them.
        if (limits is not null && GetFirstRefusal(CheckLimits(limits, round)) is { } limitRefusal)
            return limitRefusal;
        if (policy is null)
            return round.Run.Context.HasNoise ? new PrivacyRefusal.PolicyMissing() : null;

        // The noise of a faulty plan may not protect anyone, even if the policy allows it.
        if (FindNoiseFault(round) is { } fault)
            return new PrivacyRefusal.PlanFaulty(fault with { Where = $"offer: job.privacy.{fault.Where}" });
        return GetFirstRefusal(CheckRound(policy, round));
    }

    /// <summary>Checks that the hospital's public number of patients is at most the weight cap. The check never uses
    /// the true number, because the hub could find that number by trying different caps.</summary>
    /// <param name="cap">Null if the job has no weight cap.</param>
    public static RuleVerdict CheckWeight(HospitalPolicy policy, int? cap) => RuleVerdict.Create(
        "nominal-patients", cap is null || policy.NominalPatients <= cap, InputFaults.ValueOutOfRange,
        cap is null ? "no weight-cap" : $"weight-cap {cap}", $"a weight-cap of at least {policy.NominalPatients}");

    /// <summary>Whether the hospital allows the size of an analysis: the first rule that it breaks, or else the rule
    /// about its tables.</summary>
    public static RuleVerdict CheckSize(UpdateLimits limits, AnalysisLimits analysis)
    {
        if (analysis.PatientsPerCoefficient < limits.PatientsPerCoefficient)
            return RuleVerdict.Create("patients-per-coefficient", holds: false, JobFaults.TableTooLarge,
                $"patients-per-coefficient {analysis.PatientsPerCoefficient}",
                $"at least {limits.PatientsPerCoefficient}");
        return RuleVerdict.Create("maximum-cells", analysis.MaxCells <= limits.MaximumCells,
            JobFaults.TableTooLarge,
            $"a table of up to {analysis.MaxCells} cells", $"at most {limits.MaximumCells}");
    }

    private static PrivacyRefusal? GetFirstRefusal(IEnumerable<RuleVerdict> verdicts) =>
        verdicts.Select(verdict => verdict.Refusal).FirstOrDefault(refusal => refusal is not null);

    // Earlier aggregates can change a model's inputs and its number of patients, so the step's model is checked again.
    // A step without a model requires that the limits allow the algorithm "sum".
    private static IEnumerable<RuleVerdict> CheckLimits(UpdateLimits limits, RoundTask round)
    {
        var stepVerdicts = limits.Training.Check(round.Step.Model);
        return [CheckSize(limits, round.Run.Limits), .. limits.Training.Check(round.Run.Model), .. stepVerdicts];
    }

    private static Fault? FindNoiseFault(RoundTask round)
    {
        if (round.Step.Noise is not { } stepNoise)
            return null;
        var allNoise = round.Run.Limits.Noise.Append(stepNoise);
        return allNoise.SelectMany(noise => noise.FindFaults(round.Participants.Length)).FirstOrDefault()
            ?? stepNoise.Privacy.CheckDelta(round.Run.Context.Patients);
    }

    private static IEnumerable<RuleVerdict> CheckRound(HospitalPolicy policy, RoundTask round)
    {
        var run = round.Run;
        var invited = round.Participants.Length;
        var jobVerdicts = run.Context.HasNoise
            ? CheckDifferentialPrivacy(policy, run, invited)
            : CheckWithoutDifferentialPrivacy(policy, run);
        var stepVerdicts = round.Step.Noise is { } noise ? CheckReleases(policy, run, [noise]) : [];
        return
        [
            .. jobVerdicts,
            .. stepVerdicts,
            CheckParticipants(policy, round.Quorum, invited),
            CheckPatients(policy, round.Step.Patients),
        ];
    }

    private static IEnumerable<RuleVerdict> CheckWithoutDifferentialPrivacy(HospitalPolicy policy, AnalysisRun run)
    {
        var rounds = Math.Max(1, run.Model?.Rounds ?? 1);
        yield return RuleVerdict.Create("maximum-rounds", rounds <= policy.MaximumRounds,
            HospitalFaults.RoundsAbovePolicy,
            $"{rounds} rounds", $"at most {policy.MaximumRounds}");
    }

    private static IEnumerable<RuleVerdict> CheckDifferentialPrivacy(
        HospitalPolicy policy, AnalysisRun run, int? invited)
    {
        var privacy = run.Context.Privacy;
        var modes = string.Join(" or ", policy.Modes.Select(mode => EnumText.Of(mode)));
        yield return RuleVerdict.Create("modes", policy.Modes.Contains(privacy.Mode), PrivacyFaults.ModeNotAllowed,
            EnumText.Of(privacy.Mode), modes.Length > 0 ? modes : "no noise at all");

        // The cost is rounded up, so that a refusal always shows a cost above the limit.
        var cost = run.ComputePrivacyCost();
        var limit = policy.PerJob;
        yield return RuleVerdict.Create("epsilon-per-job", cost.Epsilon <= limit.Epsilon,
            HospitalFaults.JobBudgetAbovePolicy, $"epsilon {NumberText.RoundUp(cost.Epsilon, 6)}",
            $"at most {RuleVerdict.Write(limit.Epsilon)}");
        yield return RuleVerdict.Create("delta-per-job", cost.Delta <= limit.Delta, HospitalFaults.JobBudgetAbovePolicy,
            $"delta {NumberText.RoundUp(cost.Delta, 6)}", $"at most {RuleVerdict.Write(limit.Delta)}");

        // Check the noise of all steps now, so that the job does not fail after earlier steps have spent budget.
        foreach (var verdict in CheckReleases(policy, run, run.Limits.Noise))
            yield return verdict;
        if (!privacy.IsDistributed)
            yield break;

        var survivors = privacy.CountSurvivors(invited ?? 0);
        yield return RuleVerdict.Create("minimum-survivors", survivors >= policy.MinimumSurvivors,
            HospitalFaults.SurvivorsBelowPolicy, $"{survivors} survivors", $"at least {policy.MinimumSurvivors}");
        yield return RuleVerdict.Create("assumed-colluders", privacy.AssumedColluders >= policy.AssumedColluders,
            HospitalFaults.SurvivorsBelowPolicy, $"{privacy.AssumedColluders} assumed to collude",
            $"at least {policy.AssumedColluders}");
    }

    private static IEnumerable<RuleVerdict> CheckReleases(
        HospitalPolicy policy, AnalysisRun run, ImmutableArray<StepNoise> steps)
    {
        var multiplier = steps.Min(noise => noise.Multiplier);
        yield return RuleVerdict.Create("minimum-noise-multiplier", multiplier >= policy.MinimumNoiseMultiplier,
            HospitalFaults.NoiseBelowPolicy, $"noise {RuleVerdict.Write(multiplier)}",
            $"at least {RuleVerdict.Write(policy.MinimumNoiseMultiplier)}");

        var rate = steps.Max(noise => noise.Privacy.SamplingRate);
        yield return RuleVerdict.Create("maximum-sampling-rate", rate <= policy.MaximumSamplingRate,
            HospitalFaults.SamplingAbovePolicy, $"rate {RuleVerdict.Write(rate)}",
            $"at most {RuleVerdict.Write(policy.MaximumSamplingRate)}");

        var releases = run.Limits.MaxRounds + run.Outline.SpareReleases;
        yield return RuleVerdict.Create("maximum-rounds", releases <= policy.MaximumRounds,
            HospitalFaults.RoundsAbovePolicy, $"{releases} rounds, spare ones included",
            $"at most {policy.MaximumRounds}");
    }

    private static RuleVerdict CheckParticipants(HospitalPolicy policy, Quorum quorum, int? invited)
    {
        var hospitals = Math.Min(quorum.GetMinHospitals(invited ?? 0), invited ?? int.MaxValue);
        return RuleVerdict.Create(
            "minimum-hospitals", hospitals >= policy.MinimumHospitals, PrivacyFaults.HospitalsBelowPolicy,
            $"rounds with {hospitals} hospitals", $"at least {policy.MinimumHospitals}");
    }

    private static RuleVerdict CheckPatients(HospitalPolicy policy, long patients)
    {
        var description = patients > 0 ? $"{patients} patients in all" : "no number of patients (job.patients)";
        return RuleVerdict.Create("minimum-patients", patients >= policy.MinimumPatients,
            HospitalFaults.PatientsBelowPolicy, description, $"at least {policy.MinimumPatients}");
    }
}
