//  Compares how each column goes with the outcome, at one hospital and at the others. See Checks.md.
//      relation:       the others' correlation of one column is reversed here, or has gone.
//      contradiction:  the others' correlations together are a simple model. Here its score goes against the outcome.

using FedActors.Core.Results;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Tables.Checks;

/// <summary>The correlations of a job's columns with its outcome.</summary>
internal sealed class OutcomeRelations
{
    /// <summary>An outcome with more classes would make the sum long.</summary>
    public const int MaxClasses = 8;

    // A correlation counts in the others' model from this many standard errors on.
    private const double MinErrors = 2;

    private readonly List<Feature> _features;
    private readonly List<Func<PatientSample, double[]>> _outcomes = [];

    public OutcomeRelations(Selection selection, IEnumerable<CheckedColumn> columns, CohortCounts totals, int minimum)
    {
        string[] ofOutcome = [.. selection.Outcome?.Columns ?? [], .. selection.Time?.Columns ?? []];
        _features = [.. columns.ExceptBy(ofOutcome, column => column.Name, StringComparer.OrdinalIgnoreCase)
            .SelectMany(column => column.Features.Select(value => new Feature(column.Name, value)))];
        if (selection.Outcome is not { } outcome)
            return;
        var hasSmallGroup = HasSmallGroup(outcome, totals, minimum);
        LacksOutcome = hasSmallGroup || outcome.Levels.Length > MaxClasses;
        if (hasSmallGroup)
            return;
        foreach (var value in Split(outcome))
            _outcomes.Add(sample => sample.Read(value));
        if (selection is { Time: { } time, Event: { } happened })
            _outcomes.Add(sample => SubtractExpected(sample.Read(happened), sample.Read(time)));
    }

    /// <summary>Whether the job has an outcome that no sum can use.</summary>
    public bool LacksOutcome { get; }

    /// <summary>The length of <see cref="Sum"/>.</summary>
    public int Length => Correlation.Length * _outcomes.Count * _features.Count;

    /// <summary>The most numbers that stand for the outcome.</summary>
    public static int CountMaxOutcomes(Selection selection)
    {
        if (selection.Outcome is not { } outcome)
            return 0;
        return Split(outcome).Count() + (selection.Time is null ? 0 : 1);
    }

    /// <summary>One hospital's part of the sum.</summary>
    public double[] Sum(PatientSample sample) =>
        [.. _outcomes.SelectMany(read => Correlate(sample, read(sample)))
            .SelectMany(correlation => correlation.ToNumbers())];

    /// <summary>The columns whose relation to the outcome differs here.</summary>
    /// <param name="own">This hospital's <see cref="Sum"/>.</param>
    /// <param name="others">The total of <see cref="Sum"/>, without this hospital's part.</param>
    public IEnumerable<(string Column, DataFinding Finding)> CompareColumns(
        double[] own, double[] others, SignificanceLevel chance) =>
        from outcome in Read(own).Zip(Read(others))
        from item in _features.Zip(outcome.First, outcome.Second)
        where item.Second.Contradicts(item.Third, chance)
        select (item.First.Column, new DataFinding(DataDiscrepancy.Relation,
            $"Its correlation with the outcome is {item.Second} here, compared with {item.Third} at the other "
                + "hospitals."));

    /// <summary>Tests the others' model on this hospital's patients; null if they agree with it.</summary>
    /// <inheritdoc cref="CompareColumns" path="/param[@name='others']"/>
    /// <param name="faulty">Columns with another finding. They would make a sound outcome look wrong.</param>
    public DataFinding? CompareOutcome(LocalData data, double[] others, IReadOnlySet<string> faulty)
    {
        foreach (var (read, correlations) in _outcomes.Zip(Read(others)))
        {
            var model = _features.Zip(correlations).Where(term => !faulty.Contains(term.First.Column)).ToList();
            if (!model.Exists(term => term.Second.IsSignificant(data.Significance)))
                continue;
            var scores = Score(data.Sample, model);
            if (Correlation.FindContradiction(
                scores, read(data.Sample), data.Sample.Records.Count, data.Significance) is { } finding)
                return finding;
        }
        return null;
    }

    // A description continues with a rare outcome. No sum may then tell who has it.
    private static bool HasSmallGroup(Expression outcome, CohortCounts totals, int minimum) =>
        outcome.Column is { } declared && totals.ListWatched().Where(column => column.Name == declared.Name)
            .SelectMany(column => column.Used.Levels).Any(count => new SmallCounts(minimum).IsSmall(count));

    private static IEnumerable<Expression> Split(Expression outcome) => outcome.Levels.Length switch
    {
        <= 2 => [outcome],
        <= MaxClasses => outcome.Levels.Select((_, level) => outcome.ToCondition(value => value == level)),
        _ => [],
    };

    // If nearly all patients have the event, only its time tells. These are the martingale residuals of one hazard.
    private static double[] SubtractExpected(double[] events, double[] times)
    {
        var hazard = events.Sum() / times.Sum();
        return [.. events.Zip(times, (happened, time) => happened - hazard * time)];
    }

    private static double[] Score(PatientSample sample, List<(Feature Feature, Correlation Weight)> model)
    {
        var scores = new double[sample.Records.Rows.Length];
        var terms = model.Where(term => Math.Abs(term.Weight.Value) > MinErrors * term.Weight.Error);
        foreach (var (feature, weight) in terms)
        {
            foreach (var (row, value) in (Correlation.Standardise(sample.Read(feature.Value)) ?? []).Index())
                scores[row] += weight.Value * value;
        }
        return scores;
    }

    private IEnumerable<Correlation> Correlate(PatientSample sample, double[] outcome) =>
        _features.Select(feature => Correlation.Measure(sample.Read(feature.Value), outcome, sample.Records.Count));

    // For each outcome, the correlation of each feature.
    private IEnumerable<Correlation[]> Read(double[] numbers) =>
        numbers.Chunk(Correlation.Length).Select(sums => new Correlation(sums[0], sums[1]))
            .Chunk(Math.Max(1, _features.Count));

    private sealed record Feature(string Column, Expression Value);
}
