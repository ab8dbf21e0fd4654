using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Text;

namespace FedActors.Protocol.Studies;

/// <summary>
/// Validates the parts of a study that do not depend on any analysis. Both the hub and each hospital run these checks.
/// </summary>
public static class StudyRules
{
    /// <summary>The most characters in all texts of a study together. One message carries them.</summary>
    public const int MaxLength = 1 << 20;

    /// <summary>The most characters in the name of a column.</summary>
    public const int MaxColumnLength = 200;

    /// <summary>The most jobs of one study, planned or not.</summary>
    public const int MaxJobs = 1000;

    /// <summary>The largest <see cref="StudyPlan.MinimumCount"/>.</summary>
    public const int MaxMinimumCount = 1_000_000;

    private const int MaxNameLength = 40;
    private const int MaxColumns = 2000;
    private const int MaxPlanned = 100;
    private const int MaxDefinitions = 500;

    /// <summary>Whether a study may have this name. A dot separates it from a job's name.</summary>
    public static bool IsName(string name) =>
        HospitalId.IsPlain(name) && name.Length <= MaxNameLength && !name.Contains('.');

    public static IEnumerable<Fault> FindFaults(SignedStudy study)
    {
        var plan = study.Plan;
        if (!IsName(plan.Name))
            yield return OutOfRange("name", $"Use 1 to {MaxNameLength} letters, digits, '-' or '_'.");
        foreach (var (key, text) in ((string, string)[])[("purpose", plan.Purpose), ("dataset", plan.Dataset)])
        {
            if (string.IsNullOrWhiteSpace(text) || text.Length > UntrustedText.MaxLength)
                yield return OutOfRange(key, $"Write 1 to {UntrustedText.MaxLength} characters.");
        }
        foreach (var fault in CheckWords(plan).Concat(CheckDefinitions(plan)).Concat(CheckUnseenJobs(plan)))
            yield return fault;
        if (!plan.People.All(HospitalId.IsPlain) || !plan.People.Contains(study.Author))
            yield return OutOfRange(
                "people", $"List the researchers by name, including {UntrustedText.Sanitize(study.Author)}.");
        if (plan.Hospitals.IsEmpty || !plan.Hospitals.SequenceEqual(plan.Hospitals.Distinct().Order()))
            yield return OutOfRange("hospitals", "List each hospital only once. 'fedactors datasets list' shows them.");
        if (plan.Columns.Length is 0 or > MaxColumns || plan.Columns.Any(column => column.TrimEnd('*').Contains('*')))
            yield return OutOfRange(
                "columns", Invariant($"List 1 to {MaxColumns:#,0} columns. A name may end with *, as in \"f*\"."));
        if (plan.Columns.Any(column => column.Length > MaxColumnLength))
            yield return OutOfRange("columns", $"A name has at most {MaxColumnLength} characters.");
        if (plan.MinimumCount is < 1 or > MaxMinimumCount)
            yield return OutOfRange("minimum-count",
                Invariant($"Write a whole number from 1 to {MaxMinimumCount:#,0}."));
        if (plan.Jobs.Length > MaxPlanned)
            yield return OutOfRange("jobs", $"Plan at most {MaxPlanned} jobs.");
        if (plan.Length > MaxLength)
            yield return OutOfRange("jobs",
                Invariant($"A study has at most {MaxLength:#,0} characters. Plan fewer jobs."));
        else if (plan.Jobs.Select(job => CheckFiles(job.Terms, plan)).OfType<string>().FirstOrDefault() is { } mistake)
            yield return OutOfRange("jobs", UntrustedText.Sanitize(mistake));
        var names = plan.Jobs.CountBy(job => job.Terms.Name, StringComparer.OrdinalIgnoreCase);
        if (names.FirstOrDefault(name => name.Value > 1).Key is { } twice)
            yield return new Fault(InputFaults.DuplicateName,
                $"Two planned jobs have the name '{UntrustedText.Sanitize(twice)}'.", "study.jobs",
                "Give each job its own name. Upper and lower case count as the same.");
    }

    /// <summary>A fault if the name of a study or a job differs from a known one only in case; otherwise null. On
    /// Windows and macOS, the two would share their files.</summary>
    /// <param name="where">The key of the name.</param>
    public static Fault? CheckCase(string name, IEnumerable<string> known, string where)
    {
        var twin = known.FirstOrDefault(text => text != name && text.Equals(name, StringComparison.OrdinalIgnoreCase));
        if (twin is null)
            return null;
        return new Fault(InputFaults.DuplicateName,
            UntrustedText.Sanitize($"The name '{name}' differs from '{twin}' only in upper and lower case."), where,
            "Choose another name.");
    }

    public static Fault OutOfRange(string key, string fix) =>
        new(InputFaults.ValueOutOfRange, $"The study has no valid {key}.", $"study.{key}", fix);

    // Nodes store the files of a planned job under its study's name, even if they cannot read the job.
    private static string? CheckFiles(JobTerms job, StudyPlan plan)
    {
        if (!job.Files.IsEmpty && job.Study != plan.Name)
            return "A planned job belongs to another study.";
        return AttachedFile.FindMistake(job.Files);
    }

    private static IEnumerable<Fault> CheckUnseenJobs(StudyPlan plan)
    {
        if (plan.Explore is { Jobs: < 0 or > MaxJobs } or { Jobs: > 0, Analyses.IsEmpty: true }
            || !plan.Explore.Analyses.All(HospitalId.IsPlain))
            yield return OutOfRange("explore", $"List the analyses, and allow up to {MaxJobs} jobs.");
        if (plan is { UnplannedJobs: < 0 or > MaxJobs } or { UnplannedJobs: > 0, Budget: null })
            yield return OutOfRange("privacy.unplanned-jobs", $"Give the study a budget, and up to {MaxJobs} jobs.");
    }

    private static IEnumerable<Fault> CheckWords(StudyPlan plan)
    {
        var (controller, basis, permit, contact) = plan.Legal;
        if (plan.Title.Length > MaxColumnLength)
            yield return OutOfRange("title", $"Write at most {MaxColumnLength} characters.");
        if (((string[])[controller, basis, permit, contact]).Any(text => text.Length > UntrustedText.MaxLength))
            yield return OutOfRange("legal", $"Write at most {UntrustedText.MaxLength} characters in each text.");
        var lacksReason = plan.Version > 1 && string.IsNullOrWhiteSpace(plan.Reason);
        if (plan.Version < 1 || lacksReason || plan.Reason.Length > UntrustedText.MaxLength)
            yield return OutOfRange(
                "reason", $"Explain in 1 to {UntrustedText.MaxLength} characters why the study changes.");
    }

    private static IEnumerable<Fault> CheckDefinitions(StudyPlan plan)
    {
        foreach (var (key, list) in new[] { ("variables", plan.Variables), ("populations", plan.Populations) })
        {
            var isTooLong =
                list.Any(expression => Math.Max(
                    expression.Name.Length, expression.Label.Length + expression.Unit.Length) > MaxColumnLength);
            var names = list.Select(expression => expression.Name).Distinct(StringComparer.OrdinalIgnoreCase).Count();
            if (list.Length > MaxDefinitions || names < list.Length || isTooLong)
                yield return OutOfRange(key, $"Define up to {MaxDefinitions}, each with its own name. A name or a "
                    + $"label has at most {MaxColumnLength} characters.");
        }
    }
}
