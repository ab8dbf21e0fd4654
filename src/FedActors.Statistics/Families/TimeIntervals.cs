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
    private const double Instant = 1e-10;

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
            values => FindEvent(values[0], values[1]) < Grid.Intervals ? 1 : 0, outcome.Time, outcome.Event);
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
            selection.Keep($"'{start.Name}' is not before the last time", start.Test(entry => entry < Grid.Times[^1]));
        selection.Count(new Grouping(Key, Variable) { Role = GroupRole.Counted });
        selection.Revisions.Add(Revise);
        var events = new Variable(Event with { Name = "(event until the last time)" });
        selection.Count(new Grouping(Key, events) { Role = GroupRole.Outcome });
        selection.Event = Event;
    }

    /// <summary>One row for each record and interval.</summary>
    /// <param name="whole">One row for each record, with the columns of the design.</param>
    /// <param name="patients">The patient of each record; null if the fit does not ask for it.</param>
    public PatientTable Split(PatientTable whole, Design design, int[]? patients)
    {
        var pieces = ListPieces(whole).ToList();
        var own = design.Columns.Index().Where(column => column.Item.Factors is [var only] && only.Variable == Variable)
            .ToDictionary(column => column.Index, column => column.Item.Factors[0].Index);
        var values = new double[checked(pieces.Count * whole.Features)];
        foreach (var (index, piece) in pieces.Index())
        {
            var row = values.AsSpan(index * whole.Features, whole.Features);
            whole.Row(piece.Record).CopyTo(row);
            foreach (var (column, interval) in own)
                row[column] = interval == piece.Interval ? 1 : 0;
        }
        var events = Outcomes.Real([.. pieces.Select(piece => piece.HasEvent ? 1.0 : 0)]);
        return new PatientTable(whole.FeatureNames, values, events, Repeat(patients))
        {
            Weights = Repeat(whole.Weights),
            Offsets = [.. pieces.Select(piece => Math.Log(piece.Exposure) + (whole.Offsets?[piece.Record] ?? 0))],
        };

        T[]? Repeat<T>(T[]? ofRecords) => ofRecords is null ? null : [.. pieces.Select(one => ofRecords[one.Record])];
    }

    // The coefficient of an interval describes all who reach it. Nobody is left out for the length of her follow-up.
    private ModelChanges Revise(CohortCounts counts, ModelChanges before, int minimum)
    {
        if (counts.Read(Variable).Last(patients => patients > 0) >= minimum)
            return before;
        return before.Add(new LeftOutTerm(Key, [Name]), $"Fewer than {minimum} patients reach the last '{Name}'. So "
            + "the baseline hazard has only one interval. List fewer late times, or ask for minimum-count = 1 in the "
            + "study.");
    }

    private int FindEvent(double time, double status) => status == 1 ? Grid.Find(time) : Grid.Intervals;

    private IEnumerable<Piece> ListPieces(PatientTable whole)
    {
        for (var record = 0; record < whole.Rows; record++)
        {
            var entry = whole.Outcomes.Entries.IsEmpty ? 0 : whole.Outcomes.Entries[record];
            var exit = whole.Outcomes.Times[record];
            var ofEvent = FindEvent(exit, whole.Labels[record]);
            var last = Math.Min(Grid.Find(exit), Grid.Intervals - 1);
            for (var interval = 0; interval <= last; interval++)
            {
                var exposure = Grid.MeasureExposure(interval, entry, exit);
                if (exposure > 0 || interval == last)
                    yield return new Piece(
                        record, interval, Math.Max(exposure, Instant * Grid.GetWidth(interval)), interval == ofEvent);
            }
        }
    }

    private readonly record struct Piece(int Record, int Interval, double Exposure, bool HasEvent);
}
