using System.Collections.Immutable;
using FedActors.Analyses.Faults;
using FedActors.Analyses.Fits;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Questions;
using FedActors.Analyses.Tables;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;

namespace FedActors.Analyses.Describe;

/// <summary>
/// <c>by = hospital</c>: adds each hospital's own figures to the table of all patients. The figures of a column are all
/// or none, because the total minus the others would reveal a hospital that withholds. So the first sum counts such
/// hospitals for each column. The second holds only the columns that nobody withholds.
/// </summary>
internal sealed class DescribeHospitals(JobInputs inputs, Selection selection) : IAnalysis
{
    private readonly SmallCounts _small = new(inputs.Job.MinimumCount);

    private readonly ImmutableArray<Expression> _columns =
        [.. inputs.Preparation.Inputs.Select(input => Expression.Read(inputs.Job.Columns.Find(input.Column)!))];

    public Disclosure Limits { get; } = new(MostRounds: 2)
    {
        Sums =
        [
            "whether this hospital must withhold its own figures of a column",
            "this hospital's own counts, means and standard deviations, which are published under its name",
        ],
        ShowsHospitals = true,
    };

    public VectorLengths Longest =>
        new(1 + _columns.Length) { PerHospital = WideNumbers.Measure(CountFigures([.. _columns])) };

    public Step? NextStep(State state)
    {
        if (state.Sums == 0)
            return new SumStep("withhold", inputs.Job, TableQuestion.AskForCounts(1 + _columns.Length, Withhold));
        if (state.Sums > 1 || ListShown(state) is not { } shown)
            return null;
        var question = new OwnFigures(state.Find<FixedHospitals>()!.ToIds(), CountFigures(shown),
            (patients, _) => new(Measure(patients, shown)));
        return new SumStep("by-hospital", inputs.Job, question);
    }

    public State Update(State state, OpenSum sum) => state.Sums == 0
        ? state.With(new Withheld(sum.Totals))
        : state.With(new Figures(WideNumbers.Read(sum.Totals.AsSpan()) ?? throw Minimiser.RefuseScale("large")));

    public JobResult Finish(State state, JobResult result)
    {
        var few = $"fewer than {_small.Minimum} patients";
        if (ReadHospitals(state) is not { } hospitals)
            return result.Warn(AnalysisFaults.EstimateMissing, "The result has no figures of single hospitals, because "
                + $"at least one hospital must withhold its own. Such a hospital uses or excludes {few}.");
        var names = state.Find<FixedHospitals>()!.Names.Select(name => $"hospital={name}");
        var rows = PatientsRow.Table.Read(result).Select(row => row with
        {
            Groups = [.. row.Groups, .. names.Zip(hospitals, (name, own) => new NamedValue(name, own.Read(row)))],
        });
        result = PatientsRow.Table.Replace(result, rows)
            .Explain("Each hospital published its own counts, means and standard deviations, and no quartiles.");
        var hidden = _columns.Except(ListShown(state)!).Select(column => $"'{column.Column!.Name}'").ToList();
        return hidden.Count == 0 ? result : result.Warn(AnalysisFaults.EstimateMissing,
            $"No hospital shows its own figures of {HospitalChecks.Some(hidden)}. At one hospital at least, {few} "
            + "have one of the values, or lack a value.");
    }

    // The patients without a value. Then the patients of each level, or else patients, mean and deviation.
    private static int CountFigures(Expression column) =>
        1 + (column.Kind == ValueKind.Number ? 3 : CountLevels(column));

    private static int CountFigures(List<Expression> shown) => 1 + shown.Sum(CountFigures);

    private static int CountLevels(Expression column) => Math.Max(2, column.Levels.Length);

    // The known values of each patient.
    private static List<double[]> ListValues(Records records, Expression column) =>
    [
        .. column.Evaluate(records).Zip(records.Patients).GroupBy(row => row.Second, row => row.First)
            .Select(values => values.Where(double.IsFinite).ToArray()),
    ];

    private static double[] Measure(Records records, Expression column)
    {
        var known = ListValues(records, column).FindAll(values => values.Length > 0);
        var missing = records.Count - known.Count;
        if (column.Kind != ValueKind.Number)
            return [missing,
                .. Enumerable.Range(0, CountLevels(column)).Select(k => known.Count(own => own.Contains(k)))];
        var means = known.ConvertAll(values => values.Average());
        var mean = means.DefaultIfEmpty().Average();
        var squares = means.Sum(value => (value - mean) * (value - mean));
        return [missing, means.Count, mean, Math.Sqrt(squares / Math.Max(1, means.Count - 1))];
    }

    // Null if a hospital withholds even its number of patients.
    private List<Expression>? ListShown(State state)
    {
        var withheld = state.Find<Withheld>()!.Hospitals;
        return withheld[0] > 0 ? null : [.. _columns.Where((_, k) => withheld[1 + k] == 0)];
    }

    private bool HasFewPatients(JobPatients patients) =>
        _small.IsSmall(selection.Apply(patients).Count) || _small.IsSmall(patients.Excluded);

    // If nearly all patients share a value, mean and deviation tell the values of the others.
    private bool HasSmallGroup(Records records, Expression column)
    {
        var figures = Measure(records, column);
        if (column.Kind != ValueKind.Number)
            return figures.Any(_small.IsSmall);
        var usual = ListValues(records, column).Where(values => values.Length > 0).CountBy(values => values.Average())
            .Select(value => value.Value).DefaultIfEmpty().Max();
        return _small.IsSmall(figures[0]) || _small.IsSmall(figures[1]) || _small.IsSmall(figures[1] - usual);
    }

    private double[] Withhold(JobPatients patients)
    {
        var records = selection.Apply(patients);
        var refusals = _columns.Select(column => HasSmallGroup(records, column)).Prepend(HasFewPatients(patients));
        return [.. refusals.Select(refuses => refuses ? 1.0 : 0)];
    }

    // A hospital still withholds if the first sum was forged.
    private double[]? Measure(JobPatients patients, List<Expression> shown)
    {
        var records = selection.Apply(patients);
        if (HasFewPatients(patients) || shown.Exists(column => HasSmallGroup(records, column)))
            return null;
        return [records.Count, .. shown.SelectMany(column => Measure(records, column))];
    }

    private List<OwnColumn>? ReadHospitals(State state) => ListShown(state) is { } shown
        ? [.. state.Find<Figures>()!.Numbers.Chunk(CountFigures(shown)).Select(own => new OwnColumn(shown, own))]
        : null;

    /// <summary>One hospital's column in the table.</summary>
    private sealed class OwnColumn(List<Expression> shown, double[] numbers)
    {
        /// <param name="row">Column, value and statistic.</param>
        /// <returns>NaN for a figure that hospitals do not publish.</returns>
        public double Read(PatientsRow row)
        {
            if (row.Column.Length == 0)
                return numbers[0];
            var place = shown.FindIndex(column => column.Column!.Name == row.Column);
            if (place < 0)
                return double.NaN;
            var column = shown[place];
            var figures = numbers[CountFigures(shown[..place])..];
            var known = numbers[0] - figures[0];
            var level = column.Kind == ValueKind.Category ? column.Levels.IndexOf(row.Value) : 1;
            return (row.Statistic, column.Kind) switch
            {
                ("missing", _) => figures[0],
                ("mean", ValueKind.Number) when known > 0 => figures[2],
                ("deviation", ValueKind.Number) when known > 1 => figures[3],
                // The table of all patients shows a number with the values 0 and 1 as yes and no.
                ("share", ValueKind.Number) when known > 0 => figures[2],
                ("patients", ValueKind.Number) => Math.Round(figures[2] * known),
                ("patients", _) when level >= 0 => figures[1 + level],
                ("share", not ValueKind.Number) when level >= 0 => figures[1 + level] / known,
                _ => double.NaN,
            };
        }
    }

    /// <param name="Hospitals">How many withhold their number of patients, and then each column.</param>
    [StatePart("withheld-columns")]
    private sealed record Withheld(ImmutableArray<double> Hospitals);

    [StatePart("hospital-figures")]
    private sealed record Figures(double[] Numbers);
}
