using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Hub.Adding;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.Jobs;

/// <summary>What a coordinator knows of its job beyond the journal, from one start until the job waits or ends.
/// </summary>
internal sealed class RunningJob(JobProtocol.StartJob start, IHospitalView hospitals, DateTimeOffset now)
{
    private readonly Consent _consent = start.Consent;
    private bool _hasAsked;
    private bool _hasTrained;

    public AnalysisRun Run { get; } = start.Run;

    /// <inheritdoc cref="JobProtocol.StartJob.Origin"/>
    public JobProtocol.JobOrigin Origin { get; } = start.Origin;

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

    /// <summary>Chooses the hospitals of the next round.</summary>
    public Invitation Invite(Step step, ImmutableArray<HospitalId> roster)
    {
        var candidates = new Candidates(roster, _consent, hospitals.Suspended, ExplainAbsence);
        var quorum = Run.ChooseQuorum(step);
        if (Run.Limits.IsExact)
            return candidates.InviteAll(quorum, FixedHospitals ?? []);
        return candidates.Invite(quorum, new Lottery(Run.Job.Terms.Seed, step.Iteration));
    }

    /// <summary>The step's model if this is the first step that improves one; else null.</summary>
    public IJobModel? TakeFirstModel(Step step)
    {
        if (step.Model is null || _hasTrained)
            return null;
        _hasTrained = true;
        return step.Model;
    }

    /// <summary>Whether the hospitals must say that they are ready before they answer this step. They do so before the
    /// first step, and before each step that needs a new grant of their ledgers.</summary>
    public bool MustAskBefore(Step step)
    {
        var needsGrant = step.Noise is not null && step.Iteration <= 1;
        var mustAsk = !_hasAsked || needsGrant;
        _hasAsked = true;
        return mustAsk;
    }

    private string? ExplainAbsence(HospitalId hospital) =>
        hospitals.ExplainAbsence(hospital) ?? _consent.ExplainAbsence(hospital);
}
