using FedActors.Core.Studies;
using FedActors.Protocol.Studies;

namespace FedActors.Reports.Studies;

/// <summary>The difference between two versions of a study.</summary>
public sealed class StudyChanges(StudyDescription before, StudyDescription after)
{
    private StudyPlan Old => before.Plan;

    private StudyPlan New => after.Plan;

    private IEnumerable<StudyJob> NewJobs =>
        after.Planned.ExceptBy(before.Planned.Select(job => job.Run.Hash), job => job.Run.Hash);

    /// <summary>One fact for each difference. What is new comes first.</summary>
    public IEnumerable<Fact> List() => [.. ListAdded(), .. ListChanged(), .. ListRemoved()];

    /// <summary>A table for each new or changed job. No change is folded away.</summary>
    public IEnumerable<PageSection> DescribeJobs() => NewJobs.Select(DescribeJob);

    private static string Join<T>(IEnumerable<T> items) => string.Join("; ", items);

    private static IEnumerable<Fact> FactUnlessEmpty(string name, string text) =>
        text.Length == 0 ? [] : [new Fact(name, text)];

    private static IEnumerable<Fact> FactIfChanged(string name, string previous, string current) => previous == current
        ? []
        : [new Fact(name, $"Now {QuoteOrNone(current)}. Before: {QuoteOrNone(previous)}.")];

    private static string QuoteOrNone(string text) => text.Length == 0 ? "none" : Quotation.QuoteProse(text);

    private static string JoinNames(IEnumerable<NamedExpression> named) =>
        Join(named.Select(expression => Quotation.Quote(expression.Name)));

    private static string Describe(ExploratoryJobs explore) =>
        explore.Jobs == 0 ? "" : $"{explore.Jobs} jobs: {string.Join(", ", explore.Analyses)}";

    private static string DescribeNetworks(StudyPlan plan) => plan.AllowsNetworks() ? "allowed" : "excluded";

    // Returns the plan's columns that the other plan does not cover. The column hospital is a special case, because no
    // pattern covers it.
    private static IEnumerable<string> ListColumnsNotIn(StudyPlan plan, StudyPlan other) => plan.Columns.Where(
        column => (plan with { Columns = [column] }).ListsHospital() ? !other.ListsHospital() : !other.Covers(column));

    private static Fact WithKind(string kind, Fact fact) => new(kind, $"{fact.Name}: {fact.Text}");

    private IEnumerable<Fact> ListAdded() =>
    [
        .. FactUnlessEmpty("New people", Join(New.People.Except(Old.People).Select(after.GetDisplayName))),
        .. FactUnlessEmpty("New hospitals", Join(New.Hospitals.Except(Old.Hospitals))),
        .. FactUnlessEmpty("New columns", after.DescribeColumns(ListColumnsNotIn(New, Old))),
        .. New.Variables.Except(Old.Variables)
            .Select(expression => WithKind("New variable", after.DescribeVariable(expression))),
        .. New.Populations.Except(Old.Populations)
            .Select(expression => after.DescribePopulation(expression) with { Name = "New population" }),
        .. FactUnlessEmpty("New or changed jobs", Join(NewJobs.Select(job => Quotation.Quote(job.ShortName)))),
    ];

    private PageSection DescribeJob(StudyJob job)
    {
        if (before.Planned.FirstOrDefault(studyJob => studyJob.ShortName == job.ShortName) is not { } previous)
            return after.Describe(job, "New job");
        var (old, current) = (before.Describe(previous, ""), after.Describe(job, "Changed job"));
        Fact[] oldRows = [.. old.Facts, .. old.Folded], newRows = [.. current.Facts, .. current.Folded];
        var added = newRows.Except(oldRows).ToLookup(fact => fact.Name, fact => fact.Text.TrimEnd('.'));
        var removed = oldRows.Except(newRows).ToLookup(fact => fact.Name, fact => fact.Text.TrimEnd('.'));
        var changes = added.Concat(removed).Select(group => group.Key).Distinct().Select(name => new Fact(name,
            $"CHANGED. Now: {Join(added[name].DefaultIfEmpty("not set"))}. "
                + $"Before: {Join(removed[name].DefaultIfEmpty("not set"))}.")).ToList();
        string[] note = changes.Count > 0 ? [] : ["Only its spelling, its declarations or the minimum count differ."];
        return new PageSection(current.Heading, note, [.. changes, .. current.Facts.Intersect(oldRows)])
        {
            Folded = [.. current.Folded.Intersect(oldRows)],
        };
    }

    private IEnumerable<Fact> ListChanged() =>
    [
        .. FactIfChanged("Title", Old.Title, New.Title),
        .. FactIfChanged("Purpose", Old.Purpose, New.Purpose),
        .. FactIfChanged("Ethics approval", Old.Ethics, New.Ethics),
        .. FactIfChanged("Responsible party", Old.Legal.Controller, New.Legal.Controller),
        .. FactIfChanged("Legal basis", Old.Legal.Basis, New.Legal.Basis),
        .. FactIfChanged("Permit", Old.Legal.Permit, New.Legal.Permit),
        .. FactIfChanged("Contact", Old.Legal.Contact, New.Legal.Contact),
        .. FactIfChanged("End date", Invariant($"{Old.Ends:yyyy-MM-dd}"), Invariant($"{New.Ends:yyyy-MM-dd}")),
        .. FactIfChanged("Minimum count", $"{Old.MinimumCount}", $"{New.MinimumCount}"),
        .. FactIfChanged("Exploratory jobs without differential privacy", Describe(Old.Explore), Describe(New.Explore)),
        .. FactIfChanged("Privacy budget", $"{Old.Budget}", $"{New.Budget}"),
        .. FactIfChanged("Unplanned jobs", $"{Old.UnplannedJobs}", $"{New.UnplannedJobs}"),
        .. FactIfChanged("Neural networks", DescribeNetworks(Old), DescribeNetworks(New)),
    ];

    private IEnumerable<Fact> ListRemoved() =>
    [
        .. FactUnlessEmpty("Removed hospitals", Join(Old.Hospitals.Except(New.Hospitals))),
        .. FactUnlessEmpty("Removed people", Join(Old.People.Except(New.People).Select(before.GetDisplayName))),
        .. FactUnlessEmpty("Removed columns", before.DescribeColumns(ListColumnsNotIn(Old, New))),
        .. FactUnlessEmpty("Removed variables", JoinNames(Old.Variables.Except(New.Variables))),
        .. FactUnlessEmpty("Removed populations", JoinNames(Old.Populations.Except(New.Populations))),
        .. FactUnlessEmpty("Removed jobs",
            Join(Old.Jobs.Select(job => job.Terms.Name).Except(New.Jobs.Select(job => job.Terms.Name)))),
    ];
}
