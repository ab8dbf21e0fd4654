using System.Collections.Immutable;
using FedActors.Hub.Services;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Coordinators;

/// <summary>
/// A coordinator's transient state for its job, which lasts from one start until the job waits or ends. It chooses the
/// hospitals for each attempt, and whether to use dropout recovery.
/// </summary>
/// <param name="revision">As <see cref="FederationState.Revision"/>.</param>
internal sealed class RunningJob(JobProtocol.StartJob start, int? revision, HubContext hub, DateTimeOffset now)
{
    // A hospital that is outside the key generation is asked this often whether it wants to join.
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(2);

    // For a round longer than this, the three extra round trips of a guarded attempt cost little.
    private static readonly TimeSpan LongRound = TimeSpan.FromSeconds(5);

    private readonly Dictionary<HospitalId, DateTimeOffset> _lastProbedAt = [];
    private bool _hasOffered;

    public JobProtocol.StartJob Start => start;

    public SignedJob Signed => start.Job;

    public JobTerms Terms => start.Job.Terms;

    /// <summary>Attempts at a round count from this time.</summary>
    public DateTimeOffset SubmittedAt { get; } = start.SubmittedAt ?? now;

    /// <summary>Heads of privacy ledgers that the hub knows from other jobs and from the hospitals.</summary>
    public LedgerWitness Witness { get; set; } = LedgerWitness.Empty.Remember(start.Ledgers);

    public JobRevisions Revisions { get; } = new(revision);

    /// <summary>Why each hospital is outside the key generation.</summary>
    public Dictionary<HospitalId, Dropout> ExcludedHospitals { get; } = [];

    /// <summary>Whether the next attempt needs a new key generation. So does the first one of each start.</summary>
    public bool NeedsNewKeys { get; set; } = true;

    /// <inheritdoc cref="JobProtocol.RoundReported.HasReviewer"/>
    public bool? HasReviewer { get; set; }

    /// <summary>Whether the job waits for the end of <see cref="HubContext.RoundPause"/>.</summary>
    public bool IsResting { get; set; }

    /// <summary>Whether the rounds are over, and the hub collects the result.</summary>
    public bool IsConcluding { get; set; } = start.WantsNewestModel;

    /// <summary>The key generations that were begun only for hospitals that shall sign.</summary>
    public int SigningGenerations { get; set; }

    /// <summary>The <see cref="RoundOffer.Draw"/> that the hospitals have asked for; null if they have not.</summary>
    public int? WantedDraw { get; set; }

    /// <summary>Why an operator has aborted or paused the job; otherwise null.</summary>
    public string? AbortReason { get; set; }

    /// <summary>The hospitals of an exact job that has a sum; otherwise empty.</summary>
    public ImmutableArray<HospitalId> ListFixedHospitals(FederationState state) =>
        Signed.Outline.IsExact && !state.Rounds.IsEmpty ? state.Rounds[0].Record.Included : [];

    /// <summary>Whether the next round needs every hospital, because it is the job's first.</summary>
    public bool AwaitsAll(FederationState state) =>
        state.Rounds.IsEmpty && hub.HospitalsMayReturn && Terms.Participation.StartsWithAll();

    /// <summary>The hospitals that the next round needs before any of them is charged.</summary>
    public Quorum ChooseQuorum(FederationState state, ImmutableArray<HospitalId> participants) =>
        AwaitsAll(state) ? Signed.Quorum.NeedingAll(participants) : Signed.ChooseQuorum(participants);

    /// <summary>The hospitals that may be members of a key generation.</summary>
    public ImmutableArray<HospitalId> ListCandidates(
        FederationState state, IReadOnlyDictionary<HospitalId, Dropout> refusals)
    {
        var hospitals = ListFixedHospitals(state) is [_, ..] fixedHospitals ? fixedHospitals : state.Roster;
        // A hospital whose budget is spent can still sign the result.
        return hospitals.RemoveAll(hospital => refusals.GetValueOrDefault(hospital) is { IsLasting: true } refusal
            && (!IsConcluding || refusal.Reason is DropReason.NotApproved or DropReason.CannotCatchUp));
    }

    /// <summary>The hospitals outside the key generation that shall be asked now whether they want to join.</summary>
    public List<HospitalId> TakeHospitalsToProbe(
        ImmutableArray<HospitalId> candidates, GenerationName generation, DateTimeOffset at)
    {
        var due = new List<HospitalId>();
        foreach (var hospital in candidates.Where(hospital => !HospitalSet.Contains(generation.Members, hospital)))
        {
            if (hub.Hospitals.ExplainAbsence(hospital) is not null)
                _lastProbedAt.Remove(hospital);
            else if (!_lastProbedAt.TryGetValue(hospital, out var last) || at - last >= ProbeInterval)
                due.Add(hospital);
        }
        foreach (var hospital in due)
            _lastProbedAt[hospital] = at;
        return due;
    }

    /// <summary>Chooses the participants of the next round.</summary>
    /// <param name="generation">A draw prefers its members. Null before the hospitals have agreed on keys.</param>
    public Invitation Invite(FederationState state, GenerationName? generation)
    {
        var candidates = new EligibleHospitals(state.Roster, start.Approvals, hub.Hospitals.Suspended, ExplainAbsence)
        {
            AwaitsAll = AwaitsAll(state),
        };
        var draw = ChooseDraw(state);
        var invitation = candidates.Invite(Signed, draw, ListFixedHospitals(state));
        if (draw == 0 || generation is null || invitation is Invitation.Blocked)
            return invitation;
        // A draw among the members of the key generation needs no new key agreement.
        var members = candidates with { Absence = hospital => ExplainAbsence(hospital) ?? ExplainMissingKey(hospital) };
        return members.Invite(Signed, draw, []) as Invitation.Complete ?? invitation;

        string? ExplainMissingKey(HospitalId hospital) =>
            generation.Members.Contains(hospital) ? null : "lacks the job's current key";
    }

    /// <summary>The next offer. It may invite too few hospitals.</summary>
    public RoundOffer CreateOffer(
        FederationState state, ImmutableArray<HospitalId> participants,
        IReadOnlyDictionary<HospitalId, Dropout> refusals)
    {
        var generation = state.Generation!;
        var invited = participants.RemoveAll(hospital => !HospitalSet.Contains(generation.Members, hospital)
            || hub.Hospitals.IsGone(hospital) || refusals.GetValueOrDefault(hospital)?.IsLasting == true);
        var isGuarded = hub.HospitalsUseMasks && Signed.ChooseQuorum(participants).AllowsDropouts(participants)
            && (!Signed.Outline.HasNoise || IsLossLikely(state, invited, refusals));
        return new RoundOffer(
            state.Next, generation.Id, generation.KeyId, state.Serial + 1, isGuarded, participants, invited,
            ChooseDraw(state))
        {
            EndsStage = Signed.Outline.HasNoise && state.EndsStage,
        };
    }

    /// <summary>The hospitals say that they are ready before the first attempt of each start. So a job that cannot
    /// run costs no privacy budget.</summary>
    public OfferStage TakeOfferStage()
    {
        var stage = _hasOffered ? OfferStage.Usual : OfferStage.Asks;
        _hasOffered = true;
        return stage;
    }

    // The hub does not know the next step. After a round of training, it expects another one.
    private int ChooseDraw(FederationState state)
    {
        if (!Signed.DrawsHospitals)
            return 0;
        var last = state.Rounds.IsEmpty ? 0 : state.Rounds[^1].Record.Iteration;
        return WantedDraw ?? (last == 0 ? 0 : last + 1);
    }

    // Whether a dropout is likely enough to justify a guarded attempt, which survives dropouts. With differential
    // privacy, a direct attempt that fails uses up one of the job's spare releases.
    private bool IsLossLikely(
        FederationState state, ImmutableArray<HospitalId> invited, IReadOnlyDictionary<HospitalId, Dropout> refusals)
    {
        if (!_hasOffered || state.Rounds.IsEmpty || 2 * state.Failures.Count >= Signed.Outline.SpareReleases)
            return true;
        var last = state.Rounds[^1];
        return last.Record.Duration > LongRound || last.Sum.Contributions.Length < last.Sum.Offer.Invited.Length
            || invited.Any(
                hospital => refusals.ContainsKey(hospital) || hub.Hospitals.ExplainAbsence(hospital) is not null);
    }

    private string? ExplainAbsence(HospitalId hospital) =>
        hub.Hospitals.ExplainAbsence(hospital) ?? start.Approvals.ExplainAbsence(hospital);
}
