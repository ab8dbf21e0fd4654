using FedActors.Protocol.Randomness;
using FedActors.Tables.Inputs;

namespace FedActors.Tables.Patients;

/// <summary>The rows of two patients whose outcomes differ.</summary>
/// <param name="Higher">The row with the larger outcome, or with an event while the other row is at risk.</param>
public readonly record struct OutcomePair(int Higher, int Lower)
{
    /// <summary>Draws pairs by outcomes and lots, and never by inputs. No patient is in two pairs, and a row without
    /// weight is in none. The same table gives the same pairs.</summary>
    public static List<OutcomePair> Draw(PatientTable table)
    {
        // A query may have sorted its rows by an input.
        var rows = Array.FindAll(new SplitMix64(seed: 0).Permutation(table.Rows), row => table.GetWeight(row) > 0);
        var isPaired = new bool[table.Units];
        var candidates = table.Outcomes.Kind == OutcomeKind.Survival
            ? rows.GroupBy(row => table.Outcomes.Strata[row]).SelectMany(own => MatchEvents(table, [.. own], isPaired))
            : MatchHalves(table, rows);
        var pairs = new List<OutcomePair>();
        foreach (var pair in candidates)
        {
            var higher = table.GetUnit(pair.Higher);
            var lower = table.GetUnit(pair.Lower);
            if (higher == lower || isPaired[higher] || isPaired[lower])
                continue;
            isPaired[higher] = true;
            isPaired[lower] = true;
            pairs.Add(pair);
        }
        return pairs;
    }

    // Each row of the upper half meets one of the lower half. So each row with a rare outcome gets a partner.
    private static IEnumerable<OutcomePair> MatchHalves(PatientTable table, int[] rows)
    {
        var order = CountingSort.OrderOf(Array.ConvertAll(rows, row => table.Labels[row]));
        var sorted = Array.ConvertAll(order, index => rows[index]);
        var half = (sorted.Length + 1) / 2;
        return sorted.Skip(half).Zip(sorted, (higher, lower) => new OutcomePair(higher, lower))
            .Where(pair => table.Labels[pair.Higher] != table.Labels[pair.Lower]);
    }

    // Each event of a stratum meets the free row of its risk set that comes first in the lots.
    private static IEnumerable<OutcomePair> MatchEvents(PatientTable table, int[] rows, bool[] isPaired)
    {
        var outcomes = table.Outcomes;
        var waiting =
            new Queue<int>(Enumerable.Range(0, rows.Length).OrderBy(patientHash => ReadEntry(rows[patientHash])));
        var entered = new PriorityQueue<int, int>();
        foreach (var row in rows.Where(row => table.Labels[row] == 1).OrderBy(row => outcomes.Times[row]))
        {
            var time = outcomes.Times[row];
            while (waiting.TryPeek(out var lot) && ReadEntry(rows[lot]) < time)
                entered.Enqueue(rows[lot], waiting.Dequeue());
            while (!isPaired[table.GetUnit(row)] && entered.TryDequeue(out var other, out _))
            {
                if (Outlives(other, time))
                    yield return new OutcomePair(row, other);
            }
        }

        double ReadEntry(int row) => outcomes.Entries.IsEmpty ? double.NegativeInfinity : outcomes.Entries[row];

        bool Outlives(int row, double time) =>
            outcomes.Competing?.IsCompeting[row] == true
            || outcomes.Times[row] > time || (outcomes.Times[row] == time && table.Labels[row] == 0);
    }
}
