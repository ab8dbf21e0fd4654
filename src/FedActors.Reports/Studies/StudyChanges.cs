using FedActors.Core.Studies;
using FedActors.Protocol.Studies;

namespace FedActors.Reports.Studies;

/// <summary>The difference between two versions of a study.</summary>
public sealed class StudyChanges(StudyDescription before, StudyDescription after)
{
    private StudyPlan Old => before.Plan;

    private StudyPlan New => after.Plan;

    /// <summary>One fact for each difference. What is new comes first.</summary>
    public IEnumerable<Fact> List() => [.. ListAdded(), .. ListChanged(), .. ListRemoved()];

    private static string Join<T>(IEnumerable<T> items) => string.Join("; ", items);

    private static IEnumerable<Fact> FactUnlessEmpty(string name, string text) =>
        text is "" or "." ? [] : [new Fact(name, text)];

    private static IEnumerable<Fact> FactIfChanged(string name, string previous, string current) => previous == current
        ? []
        : [new Fact(name, $"Now {QuoteOrNone(current)}. Before: {QuoteOrNone(previous)}.")];

    private static string QuoteOrNone(string text) => text.Length == 0 ? "none" : Quotation.QuoteProse(text);

    private static string JoinNames(IEnumerable<NamedExpression> named) =>
        Join(named.Select(expression => Quotation.Quote(expression.Name)));

    private static string Describe(ExploratoryJobs explore) =>
        explore.Jobs == 0 ? "" : $"{explore.Jobs} jobs: {string.Join(", ", explore.Analyses)}";

    // Returns the plan's columns that the other plan does not cover. The column hospital is a special case, because no
    // pattern covers it.
    private static IEnumerable<string> ListColumnsNotIn(StudyPlan plan, StudyPlan other) => plan.Columns.Where(
        column => (plan with { Columns = [column] }).ListsHospital() ? !other.ListsHospital() : !other.Covers(column));

    private static Fact WithKind(string kind, Fact fact) => new(kind, $"{fact.Name}: {fact.Text}");

    private IEnumerable<Fact> ListAdded()
    {
        var jobs = after.Planned.ExceptBy(before.Planned.Select(job => job.Run.Hash), job => job.Run.Hash).ToList();
        return
        [
            .. FactUnlessEmpty("New people", Join(New.People.Except(Old.People).Select(after.GetDisplayName))),
            .. FactUnlessEmpty("New hospitals", Join(New.Hospitals.Except(Old.Hospitals))),
            .. FactUnlessEmpty("New columns", after.DescribeColumns(ListColumnsNotIn(New, Old))),
            .. New.Variables.Except(Old.Variables)
            .Select(expression => WithKind("New variable", after.DescribeVariable(expression))),
            .. New.Populations.Except(Old.Populations)
                .Select(expression => after.DescribePopulation(expression) with { Name = "New population" }),
            .. jobs.SelectMany(DescribeJob),
        ];
    }

    private IEnumerable<Fact> DescribeJob(StudyJob job)
    {
        var name = job.Job.ShortName;
        if (before.Planned.FirstOrDefault(studyJob => studyJob.Job.ShortName == name) is not { } previous)
            return [WithKind("New job", after.Describe(job))];
        var oldParts = before.ListSentences(previous);
        var newParts = after.ListSentences(job);
        var added = string.Join(' ', newParts.Except(oldParts));
        var removed = string.Join(' ', oldParts.Except(newParts));
        var unchanged = string.Join(' ', newParts.Intersect(oldParts));
        var isEquivalent = added.Length == 0 && removed.Length == 0;
        return
        [
            new("Changed job",
                isEquivalent ? $"{name}. Only its spelling, its declarations or the minimum count differ." : name),
            .. FactUnlessEmpty("It now has", added),
            .. FactUnlessEmpty("It no longer has", removed),
            .. FactUnlessEmpty("It still has", unchanged),
        ];
    }

    private IEnumerable<Fact> ListChanged() =>
    [
        .. FactIfChanged("Title", Old.Title, New.Title),
        .. FactIfChanged("Purpose", Old.Purpose, New.Purpose),
        .. FactIfChanged("Ethics vote", Old.Ethics, New.Ethics),
        .. FactIfChanged("Responsible", Old.Legal.Controller, New.Legal.Controller),
        .. FactIfChanged("Legal basis", Old.Legal.Basis, New.Legal.Basis),
        .. FactIfChanged("Permit", Old.Legal.Permit, New.Legal.Permit),
        .. FactIfChanged("Contact", Old.Legal.Contact, New.Legal.Contact),
        .. FactIfChanged("Last day", Invariant($"{Old.Ends:yyyy-MM-dd}"), Invariant($"{New.Ends:yyyy-MM-dd}")),
        .. FactIfChanged("Minimum count", $"{Old.MinimumCount}", $"{New.MinimumCount}"),
        .. FactIfChanged("Exploring without differential privacy", Describe(Old.Explore), Describe(New.Explore)),
        .. FactIfChanged("Privacy budget", $"{Old.Budget}", $"{New.Budget}"),
        .. FactIfChanged("Unplanned jobs", $"{Old.UnplannedJobs}", $"{New.UnplannedJobs}"),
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
