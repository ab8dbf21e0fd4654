using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Records;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Text;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>Checks a job against every rule of a policy, before anybody submits the job.</summary>
public sealed class PolicyTest(HospitalPolicy policy, AnalysisRun run)
{
    // A sum counts the patients before the training begins. The hospital checks this rule then.
    private const string RuleOfCountedPatients = "maximum-l2-per-patient";

    /// <summary>The hospitals of a round; null if they are not known.</summary>
    public int? Invited { get; init; }

    /// <summary>The hospitals of the job's study; null if they are not known.</summary>
    public int? Hospitals { get; init; }

    /// <summary>The job's model as its sums will decide it; null if that is not known.</summary>
    public IJobModel? ResolvedModel { get; init; }

    /// <summary>The path of the hospital's privacy ledger. Null: the budget counts as unspent.</summary>
    public string? Ledger { get; init; }

    /// <summary>The access level of a study that plans only this job. If its hospitals are not known, it has one more
    /// than the job needs.</summary>
    public StudyAccess Access
    {
        get
        {
            var count = Hospitals ?? run.Context.Participation.GetMinHospitals() + 1;
            var unnamed = Enumerable.Range(1, count).Select(number => new HospitalId($"hospital-{number}"));
            var hospitals = run.Context.Participation.Require.Union(unnamed).Take(count).Order();
            return StudyAccess.Derive(run, [.. hospitals], Limits.MinimumCount);
        }
    }

    private UpdateLimits Limits => policy.Updates ?? PolicyFile.DefaultUpdates;

    /// <summary>Why the hospital would decline a job, although its officer has approved the job's study.</summary>
    /// <param name="hospitals">Those of the study.</param>
    public static IEnumerable<PrivacyRefusal> ListRefusals(HospitalPolicy policy, StudyJob job, int hospitals)
    {
        RuleVerdict[] verdicts =
        [
            PolicyRules.CheckSize(policy.Updates ?? PolicyFile.DefaultUpdates, job.Limits),
            PolicyRules.CheckWeight(policy, job.Limits.NoiseWeightCap),
            .. PolicyRules.Check(policy, job.Run, hospitals),
        ];
        // The job's first sum counts the patients. Only then can these rules be checked.
        string[] deferredRules = job.Context.Patients == 0 ? ["minimum-patients", RuleOfCountedPatients] : [];
        return verdicts.Where(verdict => !deferredRules.Contains(verdict.Rule)).Select(verdict => verdict.Refusal)
            .OfType<PrivacyRefusal>();
    }

    /// <summary>One verdict for each rule. The hospital would take part if there is no refusal.</summary>
    /// <exception cref="FaultException">No noise reaches the job's epsilon.</exception>
    public List<RuleVerdict> Evaluate(DateTimeOffset now)
    {
        var verdicts = PolicyRules.Check(policy, run, Invited).Select(RefineVerdict).ToList();
        verdicts.Insert(0, EvaluateAccess());
        if (CheckCounts() is { Refusal: not null } counts)
            verdicts.Add(counts);
        if (PolicyRules.CheckWeight(policy, FindWeightCap()) is { Refusal: not null } weight)
            verdicts.Add(weight);
        if (policy.Updates is { } limits && run.Limits.IsExact)
            verdicts.Add(PolicyRules.CheckSize(limits, run.Limits));
        if (run.Context.HasNoise)
            verdicts.Add(CheckBudget(now));
        return verdicts;
    }

    private RuleVerdict EvaluateAccess()
    {
        var maximum = Limits.MaximumAccess;
        var refusal = Access.Check(maximum) is { } fault ? new PrivacyRefusal.PlanFaulty(fault) : null;
        return new RuleVerdict("maximum-access", EnumText.Of(Access.Level), $"at most {EnumText.Of(maximum)}", refusal);
    }

    private RuleVerdict RefineVerdict(RuleVerdict verdict)
    {
        if (ResolvedModel is not null && policy.Updates is { } limits)
            return limits.Training.Check(ResolvedModel).FirstOrDefault(known => known.Rule == verdict.Rule, verdict);
        if (run.Context.Patients == 0 && verdict.Rule == RuleOfCountedPatients)
            return verdict with { Asked = "no number of patients (job.patients)", Refusal = null };
        return verdict;
    }

    // A training without differential privacy begins with a sum of counts. That step has no model, so it needs the
    // algorithm sum.
    private RuleVerdict? CheckCounts()
    {
        if (run.Context.HasNoise || run.Model is not { Rounds: > 0 } || policy.Updates is not { } limits)
            return null;
        var verdict = limits.Training.Check(model: null).Single();
        return verdict with { Asked = $"{verdict.Asked}, in the job's sums of counts" };
    }

    private int? FindWeightCap()
    {
        if (run.Context.HasNoise)
            return run.Limits.NoiseWeightCap;
        return run.Limits.CanHoldRows ? run.Context.Settings.SecureAggregation.FindExactWeightCap() : null;
    }

    private RuleVerdict CheckBudget(DateTimeOffset now)
    {
        var contents = Ledger is null
            ? new LedgerContents(
                PrivacyLedger.From(PrivacyLedger.Open(policy.Scope, policy.Rule, policy.Lifetime, now)), null, 0)
            : LedgerContents.Of(Ledger);
        var left = contents.Ledger?.OpenAccount(policy.Lifetime).Describe().ToString() ?? "unknown";
        var refusal = contents.Damage ?? TryCharge(contents.Ledger!, now);
        return new RuleVerdict(
            "epsilon-lifetime", $"{run.ComputePrivacyCost()}; the budget is {left}", $"at most {policy.Lifetime}",
            refusal);
    }

    // The ledger's answer to the first round. Nothing is written.
    private PrivacyRefusal? TryCharge(PrivacyLedger ledger, DateTimeOffset now)
    {
        if (ledger.Scope != policy.Scope)
            return new PrivacyRefusal.LedgerOfAnotherScope(policy.Scope, ledger.Scope);
        var grant = new CanonicalWriter("FA/policy-test/v2").Digest(run.Hash).ToDigest();
        var request = new ChargeRequest(run.Context.Name, grant, Round: 1, Attempt: 1, run.Budget!.Terms);
        return (ledger.Charge(request, policy.Lifetime, now) as LedgerDecision.Denied)?.Reason;
    }
}
