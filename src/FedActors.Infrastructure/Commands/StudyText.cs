using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Infrastructure.Commands;

/// <summary>Formats studies and data dictionaries for display.</summary>
public static class StudyText
{
    /// <summary>The first line of <c>study propose</c>, <c>amend</c> and <c>retract</c>.</summary>
    public static string FormatProposal(OperatorRequest.ProposeStudy request, StudyDetails study)
    {
        var plan = JsonSerializer.Deserialize<SignedStudy>(request.Signed, StudyJson.Options)!.Plan;
        var outcome = plan switch
        {
            _ when study.New != true => "was already proposed. Nothing was changed",
            { IsRetracted: true } => "was retracted. Each hospital will delete its snapshot",
            { Version: > 1 } => "is amended",
            _ => "is proposed",
        };
        return $"Study '{plan.Name}' {outcome}.\n";
    }

    /// <summary>The text of <c>datasets show</c>.</summary>
    public static string Format(DatasetDetails dataset)
    {
        var heading = $"Dataset {dataset.Name} at {string.Join(", ", dataset.Hospitals)}";
        var lines = dataset.Dictionary.TrimEnd().Split('\n').Select(UntrustedText.Sanitize).Concat(dataset.Differences);
        return string.Join('\n', [heading, .. lines, .. ListBudgets(dataset.Budgets), .. ListProfiles(dataset)]);
    }

    /// <summary>The hospitals' profiles side by side.</summary>
    public static IEnumerable<string> ListProfiles(IReadOnlyList<DatasetProfile> profiles)
    {
        var sizes = profiles.Select(string[] (profile) =>
        [
            profile.Hospital, profile.FormatPatients(), profile.FormatShareMargin(),
            Invariant($"{profile.Taken:yyyy-MM-dd}"),
        ]);
        yield return "\nProfile. All figures contain privacy noise, and the margins of error are for 95%.";
        yield return FormatTable(["HOSPITAL", "PATIENTS", "MARGIN OF EACH SHARE", "RELEASED"], sizes);
        foreach (var table in ProfileTable.List(profiles))
            yield return $"\n{FormatTable(table.ListHeadings(), table.ListRows())}";
    }

    public static string Write(StudyListing listing)
    {
        if (listing.Studies.IsEmpty)
            return "There are no studies. A researcher can start one with 'study propose'.";
        var rows = listing.Studies.Select(string[] (study) =>
            [study.Name, study.Author, UntrustedText.Sanitize(study.Dataset), study.Ends, SummariseAnswers(study)]);
        return TerminalTable.Of(["STUDY", "BY", "DATASET", "ENDS", "HOSPITALS"], rows);
    }

    public static IEnumerable<string> ListLines(DatasetListing listing)
    {
        var datasets = listing.Datasets;
        var rows = datasets.Select(string[] (item) =>
            [UntrustedText.Sanitize(item.Name), $"{item.Columns.Length}", string.Join(", ", item.Hospitals)]);
        yield return datasets.IsEmpty
            ? "No hospital offers a dataset."
            : TerminalTable.Of(["DATASET", "COLUMNS", "HOSPITALS"], rows);
        if (datasets.DistinctBy(item => item.Name).Count() < datasets.Length)
            yield return "A dataset that appears on several lines has conflicting dictionaries. 'datasets show' lists "
                + "the columns that differ.";
        if (!listing.NotHeard.IsEmpty)
            yield return $"No response from: {string.Join(", ", listing.NotHeard)}.";
    }

    public static IEnumerable<string> ListLines(StudyDetails study)
    {
        var plan = study.Signed.Plan;
        yield return $"Study {plan.Name}, version {plan.Version}, {(plan.IsRetracted ? "retracted" : "proposed")} by "
            + $"{study.Author}";
        yield return $"Purpose:      {UntrustedText.Sanitize(plan.Purpose)}";
        yield return $"People:       {string.Join(", ", plan.People)}";
        var dataset = $"{plan.Dataset} (columns: {string.Join(", ", plan.Columns)})";
        yield return $"Dataset:      {UntrustedText.Sanitize(dataset)}";
        yield return $"Variables:    {ListNames(plan.Variables)}";
        yield return $"Populations:  {ListNames(plan.Populations)}";
        yield return $"Planned:      {NumberText.Plural(plan.Jobs.Length, "job")}";
        yield return plan.Explore.Jobs == 0
            ? "Explore:      none"
            : $"Explore:      {NumberText.Plural(plan.Explore.Jobs, "job")} "
                + $"({string.Join(", ", plan.Explore.Analyses)})";
        yield return $"Minimum count: {plan.MinimumCount}";
        yield return $"Budget:       {plan.Budget?.ToString() ?? "none, so no job can use differential privacy"}";
        if (plan.Budget is not null)
            yield return $"Unplanned:    {NumberText.Plural(plan.UnplannedJobs, "job")} with differential privacy "
                + "may run without review";
        if (!plan.AllowsNetworks())
            yield return "Networks:     excluded";
        yield return Invariant($"Ends:         {plan.Ends:yyyy-MM-dd}");
        foreach (var version in study.Versions.Skip(1))
            yield return $"Version {version.Number}:    {UntrustedText.Sanitize(version.Reason)} ({version.Author}, "
                + Invariant($"{version.ProposedAt:yyyy-MM-dd})");
        if (study.DescribeAmendment() is { } amendment)
            yield return amendment;
        var answers = study.Hospitals.Select(string[] (approval) =>
            [approval.Hospital, approval.Answer, $"{approval.Use?.Snapshot.Name}", $"{approval.Use?.JobsLeft}",
                Explain(approval)]);
        yield return $"\n{TerminalTable.Of(["HOSPITAL", "ANSWER", "DATA", "LEFT TO EXPLORE", ""], answers)}";
        foreach (var line in ListBudgets(study.ListBudgets()))
            yield return line;
        var stages = study.Jobs.Select(string[] (job) =>
        [
            job.Name, job.State, job.SubmittedBy,
            job.HasFailed ? job.Reason : study.FindResultState(job.Name).Describe(job.IsOver),
        ]);
        if (!study.Jobs.IsEmpty)
            yield return $"\n{TerminalTable.Of(["JOB", "STAGE", "BY", ""], stages)}";
    }

    private static IEnumerable<string> ListBudgets(ImmutableArray<BudgetStatement> budgets)
    {
        if (BudgetStatement.FindStudyBudget(budgets) is { } study)
            yield return $"\nWith its planned and earlier jobs, the study's budget is {study}.";
        if (budgets.IsEmpty)
            yield break;
        var rows = budgets.Select(string[] (budget) =>
        [
            budget.Hospital, budget.Left.FormatUsed(), $"epsilon {budget.Left.FormatLargest()}",
            Invariant($"{budget.Left.JobsOfEpsilonOne:#,0}"), $"epsilon {NumberText.Of(budget.PerJob.Epsilon)}",
        ]);
        yield return "\nLifetime privacy budget, for all studies together:";
        yield return FormatTable(["HOSPITAL", "USED", "LARGEST JOB", "JOBS OF EPSILON 1", "LIMIT PER JOB"], rows);
    }

    private static IEnumerable<string> ListProfiles(DatasetDetails dataset)
    {
        var lines = dataset.Profiles.IsEmpty ? [] : ListProfiles(dataset.Profiles).ToList();
        if (dataset.Hospitals.Except(dataset.Profiles.Select(profile => profile.Hospital)).ToList() is [_, ..] others)
            lines.Add($"\nNo profile from {string.Join(", ", others)}. A data officer releases one with 'fedactors "
                + "datasets profile'.");
        if (dataset.Profiles.Length > 1 && dataset.Findings.IsEmpty)
            lines.Add("\nThe profiles show no empty column, other unit or swapped code.");
        return lines.Concat(dataset.Findings.Select(finding => $"\nWarning: {UntrustedText.Sanitize(finding.Text)}"));
    }

    private static string FormatTable(string[] headings, IEnumerable<string[]> rows) => TerminalTable.Of(
        Array.ConvertAll(headings, UntrustedText.Sanitize),
        rows.Select(row => Array.ConvertAll(row, UntrustedText.Sanitize)));

    private static string ListNames(ImmutableArray<NamedExpression> definitions) =>
        UntrustedText.Sanitize(
            string.Join(", ", definitions.Select(expression => expression.Name).DefaultIfEmpty("none")));

    private static string Explain(StudyStatus.Approval approval)
    {
        if (!approval.Away)
            return approval.Reason ?? "It has not answered yet.";
        if (approval.Reason is null)
            return "It is offline or suspended.";
        return $"{approval.Reason} It is offline or suspended, so this may be out of date.".Trim();
    }

    private static string SummariseAnswers(StudyStatus study)
    {
        var groups = study.Hospitals.GroupBy(approval => approval.Answer, approval => approval.Hospital);
        return string.Join("; ", groups.Select(group => $"{group.Key}: {string.Join(", ", group)}"));
    }
}
