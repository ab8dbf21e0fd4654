//  Compares when the events happen, at one hospital and at the others. See Checks.md.
//      early events:   up to the others' median time of an event, this hospital has far more or far fewer events than
//                      their hazard predicts. Its censored patients, or those of another cause, fit that hazard.
//      order:          the others' events come before their censored times, and here after them; or the reverse.
//      follow-up:      the hospital has followed its patients for a shorter or a longer time, and its early events fit
//                      the others' hazard. That is no fault, and it explains other shares and other times.

using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Checks;

/// <summary>The times of a job's outcome of survival. A patient's <i>ending</i> is 0 if she is censored, and else the
/// number of her cause.</summary>
internal sealed class EventTimes
{
    /// <summary>An ending needs so many patients. The moments of fewer would tell much about them, and little else.
    /// </summary>
    public const int EnoughPatients = 10;

    // More causes count as one.
    private const int MaxEndings = 8;

    // Sound hospitals with other patients seldom differ by this factor in their early events.
    private const double MinHazardRatio = 2.5;

    // A swap must leave at most this part of the misfit.
    private const double Remnant = 1.0 / 3;

    // Mean times that differ by the first factor can change the shares, and by the second one the order of the endings.
    private const double ChangesShares = 1.25, ChangesOrder = 1.5;

    private readonly Selection _selection;
    private readonly Expression _ending;
    private readonly int _endings;

    private EventTimes(Selection selection, Expression ending, int endings)
    {
        _selection = selection;
        _ending = ending;
        _endings = endings;
    }

    /// <summary>The length of <see cref="Sum"/>.</summary>
    public int Length => FollowUp.Measure(_endings);

    /// <summary>The most that <see cref="Length"/> can be.</summary>
    public static int MeasureMaxLengths(Selection selection) =>
        selection.Time is null ? 0 : FollowUp.Measure(MaxEndings);

    /// <summary>Null if the outcome has no time, or if too few patients have the event or are censored.</summary>
    public static EventTimes? Plan(Selection selection, CohortCounts totals, int minimum)
    {
        if (selection is not { Time: not null, Event: { } happened })
            return null;
        var small = new SmallCounts(Math.Max(EnoughPatients, minimum));
        if (selection.Causes is { Value.Levels.Length: <= MaxEndings } causes
            && !totals.Read(causes).Any(small.IsSmall))
            return new EventTimes(selection, causes.Value, causes.Value.Levels.Length);
        var hasBothEndings = Math.Min(totals.WithEvent, totals.Used - totals.WithEvent) >= small.Minimum;
        return hasBothEndings ? new EventTimes(selection, happened, endings: 2) : null;
    }

    /// <summary>One hospital's part of the sum.</summary>
    public double[] Sum(PatientRecords used) => FollowUp.Add(ListPatients(used), _endings).ToNumbers();

    /// <summary>Null unless this hospital's events seem to be its censored times, or another cause.</summary>
    /// <param name="ofOthers">The total of <see cref="Sum"/>, without this hospital's part.</param>
    /// <param name="findings">Those of the hospital's columns.</param>
    public DataFinding? Compare(LocalData data, double[] ofOthers, IReadOnlyDictionary<string, DataFinding> findings)
    {
        // With another unit of time, the others' hazard predicts nothing here.
        if (ListTimeColumns().Any(column => findings.GetValueOrDefault(column)?.Kind == DataDiscrepancy.Far))
            return null;
        var own = FollowUp.Add(ListPatients(data.Used), _endings);
        var others = FollowUp.Read(ofOthers);
        foreach (var cause in ListCauses(others))
        {
            var early = own.CountEarly(others, cause, ending: cause);
            var rivals = Enumerable.Range(0, _endings).Select(ending => own.CountEarly(others, cause, ending));
            var hasBetterFit = rivals.Any(rival => rival.Mismatch < Remnant * early.Mismatch);
            if (IsLarge(early) && early.IsReal(data.Chance) && hasBetterFit)
                return new DataFinding(
                    DataDiscrepancy.Timing, "Up to the other hospitals' median time of an event, there "
                    + $"are about {Write(early.Observed)} events here. "
                    + $"The others' hazard predicts {Write(early.Expected)}.");
        }
        var isReversed = own.Order.IsReal(data.Chance) && own.Order.Value * others.Order.Value < 0;
        if (!isReversed || HasOtherLength(own, others, ChangesOrder)
            || !own.Order.Contradicts(others.Order, data.Chance))
            return null;
        return new DataFinding(DataDiscrepancy.Timing,
            $"The correlation of event and time is {own.Order} here, and {others.Order} at the other hospitals.");
    }

    /// <summary>Gives a test of whether this hospital's follow-up explains a finding in a column.</summary>
    /// <inheritdoc cref="Compare" path="/param[@name='ofOthers']"/>
    public Func<string, DataDiscrepancy, bool> Explain(LocalData data, double[] ofOthers)
    {
        var patients = ListPatients(data.Used);
        var own = FollowUp.Add(patients, _endings);
        var others = FollowUp.Read(ofOthers);
        var causes = ListCauses(others);
        var hasSameHazard = causes.Count > 0 && !causes.Exists(cause => IsLarge(own.CountEarly(others, cause, cause)));
        var hasOtherLength = HasOtherLength(own, others, ChangesShares);
        var eventsFollowLength = own.MeanTime < others.MeanTime == own.EventShare < others.EventShare;
        return (column, kind) =>
        {
            if (kind == DataDiscrepancy.Heap && ListTimeColumns().Contains(column))
                return EndsAtOneTime(patients);
            if (!hasSameHazard || kind == DataDiscrepancy.Empty || kind == DataDiscrepancy.Outliers)
                return false;
            if (!ListTimeColumns().Contains(column))
                return hasOtherLength && eventsFollowLength && ListEventColumns().Contains(column);
            // A hospital without a heap notices that of a fixed end of follow-up at another one.
            return hasOtherLength || kind == DataDiscrepancy.Shares;
        };
    }

    private static string Write(double events) =>
        NumberText.Of(NumberText.Round(Math.Round(events), DataFinding.Digits));

    private static bool IsLarge(EarlyEvents early) => early.Mismatch > Math.Log(MinHazardRatio);

    private static bool HasOtherLength(FollowUp own, FollowUp others, double factor) =>
        Math.Abs(Math.Log(own.MeanTime / others.MeanTime)) > Math.Log(factor);

    // The heap of a hospital that stops its follow-up at a fixed time is its last time, and has almost no event.
    private static bool EndsAtOneTime(List<FollowedPatient> patients)
    {
        var heap = patients.GroupBy(patient => patient.Time).MaxBy(same => same.Count())!;
        var events = heap.Count(patient => patient.Ending > 0);
        // A code for a missing time, such as 9999, lies far beyond the other times.
        var before = patients.Select(patient => patient.Time).Where(time => time < heap.Key).DefaultIfEmpty(heap.Key);
        var isLast = heap.Key == patients.Max(patient => patient.Time) && heap.Key <= 2 * before.Max();
        return isLast && 20 * events < heap.Count();
    }

    private List<int> ListCauses(FollowUp others) =>
        [.. Enumerable.Range(1, _endings - 1).Where(cause => others.Endings[cause].Patients >= EnoughPatients)];

    private IEnumerable<string> ListEventColumns() => _ending.Columns.Except(_selection.Time!.Columns);

    // A time of entry, such as an age, does not depend on the length of the follow-up.
    private IEnumerable<string> ListTimeColumns() => _selection.Time!.Columns.Except(_selection.Entry?.Columns ?? []);

    // The rows of a patient are periods of her follow-up.
    private List<FollowedPatient> ListPatients(PatientRecords used)
    {
        var times = _selection.Time!.Evaluate(used);
        var entries = _selection.Entry?.Evaluate(used) ?? new double[times.Length];
        var endings = _ending.Evaluate(used);
        return
        [
            .. Enumerable.Range(0, times.Length).GroupBy(row => used.Patients[row], (_, rows) =>
                new FollowedPatient(rows.Sum(row => times[row] - entries[row]), (int)rows.Max(row => endings[row]))),
        ];
    }
}
