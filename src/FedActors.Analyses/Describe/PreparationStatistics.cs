//  What the statistics before round 1 decide
//      number:    centre = mean, scale = standard deviation over all hospitals. Columns of 0 and 1 stay as they are. A
//                 column with one value is left out.
//      category:  the values that enough patients have. The model compares each with the first in alphabetical order.
//      missing:   the mean stands for the value. An input marks the gap if enough patients have one.

using System.Collections.Immutable;
using FedActors.Analyses.Tables;
using FedActors.Core.Evaluation;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;

namespace FedActors.Analyses.Describe;

/// <summary>Asks for the statistics that a job's inputs need, and completes the job with them.</summary>
public static class PreparationStatistics
{
    /// <summary>A category's value becomes an input only if at least this many patients have it. The same limit applies
    /// to the input that marks missing values.</summary>
    public const int EnoughPatients = 10;

    // Numbers that differ by less than this share of their size are the same number with rounding errors.
    private const double Rounding = 1e-13;

    // With fewer records, chance can make any hospital differ.
    private const int EnoughToDiffer = 20;

    // A hospital with another unit lies this many standard deviations from the mean of the others.
    private const double Far = 10;

    private const double Factor = 5;

    // Among fewer patients, an outcome is often absent by chance.
    private const int EnoughForOutcome = 100;

    private const string OneRowAdvice = "If the values of a patient are in several rows, let the query make one row of "
        + "them: SELECT id AS patient, max(age) AS age, max(died) AS died FROM ... GROUP BY id.";

    /// <summary>The questions that describe the columns of this job.</summary>
    /// <param name="job">Leaves something open.</param>
    /// <param name="countsLeftOut">Whether to count all patients too, and those of them that the job can use.</param>
    public static Questionnaire Before(JobPlan job, bool countsLeftOut = false)
    {
        var preparation = Preparation.Of(job.Model);
        var patients = new PatientsQuestion(preparation, AlsoTests: job.Model.Kind == ModelKind.None);
        Question[] everybody = countsLeftOut ? [PatientsQuestion.Everybody, patients] : [];
        var gaps = patients.AlsoTests ? [] : preparation.Inputs
            .Select(input => new PatientsQuestion(PatientsQuestion.Everybody.Who) { GapsIn = input });
        return new Questionnaire([patients, .. ColumnsOf(preparation), .. gaps, .. everybody]);
    }

    /// <summary>The summaries of all columns, by name.</summary>
    /// <param name="preparation">The one that <see cref="Before"/> asked about.</param>
    internal static Dictionary<string, ColumnSummary> SummariesOf(Preparation preparation, ReadOnlySpan<double> sums)
    {
        var at = new PatientsQuestion(preparation).Length;
        var summaries = new Dictionary<string, ColumnSummary>();
        foreach (var question in ColumnsOf(preparation))
        {
            summaries[question.Input.Column] = question.Read(sums.Slice(at, question.Length));
            at += question.Length;
        }
        return summaries;
    }

    /// <summary>The job with everything decided.</summary>
    /// <param name="sums">The result of <see cref="Before"/>.</param>
    /// <param name="notes">Receives one sentence for each column that is left out, and one for patients.</param>
    /// <exception cref="FaultException">FA-2005, FA-2012: the target or the inputs cannot be used.</exception>
    public static JobPlan Complete(JobPlan job, ReadOnlySpan<double> sums, ICollection<string>? notes = null)
    {
        var preparation = Preparation.Of(job.Model);
        var (_, patients, rows) = PatientsQuestion.Read(sums);
        var summaries = SummariesOf(preparation, sums);
        var target = TargetOf(preparation.Target, summaries);
        if (target.Kind == OutcomeKind.Binary && job.Privacy.Mode == PrivacyMode.Off)
            target = target with { Share = BinaryEvaluation.ThresholdFor(summaries[target.Column].Mean) };
        var length = PatientsQuestion.Everybody.Length;
        var counts = sums[(length + ColumnsOf(preparation).Sum(question => question.Length))..].ToArray()
            .Chunk(length).Select(answer => PatientsQuestion.Read(answer)).ToList();
        // At a hub, two more counts follow the gaps: all patients, and those that the job can use.
        if (counts.Skip(preparation.Inputs.Length).ToList() is [var all, var usable] && all.Patients > usable.Patients)
            notes?.Add("Some patients are left out, because "
                + $"they have no usable value in '{string.Join("' or '", preparation.Needed)}'.");
        var repeated = counts.ConvertAll(gaps => gaps.Rows - gaps.Patients);
        var inputs = preparation.Inputs.Select((input, k) => InputOf(input, summaries[input.Column],
                rows - summaries[input.Column].Known - repeated.ElementAtOrDefault(k), notes))
            .OfType<InputPlan>().ToImmutableArray();
        if (inputs.IsEmpty
            && preparation.Inputs.Count(input => summaries[input.Column].Known == 0) > preparation.Inputs.Length / 2)
            throw new FaultException(new Fault(
                FaultNumber.ConstantColumn, "Most columns have no value in the rows that have a target.", "job.inputs",
                OneRowAdvice));
        if (inputs.IsEmpty)
            throw new FaultException(new Fault(FaultNumber.ConstantColumn, "No column can be an input of the model.",
                "job.inputs", "Check the query. It needs columns with different values beside the target."));
        foreach (var (column, values) in inputs.Select(input => (input.Column, input.Values))
            .Append((target.Column, target.Classes)))
        {
            if (ColumnChecks.SpellingAdvice(column, values) is { } advice)
                notes?.Add($"'{column}': {advice}");
        }
        if (preparation.Target.Classes.IsEmpty && target.Classes.FirstOrDefault(ColumnChecks.MeansUnknown) is { } word)
            notes?.Add($"'{word}' is a class of the target '{target.Column}'. To leave these patients out, write: "
                + $"{Sql.Replacing(target.Column, $"nullif({Sql.Name(target.Column)}, {Sql.Text(word)})")}.");
        var counted = job.Privacy.Mode == PrivacyMode.Off ? rows : patients;
        job = job with
        {
            Patients = job.Patients > 0 ? job.Patients : counted,
            DistinctPatients = patients < counted ? patients : 0,
        };
        return job.With(new Preparation(inputs, target));
    }

    /// <summary>What a hospital should check before a job begins: columns that differ from those of the other
    /// hospitals.</summary>
    /// <param name="records">The hospital's training records.</param>
    /// <param name="all">The number of training records at all hospitals; 0 if it is not known.</param>
    public static IEnumerable<string> Differences(Preparation preparation, Records records, long all)
    {
        foreach (var note in ColumnChecks.WordsAmongNumbers(preparation, records))
            yield return note;
        foreach (var input in preparation.Inputs.Where(input => records.Rows.Length >= EnoughToDiffer
            && Array.TrueForAll(records.Rows, records.Table.Find(input.Column)!.IsMissing)))
            yield return $"'{input.Column}' has no value for any patient of this hospital.";
        var outcome = preparation.Target.Kind is OutcomeKind.Binary or OutcomeKind.Survival
            ? records.Table.Find(preparation.Target.Name)
            : null;
        if (outcome is not null && records.Rows.Length >= EnoughForOutcome
            && records.Rows.Select(outcome.Number).Where(double.IsFinite).Distinct().Take(2).Count() == 1)
            yield return $"The target '{outcome.Name}' has the same value for all training patients of this hospital.";
        // The target can have another unit too.
        var target = preparation.Target is { Kind: OutcomeKind.Real } real
            ? [new InputPlan(real.Column) { Kind = ColumnKind.Number, Centre = real.Centre, Scale = real.Scale }]
            : (InputPlan[])[];
        foreach (var (input, own) in preparation.Inputs.Where(input => input.Kind == ColumnKind.Number).Concat(target)
            .AsParallel().AsOrdered().Select(input => (input, new ColumnQuestion(input).SummaryOf(records))).ToList())
        {
            if (own.Known < EnoughToDiffer)
                continue;
            var (others, spread) = (input.Centre!.Value, Math.Abs(input.Scale!.Value));
            // The job's mean and deviation include this hospital. A large one would hide its own difference.
            if ((double)records.Rows.Length / all is > 0 and < 0.95 and var share)
            {
                // Squares of large means would lose their digits. So compute with distances from the job's mean.
                var (ownShift, shift) = (own.Mean - others, (others - own.Mean) * share / (1 - share));
                var squares = spread * spread - share * (own.Deviation * own.Deviation + ownShift * ownShift);
                spread = Math.Sqrt(Math.Max(squares / (1 - share) - shift * shift, 1e-6 * spread * spread));
                others += shift;
            }
            // Columns of 0 and 1 are not scaled.
            var isScaled = input is not { Centre: 0, Scale: 1 };
            if (own.Deviation <= Rounding * Math.Abs(own.Mean))
                yield return $"'{input.Column}' has the same value for all patients of this hospital.";
            else if (isScaled && (Math.Abs(own.Mean - others) > Far * spread || own.Deviation > Far * spread
                || IsOtherUnit(own.Mean / others, own.Deviation / spread)
                || Math.Abs(own.Mean - others) > 2 * spread
                    && IsSimilarUnit(own.Mean / others, own.Deviation / spread)))
                yield return $"The values of '{input.Column}' lie far from those of the other hospitals. "
                    + "Check their unit, and look for single values that are far too large.";
        }
    }

    // Another unit changes the mean and the deviation by the same factor. Other patients seldom do. The deviation
    // of the others is only an estimate if this hospital has the larger numbers.
    private static bool IsOtherUnit(double mean, double deviation) =>
        mean > Factor && deviation > Factor / 2 && deviation < 2 * mean
        || mean is > 0 and < 1 / Factor && deviation < 1 / Factor && mean / deviation is > 0.5 and < 2;

    // For example mmol/l instead of g/dl. Both factors must then agree closely.
    private static bool IsSimilarUnit(double mean, double deviation) =>
        mean is > 0 and < 0.7 or > 1.4 && deviation / mean is > 0.75 and < 1.33;

    /// <summary>Inputs that seem to repeat the target or to number the patients, one sentence each.</summary>
    /// <param name="records">The hospital's training records.</param>
    public static IEnumerable<string> Suspicions(Preparation preparation, Records records)
    {
        var (rows, firstRows) = (records.InTableOrder.Rows, records.FirstRows);
        return from input in preparation.Inputs
               let column = records.Table.Find(input.Column)!
               let why = ColumnChecks.Suspicion(column, preparation.Target, records.Table, rows, firstRows)
                   ?? ColumnChecks.NearCopy(column, preparation.Target, records.Table, rows)
               where why is not null
               select $"'{input.Column}' {why}. Ask the researchers whether the job needs it.";
    }

    // The target is summarised like an input.
    internal static IEnumerable<ColumnQuestion> ColumnsOf(Preparation preparation)
    {
        var target = preparation.Target;
        if (target.Time.Length > 0)
        {
            yield return new ColumnQuestion(new InputPlan(target.Time) { Kind = ColumnKind.Number });
            yield return new ColumnQuestion(new InputPlan(target.Event) { Kind = ColumnKind.Number });
        }
        if (target.Column.Length > 0)
            yield return new ColumnQuestion(new InputPlan(target.Column)
            {
                Kind = target.Kind == OutcomeKind.Class ? ColumnKind.Category : ColumnKind.Auto,
            });
        foreach (var input in preparation.Inputs)
            yield return new ColumnQuestion(input);
    }

    // gaps: the patients who lack the input in at least one record.
    private static InputPlan? InputOf(InputPlan input, ColumnSummary summary, long gaps, ICollection<string>? notes)
    {
        if (summary.Known == 0 && input.Values.IsEmpty)
            return LeftOut("has no value in the rows that have a target", $" {OneRowAdvice}");
        var marksMissing = input.Missing == MissingRule.Mean && gaps >= EnoughPatients;
        if (input.Kind == ColumnKind.Category && !input.Values.IsEmpty)
            return input with { MarksMissing = marksMissing };
        if (input.Kind == ColumnKind.Number || input.Kind == ColumnKind.Auto && summary.Numbers >= summary.Texts)
        {
            if (summary.Deviation <= Rounding * Math.Abs(summary.Mean))
                return gaps >= EnoughPatients ? Ticks() : LeftOut("has the same value for all patients");
            var (centre, scale) = summary.IsBinary ? (0, 1) : (summary.Mean, summary.Deviation);
            return input with
            {
                Kind = ColumnKind.Number,
                Centre = input.Centre ?? centre,
                Scale = input.Scale ?? scale,
                Fill = summary.Mean,
                Shares = summary.IsBinary && input.Centre is null && input.Scale is null ? [Rough(summary.Mean)] : [],
                MarksMissing = marksMissing,
            };
        }
        var words = summary.Words.Where(one => one.Patients >= EnoughPatients).ToImmutableArray();
        var others = summary.PatientsOfWords - words.Sum(one => one.Patients);
        if (summary.HasTooManyWords)
            return LeftOut("has more different values than the secure sum can count",
                $" {ColumnSummary.TooManyAdvice(input.Column)}");
        if (words.IsEmpty)
            return LeftOut($"has no value that {WordSums.SmallestGroup} patients of one hospital and {EnoughPatients} "
                + "in all share, as in a column of names, or of numbers that are written as words",
                " 'fedactors data describe' shows how to convert numbers. "
                + $"Values of more than {WordSums.LongestValue} bytes do not count. To use such values, list them: "
                + ColumnSummary.ListAdvice(input.Column));
        if (words.Length == 1 && others < EnoughPatients)
            return gaps >= EnoughPatients ? Ticks() : LeftOut("has the same value for nearly all patients");
        if (others >= Math.Max(EnoughPatients, summary.PatientsOfWords / 20))
            notes?.Add($"In '{input.Column}', up to {100.0 * others / summary.PatientsOfWords:0} % of the patients "
                + "share one input for other values. These values are rare at each hospital, or longer than "
                + $"{WordSums.LongestValue} bytes. To keep them apart, list all values: "
                + ColumnSummary.ListAdvice(input.Column));
        words = [.. words.OrderBy(one => one.Word, StringComparer.Ordinal)];
        return input with
        {
            Kind = ColumnKind.Category,
            Values = [.. words.Select(one => one.Word)],
            Shares = [.. words.Skip(1).Select(one => Rough((double)one.Patients / summary.PatientsOfWords))],
            HasOthers = others >= EnoughPatients,
            MarksMissing = marksMissing,
        };

        static double Rough(double share) => Math.Round(share, 2);

        InputPlan? Ticks() =>
            LeftOut("has one value for some patients, and is empty for the others",
                $" {ColumnChecks.TickAdvice(input.Column)}");

        InputPlan? LeftOut(string why, string advice = "")
        {
            notes?.Add($"'{input.Column}' {why}. It is not an input.{advice}");
            return null;
        }
    }

    internal static Fault EventFault(string column) => new(FaultNumber.OneClassOnly,
        $"'{column}' does not tell who had the event: it is never true, or has other values than true and false.",
        "job.target.event",
        "Write a condition in the query, for example: "
        + Sql.Replacing(column, $"{Sql.Name(column)} = {(ColumnChecks.DeniesEvent(column) ? 0 : 2)}")
        + ". Make codes for an unknown outcome NULL.");

    private static TargetPlan TargetOf(TargetPlan target, Dictionary<string, ColumnSummary> summaries)
    {
        if (target.Kind == OutcomeKind.Survival && summaries[target.Time].Known == 0)
            throw new FaultException(new Fault(FaultNumber.NotANumber,
                $"No patient has both a number of at least 0 in '{target.Time}' and a value in '{target.Event}'.",
                "job.target", "Let the query return the time as a plain number, without a unit such as days. "
                + "'fedactors data describe' shows the values."));
        if (target.Kind == OutcomeKind.Survival)
            return summaries[target.Event] is { IsBinary: true, Mean: > 0 } ? target
                : throw new FaultException(EventFault(target.Event));
        var summary = summaries[target.Column];
        var isText = summary.Texts > summary.Numbers;
        var kind = target.Kind
            ?? (isText ? OutcomeKind.Class : summary.IsBinary ? OutcomeKind.Binary : OutcomeKind.Real);
        if (summary.HasTooManyWords && target.Classes.IsEmpty)
            throw new FaultException(new Fault(FaultNumber.ValueNotAllowed,
                $"The target '{target.Column}' has more different values than the secure sum can count.", "job.target",
                "Group the values in the query, or list them: target { column = ..., classes = [...] }."));
        if (kind != OutcomeKind.Class && (summary.Known == 0 || summary.Deviation == 0 && !isText))
            throw new FaultException(new Fault(FaultNumber.OneClassOnly,
                $"The target '{target.Column}' has the same value for all patients.", "job.target",
                "Check the condition in the query that makes the target."));
        if (kind == OutcomeKind.Binary && (isText || !summary.IsBinary))
            throw new FaultException(new Fault(FaultNumber.ValueNotAllowed,
                $"The target '{target.Column}' has other values than true and false, or 1 and 0"
                    + (summary.Words.Any(one => one.Word is not ("0" or "1"))
                        ? $": {string.Join(", ", summary.Words.Take(4).Select(one => one.Word))}."
                        : "."),
                "job.target",
                summary.Words.Select(one => one.Word).FirstOrDefault(ColumnChecks.IsMissingMark) is { } mark
                    ? $"If '{mark}' means a missing value, say so in the query: "
                        + $"read_csv('FILE', nullstr = ['', '{mark}'])."
                    : "Say in the query what is true and what is false. Other values then count as missing: "
                        + Sql.Replacing(target.Column,
                            $"CASE {Sql.Name(target.Column)} WHEN ... THEN true WHEN ... THEN false END") + "."));
        return kind switch
        {
            OutcomeKind.Class => target with
            {
                Kind = kind,
                Classes = !target.Classes.IsEmpty ? target.Classes
                    : [.. summary.Words.Select(one => one.Word).Order(StringComparer.Ordinal)],
            },
            OutcomeKind.Real => target with
            {
                Kind = kind,
                Centre = target.Centre ?? summary.Mean,
                Scale = target.Scale ?? summary.Deviation,
            },
            OutcomeKind.Binary or OutcomeKind.Survival or OutcomeKind.Nothing => target with { Kind = kind },
            _ => throw new InvalidOperationException($"Unknown kind of outcome: {kind}."),
        };
    }
}
