using System.Collections.Immutable;
using FedActors.Hub.Services;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.Messages.WitnessProtocol;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// The hub's side of the <see cref="RecordHead"/> exchange by which hospitals detect a rollback. It journals each new
/// head, and sends it back to its hospital and to that hospital's witnesses. Time is counted in polls, so clock changes
/// have no effect.
/// </summary>
internal sealed class WitnessRelay(SchedulerMachine scheduler)
{
    /// <summary>The timer's message.</summary>
    public sealed record Tick;

    // A question or its answer can get lost. And a node that has started waits this long for a silent witness.
    private const int PollsForAnswer = 8;

    // An announcement can get lost too.
    private const int PollsBetweenRequests = 40;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly Dictionary<HospitalId, Partner> _partners = [];
    private long _polls;

    private IHospitalView Hospitals => scheduler.Hub.Hospitals;

    private RecordWitness Witness => scheduler.State.Records;

    /// <summary>A hospital that has not attached yet finds its question waiting.</summary>
    public void Begin()
    {
        scheduler.Effects.Repeat(new Tick(), PollInterval);
        foreach (var hospital in Hospitals.Members)
            SendHeads(hospital);
    }

    // Each head costs a signature check and a write. So at most one answer of a hospital is processed for each poll.
    public void OnRemembered(HeadsRemembered answer)
    {
        var partner = GetOrAddPartner(answer.Hospital);
        partner.Unread = answer;
        DetectNewDecisions(partner, answer);
        if (partner.ReadAt == _polls)
            return;
        ProcessAnswer(partner, answer);
        SendHeadsIfDue(answer.Hospital);
    }

    public void OnPoll()
    {
        _polls++;
        foreach (var partner in _partners.Values.ToArray())
        {
            if (partner.Unread is { } answer)
                ProcessAnswer(partner, answer);
        }
        foreach (var hospital in Hospitals.Members)
            SendHeadsIfDue(hospital);
    }

    // The number only causes a question to the hospital itself. So it needs no signature, and is handled without
    // waiting for a poll.
    private void DetectNewDecisions(Partner partner, HeadsRemembered answer)
    {
        var ownHead = answer.Heads.FirstOrDefault(head => head.Hospital == answer.Hospital);
        if (ownHead is null || ownHead.Decisions == partner.Decisions)
            return;
        partner.Decisions = ownHead.Decisions;
        scheduler.OnOfficerDecided(answer.Hospital);
    }

    private void ProcessAnswer(Partner partner, HeadsRemembered answer)
    {
        partner.Unread = null;
        partner.ReadAt = _polls;
        partner.IsAsked = false;
        var hasStarted = answer.Waiting != default && answer.Waiting != partner.Run;
        if (hasStarted)
        {
            partner.Run = answer.Waiting;
            partner.StartedAt = _polls;
        }
        partner.IsWaiting = answer.Waiting != default;

        var rulesAt = Witness.GetHeads(answer.Hospital).FirstOrDefault()?.RulesAt;
        Remember(Witness.SelectNewVerifiedHeads(answer.Heads, scheduler.Hub.Identity.Roster));
        // The hospital may have lost studies, or may review results from now on.
        if (hasStarted || rulesAt != Witness.GetHeads(answer.Hospital).FirstOrDefault()?.RulesAt)
            scheduler.Relay.AskAgain(answer.Hospital);
    }

    private void Remember(ImmutableArray<RecordHead> newHeads)
    {
        if (newHeads.IsEmpty)
            return;
        scheduler.Record(new SchedulerEvent.RecordsWitnessed(scheduler.Now, newHeads));
        var owners = newHeads.Select(head => head.Hospital).ToHashSet();
        foreach (var hospital in Hospitals.Members.Where(
            hospital => ListRelevantHospitals(hospital).Any(owners.Contains)))
            GetOrAddPartner(hospital).LacksNews = true;
    }

    private void SendHeadsIfDue(HospitalId hospital)
    {
        var partner = GetOrAddPartner(hospital);
        var isOverdue = _polls - partner.ShownAt >= (partner.IsAsked ? PollsForAnswer : PollsBetweenRequests);
        if (!IsAttached(hospital))
            return;
        if (isOverdue || partner.LacksNews || HasAllWitnessAnswers(partner))
            SendHeads(hospital);
    }

    private void SendHeads(HospitalId hospital)
    {
        var partner = GetOrAddPartner(hospital);
        var isComplete = HasAllWitnessAnswers(partner);
        partner.IsWaiting &= !isComplete;
        partner.IsAsked = true;
        partner.LacksNews = false;
        partner.ShownAt = _polls;
        var heads = ListRelevantHospitals(hospital).SelectMany(Witness.GetHeads);
        scheduler.Effects.Tell(hospital, new HeadsShown(isComplete ? partner.Run : default, [.. heads]));
    }

    // A hub with a new database has the heads only from the other hospitals.
    private bool HasAllWitnessAnswers(Partner partner)
    {
        if (!partner.IsWaiting)
            return false;
        var haveAllAnswered = Hospitals.Members.Where(IsAttached)
            .All(other => GetOrAddPartner(other).ReadAt is not null);
        return haveAllAnswered || _polls - partner.StartedAt >= PollsForAnswer;
    }

    private IEnumerable<HospitalId> ListRelevantHospitals(HospitalId hospital) =>
        LedgerWitness.ListWatchedHospitals(hospital, Hospitals.Members).Prepend(hospital);

    private bool IsAttached(HospitalId hospital) => Hospitals.ExplainAbsence(hospital) is null;

    private Partner GetOrAddPartner(HospitalId hospital) =>
        _partners.GetValueOrDefault(hospital) ?? (_partners[hospital] = new Partner());

    /// <summary>The exchange with one hospital. Its times are numbers of polls.</summary>
    private sealed class Partner
    {
        public HeadsRemembered? Unread { get; set; }

        /// <summary>Null if the hospital has said nothing to this scheduler.</summary>
        public long? ReadAt { get; set; }

        public long ShownAt { get; set; } = -PollsBetweenRequests;

        public bool IsAsked { get; set; }

        /// <summary>As <see cref="RecordHead.Decisions"/>, in the hospital's last answer.</summary>
        public long Decisions { get; set; }

        public bool LacksNews { get; set; }

        /// <summary>The last run that has waited for its witnesses.</summary>
        public Digest Run { get; set; }

        public long StartedAt { get; set; }

        public bool IsWaiting { get; set; }
    }
}
