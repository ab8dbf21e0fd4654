using FedActors.Core.Faults;
using FedActors.Core.Noise;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Privacy.Sampling;
using FedActors.Core.Settings;
using FedActors.Datasets;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Records;
using FedActors.Hospital.Releases;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>
/// Releases a dataset's <see cref="DatasetProfile"/>: one Gaussian sum, to which the hospital adds all of the noise.
/// Only the process that holds the ledger can charge it. So the officer's approval goes into the study log, and a
/// running node carries it out.
/// </summary>
public sealed class ProfileRelease(DataOfficer officer)
{
    /// <summary>The share of the lifetime budget that a profile costs.</summary>
    public const double Share = 0.1;

    /// <summary>Stands in a stored profile for the hospital's name, which the node adds when it signs.</summary>
    private const string ThisHospital = "here";

    // The range of the cap on a count. A higher cap needs more noise, because of rounding errors.
    private const int MinCap = 1 << 18, MaxCap = 1 << 21;

    private const int MaxPolls = 12_000;

    /// <summary>Approves the profile, and waits for its release.</summary>
    /// <param name="renews">Whether to replace an earlier profile. Otherwise that one is returned, at no cost.</param>
    /// <exception cref="FaultException">The dataset has faults, or the ledger refuses the charge.</exception>
    public async Task<DatasetProfile> ApproveAsync(string dataset, bool renews, CancellationToken cancellationToken)
    {
        SnapshotCandidate.FindDataset(officer.Node, dataset);
        var policy = ReadPolicy();
        officer.AppendEvent(studyLog =>
        {
            var entry = studyLog.GetProfile(dataset);
            var isNeeded = entry.Pending is null && (renews || entry.Released is null);
            return isNeeded ? new StudyEvent.ProfileApproved(officer.Now, dataset, officer.Name) : null;
        });
        for (var poll = 0; poll < MaxPolls && Find(dataset).Pending is not null; poll++)
        {
            if (OfficerLoginLink.IsRunning(officer.Node))
                await Task.Delay(DataOfficer.PollInterval, cancellationToken);
            else
                await CarryOutWithoutNodeAsync(dataset, policy);
        }
        return Find(dataset) switch
        {
            { Pending: not null } => throw RefuseUnreleased("The node has not released the profile yet.", dataset),
            { Failure: { } failure, Released: var earlier } when renews || earlier is null =>
                throw new FaultException(failure),
            var entry => entry.Released!,
        };
    }

    /// <summary>Releases the profile that waits, or records why it cannot.</summary>
    /// <param name="ledger">Null if the process could not open it.</param>
    /// <param name="unavailable">Why it could not.</param>
    /// <exception cref="FaultException">The study log cannot be written.</exception>
    public async Task CarryOutAsync(string dataset, IStoredLedger? ledger, PrivacyRefusal? unavailable)
    {
        if (Find(dataset).Pending is not { } approval)
            return;
        var outcome = new StudyEvent.ProfileFinished(officer.Now, dataset, Profile: null);
        try
        {
            var usable = ledger ?? throw Refuse(unavailable ?? new PrivacyRefusal.PolicyMissing());
            outcome = outcome with { Profile = await ReleaseAsync(approval, usable) };
        }
        catch (FaultException e)
        {
            outcome = outcome with { Failure = e.Faults[0] };
        }
        // Otherwise the approval would stay in the study log, and stop the node at each start.
        catch (Exception e) when (e is not OperationCanceledException)
        {
            var fault = RefuseUnreleased($"The profile has failed: {UnexpectedError.Locate(e)}.", dataset).Faults[0];
            outcome = outcome with { Failure = fault };
        }
        officer.AppendEvent(_ => outcome);
    }

    /// <summary>The noise of a profile, and with it the cost.</summary>
    internal static NoiseBudget PlanNoise(PrivacyLedger ledger, HospitalPolicy policy)
    {
        var (multiplier, delta) = ledger.OpenAccount(policy.Lifetime).PlanShare(Share);
        return new(new PrivacyPlan(PrivacyMode.PatientLocal, NoiseMultiplier: multiplier, Delta: delta, Spare: 0));
    }

    private ProfileEntry Find(string dataset) => officer.StudyLog.ReadOrThrow().GetProfile(dataset);

    private HospitalPolicy ReadPolicy() =>
        officer.Node.ReadPolicy() ?? throw Refuse(new PrivacyRefusal.PolicyMissing());

    private async Task CarryOutWithoutNodeAsync(string dataset, HospitalPolicy policy)
    {
        var path = officer.Node.Settings.Privacy!.Ledger;
        using var ledger = PrivacyLedgerFile.Open(path, policy.Scope, isFlushed: true, out var refusal);
        await CarryOutAsync(dataset, ledger, refusal);
    }

    // The data's faults come before the charge. They stay at the hospital, so they cost nothing.
    private async Task<DatasetProfile> ReleaseAsync(StudyEvent.ProfileApproved approval, IStoredLedger ledger)
    {
        var policy = ReadPolicy();
        RequireCurrent(ledger);
        var query = ReadPatients(approval.Dataset);
        var cap = (int)Math.Clamp(2 * policy.NominalPatients, MinCap, MaxCap);
        if (query.Patients > cap && policy.Understates(query.Patients) is { } tooMany)
            throw new FaultException(tooMany);
        var record = new ReleaseFile(officer.Node.Data, officer.Clock);
        record.RequireWritable();
        var noise = new StepNoise(PlanNoise(ledger.Ledger, policy), query.Length, cap);
        var sum = new NoisySum(noise, hospitals: 1, SecureRandomSource.Instance);
        var deviation = Math.ScaleB(sum.Grid.ShareSigma, -sum.Grid.Bits);

        Charge(approval, noise.Budget.Terms, ledger, policy);
        var empty = new DatasetProfile(
            ThisHospital, approval.Dataset, DateOnly.FromDateTime(officer.Now.UtcDateTime), noise.Budget.Terms.Cost,
            Patients: 0, PatientsMargin: 0, CountMargin: 0, Columns: []);
        var profile = query.Read(empty, await sum.ReleaseAloneAsync(query, CancellationToken.None), deviation);
        record.Append(ReleaseEntry.DescribeProfile(profile, approval.Officer, noise));
        return profile;
    }

    private void RequireCurrent(IStoredLedger ledger)
    {
        if (ledger.Refusal is { } refusal)
            throw Refuse(refusal);
        var studyLog = officer.StudyLog.ReadOrThrow();
        var fault = studyLog.FindReconciliationFault(ledger.Ledger.ReconciledAt)
            ?? studyLog.Scope?.Scope.FindChange(ledger.Ledger);
        if (fault is not null)
            throw new FaultException(fault);
    }

    private ProfileQuery ReadPatients(string dataset)
    {
        var node = officer.Node;
        var options = SnapshotCandidate.FindDataset(node, dataset);
        var dictionary = options.ReadDictionary();
        var allRows = DatasetRows.Read(options.Source, dictionary);
        var rows = SnapshotCandidate.LeaveOut(allRows, OptOutList.Read(node), node);
        var everybody = rows.Divide(new KeyedHoldout(HospitalPatients.ReadKey(node)) { Share = 0 });
        return new ProfileQuery(dictionary, everybody.Hospitals[0].Train);
    }

    // One approval pays once, so a node that keeps crashing here cannot drain the budget.
    private void Charge(
        StudyEvent.ProfileApproved approval, PrivacyTerms terms, IStoredLedger ledger, HospitalPolicy policy)
    {
        var grant = new CanonicalWriter("FA/profile-grant/v1").Int64(approval.At.UtcTicks)
            .Int32(Find(approval.Dataset).Approvals).ToDigest();
        var request = new ChargeRequest($"profile of {approval.Dataset}", grant, Round: 1, Attempt: 1, terms);
        if (ledger.Ledger.HasCharged(request))
            throw RefuseUnreleased("The node charged the profile, but stopped before storing it.", approval.Dataset);
        if (ledger.Charge(request, policy.Lifetime, officer.Now) is LedgerDecision.Denied denied)
            throw Refuse(denied.Reason);
    }

    private FaultException Refuse(PrivacyRefusal refusal)
    {
        var fault = refusal.ToFault(officer.Node.File);
        return new FaultException(refusal is PrivacyRefusal.BudgetExhausted
            ? fault with { Fix = "Do without a new profile, or raise epsilon-lifetime in the policy." }
            : fault);
    }

    private static FaultException RefuseUnreleased(string what, string dataset) => new(new Fault(
        PrivacyFaults.ProfileNotReleased, what, $"dataset {dataset}", "Read the node's log, and then try again."));
}
