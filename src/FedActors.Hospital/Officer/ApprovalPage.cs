using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using FedActors.Analyses;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Trainers;
using FedActors.Core.Dictionaries;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Policy;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Officer;

/// <summary>One page about a study, in plain words, for the data officer who must decide.</summary>
/// <param name="Verdict">Where the study stands at this hospital, as a word.</param>
public sealed record ApprovalPage(string Study, string Verdict, ImmutableArray<ApprovalPage.Section> Sections)
{
    public const string WarningsHeading = "Read this first";
    public const string CommandsHeading = "How to decide, and how to stop";

    private const int Width = 100;
    private const int WidestKey = 40;

    /// <param name="Paragraphs">A paragraph that begins with spaces belongs to the one before.</param>
    public sealed record Section(string Heading, ImmutableArray<string> Paragraphs)
    {
        /// <summary>A table below the paragraphs.</summary>
        public ImmutableArray<Setting> Settings { get; init; } = [];
    }

    /// <summary>A setting of a job that differs from its default.</summary>
    public sealed record Setting(string Key, string Value);

    public static ApprovalPage Write(StudyReview review)
    {
        Section[] sections =
        [
            Collect(WarningsHeading, review.ListWarnings()),
            Collect("Who asks", DescribePeople(review)),
            Collect("Why", DescribePurpose(review.Plan)),
            Collect("Which patients and columns", DescribeData(review)),
            Collect("What leaves the hospital", DescribeJobs(review)),
            .. review.Planned.Select(job => TabulateSettings(review, job, "planned")),
            .. review.Amendments.Select(job => TabulateSettings(review, review.Read(job), "not planned")),
            Collect("Who can read it", DescribeReaders(review)),
            Collect("Privacy budget", DescribeBudget(review)),
            Collect("Remaining risks", DescribeRisks(review)),
            Collect("Decisions so far", ListDecisions(review.Study).Select(one => DescribeDecision(one, review.Study))),
            Collect(CommandsHeading, DescribeCommands(review)),
        ];
        return new ApprovalPage(
            review.Plan.Name, EnumText.Of(review.Verdict), [.. sections.Where(section => !section.Paragraphs.IsEmpty)]);
    }

    /// <summary>What one job of the study asks, as the page says it.</summary>
    public static Section Describe(StudyJob job, string stage, AnalysisCatalog analyses) =>
        Collect(job.Job.ShortName, DescribeJob(job, stage)) with { Settings = ListSettings(job, analyses) };

    /// <summary>A researcher's text without characters that could hide, reorder or push away words. Each run of them,
    /// and of spaces, becomes one space. Nothing is cut off, and the line keeps its indent.</summary>
    public static string Clean(string text)
    {
        var indent = Math.Min(text.Length - text.TrimStart(' ').Length, WidestKey);
        var visible = string.Concat(text.EnumerateRunes().Select(letter => IsBlank(letter) ? new Rune(' ') : letter));
        return new string(' ', indent) + string.Join(' ', visible.Split(' ', StringSplitOptions.RemoveEmptyEntries));
    }

    /// <summary>As <see cref="Clean"/>, for a file. Blank lines are left out.</summary>
    public static string CleanLines(string text) =>
        string.Join('\n', text.Split('\n').Select(Clean).Where(line => !string.IsNullOrWhiteSpace(line)));

    /// <summary>The page for a terminal or a printer.</summary>
    public override string ToString()
    {
        var lines = new List<string> { $"Study {Study}: {Verdict}" };
        foreach (var section in Sections)
        {
            lines.AddRange(["", section.Heading, .. section.Paragraphs.SelectMany(Wrap)]);
            lines.AddRange(AlignSettings(section.Settings));
        }
        return string.Join('\n', lines);
    }

    private static bool IsBlank(Rune letter) => Rune.IsWhiteSpace(letter)
        || Rune.GetUnicodeCategory(letter) is UnicodeCategory.Control or UnicodeCategory.Format;

    private static IEnumerable<string> AlignSettings(ImmutableArray<Setting> settings)
    {
        var width = Math.Min(WidestKey, settings.Select(setting => setting.Key.Length).DefaultIfEmpty().Max());
        foreach (var (key, value) in settings)
        {
            var lines = Wrap(new string(' ', width + 4) + value).ToList();
            yield return $"    {key.PadRight(width)}  {lines[0].TrimStart()}";
            foreach (var line in lines.Skip(1))
                yield return line;
        }
    }

    private static Section TabulateSettings(StudyReview review, StudyJob job, string stage)
    {
        var settings = ListSettings(job, review.Node.Analyses);
        var lead = settings.IsEmpty ? "All settings have their defaults." : "These settings differ from the defaults:";
        return new Section($"Settings of job {job.Job.ShortName} ({stage})", [lead]) { Settings = settings };
    }

    private static ImmutableArray<Setting> ListSettings(StudyJob job, AnalysisCatalog analyses) =>
    [
        .. ChangedSettings.List(job.Job, analyses.Find(job.Job.Settings.Analysis)!)
            .Select(setting => new Setting(Clean(setting.Key), Clean(setting.Value))),
    ];

    // Only headings begin at the margin. So no text of a researcher can look like one.
    private static IEnumerable<string> Wrap(string paragraph)
    {
        var indent = new string(' ', 2 + paragraph.Length - paragraph.TrimStart().Length);
        var isCommand = paragraph.TrimStart().StartsWith("fedactors ", StringComparison.Ordinal);
        var line = "";
        foreach (var word in paragraph.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            if (!isCommand && line.Length > 0 && indent.Length + line.Length + word.Length >= Width)
            {
                yield return indent + line;
                line = "";
            }
            line = line.Length == 0 ? word : $"{line} {word}";
        }
        yield return indent + line;
    }

    private static Section Collect(string heading, IEnumerable<string> paragraphs) =>
        new(heading, [.. paragraphs.Select(Clean)]);

    private static string Join<T>(IEnumerable<T> items) => string.Join(", ", items);

    private static IEnumerable<string> DescribePeople(StudyReview review)
    {
        yield return $"{review.Study.Signed.Author} signed this study. This node checked the signature on "
            + $"{review.Study.ReceivedAt:yyyy-MM-dd}.";
        yield return $"These people may run its jobs: {Join(review.Plan.People)}.";
        yield return $"These hospitals are asked: {Join(review.Plan.Hospitals)}.";
        yield return $"The study's last day is {review.Plan.Ends:yyyy-MM-dd}.";
    }

    private static IEnumerable<string> DescribePurpose(StudyPlan plan)
    {
        yield return $"In the researcher's words: \"{plan.Purpose}\"";
        yield return plan.Ethics.Length == 0
            ? "The study names no ethics vote."
            : $"Ethics vote: \"{plan.Ethics}\". FedActors cannot check this.";
    }

    private static IEnumerable<string> DescribeData(StudyReview review)
    {
        var dataset = $"Dataset {review.Plan.Dataset}";
        if (review.LacksSnapshot)
            yield return $"{dataset}: the copy of its patients is MISSING.";
        else if (review.HasApproval && review.Study.Approval is { } approval)
            yield return $"{dataset}: a copy of {approval.Patients:#,0} patients. "
                + "Later changes do not reach the study.";
        else if (review.Candidate is { } candidate)
            yield return $"{dataset}: today {candidate.Snapshot.Patients:#,0} patients. An approval copies them. The "
                + "copy stays here, and is deleted when the study ends. "
                + $"Left out because they have opted out: {candidate.OptedOut:#,0}.";
        else
            yield return $"{dataset}.";
        yield return "Jobs can read only these columns:";
        var dictionary = FindDictionary(review);
        var declared = dictionary.Entries.Where(entry => review.Plan.Covers(entry.Name)).Select(entry => entry.Name);
        foreach (var name in declared.Union(review.Plan.Columns, StringComparer.OrdinalIgnoreCase))
        {
            yield return dictionary.Find(name) switch
            {
                { Label.Length: > 0 } column => $"  {name}: {column.Label}",
                not null => $"  {name}",
                _ when name == "*" => "  and each column that you add to the dictionary",
                _ when name.EndsWith('*') => $"  each column of your dictionary that fits \"{name}\"",
                _ => $"  \"{name}\": your dictionary has no such column",
            };
        }
    }

    // The labels are the hospital's own.
    private static DataDictionary FindDictionary(StudyReview review)
    {
        try
        {
            var dataset = review.Node.Settings.Datasets.FirstOrDefault(one => one.Name == review.Plan.Dataset);
            return dataset?.ReadDictionary() ?? new DataDictionary();
        }
        catch (FaultException)
        {
            return new DataDictionary();
        }
    }

    private static IEnumerable<string> DescribeJobs(StudyReview review)
    {
        yield return "For each job, the node sends sums over its patients, and records each one first. Without noise, "
            + "sums can reveal patients.";
        foreach (var job in review.Planned)
        {
            var arrived = review.Study.Jobs.Find(known => known.Name == job.Job.Name
                && review.IsPlanned(review.Read(known)));
            var stage = arrived is null ? "planned" : $"planned, {DescribeStage(review, arrived)}";
            foreach (var paragraph in DescribeJob(job, stage))
                yield return paragraph;
        }
        foreach (var job in review.Unknown)
            yield return $"Job {job.Name} (planned) sends nothing: this node declines it. {job.Why.What}";
        foreach (var job in review.Amendments)
        {
            foreach (var paragraph in DescribeJob(review.Read(job),
                $"not planned, by {job.Signed.Author}, {DescribeStage(review, job)}"))
                yield return paragraph;
        }
        var allowed = review.Study.IsRestored ? 0 : review.Study.Approval?.UnplannedJobs ?? 0;
        yield return allowed == 0
            ? "Any other job without noise waits for your decision."
            : $"You have allowed {allowed} other jobs without noise. Further ones wait for your decision, "
                + "and so does each that trains by gradient steps, computes with columns or shows single hospitals.";
    }

    private static string DescribeStage(StudyReview review, JobEntry job) => job switch
    {
        { Decision.IsApproved: false } => $"refused by {job.Decision.Officer}",
        { IsInBackup: true } => "done",
        _ when review.IsWaiting(job) => "WAITS FOR YOUR DECISION",
        { Begun: not null } => "has begun",
        { Decision.IsApproved: true } => $"approved by {job.Decision.Officer}",
        _ => "has not begun",
    };

    private static IEnumerable<string> DescribeJob(StudyJob job, string stage)
    {
        var plan = job.Job;
        var work = job.Limits.Work.FirstOrDefault() ?? $"runs the analysis {plan.Settings.Analysis}";
        yield return $"Job {plan.ShortName} ({stage}) {work}.";
        foreach (var formula in job.Limits.Work.Skip(1))
            yield return $"  {formula}";
        yield return $"  Patients: {(plan.Where.Length == 0 ? "all" : $"those with {RowFilter.Parse(plan).Text}")}.";
        yield return $"  Columns: {Join(job.Limits.Columns)}.";
        yield return $"  It sends at most {job.Limits.MostRounds:#,0} rounds of: {string.Join("; ", job.Limits.Sums)}.";
        yield return job.HasNoise
            ? $"  With noise ({EnumText.Of(plan.Privacy.Mode)}): {job.Cost}."
            : $"  Without noise. Its result hides counts below {plan.MinimumCount}, "
                + "but rates and curves can imply them.";
        if (job.Limits.CanHoldRows)
            yield return $"  It trains by gradient steps{NameAlgorithm(job)}. {Disclosure.RowsWarning}";
        if (job.Limits.HasArithmetic)
            yield return "  It computes with columns. Check that no formula is made to single out one patient.";
        if (job.Limits.ShowsHospitals)
            yield return "  BY HOSPITAL: its result shows this hospital's own estimates, under its name.";
        if (plan.Terms.EarlierJob is { } earlier)
            yield return $"  It starts from the model of job {earlier}. Its own noise does not protect that model.";
        if (plan.Privacy.IsDistributed)
            yield return "  The hospitals share the noise. "
                + $"Its bound fails if more than {plan.Privacy.AssumedColluders} of them help the hub.";
    }

    private static string NameAlgorithm(StudyJob job) =>
        job.Run.Model is TrainingJob training ? $" ({EnumText.Of(training.Training.Algorithm)})" : "";

    private static IEnumerable<string> DescribeReaders(StudyReview review)
    {
        yield return $"The results: {Join(review.Plan.People)}, and the study's hospitals. They may publish them. "
            + "Results have no figures of single hospitals, unless a job above says BY HOSPITAL.";
        yield return "The totals of all hospitals, with small counts that results hide: the nodes of the study's "
            + "hospitals.";
        yield return "The hub reads the jobs, with any start weights or score that they bring. It reads no total and "
            + "no result, unless one of the study's hospitals runs it or helps it.";
        yield return "This hospital's own sums: nobody. But if most other hospitals help the hub, or if only this "
            + "hospital has a value, the totals reveal them. The remaining risks below may name another way.";
    }

    private static IEnumerable<string> DescribeBudget(StudyReview review)
    {
        if (review.Plan.Budget is not { } budget)
        {
            yield return "The study has no budget, so it runs no job with noise.";
            yield break;
        }
        yield return $"Its jobs with noise may together spend {budget}. Unplanned jobs with noise run within this "
            + "budget, without asking you. Spent budget never comes back.";
        yield return "Noise is a random error that the node adds to its sums. Epsilon bounds what they then reveal.";
        yield return "An epsilon up to 1 is strong protection, up to 4 moderate, up to 8 weak, and above 8 hardly any.";
        if (TryReadPolicy(review) is { } policy && review.ReadSpent() is { } spent)
            yield return $"Your policy allows {policy.Lifetime} for all studies together. Spent so far: {spent}.";
    }

    private static IEnumerable<string> DescribeRisks(StudyReview review)
    {
        var rule = TryReadPolicy(review)?.WithoutNoise ?? review.Node.Settings.WithoutNoise;
        if (rule == WithoutNoise.Refuse)
        {
            yield return "Your policy refuses jobs without noise. "
                + "Epsilon bounds what the other jobs reveal about a patient.";
            yield break;
        }
        yield return "Without noise, nothing bounds what a job reveals. One crafted filter, two similar jobs, or a "
            + "hospital that steers a sum can reveal a patient. No minimum count prevents this. So read each job "
            + "above, and approve only people whom you trust.";
        yield return "A model can reveal the patients that it was trained on. After gradient steps without noise, it "
            + "can contain all their rows. Epsilon does not cover jobs without noise.";
        yield return rule == WithoutNoise.SameHospitals
            ? "Your policy lets a sum without noise open only if it holds all hospitals of the study."
            : "Your policy lets a sum open while some hospitals are missing. Another hospital can then subtract two "
                + "sums, and so learn this hospital's own.";
    }

    private static HospitalPolicy? TryReadPolicy(StudyReview review)
    {
        try
        {
            return review.ReadPolicy();
        }
        catch (FaultException)
        {
            return null;                                                        // the page's first section says why
        }
    }

    private static IEnumerable<StudyEvent> ListDecisions(StudyEntry study) =>
        study.Decisions.Concat(study.Jobs.Select(job => job.Decision).OfType<StudyEvent>())
            .OrderBy(decision => decision.At);

    private static string DescribeDecision(StudyEvent decision, StudyEntry study) => decision switch
    {
        StudyEvent.StudyApproved e => $"{e.At:u}: {e.Officer} approved it, with {e.Patients:#,0} patients and "
            + $"{e.UnplannedJobs} unplanned jobs. {e.Warnings}",
        StudyEvent.Restored e => $"{e.At:u}: The node was restored from its backup of {e.BackupAt:u}.",
        StudyEvent.JobDecided e =>
            $"{e.At:u}: {e.Officer} {(e.IsApproved ? "approved" : "refused")} job {e.Job}. {e.Reason}",
        StudyEvent.StudyRefused e when study.Decisions.IndexOf(e) > 0 => $"{e.At:u}: {e.Officer} withdrew. {e.Reason}",
        StudyEvent.StudyRefused e => $"{e.At:u}: {e.Officer} refused it. {e.Reason}",
        _ => throw new ArgumentOutOfRangeException(nameof(decision), decision, "This is no decision about a study."),
    };

    private static IEnumerable<string> DescribeCommands(StudyReview review)
    {
        var target = $"{review.Plan.Name} --config {review.Node.File}";
        if (review.Verdict == Protocol.Studies.Verdict.Ended)
        {
            yield return "The study has ended. Nothing more leaves for it.";
            yield break;
        }
        if (review.Verdict != Protocol.Studies.Verdict.Approved)
        {
            var keys = review.NewKeys.IsEmpty ? "" : $" --new-keys {review.NewKeysCode}";
            yield return $"  fedactors study approve {target}{keys}";
            yield return $"  fedactors study refuse {target} --reason TEXT";
        }
        foreach (var job in review.Waiting)
            yield return $"  fedactors study approve {target} --job {review.Read(job).Job.ShortName}";
        yield return "You can withdraw at any time. The next sum then stays here. What has left cannot be called back.";
        yield return $"  fedactors study withdraw {target}";
        yield return "To read all settings of a job, and to see what has left:";
        yield return $"  fedactors study show {target} --job NAME";
        yield return $"  fedactors releases list --config {review.Node.File} --study {review.Plan.Name}";
    }
}
