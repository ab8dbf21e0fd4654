using System.Collections.Immutable;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Services;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;
using static FedActors.Protocol.Messages.StudyProtocol;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// The hub's side of the <see cref="StudyProtocol"/>. It polls a hospital every second while something is waiting for
/// it, and asks all hospitals when a user requests their status; an idle hub sends nothing. Answers are held only in
/// memory, because the hospitals store the decisions.
/// </summary>
internal sealed class StudyRelay(SchedulerMachine scheduler)
{
    /// <summary>The timer's message: ask again.</summary>
    public sealed record Poll;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    // A person gets the answers that have come by then.
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(4);

    // A question or its answer can get lost.
    private static readonly TimeSpan RepeatAfter = TimeSpan.FromSeconds(5);

    private readonly Dictionary<HospitalId, HospitalAnswers> _partners = [];
    private readonly List<PendingQuery> _waiting = [];

    // The hospitals that may not know that a job has ended, with the number of the last question before that end.
    private readonly Dictionary<HospitalId, long> _lastOutdatedQuestions = [];
    private long _questions;
    private bool _isPolling;

    private IHospitalView Hospitals => scheduler.Hub.Hospitals;

    private ReactionBuilder Effects => scheduler.Effects;

    /// <summary>Forgets the answers about a study or a job, and asks its hospitals.</summary>
    public void AskAnew(Digest request, SignedStudy study)
    {
        foreach (var partner in _partners.Values)
            partner.Answers.Remove(request);
        foreach (var hospital in ListConcerned(study).Where(IsAttached))
            Ask(hospital).FirstCurrent[request] = _questions;
        KeepPolling();
    }

    /// <summary>Asks a hospital whose answers may have changed.</summary>
    public void AskAgain(HospitalId hospital)
    {
        if (IsAttached(hospital) && ListRequests(hospital).Count > 0)
            Ask(hospital);
    }

    /// <summary>Forgets all that the hospitals have said about a job that has ended. They learn of the end from
    /// the next question, which no longer lists the job, and an offline hospital is asked when it returns.</summary>
    public void OnJobEnded(SignedJob job)
    {
        foreach (var partner in _partners.Values)
            partner.Forget(job.Hash);
        foreach (var hospital in scheduler.State.FindStudy(job.Study)!.Plan.Hospitals)
            _lastOutdatedQuestions[hospital] = _questions;
        KeepPolling();
    }

    /// <summary>Each hospital's answer about the job. If it has none, its refusal of the study counts.</summary>
    public JobApprovals GetConsent(ScheduledJob job)
    {
        var study = scheduler.State.FindStudy(job.Signed.Study)!;
        var answers = ImmutableDictionary.CreateBuilder<HospitalId, RequestVerdict>();
        foreach (var hospital in study.Plan.Hospitals)
        {
            var partner = FindPartner(hospital);
            if (partner.Answers.TryGetValue(job.Signed.Hash, out var answer))
                answers[hospital] = partner.AllowForUpdate(answer);
            else if (partner.Answers.GetValueOrDefault(study.Hash) is { Verdict: not Verdict.Approved } aboutStudy
                && partner.Unknown.Contains(study.Hash))
                answers[hospital] = partner.AllowForUpdate(aboutStudy);
        }
        return new JobApprovals(study.Plan.Hospitals, answers.ToImmutable());
    }

    /// <summary>Asks the hospitals, and then tells a person about the studies.</summary>
    public void ShowStudies(Peer replyTo)
    {
        var hospitals = scheduler.State.Studies.SelectMany(study => study.Plan.Hospitals).Distinct().Where(IsAttached);
        var awaited = hospitals.ToDictionary(hospital => hospital, hospital => Ask(hospital).Asked);
        AddWaiting(new PendingQuery(replyTo, scheduler.Now + MaxWait, awaited, WantsDatasets: false));
    }

    /// <summary>Asks the hospitals, and then tells a person about the datasets.</summary>
    public void ShowDatasets(Peer replyTo)
    {
        var awaited = Hospitals.Members.Where(IsAttached).ToDictionary(hospital => hospital, _ => 0L);
        foreach (var hospital in awaited.Keys)
            Effects.Tell(hospital, new DatasetsRequested());
        AddWaiting(new PendingQuery(replyTo, scheduler.Now + MaxWait, awaited, WantsDatasets: true));
    }

    public void OnAnswered(Answered answered)
    {
        var hospital = answered.Hospital;
        var partner = FindPartner(hospital);
        var requests = ListRequests(hospital);
        var hasRelayed = false;
        foreach (var answer in answered.Answers.Where(answer => requests.ContainsKey(answer.Request)))
        {
            if (requests[answer.Request] is JobRelayed { Job: var job } && partner.IsNewVerdict(answer))
                scheduler.Queue[job.Terms.FullName].OnVerdictChanged();
            if (answer.Verdict == Verdict.Unknown)
                hasRelayed |= Relay(hospital, answer.Request, requests[answer.Request]);
            else if (answered.Number == 0 || answered.Number >= partner.FirstCurrent.GetValueOrDefault(answer.Request))
                partner.Remember(answer, isKept: answered.Number > 0, Hospitals.Describe(hospital).Version);
            if (requests[answer.Request] is not StudyRelayed { Study: var study })
                continue;
            ApproveReaders(study);
            if (answer.Use is { } use)
                scheduler.Retention.OnDateReported(use.Today);
            if (answer.Use is { Reviews: true })
                scheduler.Record(scheduler.State.DecideReview(study.Plan.Name, scheduler.Now));
        }
        if (answered.Number > _lastOutdatedQuestions.GetValueOrDefault(hospital))
            _lastOutdatedQuestions.Remove(hospital);
        if (answered.Number == partner.Asked)
            partner.AwaitedSince = null;
        // After a relay, only the answer to the last question says what the hospital has kept.
        if (hasRelayed)
            Ask(hospital);
        else if (answered.Number == partner.Asked || answered.Answers.All(answer => answer.Verdict != Verdict.Unknown))
            MarkAnswered(hospital, person => !person.WantsDatasets && answered.Number >= person.Awaited[hospital]);
    }

    public void OnDatasets(DatasetsListed listed)
    {
        FindPartner(listed.Hospital).Datasets = listed;
        MarkAnswered(listed.Hospital, person => person.WantsDatasets);
    }

    public void OnPoll()
    {
        _isPolling = false;
        AnswerPendingQueries();
        var awaited = ListAwaited();
        foreach (var hospital in awaited.Where(IsAttached))
        {
            var partner = FindPartner(hospital);
            if (scheduler.Now - partner.AwaitedSince < RepeatAfter)
                continue;
            partner.Relayed.Clear();
            Ask(hospital);
        }
        if (awaited.Count > 0 || _waiting.Count > 0 || scheduler.Queue.Unfinished.Any())
            KeepPolling();
    }

    public void KeepPolling()
    {
        if (!_isPolling)
            Effects.StartTimer(new Poll(), PollInterval);
        _isPolling = true;
    }

    private void ApproveReaders(SignedStudy study)
    {
        var answers = study.Plan.Hospitals
            .Select(hospital => FindPartner(hospital).Answers.GetValueOrDefault(study.Hash));
        foreach (var person in MemberKey.ListPeople(study.Plan, scheduler.Hub.Identity.Roster))
            scheduler.Record(scheduler.State.DecideReader(study.Hash, person.Key, answers, scheduler.Now));
    }

    // A running job needs no questions: the hospitals answer its offers. But a hospital must have got the job.
    private SortedSet<HospitalId> ListAwaited()
    {
        var awaited = new SortedSet<HospitalId>(_lastOutdatedQuestions.Keys);
        foreach (var study in scheduler.State.Studies.Where(study => !study.Plan.IsPastLastDay(scheduler.Now)))
            awaited.UnionWith(ListConcerned(study).Where(hospital => !FindPartner(hospital).Has(study.Hash)));
        foreach (var launcher in scheduler.Queue.Unfinished.Where(launcher => !launcher.Job.IsPaused))
        {
            var signed = launcher.Job.Signed;
            var hospitals = scheduler.State.FindStudy(signed.Study)!.Plan.Hospitals;
            awaited.UnionWith(
                hospitals.Where(hospital => !launcher.IsActive || !FindPartner(hospital).Has(signed.Hash)));
        }
        awaited.IntersectWith(Hospitals.Members);
        return awaited;
    }

    // The message that relays each request, by the request's hash.
    private OrderedDictionary<Digest, StudyProtocol.IStudyQuestion> ListRequests(HospitalId hospital)
    {
        var requests = new OrderedDictionary<Digest, StudyProtocol.IStudyQuestion>();
        foreach (var study in scheduler.State.Studies.Where(study => IsConcerned(study, hospital)))
            requests[study.Hash] = new StudyRelayed(study);
        foreach (var job in scheduler.Queue.Unfinished.Select(launcher => launcher.Job.Signed))
        {
            if (scheduler.State.FindStudy(job.Study)!.Plan.Hospitals.BinarySearch(hospital) >= 0)
                requests[job.Hash] = new JobRelayed(job);
        }
        return requests;
    }

    private HospitalAnswers Ask(HospitalId hospital)
    {
        var partner = FindPartner(hospital);
        partner.Asked = ++_questions;
        partner.AwaitedSince = scheduler.Now;
        Effects.Tell(hospital, new AnswersRequested(partner.Asked, [.. ListRequests(hospital).Keys]));
        return partner;
    }

    // A hospital that does not keep a request says Unknown again. So each request is relayed once between two polls.
    private bool Relay(HospitalId hospital, Digest request, StudyProtocol.IStudyQuestion relayed)
    {
        var partner = FindPartner(hospital);
        if (partner.Unknown.Add(request))
            partner.Answers.Remove(request);
        if (relayed is StudyRelayed { Study: var study } && LacksEarlier(hospital, study))
            return false;
        if (partner.HasRefused(request, Hospitals.Describe(hospital).Version) || !partner.Relayed.Add(request))
            return false;
        Effects.Tell(hospital, relayed);
        KeepPolling();
        return true;
    }

    // A hospital refuses a version that is older than one it has. So it gets them in their order.
    private bool LacksEarlier(HospitalId hospital, SignedStudy study) => scheduler.State.ListVersions(study.Plan.Name)
        .TakeWhile(version => version != study).Where(version => IsConcerned(version, hospital))
        .Any(version => !FindPartner(hospital).Has(version.Hash));

    // A hospital also learns of the versions that have removed it.
    private IEnumerable<StudyPlan> ListPlansUpTo(SignedStudy study) => scheduler.State.ListVersions(study.Plan.Name)
        .Select(version => version.Plan).Where(plan => plan.Version <= study.Plan.Version);

    private IEnumerable<HospitalId> ListConcerned(SignedStudy study) =>
        ListPlansUpTo(study).SelectMany(plan => plan.Hospitals).Distinct();

    // The hospitals of a valid plan are sorted.
    private bool IsConcerned(SignedStudy study, HospitalId hospital) =>
        ListPlansUpTo(study).Any(plan => plan.Hospitals.BinarySearch(hospital) >= 0);

    private void AddWaiting(PendingQuery person)
    {
        _waiting.Add(person);
        AnswerPendingQueries();
        KeepPolling();
    }

    private void MarkAnswered(HospitalId hospital, Func<PendingQuery, bool> isAnswered)
    {
        foreach (var person in _waiting.Where(person => person.Awaited.ContainsKey(hospital) && isAnswered(person)))
            person.Awaited.Remove(hospital);
        AnswerPendingQueries();
    }

    private void AnswerPendingQueries()
    {
        // Nobody waits for a hospital that has gone offline since it was asked.
        foreach (var person in _waiting.Where(
            waiting => !waiting.Awaited.Keys.Any(IsAttached) || waiting.Until <= scheduler.Now).ToArray())
        {
            _waiting.Remove(person);
            Effects.Send(person.ReplyTo, person.WantsDatasets ? DescribeDatasets() : DescribeStudies());
        }
    }

    private SchedulerProtocol.Datasets DescribeDatasets()
    {
        var known = Hospitals.Members.Where(HasSignedDatasets).ToImmutableArray();
        var lists = known.Select(hospital => FindPartner(hospital).Datasets!);
        return new SchedulerProtocol.Datasets([.. lists], Hospitals.Members.RemoveRange(known));
    }

    // A client refuses a false signature, and one from a former key. So the hub offers no such dictionary.
    private bool HasSignedDatasets(HospitalId hospital) => FindPartner(hospital).Datasets is { } listed
        && listed.IsSigned(scheduler.Hub.Identity.Roster);

    private SchedulerProtocol.Studies DescribeStudies() =>
        new([.. scheduler.State.Proposals.GroupBy(proposal => proposal.Study.Plan.Name).Select(Describe)]);

    private SchedulerProtocol.StudyView Describe(IEnumerable<SchedulerEvent.StudyProposed> versions)
    {
        var study = versions.Last().Study;
        var answered = study.Plan.Hospitals.Where(hospital => FindPartner(hospital).Answers.ContainsKey(study.Hash));
        var answers = answered.ToImmutableDictionary(
            hospital => hospital, hospital => _partners[hospital].Answers[study.Hash]);
        return new SchedulerProtocol.StudyView([.. versions], answers, study.Plan.Hospitals.RemoveAll(IsAttached));
    }

    // A suspended hospital gets no message either.
    private bool IsAttached(HospitalId hospital) =>
        Hospitals.Members.BinarySearch(hospital) >= 0 && Hospitals.ExplainAbsence(hospital) is null;

    private HospitalAnswers FindPartner(HospitalId hospital) =>
        _partners.GetValueOrDefault(hospital) ?? (_partners[hospital] = new HospitalAnswers());

    /// <summary>A person who waits for new answers.</summary>
    /// <param name="Awaited">The number of the question that each hospital still has to answer.</param>
    private sealed record PendingQuery(
        Peer ReplyTo, DateTimeOffset Until, Dictionary<HospitalId, long> Awaited, bool WantsDatasets);
}
