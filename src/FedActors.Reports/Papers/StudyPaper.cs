using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Reports.Wording;

namespace FedActors.Reports.Papers;

/// <summary>One planned job in the report of its study.</summary>
/// <param name="Result">Null if the job has failed.</param>
/// <param name="Trouble">Why it has failed, or why its result is outdated; null if all is well.</param>
public sealed record Chapter(string Job, JobResult? Result, string? Trouble)
{
    /// <summary>With their numbers in the study.</summary>
    public ImmutableArray<TextTable> Tables { get; init; } = [];

    /// <inheritdoc cref="Tables"/>
    public ImmutableArray<Figure> Figures { get; init; } = [];

    /// <summary>The sentence that stands for the job.</summary>
    public string Lead =>
        Result is null ? "This job has no result." : Headline.Write(Result) ?? Headline.CountPatients(Result);

    /// <summary>Whom the job has analysed; empty if the lead says it.</summary>
    public string Patients => Result is null ? "" : string.Join(' ',
        Headline.Write(Result) is null ? "" : Headline.CountPatients(Result),
        Headline.NamePopulation(Result), string.Join(' ', ListLeftOut(Result))).Trim();

    /// <summary>What a reader must know before she quotes a figure.</summary>
    public IEnumerable<string> Warnings =>
        (Result?.Warnings ?? []).Select(warning => $"{warning}").Prepend(Trouble).OfType<string>();

    private static IEnumerable<string> ListLeftOut(JobResult result) =>
        from lost in result.Patients?.LeftOut ?? []
        where lost.Reason != "where"
        let count = double.IsNaN(lost.Patients) ? "some" : ResultText.Count(lost.Patients)
        select $"Left out: {count} ({result.NameQuoted(lost.Reason)}).";
}

/// <summary>All results of a study, in the order of its plan. A page and a Word file show them.</summary>
public sealed class StudyPaper
{
    public StudyPaper(string title, string purpose, IEnumerable<Chapter> jobs)
    {
        Title = title;
        Purpose = purpose;
        var tables = 0;
        var figures = 0;
        Chapters = [.. jobs.Select(job => job.Result is not { } result ? job : job with
        {
            Tables = [.. PaperTables.List(result).Select(
                table => table with { Title = $"Table {++tables}. {table.Title}" })],
            Figures = [.. Figures.List(result).Select(
                figure => figure with { Caption = $"Figure {++figures}. {figure.Caption}" })],
        })];
    }

    public string Title { get; }

    public string Purpose { get; }

    public ImmutableArray<Chapter> Chapters { get; }

    /// <summary>The paragraphs of all methods. What several jobs share is said once.</summary>
    public IEnumerable<string> ListMethods()
    {
        var done = Chapters.Where(chapter => chapter.Result is not null).ToList();
        var shared = done.ToLookup(chapter => MethodsText.DescribeFederation(chapter.Result!), chapter => chapter.Job);
        return
        [
            .. done.Select(chapter => $"{chapter.Job}: {MethodsText.DescribeAnalysis(chapter.Result!)}"),
            .. shared.Select(jobs => shared.Count == 1 ? jobs.Key : $"{string.Join(", ", jobs)}: {jobs.Key}"),
        ];
    }
}
