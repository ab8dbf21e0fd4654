//  Who is at risk at each event of one stratum
//      A row is at risk after its entry, and until its time. Of d events at one time, the k-th (from 0) counts the rows
//      of these events with the weight 1 - k/d. The two sums below multiply by this matrix of weights, from each side.
//      With Breslow's method, these rows have the weight 1.
//  Competing:  a row with a competing event stays at risk. Its weight is a factor of the row times one of the event,
//            so one running sum serves all such rows (Kawaguchi et al., J. Comput. Graph. Stat. 2021;30:685).
//  Source:   Efron, J. Am. Stat. Assoc. 1977;72:557; Therneau, Grambsch, "Modeling Survival Data", 2000, 3.3 and 3.7.
//  Error:    no row is ever subtracted from a sum, because a large hazard would erase the small ones. Rows that enter
//            late use a segment tree instead.
//  Size:     O(1) for a row, or O(log events) if it enters late.

using System.Numerics.Tensors;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Fits;

/// <summary>Sums over the risk sets of one stratum. Events are numbered from the earliest on.</summary>
internal sealed class RiskSets
{
    // A range needs at most two nodes on each level of the tree.
    private const int MaxNodes = 2 * 32;

    private readonly List<int> _events = [];                                    // indices into Rows
    private readonly List<EventRange> _ties = [];
    private readonly EventRange[] _atRisk;                                      // of each row, without its own tie

    private readonly bool _isBreslow;
    private readonly bool _hasEntries;
    private readonly CompetingEvents? _competing;                               // in the order of Rows

    private RiskSets(Outcomes outcomes, int[] rows, bool isBreslow)
    {
        _isBreslow = isBreslow;
        _hasEntries = !outcomes.Entries.IsEmpty;
        Rows = rows;
        if (outcomes.Competing is var (isCompeting, followed))
            _competing = new CompetingEvents(
                Array.ConvertAll(rows, row => isCompeting[row]), Array.ConvertAll(rows, row => followed[row]));
        _atRisk = new EventRange[rows.Length];
        var times = outcomes.Times;
        var tieTimes = new List<double>();
        for (int first = 0, end; first < rows.Length; first = end)
        {
            var earlierEvents = _events.Count;
            for (end = first; end < rows.Length && times[rows[end]] == times[rows[first]]; end++)
            {
                if (outcomes.Labels[rows[end]] == 1)
                    _events.Add(end);
            }
            for (var i = first; i < end; i++)
            {
                var eventsBeforeEntry = _hasEntries ? CountEventsUntil(outcomes.Entries[rows[i]], tieTimes) : 0;
                _atRisk[i] =
                    new EventRange(eventsBeforeEntry, outcomes.Labels[rows[i]] == 1 ? earlierEvents : _events.Count);
            }
            if (_events.Count == earlierEvents)
                continue;
            _ties.Add(new EventRange(earlierEvents, _events.Count));
            tieTimes.Add(times[rows[first]]);
        }
    }

    /// <summary>The stratum's rows, from the shortest time on. All numbers for rows have this order.</summary>
    public int[] Rows { get; }

    /// <summary>Divides rows into their strata.</summary>
    public static IEnumerable<RiskSets> Split(Outcomes outcomes, bool isBreslow = false)
    {
        var rows = outcomes.RiskOrder.ToArray();
        for (int first = 0, end; first < rows.Length; first = end)
        {
            end = first + 1;
            while (end < rows.Length && outcomes.Strata[rows[end]] == outcomes.Strata[rows[first]])
                end++;
            var stratum = rows[first..end];
            Array.Reverse(stratum);
            yield return new RiskSets(outcomes, stratum, isBreslow);
        }
    }

    /// <summary>Computes the partial likelihood.</summary>
    /// <param name="linearPredictors">For each row: the log of its relative hazard.</param>
    /// <param name="weights">For each row: how often it counts; null for once.</param>
    public CoxLoss ComputePartialLikelihood(double[] linearPredictors, double[]? weights = null)
    {
        var largest = TensorPrimitives.Max<double>(linearPredictors);
        var risks = Array.ConvertAll(linearPredictors, linearPredictor => Math.Exp(linearPredictor - largest));
        if (weights is not null)
            TensorPrimitives.Multiply<double>(risks, weights, risks);
        var totals = SumRowsAtRisk(risks);
        var meanTieWeights = weights is null ? null : AverageTiedRows(weights);
        var loss = 0.0;
        for (var e = 0; e < totals.Length; e++)
        {
            var eventTerm = (weights?[_events[e]] ?? 1) * (linearPredictors[_events[e]] - largest);
            loss += (meanTieWeights?[e] ?? 1) * Math.Log(totals[e]) - eventTerm;
        }
        return new CoxLoss(loss, risks, totals);
    }

    /// <summary>For each event: the weighted sum over the rows at risk.</summary>
    public double[] SumRowsAtRisk(ReadOnlySpan<double> rowValues)
    {
        var sums = _hasEntries ? SumLateRows(rowValues) : new double[_events.Count];
        var leaving = new double[sums.Length + 1];
        for (var i = 0; i < rowValues.Length; i++)
        {
            if (_atRisk[i].First == 0)
                leaving[_atRisk[i].End] += rowValues[i];
        }
        var stillAtRisk = 0.0;
        for (var e = sums.Length - 1; e >= 0; e--)
        {
            stillAtRisk += leaving[e + 1];
            sums[e] += stillAtRisk;
        }
        if (_competing is not null)
            AddCompetingRows(_competing, rowValues, sums);
        foreach (var (first, end) in _ties)
        {
            var tied = 0.0;
            for (var e = first; e < end; e++)
                tied += rowValues[_events[e]];
            for (var e = first; e < end; e++)
                sums[e] += _isBreslow ? tied : tied * (end - e) / (end - first);
        }
        return sums;
    }

    /// <summary>For each row: the weighted sum over the events at which it is at risk.</summary>
    public double[] SumEventsAtRisk(ReadOnlySpan<double> eventValues)
    {
        var prefixSums = new double[eventValues.Length + 1];
        for (var e = 0; e < eventValues.Length; e++)
            prefixSums[e + 1] = prefixSums[e] + eventValues[e];
        var sums = _hasEntries ? SumEventsOfLateRows(eventValues) : new double[Rows.Length];
        for (var i = 0; i < sums.Length; i++)
        {
            if (_atRisk[i].First == 0)
                sums[i] = prefixSums[_atRisk[i].End];
        }
        if (_competing is not null)
            AddEventsAfterCompeting(_competing, eventValues, sums);
        foreach (var (first, end) in _ties)
        {
            var tied = 0.0;
            for (var e = first; e < end; e++)
                tied += _isBreslow ? eventValues[e] : eventValues[e] * (end - e) / (end - first);
            for (var e = first; e < end; e++)
                sums[_events[e]] += tied;
        }
        return sums;
    }

    /// <summary>For each row with an event: the mean over the events at its time. 0 for a censored row.</summary>
    public double[] AverageWithinTies(double[] eventValues)
    {
        var means = new double[Rows.Length];
        foreach (var (first, end) in _ties)
        {
            var mean = end - first == 1 ? eventValues[first] : eventValues[first..end].Average();
            for (var e = first; e < end; e++)
                means[_events[e]] = mean;
        }
        return means;
    }

    /// <summary>For each event: the mean over the rows that have an event at its time.</summary>
    public double[] AverageTiedRows(double[] rowValues)
    {
        var means = AverageWithinTies([.. _events.Select(index => rowValues[index])]);
        return [.. _events.Select(position => means[position])];
    }

    private int CountEventsUntil(double time, List<double> tieTimes)
    {
        var found = tieTimes.BinarySearch(time);
        var last = found >= 0 ? found : ~found - 1;
        return last < 0 ? 0 : _ties[last].End;
    }

    // In the tree, node n has the children 2n and 2n + 1, and the events are the leaves.
    private double[] SumLateRows(ReadOnlySpan<double> rowValues)
    {
        var tree = new double[2 * _events.Count];
        Span<int> nodes = stackalloc int[MaxNodes];
        for (var i = 0; i < rowValues.Length; i++)
        {
            foreach (var node in nodes[..ListNodes(_atRisk[i], nodes)])
                tree[node] += rowValues[i];
        }
        for (var node = 2; node < tree.Length; node++)
            tree[node] += tree[node / 2];
        return tree[_events.Count..];
    }

    private double[] SumEventsOfLateRows(ReadOnlySpan<double> eventValues)
    {
        double[] tree = [.. new double[eventValues.Length], .. eventValues];
        for (var node = eventValues.Length - 1; node > 0; node--)
            tree[node] = tree[2 * node] + tree[2 * node + 1];
        var sums = new double[Rows.Length];
        Span<int> nodes = stackalloc int[MaxNodes];
        for (var i = 0; i < sums.Length; i++)
        {
            foreach (var node in nodes[..ListNodes(_atRisk[i], nodes)])
                sums[i] += tree[node];
        }
        return sums;
    }

    // Writes the nodes that cover the range of a late row, and returns their number. Any other row has none.
    private int ListNodes(EventRange range, Span<int> nodes)
    {
        if (range.First == 0)
            return 0;
        var count = 0;
        for (int low = range.First + _events.Count, high = range.End + _events.Count; low < high; low /= 2, high /= 2)
        {
            if (low % 2 == 1)
                nodes[count++] = low++;
            if (high % 2 == 1)
                nodes[count++] = --high;
        }
        return count;
    }

    private void AddCompetingRows(CompetingEvents competing, ReadOnlySpan<double> rowValues, double[] sums)
    {
        var joining = new double[sums.Length + 1];
        for (var i = 0; i < rowValues.Length; i++)
        {
            if (competing.IsCompeting[i])
                joining[_atRisk[i].End] += rowValues[i] / competing.Followed[i];
        }
        var joined = 0.0;
        for (var e = 0; e < sums.Length; e++)
        {
            joined += joining[e];
            sums[e] += joined * competing.Followed[_events[e]];
        }
    }

    private void AddEventsAfterCompeting(CompetingEvents competing, ReadOnlySpan<double> eventValues, double[] sums)
    {
        var later = new double[eventValues.Length + 1];
        for (var e = eventValues.Length - 1; e >= 0; e--)
            later[e] = later[e + 1] + eventValues[e] * competing.Followed[_events[e]];
        for (var i = 0; i < sums.Length; i++)
        {
            if (competing.IsCompeting[i])
                sums[i] += later[_atRisk[i].End] / competing.Followed[i];
        }
    }

    /// <param name="Loss">Minus the log partial likelihood. Not finite if the hazards are too far apart.</param>
    /// <param name="Risks">For each row: its weight times its hazard, relative to the largest hazard.</param>
    /// <param name="Totals">For each event: the sum of the risks of its risk set.</param>
    public sealed record CoxLoss(double Loss, double[] Risks, double[] Totals);

    private readonly record struct EventRange(int First, int End);
}
