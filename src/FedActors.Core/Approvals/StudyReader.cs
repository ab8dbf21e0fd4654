using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;
using FedActors.Core.Studies;

namespace FedActors.Core.Approvals;

/// <summary>Reads studies and their jobs, and checks that they agree. The hub and each hospital make the same checks.
/// Each text is read once. Thread-safe.</summary>
public sealed class StudyReader(JobReader read, AnalysisFactory analyses)
{
    /// <summary>The most characters in all texts of a study together. One message carries them.</summary>
    public const int LongestStudy = 1 << 20;

    private const int LongestName = 40;
    private const int MostColumns = 2000;
    private const int MostPlanned = 100;

    // Sums of decimal budgets are not exact in binary. The ledger enforces the policy's limit without this.
    private const double Rounding = 1 + 1e-12;

    private readonly ConcurrentDictionary<(Digest Study, Digest Text), StudyJob> _jobs = new();
    private readonly ConcurrentDictionary<Digest, ImmutableArray<StudyJob>> _planned = new();

    /// <summary>Whether a study may have this name. A dot separates it from a job's name.</summary>
    public static bool IsName(string name) =>
        HospitalId.IsPlain(name) && name.Length <= LongestName && !name.Contains('.');

    /// <summary>Whether all these costs together fit the study's budget.</summary>
    public static bool CanPay(StudyPlan study, IReadOnlyCollection<PrivacyBudget> costs)
    {
        var budget = study.Budget.GetValueOrDefault();
        return costs.Sum(cost => cost.Epsilon) <= budget.Epsilon * Rounding
            && costs.Sum(cost => cost.Delta) <= budget.Delta * Rounding;
    }

    /// <summary>Reads a job, and checks that it stays within its study.</summary>
    /// <param name="where">The job's file, for faults.</param>
    /// <exception cref="FaultException">The text has faults. FA-8105, FA-8109: the job exceeds the study.</exception>
    public StudyJob ReadJob(SignedStudy study, string text, string where) =>
        _jobs.GetOrAdd((study.Hash, Digest.Of(Encoding.UTF8.GetBytes(text))), _ => Parse(study.Plan, text, where));

    /// <summary>Checks a study, and returns its planned jobs.</summary>
    /// <exception cref="FaultException">The study or one of its jobs has faults.</exception>
    public ImmutableArray<StudyJob> ReadPlanned(SignedStudy study) => _planned.GetOrAdd(study.Hash, _ => Check(study));

    /// <summary>
    /// Whether the study has planned exactly this job. Comments and layout of the text do not matter.
    /// </summary>
    /// <inheritdoc cref="ReadPlanned" path="/exception"/>
    public bool IsPlanned(SignedStudy study, StudyJob job) =>
        ReadPlanned(study).Any(planned => PlanHash.Of(planned.Plan) == PlanHash.Of(job.Plan));

    private ImmutableArray<StudyJob> Check(SignedStudy study)
    {
        if (FindFaults(study).ToList() is [_, ..] faults)
            throw new FaultException(faults);
        var plan = study.Plan;
        var jobs = plan.Jobs.Select((text, index) => ReadJob(study, text, $"study.jobs, job {index + 1}"))
            .ToImmutableArray();
        if (jobs.CountBy(job => job.Plan.ShortName).FirstOrDefault(name => name.Value > 1).Key is { } twice)
            throw new FaultException(new Fault(FaultNumber.DuplicateName, $"Two planned jobs have the name '{twice}'.",
                "study.jobs", "Give each job its own name."));
        if (!CanPay(plan, [.. jobs.Select(job => job.Cost)]))
            throw new FaultException(ExitCode.Refused, new Fault(FaultNumber.StudyBudgetSpent,
                $"The planned jobs together cost more than the study's {plan.Budget}.", "study.privacy",
                "Raise epsilon or delta of the study, or lower those of the jobs."));
        return jobs;
    }

    private static IEnumerable<Fault> FindFaults(SignedStudy study)
    {
        var plan = study.Plan;
        if (!IsName(plan.Name))
            yield return OutOfRange("name", $"Use 1 to {LongestName} letters, digits, '-' or '_'.");
        foreach (var (key, text) in ((string, string)[])[("purpose", plan.Purpose), ("dataset", plan.Dataset)])
        {
            if (string.IsNullOrWhiteSpace(text) || text.Length > PeerText.Longest)
                yield return OutOfRange(key, $"Write 1 to {PeerText.Longest} characters.");
        }
        if (!plan.People.All(HospitalId.IsPlain) || !plan.People.Contains(study.Author))
            yield return OutOfRange(
                "people", $"List the researchers by their names, among them {PeerText.Safe(study.Author)}.");
        if (plan.Hospitals.IsEmpty || !plan.Hospitals.SequenceEqual(plan.Hospitals.Distinct().Order()))
            yield return OutOfRange("hospitals", "Name each hospital once. 'fedactors datasets list' shows them.");
        if (plan.Columns.Length is 0 or > MostColumns || plan.Columns.Any(column => column.TrimEnd('*').Contains('*')))
            yield return OutOfRange(
                "columns", $"List 1 to {MostColumns:#,0} columns. A name may end with *, as in \"f*\".");
        if (plan.Columns.Any(column => column.Length > NamePattern.Longest))
            yield return OutOfRange("columns", $"A name has at most {NamePattern.Longest} characters.");
        if (plan.Jobs.Length > MostPlanned)
            yield return OutOfRange("jobs", $"Plan at most {MostPlanned} jobs.");
        if (plan.Length > LongestStudy)
            yield return OutOfRange("jobs", $"A study has at most {LongestStudy:#,0} characters. Plan fewer jobs.");
        if (plan.Budget is { } budget
            && PrivacyRange.Epsilon(budget.Epsilon).Concat(PrivacyRange.Delta(budget.Delta)).Any())
            yield return OutOfRange("privacy", "Give an epsilon above 0, and a delta between 0 and 1.");
    }

    private static Fault OutOfRange(string key, string fix) =>
        new(FaultNumber.ValueOutOfRange, $"The study has no valid {key}.", $"study.{key}", fix);

    private StudyJob Parse(StudyPlan study, string text, string where)
    {
        var job = StudyJob.Describe(read(text, where).Within(study.Name), analyses);
        if (!HospitalId.IsPlain(job.Plan.Name))
            throw new FaultException(new Fault(FaultNumber.ValueOutOfRange, $"'{job.Plan.Name}' is too long.",
                $"{where}: job.name", "The names of study and job may have 63 characters together."));
        if (job.Plan.Dataset != study.Dataset)
            throw Exceed(
                $"The job reads the dataset '{job.Plan.Dataset}', but its study has '{study.Dataset}'.", "dataset");
        if (job.Limits.Columns.RemoveAll(study.Covers) is [_, ..] others)
            throw Exceed($"The job reads columns that its study does not list: {string.Join(", ", others)}.", "inputs");
        if (job.HasNoise && study.Budget is null)
            throw Exceed("The job has noise, but its study has no privacy budget.", "privacy");
        return job;

        FaultException Exceed(string what, string key) => new(ExitCode.Refused, new Fault(
            FaultNumber.JobBeyondStudy, PeerText.Safe(what), $"{where}: job.{key}",
            "Change the job, or propose a wider study under another name."));
    }
}
