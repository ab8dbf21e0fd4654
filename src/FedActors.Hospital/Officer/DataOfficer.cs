using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using FedActors.Core.Studies;
using FedActors.Data;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Records;
using FedActors.Hospital.Sessions;
using FedActors.Hospital.Setup;
using FedActors.Learning;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;
using IdentityFolder = FedActors.Runtime.Membership.IdentityFolder;

namespace FedActors.Hospital.Officer;

/// <summary>
/// What a hospital's data officer can see and decide. Each decision is an entry in the node's book of studies. The node
/// may be running or stopped, and the hub has no part in it.
/// </summary>
public sealed class DataOfficer
{
    private const int LooksForWitness = 100, LooksForSource = 600;

    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(50);

    // A console makes a new officer for each request. Each job is still read only once.
    private static readonly ConditionalWeakTable<AnalysisCatalog, StudyReader> Readers = [];

    private readonly HospitalNode _node;
    private readonly string _officer;
    private readonly TimeProvider _clock;
    private readonly StudyBookFile _book;
    private readonly SnapshotStore _snapshots;

    /// <param name="officer">The name that the decisions carry.</param>
    public DataOfficer(HospitalNode node, string officer, TimeProvider clock)
    {
        _node = node;
        _officer = officer;
        _clock = clock;
        _book = new StudyBookFile(node.Data);
        _snapshots = new SnapshotStore(HospitalPatients.LocateSnapshots(node));
    }

    /// <summary>The <see cref="StudyReview.Stamp"/> of the page that the officer has read; null if there was no page.
    /// An approval is refused if the stamp has changed since.</summary>
    public string? Seen { get; init; }

    /// <summary>The <see cref="StudyReview.NewKeysCode"/> that the officer has read. Without <see cref="Seen"/>, an
    /// approval needs it if a member has a new key.</summary>
    public string? SeenKeys { get; init; }

    /// <summary>The version that the officer has read. An approval is refused if another one waits. Without
    /// <see cref="Seen"/>, an approval needs it from a study's second version on.</summary>
    public int? SeenVersion { get; init; }

    /// <summary>Whether the officer uses the console. Its advice then names no option of a command.</summary>
    public bool IsInBrowser { get; init; }

    /// <summary>Receives one sentence for each deletion, and for each failure that stops nothing.</summary>
    public Action<string> Log { get; init; } = _ => { };

    private StudyReader Reader => Readers.GetValue(_node.Analyses, analyses => new StudyReader(analyses.Create));

    private DateTimeOffset Now => _clock.GetUtcNow();

    /// <summary>All studies that have arrived, oldest first.</summary>
    /// <exception cref="FaultException">FA-8111: the book cannot be read.
    /// Every other method throws this too.</exception>
    public ImmutableArray<StudyReview> ListStudies()
    {
        var book = _book.ReadOrThrow();
        return Describe(book, book.Studies);
    }

    /// <summary>One study, without a look at the dataset.</summary>
    /// <exception cref="FaultException">FA-8101: no such study has arrived.</exception>
    public StudyReview Glance(string name)
    {
        var book = _book.ReadOrThrow();
        return Describe(book, [Find(book, name)])[0];
    }

    /// <summary>Everything about one study. If an approval would take a snapshot, this runs the dataset's query.
    /// </summary>
    /// <exception cref="FaultException">FA-8101: no such study has arrived.</exception>
    public StudyReview Review(string name)
    {
        var review = Glance(name);
        try
        {
            if (review.Amendment is { } amendment)
                SnapshotCandidate.RequireColumns(_node, amendment.Plan);
            if (review.Verdict == Verdict.Ended || !NeedsSnapshot(review))
                return review;
            var candidate = SnapshotCandidate.Take(_node, review.Book, review.Study, review.Asked.Plan, _snapshots);
            return review with { Candidate = candidate };
        }
        catch (FaultException e)
        {
            return review with { Obstacles = e.Faults };
        }
    }

    /// <summary>Approves a study or its amendment, for the keys that its members have now. It also allows exploring
    /// again. An approved study keeps its snapshot, unless the amendment adds a column.</summary>
    /// <param name="acceptsDifference">Whether the snapshot may differ from an earlier one by only a few
    /// patients.</param>
    /// <returns>The study as it is now. It has a candidate if a snapshot was taken.</returns>
    /// <exception cref="FaultException">FA-8108: the study has ended. FA-8112: the snapshot differs too little.
    /// FA-8114: the officer has not named the version that waits.
    /// FA-8121: the officer has not seen a new key. FA-8132: the policy does not allow the study's access level.
    /// FA-6090: the policy declares far too few patients. FA-20nn: the dataset gives no snapshot.</exception>
    public StudyReview Approve(string name, bool acceptsDifference = false)
    {
        var review = Glance(name);
        var plan = review.Asked.Plan;
        if (review.Verdict != Verdict.Ended)
        {
            RequireVersion(plan);
            RequireAccess(review.Study, review.Asked);
            RequireReadable(review.ReadSources());
        }
        var keys = AcceptKeys(review);
        if (NeedsSnapshot(review))
            return TakeSnapshot(review, plan, keys, acceptsDifference, isRenewal: false);
        if (review.Amendment is not null)
            SnapshotCandidate.RequireColumns(_node, plan);
        RequireSeen(review);
        if (review.MayApprove)
            Decide(review.Study, () => review.Study.Approval! with
            {
                At = Now,
                Officer = _officer,
                Version = plan.Version,
                StopsExploring = false,
                NominalPatients = CheckPatients(plan, review.Study.Approval.Patients),
                Warnings = "",
                Keys = keys,
                UnknownJobs = ListUnshownJobs(review.Study, review.Asked),
            });
        return Review(plan.Name);
    }

    /// <summary>Gives an approved study today's patients. If they differ, the jobs that have begun end, and exploring
    /// stops until the next approval.</summary>
    /// <inheritdoc cref="Approve" path="/param|/returns|/exception"/>
    public StudyReview Renew(string name, bool acceptsDifference = false)
    {
        var study = RequireApproved(name);
        RequireSeen(Glance(name));
        return TakeSnapshot(Glance(name), study.Plan, study.Keys, acceptsDifference, isRenewal: true);
    }

    /// <summary>Refuses the amendment that waits. The version in force stays approved.</summary>
    /// <param name="reason">The researchers read it.</param>
    /// <returns>Whether an amendment has waited, or was refused already.</returns>
    public bool RefuseAmendment(string name, string reason)
    {
        Record(book => Find(book, name) is { Approval: not null, Amendment.Plan.Version: var version }
            ? new StudyEvent.AmendmentRefused(Now, name, version, _officer, reason)
            : null);
        return Find(_book.Read(), name).RefusedAmendment is not null;
    }

    /// <summary>Lets the hospital sign the result that it holds for its officer.</summary>
    /// <exception cref="FaultException">FA-8114: no result of this job waits, or its copy is not the held one.
    /// </exception>
    public void Release(string name, string job)
    {
        var review = Glance(name);
        var entry = review.Held.FirstOrDefault(held => held.Name == $"{name}.{job}");
        if (entry?.Held is not { Result: var result } || new KeptResults(_node.Data).Identify(entry.Name) != result)
            throw new FaultException(new Fault(HospitalFaults.DecisionImpossible,
                $"No result of job '{job}' waits for you, or this hospital lacks its copy.", name,
                "'study show' lists the results that wait. If a copy is missing, check the disk and the node's log."));
        RequireSeen(review, entry);
        Record(_ => new StudyEvent.ResultAccepted(Now, entry.Name, result, _officer));
    }

    /// <summary>
    /// Refuses a study, or withdraws from it. It counts before the next release. The snapshot is deleted.
    /// </summary>
    /// <param name="reason">The researchers read it.</param>
    /// <returns>Refused or withdrawn.</returns>
    public Verdict Refuse(string name, string reason)
    {
        Record(book => Find(book, name).Decisions.LastOrDefault() is StudyEvent.StudyRefused
            ? null
            : new StudyEvent.StudyRefused(Now, name, _officer, reason));
        DeleteUnusedSnapshots();
        return Find(_book.Read(), name).FindVerdict(Now);
    }

    /// <summary>Approves or refuses one job that has arrived. A refusal also stops a running job.</summary>
    /// <exception cref="FaultException">FA-8114: the study is not approved.
    /// FA-7093: no such job has arrived.</exception>
    public void DecideJob(string name, string job, bool isApproved, string reason)
    {
        var study = RequireApproved(name);
        var entry = study.Jobs.Find(known => known.Name == $"{name}.{job}") ?? throw new FaultException(new Fault(
            JobFaults.UnknownJob, $"No job '{job}' of this study has arrived.", name,
            "'study show' lists its jobs."));
        if (isApproved)
        {
            RequireAccess(study, study.Signed, study.Read(entry, Reader));
            RequireReadable(Glance(name).ReadSources(entry.Signed.Job));
            RequireSeen(Glance(name), entry);
        }
        Record(_ => new StudyEvent.JobDecided(Now, entry.Name, _officer, isApproved, reason));
        if (!isApproved)
            DeleteJobFiles(Find(_book.ReadOrThrow(), name), confirmed: DateTimeOffset.UnixEpoch);
    }

    /// <summary>Records that the node's ledger and holdout key belong to other patients than the former ones.</summary>
    /// <exception cref="FaultException">The ledger cannot be read.</exception>
    public PrivacyScope RecordScope(string reason)
    {
        var population = new PrivacyScope(Scope: "", Ledger: default);
        if (_node.Settings.Privacy is { Ledger: var path })
        {
            var reading = LedgerReading.Of(path);
            population =
                PrivacyScope.Identify(reading.Ledger ?? throw new FaultException(reading.Damage!.ToFault(path)));
        }
        Record(_ => new StudyEvent.ScopeRecorded(Now, population, _officer, reason));
        HospitalPatients.ForgetKey(_node);
        return population;
    }

    /// <summary>The failures of jobs with noise, in all studies.</summary>
    public IncidentLog ListIncidents() => _book.ReadOrThrow().Incidents;

    /// <summary>Records that the officer has seen an incident. A second call changes nothing.</summary>
    /// <param name="reason">What the officer has found. It stays at the hospital.</param>
    /// <returns>The incidents as they are now.</returns>
    /// <exception cref="FaultException">FA-8114: there is no such incident.</exception>
    public IncidentLog Acknowledge(int number, string reason)
    {
        if (ListIncidents().Find(number) is null)
            throw new FaultException(new Fault(HospitalFaults.DecisionImpossible,
                $"This hospital has no incident {number}.", _node.File, "'incidents list' shows the numbers."));
        Record(book => book.Incidents.Find(number)!.Acknowledgement is null
            ? new StudyEvent.IncidentAcknowledged(Now, number, _officer, reason)
            : null);
        return ListIncidents();
    }

    /// <summary>The value of <see cref="Seen"/> for <see cref="CheckFinding"/>.</summary>
    public static string Stamp(KeptFinding finding) =>
        $"{Digest.Of(Encoding.UTF8.GetBytes(string.Concat(finding.Kinds.Select(kind => kind.Text + kind.Details))))}";

    /// <summary>Records that the findings in one column are no faults. Later results say so, and do not warn of them.
    /// The mark covers neither another kind of finding, nor a snapshot with other patients.</summary>
    /// <param name="subject">See <see cref="KeptFinding.Subject"/>.</param>
    /// <param name="reason">It stays at the hospital.</param>
    /// <returns>The finding as it is now.</returns>
    /// <exception cref="FaultException">FA-8114: the study is not approved, or has no such finding.</exception>
    public KeptFinding CheckFinding(string name, string subject, string reason) => SetMark(name, subject,
        finding => new CheckedMark(Now, _officer, reason, [.. finding.Kinds.Select(kind => kind.Text)]));

    /// <summary>Undoes <see cref="CheckFinding"/>.</summary>
    /// <inheritdoc cref="CheckFinding" path="/param[@name='subject']|/returns|/exception"/>
    public KeptFinding ReopenFinding(string name, string subject) => SetMark(name, subject, _ => null);

    /// <summary>Reads the date for <see cref="Close"/>.</summary>
    /// <exception cref="FaultException">The text is no date.</exception>
    public static DateOnly ReadDate(string text) =>
        DateOnly.TryParseExact(text, "yyyy-MM-dd", CultureInfo.InvariantCulture, DateTimeStyles.None, out var date)
            ? date
            : throw new FaultException(new Fault(
                InputFaults.Usage, "Today's date cannot be read.", "", "Write year, month and day, as in 2027-12-31."));

    /// <summary>Deletes the snapshot of an ended study, because the officer confirms the date.</summary>
    /// <param name="today">By the officer's own calendar.</param>
    /// <exception cref="FaultException">FA-7099: the node's clock is in doubt. FA-8114: the study has not ended.
    /// </exception>
    public void Close(string name, DateOnly today)
    {
        var study = Find(_book.ReadOrThrow(), name);
        const string Fix = "Set the wrong clock. To delete the snapshot whatever the date is, withdraw from the study.";
        if (ClockWatch.Read(_node.Data).IsWrong)
            throw new FaultException(new Fault(HospitalFaults.ClockOff,
                "Nothing was deleted. This machine's clock differed from the hub's at their last contact.", name, Fix));
        // The officer's time zone can be a day ahead of UTC, or a day behind.
        if (Math.Abs(today.DayNumber - DateOnly.FromDateTime(Now.UtcDateTime).DayNumber) > 1)
            throw new FaultException(new Fault(HospitalFaults.ClockOff,
                $"Nothing was deleted. You gave the date {today:yyyy-MM-dd}, but this machine's clock says {Now:u}.",
                name, Fix));
        if (today <= study.Plan.Ends || !study.Plan.HasEnded(Now))
            throw new FaultException(new Fault(HospitalFaults.DecisionImpossible,
                $"The study has not ended. Its last day is {study.Plan.Ends:yyyy-MM-dd}, in UTC.", name,
                "Wait, or withdraw from the study."));
        DeleteUnused(study, Now, closedBy: _officer);
    }

    /// <summary>Deletes the snapshots that were replaced, and those of studies that are certainly over. The record of
    /// releases gets an entry first. After a crash, the next call completes the work.</summary>
    public void DeleteUnusedSnapshots()
    {
        var confirmed = ClockWatch.Read(_node.Data).FindConfirmedTime(Now);
        foreach (var study in _book.ReadOrThrow().Studies)
            DeleteUnused(study, confirmed);
        var known = _book.ReadOrThrow().Studies.SelectMany(study => study.Snapshots);
        foreach (var file in _snapshots.DeleteLeftovers(known, confirmed))
            Log($"The file {file} is deleted, because it belongs to no study.");
    }

    /// <inheritdoc cref="StudyBook.FindOldCopy"/>
    public Fault? FindOldCopy() => _book.ReadOrThrow().FindOldCopy(Now);

    /// <summary>Waits a few seconds until the hub has stored the book's head. Only then does a decision outlast an old
    /// copy of this disk.</summary>
    /// <returns>A sentence for the officer; null if the hub has the head.</returns>
    public string? AwaitWitness()
    {
        const string Risk = "The decision counts at once, but no witness knows of it yet. Until one does, an old copy "
            + "of this disk would undo it unnoticed.";
        var entries = _book.ReadLinks().Count;
        if (!OfficerLink.IsRunning(_node))
            return $"{Risk} Start the node.";
        for (var look = 0; look < LooksForWitness; look++)
        {
            if (_book.Witnessed.Read() >= entries)
                return null;
            Thread.Sleep(LookInterval);
        }
        return $"{Risk} The node keeps trying to tell the hub.";
    }

    // The console has no account of the operating system. Neither has the node, which decides without a name.
    private void Record(Func<StudyBook, StudyEvent?> decide)
    {
        var account = IsInBrowser || _officer.Length == 0 ? null : SystemAccount.Describe();
        _book.Write(book => decide(book) is { } entry ? entry with { Account = account } : null);
    }

    private KeptFinding SetMark(string name, string subject, Func<KeptFinding, CheckedMark?> decide)
    {
        var snapshot = RequireApproved(name).Approval!.Snapshot;
        var finding = _snapshots.Findings.List(snapshot).FirstOrDefault(kept => kept.Subject == subject);
        if (finding is null || Seen is not null && Seen != Stamp(finding))
            throw new FaultException(new Fault(HospitalFaults.DecisionImpossible,
                $"Nothing was changed. The study has no finding in '{subject}', or it has changed since you read it.",
                name, IsInBrowser ? "Go back, and load the page again." : "'findings list' shows the findings."));
        var mark = decide(finding);
        try
        {
            _snapshots.Findings.SetMark(snapshot, subject, mark);
            return finding with { Mark = mark };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw RefuseUnwritable("The mark", e);
        }
    }

    private static FaultException RefuseUnwritable(string what, Exception cause) => new(new Fault(
        FileFaults.OutputUnwritable, $"{what} cannot be written: {cause.Message.TrimEnd('.')}.", "node.data",
        "Run the command as the user that runs the node. Check the free space on this disk."));

    private void DeleteUnused(StudyEntry study, DateTimeOffset confirmed, string closedBy = "")
    {
        foreach (var snapshot in study.ListUnusedSnapshots(confirmed))
            Record(book => Delete(Find(book, study.Plan.Name), snapshot, confirmed, closedBy));
        DeleteJobFiles(study, confirmed);
    }

    // A job's keys would open recorded sums. Its result stays longer, so that the hospital signs no second one.
    private void DeleteJobFiles(StudyEntry study, DateTimeOffset confirmed)
    {
        var folder = new JobFolder(Path.Combine(_node.Data, JobFolder.Name));
        var isApproved = study.FindVerdict(confirmed) == Verdict.Approved;
        KeptFile[] ofRounds = [KeptFile.Keys, KeptFile.State, KeptFile.Vector];
        var files = study.Plan.HasEnded(confirmed) ? Enum.GetValues<KeptFile>() : ofRounds;
        foreach (var job in study.Jobs.Where(job => !isApproved || job.Decision is { IsApproved: false }))
        {
            foreach (var file in files)
                folder.Delete(job.Name, file);
        }
    }

    private StudyEvent.SnapshotDeleted? Delete(
        StudyEntry study, Digest snapshot, DateTimeOffset confirmed, string closedBy)
    {
        if (!study.ListUnusedSnapshots(confirmed).Contains(snapshot))
            return null;
        var reason = study.FindVerdict(confirmed) switch
        {
            Verdict.Approved => "The study has a newer snapshot.",
            Verdict.Ended when study.Newest.Plan.IsRetracted || study.IsLeftOut => study.DescribeEnd(),
            Verdict.Ended => "The study has ended.",
            Verdict.Pending => "The node was restored, so the study needs a new approval and a new snapshot.",
            _ => "The hospital has left the study.",
        };
        new ReleaseFile(_node.Data, _clock).RecordDeletion(study.Plan.Name, snapshot, reason, _officer);
        _snapshots.Delete(snapshot);
        Log($"A snapshot of study {study.Plan.Name} is deleted. {reason}");
        return new StudyEvent.SnapshotDeleted(Now, study.Plan.Name, snapshot) { ClosedBy = closedBy };
    }

    private static bool NeedsSnapshot(StudyReview review) =>
        !review.HasApproval || !review.Asked.Plan.Columns.All(review.Plan.Covers);

    private StudyReview TakeSnapshot(
        StudyReview review, StudyPlan plan, ImmutableArray<MemberKey> keys, bool acceptsDifference, bool isRenewal)
    {
        var study = review.Study;
        var name = plan.Name;
        if (plan.HasEnded(Now) || study.FindVerdict(Now) == Verdict.Ended)
            throw new FaultException(new Fault(
                StudyFaults.StudyEnded, study.DescribeEnd(), name, "The researchers can propose a new one."));
        var candidate = SnapshotCandidate.Take(_node, _book.ReadOrThrow(), study, plan, _snapshots);
        // Only the approval page shows the warnings about today's patients.
        if (!isRenewal)
            RequireSeen(Glance(name) with { Candidate = candidate });
        if (!acceptsDifference && !candidate.Objections.IsEmpty)
            throw new FaultException(new Fault(HospitalFaults.SnapshotsDiffer,
                $"Nothing was changed. {string.Join(' ', candidate.Objections)}", name,
                "Check the data, or wait until more patients differ. If you accept the risk, "
                    + (IsInBrowser ? "go back, and tick the box." : "repeat the command with --accept-difference.")));
        var nominal = CheckPatients(plan, candidate.Snapshot.Patients);
        using var draft = Write(candidate.Snapshot);
        var approval = new StudyEvent.StudyApproved(Now, name, _officer, draft.Hash, candidate.Snapshot.Patients)
        {
            Version = plan.Version,
            Number = Math.Max(1, study.Snapshot.Number + (candidate.IsRenewal ? 1 : 0)),
            // The same job on other patients reveals the difference.
            StopsExploring = isRenewal && (candidate.IsRenewal || study.Approval!.StopsExploring),
            NominalPatients = nominal,
            Warnings = string.Join(' ', candidate.Warnings),
            OptOuts = candidate.OptOuts.Hash,
            Keys = keys,
            UnknownJobs = ListUnshownJobs(study, isRenewal ? study.Signed : review.Asked),
        };
        Decide(study, () =>
        {
            draft.Publish();
            return approval;
        });
        DeleteUnusedSnapshots();
        return Glance(name) with { Candidate = candidate };
    }

    // A renewal or an amendment shows no earlier job. So a job that no approval could show still counts as not planned.
    private ImmutableArray<string> ListUnshownJobs(StudyEntry study, SignedStudy version)
    {
        var unknown = Reader.ReadPlanned(version).Unknown.Select(job => job.Name);
        return [.. unknown.Union(study.Approval?.UnknownJobs ?? [])];
    }

    private SnapshotStore.Draft Write(Snapshot snapshot)
    {
        try
        {
            return _snapshots.Write(snapshot);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw RefuseUnwritable("The snapshot", e);
        }
    }

    private ImmutableArray<StudyReview> Describe(StudyBook book, IEnumerable<StudyEntry> studies)
    {
        var roster = ReadRoster();
        var (nominal, limits) = ReadPolicy();
        var reviews = studies.Select(study => new StudyReview(_node, Reader, book, study, Now)
        {
            Roster = roster,
            NominalPatients = nominal,
            Limits = limits,
            IsInBrowser = IsInBrowser,
        });
        return [.. reviews];
    }

    // A faulty policy must not hide the page with the withdrawal. That page names the fault.
    private (long NominalPatients, UpdateLimits? Limits) ReadPolicy()
    {
        try
        {
            return (_node.ReadPolicy()?.NominalPatients ?? SiteFacts.NoPolicy, _node.ReadLimits());
        }
        catch (FaultException)
        {
            return (SiteFacts.NoPolicy, null);
        }
    }

    // The judge refuses such a job anyway. But an approval must not lie in wait for the day when the policy is raised.
    private void RequireAccess(StudyEntry study, SignedStudy version, params StudyJob[] more)
    {
        if (_node.ReadLimits().CheckAccess(version.Plan, study.ListCounted(version, Reader).Concat(more)) is { } beyond)
            throw new FaultException(beyond with
            {
                What = $"Nothing was changed. {beyond.What}",
                Where = _node.Settings.Privacy?.Policy ?? _node.File,
                Fix = "The researchers read this reason, and can ask for less. Raise maximum-access only if your "
                    + "hospital accepts the risks on the study's page.",
            });
    }

    // Else a researcher could hold her script back until the approval. A study arrives shortly before its files.
    private void RequireReadable(ScriptSources sources)
    {
        var mayWait = !IsInBrowser && sources.FindMissing() is not null && OfficerLink.IsRunning(_node);
        for (var look = 0; mayWait && look < LooksForSource && sources.FindMissing() is not null; look++)
            Thread.Sleep(LookInterval);
        if (sources.FindObstacle() is { } unread)
            throw new FaultException(new Fault(HospitalFaults.DecisionImpossible, $"Nothing was changed. {unread}", "",
                "You can approve only source code that your page shows. Its warnings say what the files wait for. "
                    + "After a refusal, they come again with the researchers' next amendment."));
    }

    // Only an approval compares the true number of patients with the public one. A job's refusal would reveal it.
    private long CheckPatients(StudyPlan plan, int patients)
    {
        if (plan.Budget is null)
            return 0;
        if (_node.ReadPolicy() is not { } policy)
            return SiteFacts.NoPolicy;
        if (policy.Understates(patients) is { } fault)
            throw new FaultException(fault with { Where = $"{_node.Settings.Privacy!.Policy}: {fault.Where}" });
        return policy.NominalPatients;
    }

    // A damaged members file must not hide the page with the withdrawal. An approval then accepts no new key.
    private Roster? ReadRoster()
    {
        try
        {
            return new IdentityFolder(_node.Identity).ReadMembers()?.Roster;
        }
        catch (FaultException)
        {
            return null;
        }
    }

    // Returns the keys of the approval. The stamp of a page covers the warnings, which name each new key.
    private ImmutableArray<MemberKey> AcceptKeys(StudyReview review)
    {
        var keys = review.NewKeys;
        var isSeen = Seen is not null || SeenKeys == review.NewKeysCode;
        if (!keys.IsEmpty && !isSeen && review.Verdict != Verdict.Ended)
            throw new FaultException(new Fault(JobFaults.KeyNotApproved,
                $"Nothing was changed. {string.Join(' ', review.DescribeNewKeys())}", review.Plan.Name,
                $"To accept these keys, repeat the command with --new-keys {review.NewKeysCode}."));
        return [.. keys.UnionBy(review.Study.Keys, key => key.Name)];
    }

    // An amendment must not slip in between reading and approving. The stamp of a console's page covers the version.
    private void RequireVersion(StudyPlan asked)
    {
        if (Seen is not null || asked.Version == (SeenVersion ?? 1))
            return;
        var why = SeenVersion is { } seen
            ? $"You have read version {seen}, but version {asked.Version} is to be decided."
            : "The study has been amended, so an approval must name the version that you have read.";
        throw new FaultException(new Fault(HospitalFaults.DecisionImpossible, $"Nothing was changed. {why}", asked.Name,
            $"Read 'fedactors study show {asked.Name} --config {_node.File}'. Then repeat this command with "
                + "--study-version N, where N is the version in that page's first line."));
    }

    // A page can stay open for an hour. Its button must not undo a colleague's withdrawal, or accept an unread warning.
    private void RequireSeen(StudyReview review, JobEntry? job = null)
    {
        if (Seen is not null && Seen != review.Stamp(job))
            throw new FaultException(new Fault(HospitalFaults.DecisionImpossible,
                "There is a new decision or warning since you opened the page. Nothing was changed.", "",
                "Go back, load the page again, and read it."));
    }

    // A query can take minutes. An approval must not undo a colleague's withdrawal from that time.
    private void Decide(StudyEntry seen, Func<StudyEvent> decide) => Record(book =>
        Find(book, seen.Plan.Name) is var now && now.Decisions.Count == seen.Decisions.Count
            && now.Newest.Hash == seen.Newest.Hash
            ? decide()
            : throw new FaultException(new Fault(HospitalFaults.DecisionImpossible,
                "Somebody else has just decided about this study, or has amended it.", seen.Plan.Name,
                "Run 'study show', and decide again.")));

    private StudyEntry RequireApproved(string name)
    {
        var study = Find(_book.ReadOrThrow(), name);
        var verdict = study.FindVerdict(Now);
        if (verdict == Verdict.Approved)
            return study;
        throw new FaultException(new Fault(HospitalFaults.DecisionImpossible,
            $"The study is not approved. It is {EnumText.Of(verdict)}.", name, "Decide about the whole study first."));
    }

    private StudyEntry Find(StudyBook book, string name) => book.FindStudy(name) ?? throw new FaultException(new Fault(
        JobFaults.UnknownStudy, $"No study '{name}' has arrived at this hospital.", _node.File,
        "'study list' shows the studies. A study arrives only while the node runs and reaches the hub."));
}
