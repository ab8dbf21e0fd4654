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

    private static IEnumerable<Fact> Name(string name, string text) => text is "" or "." ? [] : [new Fact(name, text)];

    private static IEnumerable<Fact> Compare(string name, string previous, string current) => previous == current
        ? []
        : [new Fact(name, $"Now {Say(current)}. Before: {Say(previous)}.")];

    private static string Say(string text) => text.Length == 0 ? "none" : Quotation.QuoteProse(text);

    private static string JoinNames(IEnumerable<NamedExpression> named) =>
        Join(named.Select(one => Quotation.Quote(one.Name)));

    private static string Describe(ExploratoryJobs explore) =>
        explore.Jobs == 0 ? "" : $"{explore.Jobs} jobs: {string.Join(", ", explore.Analyses)}";

    // Returns the plan's columns that the other plan does not cover. The column hospital is a special case, because no
    // pattern covers it.
    private static IEnumerable<string> ListBeyond(StudyPlan plan, StudyPlan other) => plan.Columns.Where(
        column => (plan with { Columns = [column] }).ListsHospital() ? !other.ListsHospital() : !other.Covers(column));

    private static Fact Mark(string kind, Fact fact) => new(kind, $"{fact.Name}: {fact.Text}");

    private IEnumerable<Fact> ListAdded()
    {
        var jobs = after.Planned.ExceptBy(before.Planned.Select(job => job.Run.Hash), job => job.Run.Hash).ToList();
        return
        [
            .. Name("New people", Join(New.People.Except(Old.People).Select(after.NamePerson))),
            .. Name("New hospitals", Join(New.Hospitals.Except(Old.Hospitals))),
            .. Name("New columns", after.NameColumns(ListBeyond(New, Old))),
            .. New.Variables.Except(Old.Variables).Select(one => Mark("New variable", after.DescribeVariable(one))),
            .. New.Populations.Except(Old.Populations)
                .Select(one => after.DescribePopulation(one) with { Name = "New population" }),
            .. jobs.SelectMany(DescribeJob),
        ];
    }

    private IEnumerable<Fact> DescribeJob(StudyJob job)
    {
        var name = job.Job.ShortName;
        if (before.Planned.FirstOrDefault(one => one.Job.ShortName == name) is not { } previous)
            return [Mark("New job", after.Describe(job))];
        var oldParts = before.ListParts(previous);
        var newParts = after.ListParts(job);
        var added = string.Join(' ', newParts.Except(oldParts));
        var removed = string.Join(' ', oldParts.Except(newParts));
        var unchanged = string.Join(' ', newParts.Intersect(oldParts));
        var isEquivalent = added.Length == 0 && removed.Length == 0;
        return
        [
            new("Changed job",
                isEquivalent ? $"{name}. Only its spelling, its declarations or the minimum count differ." : name),
            .. Name("It now has", added),
            .. Name("It no longer has", removed),
            .. Name("It still has", unchanged),
        ];
    }

    private IEnumerable<Fact> ListChanged() =>
    [
        .. Compare("Title", Old.Title, New.Title),
        .. Compare("Purpose", Old.Purpose, New.Purpose),
        .. Compare("Ethics vote", Old.Ethics, New.Ethics),
        .. Compare("Responsible", Old.Legal.Controller, New.Legal.Controller),
        .. Compare("Legal basis", Old.Legal.Basis, New.Legal.Basis),
        .. Compare("Permit", Old.Legal.Permit, New.Legal.Permit),
        .. Compare("Contact", Old.Legal.Contact, New.Legal.Contact),
        .. Compare("Last day", $"{Old.Ends:yyyy-MM-dd}", $"{New.Ends:yyyy-MM-dd}"),
        .. Compare("Minimum count", $"{Old.MinimumCount}", $"{New.MinimumCount}"),
        .. Compare("Exploring without noise", Describe(Old.Explore), Describe(New.Explore)),
        .. Compare("Privacy budget", $"{Old.Budget}", $"{New.Budget}"),
        .. Compare("Unplanned jobs", $"{Old.UnplannedJobs}", $"{New.UnplannedJobs}"),
    ];

    private IEnumerable<Fact> ListRemoved() =>
    [
        .. Name("Removed hospitals", Join(Old.Hospitals.Except(New.Hospitals))),
        .. Name("Removed people", Join(Old.People.Except(New.People).Select(before.NamePerson))),
        .. Name("Removed columns", before.NameColumns(ListBeyond(Old, New))),
        .. Name("Removed variables", JoinNames(Old.Variables.Except(New.Variables))),
        .. Name("Removed populations", JoinNames(Old.Populations.Except(New.Populations))),
        .. Name("Removed jobs",
            Join(Old.Jobs.Select(job => job.Terms.Name).Except(New.Jobs.Select(job => job.Terms.Name)))),
    ];
}
