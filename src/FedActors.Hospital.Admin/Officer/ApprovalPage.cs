using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Core.Studies;
using FedActors.Hospital.Approvals;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Reports.Studies;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>One page about a study, for the data officer who must decide. For an amendment, it has only the difference.
/// </summary>
/// <param name="Verdict">Where the study stands at this hospital, as a word.</param>
public sealed record ApprovalPage(string Study, int Version, string Verdict, ImmutableArray<PageSection> Sections)
{
    public const string StatusHeading = "Status";
    public const string WarningsHeading = "Warnings";
    public const string CommandsHeading = "Commands";

    public const string WithdrawalNote =
        "You can withdraw at any time, but anything already released cannot be recalled.";

    /// <param name="maxJobs">The page shows so many of the submitted jobs, the newest ones. It shows all planned jobs.
    /// </param>
    public static ApprovalPage Create(StudyReview review, int maxJobs = int.MaxValue)
    {
        var jobs = review.Study.Jobs.TakeLast(maxJobs).ToList();
        var description = CreateDescription(review, review.RequestedVersion);
        var approved = review.Amendment is null ? null : DescribeAccess(review, review.Study.Signed);
        var isFresh = review is { NeedsDecision: true, Study.History.Count: 1 };
        PageSection[] sections =
        [
            description.Access.Summarise(approved),
            new(StatusHeading, isFresh ? [] : [review.State.Text]),
            new(WarningsHeading, review.ListWarnings()),
            .. approved is null
                ? DescribeStudy(review, description, jobs)
                : DescribeChanges(review, description, description.Access.Describe(approved)),
            new("Privacy budget", [], approved is null ? [] : ListBudgets(review, review.RequestedVersion)),
            .. review.ReadSources().Describe(),
            new("Jobs at this hospital", [], jobs.Select(job => DescribeState(review, job))),
            new("Decisions so far", ListDecisions(review.Study)),
            new(CommandsHeading, DescribeCommands(review)),
        ];
        return new ApprovalPage(
            review.Plan.Name, review.RequestedVersion.Plan.Version, review.State.Word,
            [.. sections.Where(section => !section.IsEmpty())]);
    }

    /// <summary>Whether a page should make this section stand out.</summary>
    public static bool IsUrgent(PageSection section) =>
        section.Heading == WarningsHeading
            || section.Heading.StartsWith(AccessLevelText.Heading, StringComparison.Ordinal);

    /// <summary>The style of a section in a browser; null for an ordinary one.</summary>
    public static string? ChooseStyle(PageSection section)
    {
        if (section.Heading is "Access level: trusted" or $"{AccessLevelText.Heading} trusted")
            return "note danger";
        return IsUrgent(section) ? "note" : null;
    }

    /// <summary>The page about one job: the study's access level with this job, and what the job asks.</summary>
    public static ImmutableArray<PageSection> Describe(StudyReview review, StudyJob job)
    {
        var version = review.FindVersion(job.Context.ShortName);
        var description = CreateDescription(review, version);
        // A job that has arrived keeps its name. A planned job of that name then runs as its next run.
        var namesakes = review.Planned
            .Where(planned => planned.Context.ShortName == job.Context.ShortName && planned.Run.Hash != job.Run.Hash)
            .ToList();
        var refusal = review.CheckAccess(job) is { } accessFault ? $"{accessFault.Code}: {accessFault.What}" : null;
        string?[] warnings = [refusal, review.ReadSources(job.Run.Compiled).FindObstacle()];
        var fileObstacles = review.Warnings.ListFileObstacles(job.Run.Compiled);
        var caveat = review.Amendment is null ? "" : ", which you have not approved,";
        var planning = $"Version {review.RequestedVersion.Plan.Version}{caveat} plans ANOTHER job named";
        var access = DescribeAccess(review, version, review.Amendment is null ? [job, .. namesakes] : [job]);
        PageSection[] sections =
        [
            access.Describe(before: DescribeAccess(review, review.Study.Signed)),
            new(WarningsHeading, [.. warnings.OfType<string>(), .. fileObstacles]),
            .. DescribeJob("Job", description, job),
            .. namesakes.SelectMany(
                planned => DescribeJob(planning, CreateDescription(review, review.RequestedVersion), planned)),
        ];
        return [.. sections.Where(section => !section.IsEmpty())];

        IEnumerable<PageSection> DescribeJob(string heading, StudyDescription versionDescription, StudyJob studyJob) =>
            review.ReadSources(studyJob.Run.Compiled).Describe()
                .Prepend(DescribeQuestion(heading, versionDescription, studyJob));
    }

    /// <summary>The used and the remaining allowances of an approved study.</summary>
    public static IEnumerable<Fact> ListAllowances(StudyReview review)
    {
        var study = review.Study;
        if (study.WasApproved && review.Plan.Explore.Jobs > 0)
        {
            var remaining = study.Approval is { StopsExploring: true }
                ? "Exploratory jobs have stopped because you renewed the snapshot."
                : $"{NumberText.Plural(study.CountJobsLeft(), "remains", "remain")}.";
            yield return new(
                "Exploratory jobs", $"{study.CountExplored()} of {review.Plan.Explore.Jobs} used. {remaining}");
        }
        var unplanned = study.CountUnplanned();
        if (unplanned > 0 || study.WasApproved && review.Plan.UnplannedJobs > 0)
            yield return new("Unplanned jobs", $"{unplanned} used. The study allows {review.Plan.UnplannedJobs}.");
        foreach (var fact in ListBudgets(review, study.Signed))
            yield return fact;
    }

    /// <summary>The page for a terminal or a printer.</summary>
    public override string ToString() =>
        string.Join(
            "\n\n", Sections.Select(section => $"{section}").Prepend($"Study {Study}, version {Version}: {Verdict}"));

    private static IEnumerable<Fact> ListBudgets(StudyReview review, SignedStudy version)
    {
        if (version.Plan.Budget is not { } budget)
            yield break;
        var studyLeft = review.Study.DescribeBudget(version, review.Reader);
        var account = review.OpenAccount();
        if (account is not null || review.Study.WasApproved)
            yield return new("Study budget",
                $"The study may spend {budget}. With its planned and earlier jobs, that is {studyLeft}.");
        if (account is null)
            yield break;
        var now = account.Describe();
        yield return new(
            "Your policy", $"All studies together may spend {review.Policy!.Lifetime}. Today, that is {now}.");
        var forecast = review.Forecast(account);
        var mayRun = review.Verdict is Protocol.Studies.Verdict.Pending or Protocol.Studies.Verdict.Approved;
        if (!mayRun || forecast.Refused is not null || version != review.RequestedVersion)
            yield break;
        var others = studyLeft!.UsedShare < 0.99 ? " Further jobs can spend the rest of the study's budget." : "";
        yield return new("Left afterwards", $"After the planned jobs, your budget will be {forecast.Left}.{others}");
    }

    private static StudyDescription CreateDescription(StudyReview review, SignedStudy version) =>
        new(version.Plan, review.Reader.ReadPlanned(version).Known, FindDictionary(review), review.Node.Analyses,
            DescribeAccess(review, version))
        {
            GetDisplayName = person => Quotation.RemoveQuotes(review.FormatPerson(person)),
            LocalRows = review.Candidate?.Snapshot.Table.Rows,
        };

    private static AccessLevelText DescribeAccess(StudyReview review, SignedStudy version, params StudyJob[] extraJobs)
    {
        var plan = version.Plan;
        var policy = review.Policy;
        // A hospital that adds all of the noise itself relies on no other one.
        var sharesNoise = policy?.Modes.Any(mode => mode != PrivacyMode.PatientLocal) != false;
        var colluders = sharesNoise ? policy?.AssumedColluders ?? 0 : plan.Hospitals.Length - 1;
        var jobs = review.Study.ListJobsForAccessLevel(version, review.Reader)
            .Concat(review.Study.ListPrivateNetworkJobs(review.Reader));
        return new AccessLevelText(plan, [.. jobs, .. extraJobs], review.MinimumCount, colluders)
        {
            IsAtHospital = true,
            LacksEnvironment = review.LacksEnvironment,
        };
    }

    private static PageSection DescribeQuestion(string heading, StudyDescription description, StudyJob job)
    {
        var table = description.Describe(job, heading, [Quotation.Legend, .. description.AdviseOnNames([job])]);
        return new PageSection(table.Heading, table.Paragraphs,
        [
            .. table.Facts,
            new("Columns", description.DescribeColumns(job.Limits.Columns)),
            new("Data sent", $"Up to {NumberText.Plural(job.Limits.MaxRounds, "round")} of masked sums. "
                + StudyDescription.DescribeSums([job])),
            new("Result", job.Limits.MaxCells > 0
                ? Invariant($"tables of up to {job.Limits.MaxCells:#,0} figures each")
                : "a model or an evaluation, with its figures"),
            job.HasNoise ? new("Privacy cost", $"{job.Cost}") : new("Minimum count", $"{job.Context.MinimumCount}"),
        ])
        { Folded = table.Folded };
    }

    private static IEnumerable<PageSection> DescribeStudy(
        StudyReview review, StudyDescription description, List<JobEntry> jobs)
    {
        var otherJobs = jobs.Where(
            job => review.IsWaiting(job) || job is { Decision: not null, Begun: not { IsPlanned: true } });
        return
        [
            description.DescribeRequest(),
            description.DescribeDisclosure(DescribePolicy(review)),
            description.Access.Describe(),
            .. DescribeChanges(review, description),
            description.DescribeData(DescribePatients(review)),
            .. description.DescribePlannedJobs(),
            .. otherJobs.Select(job => DescribeOtherJob(review, description, job)),
            new("Allowances", [], ListAllowances(review)),
        ];
    }

    // Without an approval in force, the officer has last seen the version of the last decision.
    private static PageSection[] DescribeChanges(
        StudyReview review, StudyDescription description, params PageSection[] risks)
    {
        var requested = review.RequestedVersion.Plan;
        if (review.FindBaselineVersion() is not { } earlier)
            return risks;
        var reasons = review.Study.Versions.Select(received => received.Study)
            .Where(study => study.Plan.Version > earlier.Plan.Version && study.Plan.Version <= requested.Version)
            .Select(study => $"{description.GetDisplayName(study.Author)} gives this reason: "
                + Quotation.QuoteProse(study.Plan.Reason));
        var changes = new StudyChanges(CreateDescription(review, earlier), description);
        var facts = changes.List().ToList();
        if (review is { Amendment: not null, Candidate: { } candidate })
            facts.Add(new Fact("Patients", candidate.IsRenewal
                ? $"The new columns need a new snapshot of {NumberText.Plural(candidate.Snapshot.Patients, "patient")}"
                    + ". They differ from the current snapshot, so earlier results become outdated and running jobs "
                    + "end. Exploratory jobs continue, so a repeated job can reveal the difference."
                : "The snapshot gains the new columns. Its patients and their other values stay the same."));
        var purpose = $"The study's purpose is {Quotation.QuoteProse(requested.Purpose)}";
        if (review.Amendment is not null)
        {
            reasons = [.. reasons, purpose, Quotation.Legend, .. description.AdviseOnNames(description.Planned)];
            facts.Add(new Fact("Everything else", "stays as you approved it."));
        }
        var heading = $"What changes from version {earlier.Plan.Version} to {requested.Version}";
        return [new PageSection(heading, reasons, facts), .. risks, .. changes.DescribeJobs()];
    }

    private static string DescribePatients(StudyReview review)
    {
        var dataset = $"dataset {Quotation.Quote(review.Plan.Dataset)}";
        if (review.LacksSnapshot)
            return $"The snapshot of {dataset} is MISSING.";
        if (review is { HasApproval: true, Study.Approval: { } approval })
            return $"A snapshot of {NumberText.Plural(approval.Patients, "patient")} from {dataset} "
                + $"({review.Study.Snapshot}). Later changes do not affect the study.";
        if (review.Candidate is not { } candidate)
            return $"Those in {dataset}.";
        var optedOut = candidate.OptedOut == 0 ? "" : Invariant($", excluding {candidate.OptedOut:#,0} who opted out");
        return $"A snapshot of {NumberText.Plural(candidate.Snapshot.Patients, "patient")} from {dataset}{optedOut}. "
            + "It stays on this server and is deleted when the study ends.";
    }

    // Column labels come from the hospital's data dictionary, and not from the researchers.
    private static DataDictionary FindDictionary(StudyReview review)
    {
        try
        {
            var dataset = review.Node.Settings.Datasets.FirstOrDefault(options => options.Name == review.Plan.Dataset);
            return dataset?.ReadDictionary() ?? new DataDictionary();
        }
        catch (FaultException)
        {
            return new DataDictionary();
        }
    }

    private static PageSection DescribeOtherJob(StudyReview review, StudyDescription description, JobEntry job)
    {
        var stage = job.Decision is null ? "AWAITING YOUR DECISION." : Standing.Find(review, job).Text;
        var read = review.Read(job);
        var level = StudyAccess.Derive(review.Plan, [read], review.MinimumCount).Level;
        var raise = level > description.Access.Access.Level ? $"It raises the level to {EnumText.Of(level)}." : "";
        return description.Describe(read, "Unplanned job", $"{stage} {raise}");
    }

    private static IEnumerable<Fact> DescribePolicy(StudyReview review)
    {
        if (review.Policy is { ReviewsResults: true })
            yield return new("Your review",
                "You see each result before the researchers do, but after the other hospitals' nodes.");
    }

    private static Fact DescribeState(StudyReview review, JobEntry job)
    {
        var (word, text) = Standing.Find(review, job);
        return new Fact($"{job.Signed.Terms.Name}: {word}", text);
    }

    // The first entry is the study's arrival.
    private static IEnumerable<string> ListDecisions(StudyEntry study) => study.History.Skip(1)
        .Select(entry => $"{HistoryText.Describe(entry, study)} {(entry as StudyEvent.StudyApproved)?.Warnings}");

    private static IEnumerable<string> DescribeCommands(StudyReview review)
    {
        var target = $"{review.Plan.Name} --config {review.Node.File}";
        if (review.Verdict == Protocol.Studies.Verdict.Ended)
        {
            yield return $"{review.Study.DescribeEnd()} Nothing more will be released for it.";
            if (review.KeepsSnapshot)
                yield return $"fedactors study close {target} --today DATE";
            yield break;
        }
        var keys = review.NewKeys.IsEmpty ? "" : $" --new-keys {review.NewKeysCode}";
        var seen = $"--seen {review.HistoryStamp}";
        var version = $"--study-version {review.RequestedVersion.Plan.Version}";
        if (review.IsApprovable)
            yield return $"fedactors study approve {target} {version}{keys} {seen}";
        if (review.IsUndecided)
            yield return $"fedactors study refuse {target} {version} {seen} --reason TEXT";
        foreach (var job in review.WaitingJobs)
        {
            yield return $"fedactors study show {target} --job {job.Signed.Terms.Name}";
            yield return $"fedactors study approve {target} --job {job.Signed.Terms.Name} {seen}";
        }
        foreach (var job in review.HeldJobs)
        {
            yield return $"The result of job {job.Signed.Terms.Name} needs your review. Read it, and then release it:";
            yield return $"fedactors study show {target} --job {job.Signed.Terms.Name}";
            yield return $"fedactors study release {target} --job {job.Signed.Terms.Name} {seen}";
        }
        if (review.HasApproval)
        {
            yield return "To renew the snapshot, with today's patients and opt-outs:";
            yield return $"fedactors study renew {target}";
        }
        yield return WithdrawalNote;
        if (!review.Study.WasApproved)
            yield break;
        if (review.Verdict != Protocol.Studies.Verdict.Withdrawn)
            yield return $"fedactors study withdraw {target} {seen}";
        yield return "To read a job and its result, and to see the disclosure log:";
        yield return $"fedactors study show {target} --job NAME";
        yield return $"fedactors releases list --config {review.Node.File} --study {review.Plan.Name}";
    }
}
