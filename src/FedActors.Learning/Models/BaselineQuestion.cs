//  The baseline of a survival model
//      Time is cut into intervals. The hazard of an interval is the number of its events, divided by the relative
//      hazards that patients spent in it. Hospitals share only sums for each interval, never the time of an event. All
//      hospitals have one baseline, although the weights were trained without comparing hospitals.
//  Intervals: nobody knows the unit of time. So the ends are round numbers from 0.01 to 90 million, 15 for each power
//            of ten.
//  Source:   Breslow, Biometrics 1974;30:89, with a constant hazard within each interval.

using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Numerics;
using FedActors.Statistics.Describe;
using FedActors.Statistics.Fits;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Models;

/// <summary>The baseline of a survival model: the risk of a patient whose inputs are all 0.</summary>
/// <param name="Times">Ascending. Between two times, the hazard stays the same.</param>
/// <param name="CumulativeHazard">The sum of the hazard until each time.</param>
/// <param name="Horizon">The time for which <c>predict</c> gives the risk.</param>
[StatePart("baseline")]
public sealed record Baseline(ImmutableArray<double> Times, ImmutableArray<double> CumulativeHazard, double Horizon)
{
    /// <summary>The cumulative hazard until a time.</summary>
    public double At(double time)
    {
        var place = Times.BinarySearch(time);
        var before = ~place - 1;
        var after = ~place;
        if (place >= 0)
            return CumulativeHazard[place];
        if (before < 0)
            return 0;
        if (after == Times.Length)
            return CumulativeHazard[before];
        return double.Lerp(CumulativeHazard[before], CumulativeHazard[after],
            (time - Times[before]) / (Times[after] - Times[before]));
    }

    /// <summary>The warning for a job that asks for a later time than <see cref="Horizon"/>.</summary>
    public string ExplainShorterHorizon(double wanted) =>
        $"The job asks for the risk until time {NumberText.Of(wanted)}, but too few were observed for so long. "
        + $"The model predicts the risk until time {NumberText.Of(Horizon)} instead.";

    /// <summary>The value of the key <c>baseline</c> in <c>model.json</c>.</summary>
    public JsonObject ToJson() => new()
    {
        ["horizon"] = Horizon,
        ["times"] = new JsonArray([.. Times.Select(time => JsonValue.Create(time))]),
        ["cumulativeHazard"] = new JsonArray([.. CumulativeHazard.Select(sum => JsonValue.Create(sum))]),
    };
}

/// <summary>The sums from which the baseline of a trained survival model follows.</summary>
/// <param name="Model">The model's inputs and target.</param>
/// <param name="Weights">One for each input.</param>
public sealed record BaselineQuestion(ShortForm Model, ImmutableArray<double> Weights) : Question
{
    // A row with a larger score is left out. No real patient has e^30 times the usual hazard, and such a row would make
    // the risks of all other patients nearly 0. The hospital must not refuse instead: a job or a lying hospital can
    // choose the weights, so a refusal would reveal one patient.
    private const double LargestScore = 30;

    private static readonly double[] Ends =
    [
        .. from power in Enumerable.Range(-3, 10)
           from digits in (int[])[10, 12, 14, 16, 18, 20, 25, 30, 35, 40, 50, 60, 70, 80, 90]
           select double.Parse($"{digits}e{power}", CultureInfo.InvariantCulture),
    ];

    /// <summary>The horizon that the job asks for; null to leave the choice open.</summary>
    public double? Wanted { get; init; }

    public override int Length => SpentAt + WideNumbers.Measure(Ends.Length);

    // An answer has the events of each interval, the rows that leave in each, the rows that are observed until the
    // wanted horizon, and the risk that is spent in each interval.
    private static int LeavingAt => Ends.Length;

    private static int ReachedAt => 2 * Ends.Length;

    private static int SpentAt => ReachedAt + 1;

    public override IEnumerable<string> Columns => new PatientsQuestion(Model).Columns;

    public override void Count(Records records, Span<double> into) =>
        Count(Model.Tabulate(records.Usable(Model), "the hospital's query"), into);

    /// <summary>Counts patients that are prepared already.</summary>
    /// <param name="into">Length <see cref="Length"/>; increased.</param>
    public void Count(PatientTable patients, Span<double> into)
    {
        var scores = new CoxRegression(patients.Features).Predict(Weights.AsSpan(), patients).Answers.Span;
        var spent = new double[Ends.Length];
        var ending = new double[Ends.Length];
        for (var row = 0; row < patients.Rows; row++)
        {
            if (!(scores[row] <= LargestScore))
                continue;
            var time = Math.Clamp(patients.Outcomes.Times[row], Ends[0], Ends[^1]);
            var relative = Math.Exp(scores[row]);
            // An event at the end of an interval belongs to the interval. Time 0 counts as the first end.
            var at = Array.BinarySearch(Ends, time) is var found && found >= 0 ? found : ~found;
            var entry = patients.Outcomes.Entries.IsEmpty ? 0 : patients.Outcomes.Entries[row];
            // Times such as whole years are rounded up. If all their events counted until the end, risks would be low.
            var isRounded = found >= 0 && patients.Labels[row] == 1;
            spent[at] += (isRounded ? relative / 2 : relative) * MeasureStay(at, entry, time);
            if (entry <= 0)
                ending[at] += relative;
            for (var before = at - 1; entry > 0 && before >= 0 && Ends[before] > entry; before--)
                spent[before] += relative * MeasureStay(before, entry, time);
            into[at] += patients.Labels[row];
            into[LeavingAt + at]++;
        }
        into[ReachedAt] += patients.Outcomes.Times.ToArray().Count(time => time >= Wanted);
        // A patient who leaves in a later interval was at risk during all of this one.
        var later = 0.0;
        for (var at = Ends.Length - 1; at >= 0; at--)
        {
            spent[at] += later;
            later += ending[at];
        }
        WideNumbers.Write(spent, into[SpentAt..]);
    }

    /// <summary>The baseline over all hospitals.</summary>
    /// <remarks>The horizon is <see cref="Wanted"/> if a patient is observed until then, and else earlier.
    /// If the job asks for none, it is a round number near the median time.</remarks>
    public Baseline Read(ReadOnlySpan<double> sums)
    {
        var times = new List<double>();
        var hazards = new List<double>();
        var left = new List<long>();
        var exposures = WideNumbers.Read(sums[SpentAt..Length]) ?? throw Minimiser.RefuseScale("large");
        var observed = Array.FindLastIndex(exposures, spent => spent > 0) + 1;
        var hazard = 0.0;
        var patients = 0L;
        for (var at = 0; at < observed; at++)
        {
            // With entry times, an early interval can be empty.
            if (exposures[at] > 0)
                hazard += sums[at] / exposures[at];
            patients += (long)sums[LeavingAt + at];
            times.Add(Ends[at]);
            hazards.Add(hazard);
            left.Add(patients);
        }
        if (times.Count == 0)
            return new Baseline([], [], 1);
        var median = Round(times[left.FindIndex(count => 2 * count >= patients)]);
        // If all follow-up ends at day 365, nobody was observed until day 400. The patients then spend only a small
        // part of the last interval at risk. If it ends at day 30, they spend all of it.
        double SpentByOne(int at) => exposures[at] / (patients - (at == 0 ? 0 : left[at - 1]));
        var horizon = times.Where((time, at) => time <= median && time == Round(time)
            && (left[at] < patients || at > 0 && SpentByOne(at) > 0.75 * SpentByOne(at - 1))).LastOrDefault(median);
        var followed = left.Count(gone => gone < patients);
        if (Wanted is { } wanted)
            horizon = sums[ReachedAt] > 0 ? wanted : times[Math.Max(0, followed - 1)];
        var end = Math.Min(times.Count, 1 + Math.Max(followed, times.Count(time => time < horizon)));
        // The intervals before the first event say nothing.
        var first = Math.Clamp(hazards.FindIndex(sum => sum > 0) - 1, 0, end - 1);
        return new Baseline([.. times[first..end]], [.. hazards[first..end]], Math.Min(horizon, times[end - 1]));
    }

    // The share of an interval that lies between a row's entry and its time.
    private static double MeasureStay(int interval, double entry, double time)
    {
        var start = interval == 0 ? 0 : Ends[interval - 1];
        var stay = Math.Min(time, Ends[interval]) - Math.Max(entry, start);
        return Math.Max(0, stay) / (Ends[interval] - start);
    }

    private static double Round(double time) => NumberText.Round(time, digits: 1);
}
