//  The pairs of Harrell's C, for each row
//      A row with an event is compared with each row that is at risk then and has no event at that time. A sweep from
//      the last time to the first keeps the rows at risk and the past events in two Fenwick trees, by their hazard.
//      Strata are ignored.
//  Source:   Harrell et al., JAMA 1982;247:2543.
//            Therneau, Watson, "The concordance statistic and the Cox model", Mayo Clinic 2015.
//  Size:     O(n log n).

using FedActors.Statistics.Evaluation.Classification;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Evaluation.TimeToEvent;

/// <summary>Compares rows that lie in one place.</summary>
internal sealed class Concordance
{
    private readonly int[] _ranks;
    private readonly double[] _weights;
    private readonly RankCounts _atRisk;
    private readonly RankCounts _events;

    /// <param name="hazards">Those of the first rows. Further outcomes are ignored.</param>
    /// <param name="weights">A pair counts with the product of its two weights. Null if each counts once.</param>
    public Concordance(ReadOnlySpan<double> hazards, Outcomes truth, double[]? weights = null)
    {
        _weights = weights ?? [.. Enumerable.Repeat(1.0, hazards.Length)];
        _ranks = Ranks.ListIndices(hazards);
        _atRisk = new RankCounts(hazards.Length);
        _events = new RankCounts(hazards.Length);
        ConcordantPairs = new double[hazards.Length];
        Pairs = new double[hazards.Length];
        Sweep(truth);
    }

    /// <summary>For each row: its pairs in which the earlier event has the higher hazard. Ties count half.</summary>
    public double[] ConcordantPairs { get; }

    /// <summary>For each row: all its pairs.</summary>
    public double[] Pairs { get; }

    /// <summary>The row is at risk after this time.</summary>
    public static double GetEntry(Outcomes truth, int row) =>
        truth.Entries.IsEmpty ? double.NegativeInfinity : truth.Entries[row];

    /// <summary>The C-index with its interval.</summary>
    /// <param name="pairs">The ratio of <see cref="ConcordantPairs"/> to <see cref="Pairs"/>.</param>
    internal static EvaluatedMetrics ReadMetrics(double rows, RatioSums pairs, double patientsWithEvent)
    {
        // A pair counts for both rows, which doubles the error.
        var interval = Interval.ForConcordance(pairs.Value, 2 * pairs.StandardError, patientsWithEvent);
        return new EvaluatedMetrics { N = rows, CIndex = pairs.Value, CIndexInterval = interval };
    }

    private void Sweep(Outcomes truth)
    {
        Predicate<int> isEvent = row => truth.Labels[row] == 1;
        var rows = CountingSort.DescendingOrderOf(truth.Times[.._ranks.Length]);
        var entries = new Queue<int>(truth.Entries.IsEmpty
            ? Enumerable.Range(0, rows.Length)
            : CountingSort.DescendingOrderOf(truth.Entries[..rows.Length]));
        for (int first = 0, end; first < rows.Length; first = end)
        {
            var time = truth.Times[rows[first]];
            while (entries.TryPeek(out var late) && GetEntry(truth, late) >= time)
                ChangeRiskSet(entries.Dequeue(), -1);
            for (end = first; end < rows.Length && truth.Times[rows[end]] == time; end++)
            {
                if (truth.Labels[rows[end]] != 1)
                    ChangeRiskSet(rows[end], 1);
            }
            var events = Array.FindAll(rows[first..end], isEvent);
            foreach (var row in events)
                CompareEvent(row);
            foreach (var row in events)
                ChangeRiskSet(row, 1);
        }
        foreach (var row in entries)
            ChangeRiskSet(row, -1);
    }

    private void CompareEvent(int row)
    {
        ConcordantPairs[row] += _weights[row] * _atRisk.CountBelow(_ranks[row]);
        Pairs[row] += _weights[row] * _atRisk.Total;
        _events.Add(_ranks[row], _weights[row]);
    }

    // A row meets the events that are counted when it leaves the set, except those counted when it joined.
    private void ChangeRiskSet(int row, int sign)
    {
        var change = sign * _weights[row];
        _atRisk.Add(_ranks[row], change);
        ConcordantPairs[row] -= change * (_events.Total - _events.CountBelow(_ranks[row]));
        Pairs[row] -= change * _events.Total;
    }

    private sealed class RankCounts(int ranks)
    {
        private readonly double[] _tree = new double[ranks + 1];

        public double Total => CountFirst(_tree.Length - 1);

        public void Add(int rank, double change)
        {
            for (var node = rank + 1; node < _tree.Length; node += node & -node)
                _tree[node] += change;
        }

        // Ties count half.
        public double CountBelow(int rank) => (CountFirst(rank) + CountFirst(rank + 1)) / 2.0;

        private double CountFirst(int length)
        {
            var count = 0.0;
            for (var node = length; node > 0; node -= node & -node)
                count += _tree[node];
            return count;
        }
    }
}
