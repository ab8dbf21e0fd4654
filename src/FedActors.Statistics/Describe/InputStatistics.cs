using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Faults;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

//  What the statistics before round 1 decide
//      number:    centre = mean, scale = standard deviation over all hospitals. Columns of 0 and 1 stay as they are. A
//                 column with one value is left out, or is an error if the job lists it.
//      category:  the values that ShortFormRule has left. The model compares each with the first.
//      missing:   the mean stands for the value. An input marks the missing value if enough patients have one.

namespace FedActors.Statistics.Describe;

/// <summary>Asks for the statistics that a job's inputs need, and completes the job with them.</summary>
public static class InputStatistics
{
    /// <inheritdoc cref="Disclosure.Sums"/>
    public const string Sums = "sums and sums of squares of each column";

    // Numbers that differ by less than this share of their size are the same number with rounding errors.
    private const double Rounding = 1e-13;

    private const string OneRowAdvice = "If the values of a patient are in several rows, let the query make one row of "
        + "them: SELECT id AS patient, max(age) AS age, max(died) AS died FROM ... GROUP BY id.";

    /// <summary>The questions that describe the columns of this job.</summary>
    /// <param name="job">Leaves something open.</param>
    public static Questionnaire Before(JobInputs job)
    {
        var form = WithoutIgnored(job.Form);
        var missing =
            form.Inputs.Select(input => new PatientsQuestion(form with { Inputs = [] }) { MissingIn = input });
        return new Questionnaire([new PatientsQuestion(form), .. ColumnsOf(form), .. missing]);
    }

    /// <summary>The summaries of all columns, by name.</summary>
    /// <param name="form">The one that <see cref="Before"/> asked about.</param>
    private static Dictionary<string, ColumnSummary> SummariesOf(ShortForm form, ReadOnlySpan<double> sums)
    {
        var at = new PatientsQuestion(form).Length;
        var summaries = new Dictionary<string, ColumnSummary>();
        foreach (var question in ColumnsOf(form))
        {
            summaries[question.Input.Column] = question.Read(sums.Slice(at, question.Length));
            at += question.Length;
        }
        return summaries;
    }

    /// <summary>The inputs and the target with everything decided.</summary>
    /// <param name="sums">The result of <see cref="Before"/>.</param>
    /// <exception cref="FaultException">FA-2005, FA-2012: the target or the inputs cannot be used.</exception>
    public static PreparedInputs Complete(JobInputs job, ReadOnlySpan<double> sums)
    {
        var notes = new List<string>();
        var form = WithoutIgnored(job.Form);
        var (_, patients, rows) = PatientsQuestion.Read(sums);
        var summaries = SummariesOf(form, sums);
        var target = TargetOf(form.Target, summaries);
        if (target.Kind == OutcomeKind.Binary)
            target = target with { Share = Metric.ChooseThreshold(summaries[target.Column].Mean) };
        var length = new PatientsQuestion(form).Length;
        var counts = sums[(length + ColumnsOf(form).Sum(question => question.Length))..].ToArray()
            .Chunk(length).Select(answer => PatientsQuestion.Read(answer)).ToList();
        var repeated = counts.ConvertAll(missing => missing.Rows - missing.Patients);
        var inputs = form.Inputs.Select((input, k) => InputOf(
                input, summaries[input.Column], rows, repeated.ElementAtOrDefault(k), job.Job.MinimumCount, notes))
            .OfType<InputPlan>().Concat(job.Form.Inputs.Where(input => input.IsIgnored)).ToImmutableArray();
        if (inputs.IsEmpty
            && form.Inputs.Count(input => summaries[input.Column].Known == 0) > form.Inputs.Length / 2)
            throw new FaultException(new Fault(
                DescribeFaults.ConstantColumn, "Most columns have no value in the rows that have a target.",
                "job.inputs",
                OneRowAdvice));
        if (inputs.IsEmpty)
            throw new FaultException(new Fault(DescribeFaults.ConstantColumn, "No column can be an input of the model.",
                "job.inputs", "Check the query. It needs columns with different values beside the target."));
        // Shares change the steps of training. A job that scales all its numbers itself keeps the steps that it chose.
        var numbers = form.Inputs.RemoveAll(input => input.Kind == ColumnKind.Category);
        if (!numbers.IsEmpty && numbers.All(input => input.IsDecided))
            inputs = [.. inputs.Select(input => input with { Shares = [] })];
        return new PreparedInputs(new ShortForm(inputs, target), patients, rows, [.. notes]);
    }

    private static ShortForm WithoutIgnored(ShortForm form) =>
        form with { Inputs = form.Inputs.RemoveAll(input => input.IsIgnored) };

    private static bool IsConstant(ColumnSummary numbers) => numbers.Deviation <= Rounding * Math.Abs(numbers.Mean);

    // The target is summarised like an input.
    private static IEnumerable<ColumnQuestion> ColumnsOf(ShortForm form)
    {
        var target = form.Target;
        if (target.Time.Length > 0)
        {
            yield return new ColumnQuestion(new InputPlan(target.Time) { Kind = ColumnKind.Number });
            yield return new ColumnQuestion(new InputPlan(target.Event) { Kind = ColumnKind.Number });
        }
        if (target.Column.Length > 0)
            yield return new ColumnQuestion(target.AsInput());
        foreach (var input in form.Inputs)
            yield return new ColumnQuestion(input);
    }

    // repeated: the records without the input that repeat a patient.
    private static InputPlan? InputOf(
        InputPlan input, ColumnSummary summary, long rows, long repeated, int minimumCount, List<string> notes)
    {
        var missing = rows - summary.Known - repeated;
        if (ExplainUseless(input, summary, missing) is var (why, advice))
        {
            // Without the column, the patients whom missing = drop has left out would silently return.
            if (!input.IsOptional || input.Missing == MissingRule.Drop)
                throw new FaultException(new Fault(AnalysisFaults.InputUnusable,
                    $"The job lists '{input.Column}', but this column {why}.", "job.inputs",
                    $"Remove it from the inputs, or correct the query.{advice}"));
            notes.Add($"'{input.Column}' {why}. It is not an input.{advice}");
            return null;
        }
        input = input with
        {
            MarksMissing = ShortFormRule.MarksMissing(input, missing, minimumCount),
            IsOptional = false,
        };
        if (input.Kind == ColumnKind.Category)
            return input with { NeedsCounts = false, Shares = ListShares(summary) };
        var (centre, scale) = summary.IsBinary ? (0, 1) : (summary.Mean, summary.Deviation);
        return input with
        {
            Kind = ColumnKind.Number,
            Centre = input.Centre ?? centre,
            Scale = input.Scale ?? scale,
            Fill = summary.Mean,
            Shares = summary.IsBinary && input.Centre is null && input.Scale is null ? [RoundShare(summary.Mean)] : [],
        };
    }

    private static (string Why, string Advice)? ExplainUseless(InputPlan input, ColumnSummary summary, long missing)
    {
        if (summary.Known == 0)
            return ("has no value in the rows that have a target", $" {OneRowAdvice}");
        var isCategory = input.Kind == ColumnKind.Category;
        var isConstant = isCategory
            ? summary.Words.Count(one => one.Patients > 0) == 1
            : IsConstant(summary);
        if (isConstant && missing >= ShortFormRule.EnoughMissing)
            return ("has one value for some patients, and is empty for the others",
                $" {ColumnChecks.TickAdvice(input.Column)}");
        if (isConstant && input.Missing == MissingRule.Drop)
            return ("has the same value for all patients who have one", " To select patients, write job.where.");
        if (isConstant)
            return ("has the same value for all patients", "");
        return null;
    }

    private static ImmutableArray<double> ListShares(ColumnSummary summary)
    {
        double all = Math.Max(1, summary.Words.Sum(one => one.Patients));
        return [.. summary.Words.Skip(1).Select(one => RoundShare(one.Patients / all))];
    }

    private static double RoundShare(double share) => Math.Round(share, 2);

    private static Fault EventFault(string column) => new(AnalysisFaults.OneClassOnly,
        $"'{column}' does not tell who had the event: it is never true, or has other values than true and false.",
        "job.target.event",
        "Write a condition in the query, for example: "
        + Sql.Replacing(column, $"{Sql.Name(column)} = {(ColumnChecks.DeniesEvent(column) ? 0 : 2)}")
        + ". Make codes for an unknown outcome NULL.");

    private static TargetPlan TargetOf(TargetPlan target, Dictionary<string, ColumnSummary> summaries)
    {
        if (target.Kind == OutcomeKind.Survival && summaries[target.Time].Known == 0)
            throw new FaultException(new Fault(AnalysisFaults.NotANumber,
                $"No patient has both a number of at least 0 in '{target.Time}' and a value in '{target.Event}'.",
                "job.target", "Let the query return the time as a plain number, without a unit such as days. "
                + "'fedactors data describe' shows the values."));
        if (target.Kind == OutcomeKind.Survival)
            return summaries[target.Event] is { IsBinary: true, Mean: > 0 } ? target
                : throw new FaultException(EventFault(target.Event));
        var summary = summaries[target.Column];
        var kind = target.Kind ?? (summary.IsBinary ? OutcomeKind.Binary : OutcomeKind.Real);
        if (kind == OutcomeKind.Class ? summary.Words.Count(one => one.Patients > 0) < 2 : summary.Deviation == 0)
            throw new FaultException(new Fault(AnalysisFaults.OneClassOnly,
                $"The target '{target.Column}' has the same value for all patients.", "job.target",
                "Check the condition in the query that makes the target."));
        if (kind == OutcomeKind.Binary && !summary.IsBinary)
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"The target '{target.Column}' has other values than true and false, or 1 and 0.", "job.target",
                "Write a condition in the query, and declare the column as a boolean."));
        if (kind != OutcomeKind.Real)
            return target with { Kind = kind };
        return target with
        {
            Kind = kind,
            Centre = target.Centre ?? summary.Mean,
            Scale = target.Scale ?? summary.Deviation,
        };
    }
}

/// <summary>What the statistics before a training have decided.</summary>
/// <param name="Patients">Those who train.</param>
/// <param name="Rows">The rows of these patients.</param>
/// <param name="Notes">One sentence for each column that is left out.</param>
[StatePart("prepared-inputs")]
public sealed record PreparedInputs(ShortForm Form, long Patients, long Rows, ImmutableArray<string> Notes);
