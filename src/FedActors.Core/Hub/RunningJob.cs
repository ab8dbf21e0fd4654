using System.Collections.Immutable;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;
using FedActors.Core.Rounds;
using FedActors.Core.Studies;

namespace FedActors.Core.Hub;

/// <summary>What a coordinator knows of its job beyond the journal, from one start until the job waits or ends.
/// </summary>
internal sealed class RunningJob(JobProtocol.StartJob start, HubContext hub, DateTimeOffset now)
{
    private readonly bool _asksFirst = start.AsksFirst;
    private readonly Consent? _consent = start.Consent;
    private Digest? _askedPlan;
    private bool _hasTrained;

    public JobPlan Plan { get; } = start.Plan;

    public Digest PlanHash { get; } = Jobs.PlanHash.Of(start.Plan);

    public AnalysisRun Run { get; } = new(start.Plan, hub.Analyses(start.Plan));

    /// <inheritdoc cref="JobProtocol.StartJob.Origin"/>
    public JobProtocol.JobOrigin? Origin { get; } = start.Origin;

    /// <summary>Attempts at a round count from this time.</summary>
    public DateTimeOffset SubmittedAt { get; } = start.SubmittedAt ?? now;

    /// <summary>Heads of privacy ledgers that the hub knows from other jobs and from the hospitals.</summary>
    public ImmutableArray<SignedLedgerHead> Ledgers { get; private set; } = start.Ledgers;

    /// <summary>The state of the analysis after the last committed round.</summary>
    public State State { get; set; } = State.Empty;

    /// <summary>Why an operator has aborted or paused the job; else null.</summary>
    public string? AbortReason { get; set; }

    /// <summary>The hospitals of an exact job that has a sum; else null.</summary>
    public ImmutableArray<HospitalId>? FixedHospitals => State.Find<FixedHospitals>()?.ToIds();

    public void Remember(ImmutableArray<SignedLedgerHead> heads) => Ledgers = Ledgers.AddRange(heads);

    /// <summary>All hospitals of the job's study; null in a simulation.</summary>
    public ImmutableArray<HospitalId>? StudyHospitals => _consent?.Hospitals;

    /// <summary>Chooses the hospitals of the next round.</summary>
    public Invitation Invite(Step step, ImmutableArray<HospitalId> roster)
    {
        var candidates = new Candidates(roster, _consent, hub.Hospitals.Suspended,
            hospital => hub.Hospitals.ExplainAbsence(hospital) ?? _consent?.ExplainAbsence(hospital));
        return Run.Limits.IsExact
            ? candidates.InviteAll(step.Plan, FixedHospitals ?? [])
            : candidates.Invite(step.Plan, step.Iteration);
    }

    /// <summary>Whether this is the first step that trains, and earlier sums have decided its inputs.</summary>
    public bool IsNewModel(Step step)
    {
        if (step.Iteration == 0 || _hasTrained)
            return false;
        _hasTrained = true;
        return Jobs.PlanHash.Of(step.Plan) != PlanHash;
    }

    /// <summary>Whether the hospitals must say that they are ready before they answer this step. They do so before the
    /// first step, and before each step that needs a new grant of their ledgers.</summary>
    public bool MustAskBefore(Step step)
    {
        if (!_asksFirst)
            return false;
        var plan = Plan.Privacy.Mode == PrivacyMode.Off ? PlanHash : Jobs.PlanHash.Of(step.Plan);
        var isNew = plan != _askedPlan;
        _askedPlan = plan;
        return isNew;
    }
}
