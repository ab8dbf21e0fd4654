using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;

namespace FedActors.Protocol.Studies;

/// <summary>
/// The rules for amending a study, which the hub and each hospital apply to the versions that they know.
/// </summary>
public static class StudyVersions
{
    /// <summary>The most versions of one study. A retraction can always follow.</summary>
    public const int Max = 100;

    /// <summary>Why this version cannot follow; null if it can.</summary>
    /// <param name="known">At least one, oldest first.</param>
    public static Fault? Check(IReadOnlyList<SignedStudy> known, SignedStudy next, DateTimeOffset now)
    {
        var last = known[^1].Plan;
        var plan = next.Plan;
        if (plan.Version <= last.Version)
            return new Fault(
                JobFaults.StudyNameTaken, $"A study '{last.Name}' already exists, in version {last.Version}.",
                "study.name", "To change your own study, run 'fedactors study amend'. Otherwise, choose another name.");
        if (!last.People.Contains(next.Author))
            return new Fault(JobFaults.NotInStudy, $"The study does not list {next.Author}.", "study.people",
                "Only one of the study's researchers can change it.");
        if (last.HasEnded(now))
            return new Fault(StudyFaults.StudyEnded, last.DescribeEnd(), "study.name", "Propose a new study.");
        if (plan.IsRetracted)
            return null;
        if (plan.Dataset != last.Dataset)
            return Refuse("dataset", "An amendment cannot change the dataset.", "Propose a new study.");
        if (known.Count >= Max)
            return Refuse("name", $"The study already has {Max} versions.", "Propose a new study.");
        if (FindDoubleName([.. known.Select(version => version.Plan), plan]) is { } name)
            return Refuse(
                "variables", UntrustedText.Sanitize($"'{name}' would be both a column and a variable of the study."),
                "A name keeps its meaning in all versions. Give the variable another name.");
        return FindRedefinition(known, plan, "variables", studyPlan => studyPlan.Variables)
            ?? FindRedefinition(known, plan, "populations", studyPlan => studyPlan.Populations);
    }

    /// <summary>Whether a version allows nothing that an earlier one does not. Other hospitals are never
    /// narrower, because the totals with and without a hospital reveal its own. Nor is another minimum count: it joins
    /// other groups.</summary>
    public static bool IsNarrower(StudyPlan plan, StudyPlan before)
    {
        var hasSameWords = plan.Title == before.Title && plan.Purpose == before.Purpose && plan.Ethics == before.Ethics
            && plan.Legal == before.Legal;
        var hasNoNewData = plan.Dataset == before.Dataset && plan.Columns.All(before.Covers)
            && (!plan.ListsHospital() || before.ListsHospital())
            && IsSubset(plan.Variables, before.Variables) && IsSubset(plan.Populations, before.Populations);
        var hasNoMoreBudget = plan.Budget is not { } budget
            || budget.Epsilon <= before.Budget?.Epsilon && budget.Delta <= before.Budget?.Delta;
        var hasSameSums = plan.Hospitals.SequenceEqual(before.Hospitals) && plan.MinimumCount == before.MinimumCount;
        return hasSameWords && hasSameSums && hasNoNewData && HasNoNewJobs(plan, before) && hasNoMoreBudget
            && plan.Ends <= before.Ends && IsSubset(plan.People, before.People);
    }

    private static bool HasNoNewJobs(StudyPlan plan, StudyPlan before) =>
        IsSubset(plan.Jobs.Select(job => job.Hash), before.Jobs.Select(job => job.Hash))
        && IsSubset(plan.Explore.Analyses, before.Explore.Analyses) && plan.Explore.Jobs <= before.Explore.Jobs
        && plan.UnplannedJobs <= before.UnplannedJobs && (!plan.AllowsNetworks() || before.AllowsNetworks());

    private static bool IsSubset<T>(IEnumerable<T> items, IEnumerable<T> others) => !items.Except(others).Any();

    // Otherwise a definition that reads this name would change its meaning.
    private static string? FindDoubleName(StudyPlan[] versions) => versions.SelectMany(plan => plan.Columns)
        .Intersect(
            versions.SelectMany(plan => plan.Variables).Select(expression => expression.Name),
            StringComparer.OrdinalIgnoreCase)
        .FirstOrDefault();

    // A name that was removed keeps its meaning too, because earlier results use it.
    private static Fault? FindRedefinition(
        IEnumerable<SignedStudy> known, StudyPlan plan, string key, Func<StudyPlan, IEnumerable<NamedExpression>> list)
    {
        var earlier = known.SelectMany(version => list(version.Plan)).Distinct().ToList();
        if (list(plan).FirstOrDefault(expression => expression.Contradicts(earlier)) is not { } redefined)
            return null;
        var name = redefined.Name;
        return Refuse(
            UntrustedText.Sanitize($"{key}.{name}"),
            UntrustedText.Sanitize($"An earlier version defines '{name}' differently."),
            "A name keeps its definition and its label. Give the new definition another name.");
    }

    private static Fault Refuse(string key, string what, string fix) =>
        new(StudyFaults.AmendmentImpossible, what, $"study.{key}", fix);
}
