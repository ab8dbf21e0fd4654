using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.CompilerServices;
using FedActors.Analyses;
using FedActors.Core.Studies;
using FedActors.Datasets;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Records;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;
using IdentityFolder = FedActors.Infrastructure.Membership.IdentityFolder;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>
/// A hospital's data officer, who reviews studies and decides which of them may use the hospital's patients. Each
/// decision is appended to the node's study log, a local file. So the node may be running or stopped, and the hub
/// has no part in it.
/// </summary>
/// <param name="officer">The name that the decisions carry.</param>
public sealed class DataOfficer(HospitalNode node, string officer, TimeProvider clock)
{
    private const int MaxWitnessPolls = 100;

    internal static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    // A console makes a new officer for each request. Each job is still read only once.
    private static readonly ConditionalWeakTable<AnalysisCatalog, StudyReader> Readers = [];

    /// <summary>The <see cref="StudyReview.ComputeStamp"/> of the page that the officer has read; null if there was no
    /// page. An approval is refused if the page's warnings have changed since.</summary>
    public string? ReviewedPageHash { get; init; }

    /// <summary>How many entries of the study's <see cref="StudyEntry.History"/> the officer has seen; null if they
    /// have not said. A page's stamp begins with this number.</summary>
    public int? SeenEntries
    {
        get => ReviewedPageHash is { } stamp ? ReadSeenEntries(stamp) : field;
        init;
    }

    /// <summary>The <see cref="StudyReview.NewKeysCode"/> that the officer has read. Without
    /// <see cref="ReviewedPageHash"/>, an approval needs it if a member has a new key.</summary>
    public string? SeenKeys { get; init; }

    /// <summary>The version that the officer has read. A decision is refused if another one waits. Without
    /// <see cref="SeenEntries"/>, an approval or a refusal needs it from a study's second version on.</summary>
    public int? SeenVersion { get; init; }

    /// <summary>Whether the officer uses the console. Its advice then names no option of a command.</summary>
    public bool IsInBrowser { get; init; }

    /// <summary>Receives one sentence for each deletion, repeated decision, and failure that stops nothing.</summary>
    public Action<string> Log { get; init; } = _ => { };

    public StudyDecisions Decisions => new(this);

    public FindingMarks Findings => new(this);

    public SnapshotRetention Retention => new(this);

    public OptOutRenewal OptOuts => new(this);

    public ProfileRelease Profiles => new(this);

    internal HospitalNode Node => node;

    internal string Name => officer;

    internal TimeProvider Clock => clock;

    internal StudyLogFile StudyLog { get; init; } = new(node.Data);

    internal SnapshotStore Snapshots { get; } = new(HospitalPatients.GetSnapshotFolder(node));

    internal StudyReader Reader => Readers.GetValue(Node.Analyses, analyses => new StudyReader(analyses.Create));

    internal DateTimeOffset Now => clock.GetUtcNow();

    /// <summary>All studies that have arrived, oldest first.</summary>
    /// <exception cref="FaultException">FA-8111: the study log cannot be read.
    /// Every other method throws this too.</exception>
    public ImmutableArray<StudyReview> ListStudies()
    {
        var studyLog = StudyLog.ReadOrThrow();
        return Describe(studyLog, studyLog.Studies);
    }

    /// <summary>One study, without a look at the dataset.</summary>
    /// <exception cref="FaultException">FA-8101: no such study has arrived.</exception>
    public StudyReview ReviewWithoutSnapshot(string name)
    {
        var studyLog = StudyLog.ReadOrThrow();
        return Describe(studyLog, [Find(studyLog, name)])[0];
    }

    /// <summary>Everything about one study. If an approval would take a snapshot, this runs the dataset's query.
    /// </summary>
    /// <exception cref="FaultException">FA-8101: no such study has arrived.</exception>
    public StudyReview Review(string name)
    {
        var review = ReviewWithoutSnapshot(name);
        try
        {
            if (review.Amendment is { } amendment)
                SnapshotCandidate.RequireColumns(Node, amendment.Plan);
            if (review.Verdict == Verdict.Ended || !review.NeedsSnapshot)
                return review;
            var candidate =
                SnapshotCandidate.Take(Node, review.StudyLog, review.Study, review.RequestedVersion.Plan, Snapshots);
            return review with { Candidate = candidate };
        }
        catch (FaultException e)
        {
            return review with { Obstacles = e.Faults };
        }
    }

    /// <summary>Records that the node's ledger and holdout key belong to other patients than the former ones.</summary>
    /// <exception cref="FaultException">The ledger cannot be read.</exception>
    public PrivacyScope RecordScope(string reason)
    {
        var population = new PrivacyScope(Scope: "", Ledger: default);
        if (Node.Settings.Privacy is { Ledger: var path })
        {
            var contents = LedgerContents.Of(path);
            var ledger = contents.Ledger ?? throw new FaultException(contents.Damage!.ToFault(path));
            population = PrivacyScope.Identify(ledger);
        }
        AppendEvent(_ => new StudyEvent.ScopeRecorded(Now, population, Name, reason));
        HospitalPatients.ForgetKey(Node);
        return population;
    }

    /// <summary>The failures of jobs with differential privacy, in all studies.</summary>
    public IncidentLog ListIncidents() => StudyLog.ReadOrThrow().Incidents;

    /// <summary>Records that the officer has seen an incident. A second call changes nothing.</summary>
    /// <param name="reason">What the officer has found. It stays at the hospital.</param>
    /// <returns>The incidents as they are now.</returns>
    /// <exception cref="FaultException">FA-8114: there is no such incident.</exception>
    public IncidentLog Acknowledge(int number, string reason)
    {
        if (ListIncidents().Find(number) is null)
            throw new FaultException(new Fault(HospitalFaults.DecisionImpossible,
                $"This hospital has no incident {number}.", Node.File, "'incidents list' shows the numbers."));
        AppendEvent(studyLog => studyLog.Incidents.Find(number)!.Acknowledgement is null
            ? new StudyEvent.IncidentAcknowledged(Now, number, Name, reason)
            : null);
        return ListIncidents();
    }

    /// <inheritdoc cref="StudyLog.FindRollbackFault"/>
    public Fault? FindOldCopy() => StudyLog.ReadOrThrow().FindRollbackFault(Now);

    /// <summary>
    /// Waits a few seconds for the hub to acknowledge the study log's newest entry. Only after that can a rollback of
    /// this node's disk be detected, which would otherwise undo the decision unnoticed.
    /// </summary>
    /// <returns>A warning for the officer; null if the hub has acknowledged the entry.</returns>
    public string? WaitForHubAcknowledgement()
    {
        const string Risk = "The decision takes effect immediately, but no witness knows about it yet. Until one does, "
            + "restoring an old copy of this disk would silently undo it.";
        var entries = StudyLog.ReadLinks().Count;
        if (!OfficerLoginLink.IsRunning(Node))
            return $"{Risk} Start the node.";
        for (var poll = 0; poll < MaxWitnessPolls; poll++)
        {
            if (StudyLog.Witnessed.Read() >= entries)
                return null;
            Thread.Sleep(PollInterval);
        }
        return $"{Risk} The node will keep trying to notify the hub.";
    }

    /// <summary>Appends the event that <paramref name="decide"/> returns, if any, to the study log.</summary>
    internal void AppendEvent(Func<StudyLog, StudyEvent?> decide)
    {
        // The console has no account of the operating system. Neither has the node, which decides without a name.
        var account = IsInBrowser || Name.Length == 0 ? null : SystemAccount.Describe();
        StudyLog.Write(studyLog => decide(studyLog) is { } entry ? entry with { Account = account } : null);
    }

    internal StudyEntry ReadStudy(string name) => Find(StudyLog.ReadOrThrow(), name);

    internal StudyEntry Find(StudyLog studyLog, string name) =>
        studyLog.FindStudy(name) ?? throw new FaultException(new Fault(
        JobFaults.UnknownStudy, $"No study '{name}' has arrived at this hospital.", Node.File,
        "'study list' shows the studies. A study arrives only while the node is running and connected to the hub."));

    internal StudyEntry RequireApproved(string name)
    {
        var study = ReadStudy(name);
        if (study.FindVerdict(Now) == Verdict.Approved)
            return study;
        throw new FaultException(new Fault(HospitalFaults.DecisionImpossible,
            $"Nothing was changed, because the study is not approved. {ReviewWithoutSnapshot(name).State.Text}", name,
            "Approve the study itself first."));
    }

    internal static FaultException RefuseUnwritable(string what, Exception cause) => new(new Fault(
        FileFaults.OutputUnwritable, $"{what} cannot be written: {cause.Message.TrimEnd('.')}.", "node.data",
        "Run the command as the user that runs the node, and check the free space on this disk."));

    // No history matches a form without a stamp.
    private static int ReadSeenEntries(string stamp) =>
        int.TryParse(stamp.Split('-')[0], NumberStyles.None, CultureInfo.InvariantCulture, out var seen) ? seen : -1;

    private ImmutableArray<StudyReview> Describe(StudyLog studyLog, IEnumerable<StudyEntry> studies)
    {
        var roster = ReadRoster();
        var (policy, limits) = TryReadPolicy();
        var endedJobs = new EndedJobsFile(Node.Data).Read();
        var reviews = studies.Select(study => new StudyReview(Node, Reader, studyLog, study, Now)
        {
            Roster = roster,
            Policy = policy,
            Limits = limits,
            IsInBrowser = IsInBrowser,
            EndedJobs = endedJobs,
        });
        return [.. reviews];
    }

    // A faulty policy must not hide the page with the withdrawal. That page names the fault.
    private (HospitalPolicy? Policy, UpdateLimits? Limits) TryReadPolicy()
    {
        try
        {
            var policy = Node.ReadPolicy();
            return (policy, policy?.Updates ?? Node.Settings.Limits);
        }
        catch (FaultException)
        {
            return (null, null);
        }
    }

    // A damaged members file must not hide the page with the withdrawal. An approval then accepts no new key.
    private Roster? ReadRoster()
    {
        try
        {
            return new IdentityFolder(Node.Identity).ReadMembers()?.Roster;
        }
        catch (FaultException)
        {
            return null;
        }
    }
}
