using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Learning.Training;
using FedActors.Protocol.Studies;
using FedActors.Reports.Cards;
using FedActors.Reports.Papers;
using FedActors.Reports.Plots;
using FedActors.Reports.Studies;
using FedActors.Reports.Wording;

namespace FedActors.Reports.Manuscripts;

/// <summary>What the report or its supplement shows of one job.</summary>
/// <param name="Job">Its name in the plan.</param>
public sealed record PaperSection(string Job, string Title)
{
    /// <summary>Prespecified or amended, with the date. Empty in a simulation, and in the supplement.</summary>
    public string StatusText { get; init; } = "";

    public ImmutableArray<string> Paragraphs { get; init; } = [];

    /// <summary>Warnings that a reader needs before quoting an estimate.</summary>
    public ImmutableArray<string> Cautions { get; init; } = [];

    /// <summary>Their titles begin with their numbers.</summary>
    public ImmutableArray<TextTable> Tables { get; init; } = [];

    /// <summary>Stands under the table. Empty in the supplement, and if the job has failed.</summary>
    public string Methods { get; init; } = "";

    /// <summary>Their captions begin with their numbers.</summary>
    public ImmutableArray<Figure> Figures { get; init; } = [];

    /// <summary>Whether the job has a folder with its own report.</summary>
    public bool HasResult { get; init; }
}

/// <summary>The statistical report of a study, and its supplement. A page and two Word files show them. The report
/// has one table for each job, in the order of the plan. All other tables are in the supplement.</summary>
public sealed class StudyPaper
{
    private readonly Numbering _main = new(""), _supplement = new("S");

    /// <param name="history">Null for a simulation.</param>
    public StudyPaper(StudyPlan plan, IReadOnlyList<ReportedJob> reportedJobs, StudyHistory? history)
    {
        Title = plan.Title.Length > 0 ? plan.Title : plan.Name;
        Purpose = plan.Purpose;
        About = new PageSection("About this report", DescribeReport(plan));
        var historyText = history is null ? null : new HistoryText(history, reportedJobs);
        History = historyText?.CreateHistorySection() ?? new PageSection(HistoryText.Heading,
            [
                "This is a simulation: all hospitals ran on one computer. It has no signed record, so no result counts "
                    + "as prespecified, amended or exploring.",
            ]);
        Evidence = historyText?.CreateEvidenceSection();
        OtherJobs = historyText?.TabulateOthers() is { } others ? _supplement.Number(others) : null;

        var completedJobs = new List<NumberedJob>();
        foreach (var reportedJob in reportedJobs)
        {
            var statusText = historyText?.DescribeStatus(reportedJob) ?? "";
            if (reportedJob.Result is null)
            {
                AddFailure(reportedJob, statusText);
                continue;
            }
            AddResult(
                reportedJob, reportedJob.Result, statusText, DescribeEvaluatedModel(completedJobs, reportedJob.Result));
            completedJobs.Add(new NumberedJob(_main.Tables, reportedJob));
        }
        Flow = PatientFlowTable.Write(completedJobs);
    }

    public string Title { get; }

    public string Purpose { get; }

    public PageSection History { get; }

    /// <summary>What holds for the whole study.</summary>
    public PageSection About { get; }

    /// <summary>Whom each job has analysed; null if no job has counted its patients.</summary>
    public TextTable? Flow { get; }

    public ImmutableArray<PaperSection> Results { get; private set; } = [];

    /// <summary>Begins the supplement. Null for a simulation.</summary>
    public PageSection? Evidence { get; }

    /// <summary>For the supplement. Null if the study has run no other job.</summary>
    public TextTable? OtherJobs { get; }

    public ImmutableArray<PaperSection> Supplement { get; private set; } = [];

    private static IEnumerable<string> DescribeReport(StudyPlan plan)
    {
        yield return $"This is a statistical report. Each table has its own methods. {MethodsText.NameSoftware()}";
        if (plan.Explore.Jobs > 0)
            yield return $"The study allows up to {ResultText.Plural(plan.Explore.Jobs, "exploring job")} without "
                + "differential privacy, which no data officer sees first. Such jobs can reveal single patients to the "
                + "researchers.";
    }

    private static string DescribeMethods(JobResult result, bool showsHospitals)
    {
        List<string> parts = ["Methods.", MethodsText.DescribeAnalysis(result), .. MethodsText.ListProtections(result)];
        if (showsHospitals)
            parts.Add("Readers see figures of single hospitals, or can compute them. The masks do not hide these.");
        return string.Join(' ', parts);
    }

    // Returns null unless the job evaluates the model of an earlier job in the report.
    private static string? DescribeEvaluatedModel(List<NumberedJob> earlierJobs, JobResult evaluation)
    {
        if (evaluation.TestedModel is not { } model
            || earlierJobs.Find(chapter => chapter.Result.ModelSha256 == model) is not { } source)
            return null;
        return $"This job tests the model of Table {source.Table}. "
            + ExternalValidationCheck.Judge(source.Result, evaluation);
    }

    private void AddFailure(ReportedJob reportedJob, string statusText)
    {
        var section = new PaperSection(reportedJob.Job, $"The job {reportedJob.Job}");
        Results = Results.Add(section with
        {
            StatusText = statusText,
            Cautions = [$"The planned job “{reportedJob.Job}” has no result. The supplement says why."],
        });
        Supplement = Supplement.Add(section with { Cautions = [$"{reportedJob.Fault}"] });
    }

    private void AddResult(ReportedJob reportedJob, JobResult result, string statusText, string? introduction)
    {
        var job = reportedJob.Job;
        var content = new MainContent(result);
        var main = _main.Number(content.Table);
        var figures = content.Figures.ToLookup(content.IsMain);
        var section = new PaperSection(job, content.Table.Title) { HasResult = true };
        string?[] paragraphs =
            [introduction, content.Summarise() is { } summary ? $"{summary} (Table {_main.Tables})." : null];
        Results = Results.Add(section with
        {
            StatusText = statusText,
            Paragraphs = [.. paragraphs.OfType<string>()],
            Cautions = [.. result.Warnings.Select(warning => $"Warning {warning}")],
            Methods = DescribeMethods(result, reportedJob.ShowsHospitals),
            Tables = [main],
            Figures = [.. figures[true].Select(_main.Number)],
        });
        var details = section with
        {
            Title = $"Details of Table {_main.Tables} (job {job})",
            Tables = [.. content.ListSupplementaryTables().Select(_supplement.Number)],
            Figures = [.. figures[false].Select(_supplement.Number)],
        };
        var isEmpty = details is { Tables: [], Figures: [] };
        Supplement =
            Supplement.Add(isEmpty ? details with { Paragraphs = ["The job has no further table."] } : details);
    }

    private sealed class Numbering(string prefix)
    {
        private int _figures;

        public int Tables { get; private set; }

        public TextTable Number(TextTable table) => table with { Title = $"Table {prefix}{++Tables}. {table.Title}" };

        public Figure Number(Figure figure) =>
            figure with { Caption = $"Figure {prefix}{++_figures}. {figure.Caption}" };
    }
}
