//  The rows of a piecewise-exponential model
//      A record becomes one row for each interval in which it is at risk. A Poisson regression of the events, with the
//      logarithm of the time at risk as its offset, then has the model's likelihood.
//  Source:   Holford, Biometrics 1980;36:299; Laird, Olivier, JASA 1981;76:231.

using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Families;

/// <summary>The term that gives each interval of time its own hazard. Follow-up ends at the last time.</summary>
internal sealed class TimeIntervals
{
    private const int MaxIntervals = 50;
    private const string Key = "times", Name = "interval";

    // An event at time 0 has no time at risk, which has no logarithm. This share of the interval changes no estimate.
    private const double MinExposureFraction = 1e-10;

    private readonly SurvivalOutcome _outcome;

    /// <exception cref="FaultException">The times have a fault.</exception>
    public TimeIntervals(ImmutableArray<double> times, SurvivalOutcome outcome, Formula formula)
    {
        Grid = new TimeGrid(times, outcome.Time, formula.Binder);
        if (times[0] <= 0 || times.Length > MaxIntervals)
            throw SettingFault.Refuse(
                InputFaults.ValueOutOfRange, "times", "An interval is empty, or there are too many.",
                $"List up to {MaxIntervals} times above 0.");
        _outcome = outcome;
        if (formula.Changes.LeavesOut(Key, Name))
            Grid = new TimeGrid([times[^1]], outcome.Time, formula.Binder);
        var last = Expression.Combine(
            ValueKind.Category, time => Math.Min(Grid.Find(time[0]), Grid.Intervals - 1), outcome.Time);
        ImmutableArray<string> names = [.. Enumerable.Range(0, Grid.Intervals).Select(Grid.Name)];
        Variable = new Variable(last with { Name = Name, Levels = names });
        Event = Expression.Combine(ValueKind.Condition,
            values => FindEventInterval(values[0], values[1]) < Grid.Intervals ? 1 : 0, outcome.Time, outcome.Event);
    }

    /// <summary>Is true for a row with an event until the last time.</summary>
    public Expression Event { get; }

    public TimeGrid Grid { get; }

    /// <summary>The last interval of a record.</summary>
    public Variable Variable { get; }

    /// <summary>Adds the rules of the grid. </summary>
    public void AddTo(Selection selection)
    {
        if (_outcome.Start is { } start)
            selection.Keep(
                $"'{start.Name}' is not before the last time", start.ToCondition(entry => entry < Grid.Times[^1]));
        selection.Count(new Grouping(Key, Variable) { Role = GroupRole.Counted });
        selection.ReplanningRules.Add(Revise);
        var events = new Variable(Event with { Name = "(event until the last time)" });
        selection.Count(new Grouping(Key, events) { Role = GroupRole.Outcome });
        selection.Event = Event;
    }

    /// <summary>One row for each record and interval.</summary>
    /// <param name="records">One row for each record, with the columns of the design.</param>
    /// <param name="patients">The patient of each record; null if the fit does not ask for it.</param>
    public PatientTable Split(PatientTable records, Design design, int[]? patients)
    {
        var episodes = ListEpisodes(records).ToList();
        var intervalByColumn = design.Columns.Index()
            .Where(column => column.Item.Factors is [var only] && only.Variable == Variable)
            .ToDictionary(column => column.Index, column => column.Item.Factors[0].Index);
        var values = new double[checked(episodes.Count * records.Features)];
        foreach (var (index, episode) in episodes.Index())
        {
            var row = values.AsSpan(index * records.Features, records.Features);
            records.Row(episode.Record).CopyTo(row);
            foreach (var (column, interval) in intervalByColumn)
                row[column] = interval == episode.Interval ? 1 : 0;
        }
        var events = Outcomes.Real([.. episodes.Select(episode => episode.HasEvent ? 1.0 : 0)]);
        return new PatientTable(records.FeatureNames, values, events, Repeat(patients))
        {
            Unsplit = records,
            Weights = Repeat(records.Weights),
            Offsets =
                [.. episodes.Select(episode => Math.Log(episode.Exposure) + (records.Offsets?[episode.Record] ?? 0))],
        };

        T[]? Repeat<T>(T[]? perRecord) =>
            perRecord is null ? null : [.. episodes.Select(item => perRecord[item.Record])];
    }

    // The coefficient of an interval describes all who reach it. Nobody is left out for the length of their follow-up.
    private ModelChanges Revise(CohortCounts counts, ModelChanges before, int minimum)
    {
        if (counts.Read(Variable).Last(patients => patients > 0) >= minimum)
            return before;
        return before.Add(new LeftOutTerm(Key, [Name]), $"Fewer than {minimum} patients reach the last '{Name}', so "
            + "the baseline hazard has only one interval. List fewer late times, or ask for minimum-count = 1 in the "
            + "study.");
    }

    private int FindEventInterval(double time, double status) => status == 1 ? Grid.Find(time) : Grid.Intervals;

    private IEnumerable<Episode> ListEpisodes(PatientTable records)
    {
        for (var record = 0; record < records.Rows; record++)
        {
            var entry = records.Outcomes.Entries.IsEmpty ? 0 : records.Outcomes.Entries[record];
            var exit = records.Outcomes.Times[record];
            var eventInterval = FindEventInterval(exit, records.Labels[record]);
            var last = Math.Min(Grid.Find(exit), Grid.Intervals - 1);
            for (var interval = 0; interval <= last; interval++)
            {
                var exposure = Grid.ComputeExposure(interval, entry, exit);
                if (exposure > 0 || interval == last)
                    yield return new Episode(
                        record, interval, Math.Max(exposure, MinExposureFraction * Grid.GetWidth(interval)),
                        interval == eventInterval);
            }
        }
    }

    private readonly record struct Episode(int Record, int Interval, double Exposure, bool HasEvent);
}
