using FedActors.Tables.Inputs;

namespace FedActors.Tables.Patients;

/// <summary>The true outcomes of the patients of a table, one for each row. Immutable.</summary>
public sealed class Outcomes
{
    private readonly double[] _labels;
    private readonly double[] _times;
    private readonly double[] _entries;
    private readonly int[] _strata;
    private readonly int[] _riskOrder;

    private Outcomes(
        OutcomeKind kind, int classes, double unit, double[] labels, double[] times, int[] strata,
        double[]? entries = null)
    {
        _entries = entries ?? [];
        Kind = kind;
        Classes = classes;
        Unit = unit;
        _labels = labels;
        _times = times;
        _strata = strata;
        _riskOrder = SortByRisk(times, strata);
    }

    /// <param name="labels">0 or 1. The array is not copied.</param>
    /// <exception cref="ArgumentException">A label is neither 0 nor 1.</exception>
    public static Outcomes Binary(double[] labels) =>
        new(OutcomeKind.Binary, classes: 2, unit: 1, RequireBinary(labels, nameof(labels)), times: [], strata: []);

    /// <param name="labels">0 to <paramref name="classes"/> - 1. The array is not copied.</param>
    /// <param name="classes">At least 2.</param>
    /// <exception cref="ArgumentException">A label is not the number of a class,
    /// or there are fewer than 2 classes.</exception>
    public static Outcomes Class(double[] labels, int classes)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(classes, 2);
        return Array.TrueForAll(labels, label => label >= 0 && label < classes && label == Math.Floor(label))
            ? new Outcomes(OutcomeKind.Class, classes, unit: 1, labels, times: [], strata: [])
            : throw new ArgumentException("A label is not the number of a class.", nameof(labels));
    }

    /// <param name="labels">Row after row, 0 or 1 for each label. The array is not copied.</param>
    /// <param name="count">The number of labels in a row.</param>
    /// <exception cref="ArgumentException">A label is neither 0 nor 1.</exception>
    public static Outcomes SeveralLabels(double[] labels, int count) =>
        new(OutcomeKind.Labels, classes: count, unit: 1, RequireBinary(labels, nameof(labels)), times: [], strata: []);

    /// <summary>For rows without a target.</summary>
    public static Outcomes None(int rows) =>
        new(OutcomeKind.Nothing, classes: 1, unit: 1, new double[rows], times: [], strata: []);

    /// <param name="labels">All finite. The array is not copied.</param>
    /// <param name="unit">The size of a label of 1 in the original units. Errors are reported in these
    /// units.</param>
    /// <exception cref="ArgumentException">A label or the unit is not finite, or the unit is 0.</exception>
    public static Outcomes Real(double[] labels, double unit = 1)
    {
        if (!double.IsFinite(unit) || unit == 0)
            throw new ArgumentException("The unit must be finite and not 0.", nameof(unit));
        return Array.TrueForAll(labels, double.IsFinite)
            ? new Outcomes(OutcomeKind.Real, classes: 1, unit, labels, times: [], strata: [])
            : throw new ArgumentException("A label is not finite.", nameof(labels));
    }

    /// <param name="times">At least 0, finite. The array is not copied.</param>
    /// <param name="events">1 if the time ended with the event, 0 if the observation ended.
    /// The array is not copied.</param>
    /// <param name="strata">Patients are compared only within a stratum. Null puts all into one
    /// stratum. The array is not copied.</param>
    /// <param name="entries">See <see cref="Entries"/>. The array is not copied.</param>
    /// <exception cref="ArgumentException">Lengths differ, a time is below 0 or not after its entry,
    /// or an event is neither 0 nor 1.</exception>
    public static Outcomes Survival(double[] times, double[] events, int[]? strata = null, double[]? entries = null)
    {
        if (entries is not null && (entries.Length != times.Length || entries.Where((at, i) => !(at < times[i])).Any()))
            throw new ArgumentException("Each time needs an entry before it.", nameof(entries));
        if (times.Length != events.Length || (strata is not null && strata.Length != times.Length))
            throw new ArgumentException($"{times.Length} times do not fit {events.Length} events.", nameof(times));
        return Array.TrueForAll(times, time => time >= 0 && double.IsFinite(time))
            ? new Outcomes(
                OutcomeKind.Survival, classes: 1, unit: 1, RequireBinary(events, nameof(events)), times,
                strata ?? new int[times.Length], entries)
            : throw new ArgumentException("A time is not a finite number of 0 or more.", nameof(times));
    }

    public OutcomeKind Kind { get; }

    /// <summary>The number of classes or labels: 2 if binary, 1 if there are no classes.</summary>
    public int Classes { get; }

    /// <summary>For numbers: the size of a label of 1 in the original units. Otherwise 1.</summary>
    public double Unit { get; }

    public int Rows => Kind == OutcomeKind.Labels ? _labels.Length / Classes : _labels.Length;

    /// <summary>Whether a row belongs to class <paramref name="k"/>, or has that label.</summary>
    public bool HasLabel(int row, int k) =>
        Kind == OutcomeKind.Labels ? _labels[row * Classes + k] == 1 : _labels[row] == k;

    /// <summary>The labels: 0 or 1, the index of the class, a number, or 1 for an event. Several labels stand
    /// row after row.</summary>
    public ReadOnlySpan<double> Labels => _labels;

    /// <summary>Survival only; otherwise empty.</summary>
    public ReadOnlySpan<double> Times => _times;

    /// <summary>The time after which each row is at risk. Empty if all rows are at risk from the beginning.</summary>
    public ReadOnlySpan<double> Entries => _entries;

    /// <summary>Survival only; otherwise empty.</summary>
    public ReadOnlySpan<int> Strata => _strata;

    /// <summary>Survival only: the rows by stratum, and within a stratum the longest time first.</summary>
    public ReadOnlySpan<int> RiskOrder => _riskOrder;

    /// <summary>Null unless rows stay at risk after a competing event. <see cref="Select"/> and <see cref="Concat"/>
    /// drop it, because it describes all patients of a hospital.</summary>
    public CompetingEvents? Competing { get; private set; }

    /// <summary>The same outcomes, for a model of a cumulative incidence.</summary>
    /// <param name="hasCompetingEvent">For each row. Such a row has the label 0.</param>
    public Outcomes KeepAtRisk(bool[] hasCompetingEvent)
    {
        var copy = (Outcomes)MemberwiseClone();
        copy.Competing = CompetingEvents.Estimate(this, hasCompetingEvent);
        return copy;
    }

    /// <summary>These rows, in this order.</summary>
    public Outcomes Select(int[] rows)
    {
        var width = Kind == OutcomeKind.Labels ? Classes : 1;
        double[] labels = [.. rows.SelectMany(row => _labels[(row * width)..((row + 1) * width)])];
        return new Outcomes(Kind, Classes, Unit, labels, Pick(_times), Pick(_strata), Pick(_entries));

        T[] Pick<T>(T[] all) => all.Length == 0 ? [] : Array.ConvertAll(rows, row => all[row]);
    }

    /// <summary>The outcomes of all tables, one after the other. Strata of different tables stay different: the
    /// patients of two hospitals are not compared.</summary>
    /// <exception cref="ArgumentException">None, or outcomes of different kinds.</exception>
    public static Outcomes Concat(IReadOnlyList<Outcomes> all)
    {
        if (all.Count == 0
            || all.Any(outcomes =>
                (outcomes.Kind, outcomes.Classes, outcomes.Unit) != (all[0].Kind, all[0].Classes, all[0].Unit)))
            throw new ArgumentException("Outcomes must be non-empty and of the same kind.", nameof(all));
        var strata = new List<int>();
        foreach (var outcomes in all)
        {
            var stratumOffset = strata.Count == 0 ? 0 : strata.Max() + 1;
            var localStrata = outcomes._strata.Distinct().Order().ToList();
            strata.AddRange(outcomes._strata.Select(stratum => stratumOffset + localStrata.IndexOf(stratum)));
        }
        return new Outcomes(
            all[0].Kind, all[0].Classes, all[0].Unit, [.. all.SelectMany(outcomes => outcomes._labels)],
            [.. all.SelectMany(outcomes => outcomes._times)], [.. strata],
            [.. all.SelectMany(outcomes => outcomes._entries)]);
    }

    private static int[] SortByRisk(double[] times, int[] strata)
    {
        var latestFirst = CountingSort.DescendingOrderOf(times);
        return strata.AsSpan().ContainsAnyExcept(0) ? [.. latestFirst.OrderBy(row => strata[row])] : latestFirst;
    }

    private static double[] RequireBinary(double[] labels, string name) =>
        Array.TrueForAll(labels, label => label is 0 or 1)
        ? labels
        : throw new ArgumentException("A label is neither 0 nor 1.", name);
}
