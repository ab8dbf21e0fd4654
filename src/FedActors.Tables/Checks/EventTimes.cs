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

/// <summary>The times of a job's outcome of survival. A patient's <i>ending</i> is 0 if they are censored, and
/// otherwise the number of their cause.</summary>
internal sealed class EventTimes
{
    /// <summary>The minimum number of patients for each ending. The moments of fewer patients would reveal much about
    /// them, and be of little use.</summary>
    public const int MinPatients = 10;

    // More causes count as one.
    private const int MaxEndings = 8;

    // Sound hospitals with other patients seldom differ by this factor in their early events.
    private const double MinHazardRatio = 2.5;

    // A swap of two endings is suspected only if it reduces the mismatch to this fraction.
    private const double MaxMismatchFraction = 1.0 / 3;

    // Mean times that differ by the first factor can change the shares, and by the second one the order of the endings.
    private const double RatioAffectingProportions = 1.25, RatioAffectingOrder = 1.5;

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
    public int Length => FollowUp.GetLength(_endings);

    /// <summary>The most that <see cref="Length"/> can be.</summary>
    public static int GetMaxVectorLength(Selection selection) =>
        selection.Time is null ? 0 : FollowUp.GetLength(MaxEndings);

    /// <summary>Null if the outcome has no time, or if too few patients have the event or are censored.</summary>
    public static EventTimes? TryCreate(Selection selection, CohortCounts totals, int minimum)
    {
        if (selection is not { Time: not null, Event: { } eventIndicator })
            return null;
        var smallCounts = new SmallCounts(Math.Max(MinPatients, minimum));
        if (selection.Causes is { Value.Levels.Length: <= MaxEndings } causes
            && !totals.Read(causes).Any(smallCounts.IsSmall))
            return new EventTimes(selection, causes.Value, causes.Value.Levels.Length);
        var hasBothEndings = Math.Min(totals.WithEvent, totals.Used - totals.WithEvent) >= smallCounts.Minimum;
        return hasBothEndings ? new EventTimes(selection, eventIndicator, endings: 2) : null;
    }

    /// <summary>One hospital's part of the sum.</summary>
    public double[] Sum(PatientRecords used) => FollowUp.FromPatients(ListPatients(used), _endings).ToNumbers();

    /// <summary>Null unless this hospital's events seem to be its censored times, or another cause.</summary>
    /// <param name="local">This hospital's <see cref="Sum"/>.</param>
    /// <param name="others">The total of <see cref="Sum"/>, without this hospital's part.</param>
    /// <param name="findings">Those of the hospital's columns.</param>
    public DataFinding? Compare(
        LocalData data, FollowUp local, FollowUp others, IReadOnlyDictionary<string, DataFinding> findings)
    {
        // With another unit of time, the others' hazard predicts nothing here.
        if (ListTimeColumns().Any(column => findings.GetValueOrDefault(column)?.Kind == DataDiscrepancy.Far))
            return null;
        foreach (var cause in ListCauses(others))
        {
            var early = local.CountEarly(others, cause, ending: cause);
            var alternatives = Enumerable.Range(0, _endings).Select(ending => local.CountEarly(others, cause, ending));
            var hasBetterFit = alternatives.Any(rival => rival.Mismatch < MaxMismatchFraction * early.Mismatch);
            if (IsLargeMismatch(early) && early.IsSignificant(data.Significance) && hasBetterFit)
                return new DataFinding(
                    DataDiscrepancy.Timing, "Up to the other hospitals' median event time, there are about "
                    + $"{FormatCount(early.Observed)} events here, whereas their hazard predicts "
                    + $"{FormatCount(early.Expected)}.");
        }
        var isReversed = local.Order.IsSignificant(data.Significance) && local.Order.Value * others.Order.Value < 0;
        if (!isReversed || HasDifferentFollowUp(local, others, RatioAffectingOrder)
            || !local.Order.Contradicts(others.Order, data.Significance))
            return null;
        return new DataFinding(DataDiscrepancy.Timing,
            $"The correlation of event and time is {local.Order} here, compared with {others.Order} at the other "
                + "hospitals.");
    }

    /// <summary>Gives a test of whether this hospital's follow-up explains a finding in a column.</summary>
    public Func<string, DataDiscrepancy, bool> CreateFollowUpExplanation(
        LocalData data, FollowUp local, FollowUp others)
    {
        var causes = ListCauses(others);
        var hasSameHazard = causes.Count > 0
            && !causes.Exists(cause => IsLargeMismatch(local.CountEarly(others, cause, cause)));
        var hasDifferentFollowUp = HasDifferentFollowUp(local, others, RatioAffectingProportions);
        var hasShorterFollowUp = local.MeanTime < others.MeanTime;
        var hasFewerEvents = local.EventShare < others.EventShare;
        var eventsFollowLength = hasShorterFollowUp == hasFewerEvents;
        return (column, kind) =>
        {
            if (kind == DataDiscrepancy.Heap && ListTimeColumns().Contains(column))
                return HasAdministrativeCensoring(ListPatients(data.Used));
            if (!hasSameHazard || kind == DataDiscrepancy.Empty || kind == DataDiscrepancy.Outliers)
                return false;
            if (!ListTimeColumns().Contains(column))
                return hasDifferentFollowUp && eventsFollowLength && ListEventColumns().Contains(column);
            // A hospital without a heap notices that of a fixed end of follow-up at another one.
            return hasDifferentFollowUp || kind == DataDiscrepancy.Shares;
        };
    }

    private static string FormatCount(double events) =>
        NumberText.Of(NumberText.Round(Math.Round(events), DataFinding.Digits));

    private static bool IsLargeMismatch(EarlyEvents early) => early.Mismatch > Math.Log(MinHazardRatio);

    private static bool HasDifferentFollowUp(FollowUp local, FollowUp others, double factor) =>
        Math.Abs(Math.Log(local.MeanTime / others.MeanTime)) > Math.Log(factor);

    // Whether the most frequent time is the last time and has almost no events, as when follow-up ends at a fixed time.
    private static bool HasAdministrativeCensoring(List<FollowedPatient> patients)
    {
        var modalGroup = patients.GroupBy(patient => patient.Time).MaxBy(same => same.Count())!;
        var events = modalGroup.Count(patient => patient.Ending > 0);
        // A code for a missing time, such as 9999, lies far beyond the other times.
        var earlierTimes = patients.Select(patient => patient.Time).Where(time => time < modalGroup.Key)
            .DefaultIfEmpty(modalGroup.Key);
        var isLast = modalGroup.Key == patients.Max(patient => patient.Time)
            && modalGroup.Key <= 2 * earlierTimes.Max();
        return isLast && 20 * events < modalGroup.Count();
    }

    private List<int> ListCauses(FollowUp others) =>
        [.. Enumerable.Range(1, _endings - 1).Where(cause => others.Endings[cause].Patients >= MinPatients)];

    private IEnumerable<string> ListEventColumns() => _ending.Columns.Except(_selection.Time!.Columns);

    // A time of entry, such as an age, does not depend on the length of the follow-up.
    private IEnumerable<string> ListTimeColumns() => _selection.Time!.Columns.Except(_selection.Entry?.Columns ?? []);

    // The rows of a patient are periods of their follow-up.
    private List<FollowedPatient> ListPatients(PatientRecords used)
    {
        var times = _selection.Time!.Evaluate(used);
        var entries = _selection.Entry?.Evaluate(used) ?? new double[times.Length];
        var endings = _ending.Evaluate(used);
        var patients = new List<FollowedPatient>(used.Count);
        for (var row = 0; row < times.Length; row++)
        {
            var period = new FollowedPatient(times[row] - entries[row], (int)endings[row]);
            if (row > 0 && used.Patients[row] == used.Patients[row - 1])
                patients[^1] = new(patients[^1].Time + period.Time, Math.Max(patients[^1].Ending, period.Ending));
            else
                patients.Add(period);
        }
        return patients;
    }
}
