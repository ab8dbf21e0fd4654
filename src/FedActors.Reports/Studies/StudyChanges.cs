using FedActors.Protocol.Studies;

namespace FedActors.Reports.Studies;

/// <summary>The difference between two versions of a study.</summary>
public sealed class StudyChanges(StudyWords before, StudyWords after)
{
    private StudyPlan Old => before.Plan;

    private StudyPlan New => after.Plan;

    /// <summary>One fact for each difference. What is new comes first.</summary>
    public IEnumerable<Fact> List() => [.. ListAdded(), .. ListChanged(), .. ListRemoved()];

    private static string Join<T>(IEnumerable<T> items) => string.Join("; ", items);

    private static IEnumerable<Fact> Name(string name, string text) => text is "" or "." ? [] : [new Fact(name, text)];

    private static IEnumerable<Fact> Compare(string name, string old, string now) => old == now
        ? []
        : [new Fact(name,
            $"Now {(now.Length == 0 ? "none" : $"\"{now}\"")}. Before: {(old.Length == 0 ? "none" : $"\"{old}\"")}.")];

    private static string Describe(Exploration explore) =>
        $"{explore.Jobs} jobs: {string.Join(", ", explore.Analyses)}";

    private static Fact Mark(string kind, Fact fact) => new(kind, $"{fact.Name}: {fact.Text}");

    private IEnumerable<Fact> ListAdded()
    {
        var jobs = after.Planned.ExceptBy(before.Planned.Select(job => job.Run.Hash), job => job.Run.Hash).ToList();
        return
        [
            .. Name("Special risks", string.Join(' ', StudyWords.ListSpecialRisks(jobs))),
            .. Name("New people", Join(New.People.Except(Old.People).Select(after.NamePerson))),
            .. Name("New hospitals", Join(New.Hospitals.Except(Old.Hospitals))),
            .. Name("New columns", after.NameColumns(New.Columns.Where(column => !Old.Covers(column)))),
            .. New.Variables.Except(Old.Variables).Select(one => Mark("New variable", after.DescribeVariable(one))),
            .. New.Populations.Except(Old.Populations)
                .Select(one => Mark("New population", after.DescribePopulation(one))),
            .. jobs.Select(job => Mark("New job", after.Describe(job))),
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
        .. Compare("Exploring without noise", Describe(Old.Explore), Describe(New.Explore)),
        .. Compare("Privacy budget", $"{Old.Budget}", $"{New.Budget}"),
    ];

    private IEnumerable<Fact> ListRemoved() =>
    [
        .. Name("Removed hospitals", Join(Old.Hospitals.Except(New.Hospitals))),
        .. Name("Removed people", Join(Old.People.Except(New.People).Select(before.NamePerson))),
        .. Name("Removed columns", before.NameColumns(Old.Columns.Where(column => !New.Covers(column)))),
        .. Name("Removed variables",
            Join(Old.Variables.Except(New.Variables).Select(one => before.DescribeVariable(one).Name))),
        .. Name("Removed populations", Join(Old.Populations.Except(New.Populations).Select(one => one.Name))),
        .. Name("Removed jobs",
            Join(Old.Jobs.ExceptBy(New.Jobs.Select(job => job.Hash), job => job.Hash).Select(job => job.Terms.Name))),
    ];
}
