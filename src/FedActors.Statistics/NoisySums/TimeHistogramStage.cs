//  Where the events lie in time
//      The first sum counts the events in bins that double every two steps, so a generous range costs nothing. The
//      second counts events and censored patients in bins that hold about equally many events.
//  Sensitivity: in each sum, a patient adds 1 to at most one count.

using System.Collections.Immutable;
using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisySums;

/// <summary>Two sums give the <see cref="TimeHistogram"/>. They read the event from a row's outcome, and the time from
/// its value at <see cref="TimeIndex"/>.</summary>
/// <param name="time">Its declared maximum bounds the first histogram.</param>
/// <param name="times">Each of them ends a bin.</param>
/// <param name="chooseBins">Gives the number of bins to find, at most <see cref="MaxBins"/>. Null if the
/// <paramref name="times"/> are the only ends, which saves the first sum.</param>
internal sealed class TimeHistogramStage(
    NoisyCohort cohort, Expression time, ImmutableArray<double> times, Func<AnalysisState, int>? chooseBins)
    : IAnalysis
{
    public const int TimeIndex = 1;
    public const int MaxBins = 32;

    /// <summary>Of a budget with 1,000 parts.</summary>
    public const int SearchParts = 10, CountParts = 20;

    // Stands in for the maximum of a time that declares none.
    private const double DefaultMaximum = 1 << 17;

    // Follow-up counts as over after this share of the events.
    private const double LastShare = 0.995;

    public AnalysisLimits Limits => field ??= new(MaxRounds: chooseBins is null ? 1 : 2)
    {
        Sums = ["counts of patients by outcome and follow-up time, with differential privacy"],
        Noise = [cohort.PlanNoise(CountParts, rounds: 1)],
    };

    public MaxVectorLengths MaxVectorLengths => new(2 * (MaxBins + times.Length + 1));

    public AnalysisState Start(AnalysisState before) =>
        chooseBins is null ? before.With(new TimeHistogram([.. times], LastEvent: times[^1])) : before;

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums >= Limits.MaxRounds)
            return null;
        if (state.Find<TimeHistogram>() is not { Ends: var ends })
            return cohort.CreateSumStep("times", SearchParts, cohort.CreateQuestion(NoisyHistogram.Bins, Search));
        var question = cohort.CreateQuestion(2 * (ends.Length + 1), () => new CountQuery([.. ends]));
        return cohort.CreateSumStep("times", CountParts, question);

        IPatientQuery Search() => new EventQuery([.. ListSearchEnds()[1..^1]]);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        if (state.Find<TimeHistogram>() is not { } planned)
            return state.With(FindEnds(sum, chooseBins!(state)));
        var bins = planned.Ends.Length + 1;
        return state.With(
            planned with { Events = [.. sum.Totals[..bins]], Censored = [.. sum.Totals[bins..]], Noise = sum.Noise });
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    // From 0 to the maximum.
    private double[] ListSearchEnds()
    {
        var maximum = time.Range.High is > 0 and < double.PositiveInfinity ? time.Range.High : DefaultMaximum;
        var ends = Enumerable.Range(1 - NoisyHistogram.Bins, NoisyHistogram.Bins)
            .Select(power => maximum * PortableMath.Raise(Math.Sqrt(2), power));
        return [0, .. ends];
    }

    private TimeHistogram FindEnds(DecryptedSum sum, int bins)
    {
        var counts = NoisyHistogram.Denoise([.. sum.Totals], sum.Noise, sum.Totals.Sum());
        var searchEnds = ListSearchEnds();
        var merged = NoisyHistogram.Bins / counts.Length;
        var quantiles = Enumerable.Range(1, bins - 1).Select(k => FindQuantile((double)k / bins));
        return new TimeHistogram([.. quantiles.Union(times.Where(end => end > 0)).Order()], FindQuantile(LastShare));

        double FindQuantile(double share)
        {
            var rest = share * counts.Sum();
            var bin = 0;
            while (bin < counts.Length - 1 && rest > counts[bin])
                rest -= counts[bin++];
            var start = searchEnds[bin * merged];
            return start + (searchEnds[(bin + 1) * merged] - start) * rest / counts[bin];
        }
    }

    private sealed record EventQuery(ImmutableArray<double> Ends) : IPatientQuery
    {
        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
                vector[TimeGrid.Find(Ends, row.Values[TimeIndex])] += row.Weight * row.Outcome;
        }
    }

    private sealed record CountQuery(ImmutableArray<double> Ends) : IPatientQuery
    {
        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
            {
                var time = row.Values[TimeIndex];
                vector[TimeGrid.Find(Ends, time)] += row.Weight * row.Outcome;
                var censored = Ends.Length + 1 + TimeGrid.Find(Ends, Math.BitIncrement(time));
                vector[censored] += row.Weight * (1 - row.Outcome);
            }
        }
    }
}

/// <summary>Noisy counts by time. There is one bin more than there are ends. An event at an end counts in the bin
/// before it, and a patient who is censored at an end counts in the bin after it.</summary>
/// <param name="Ends">Ascending, and above 0.</param>
/// <param name="LastEvent">Hardly an event comes later.</param>
[StatePart("time-histogram")]
internal sealed record TimeHistogram(double[] Ends, double LastEvent)
{
    // Patients count as observed if they are this many times as many as the noise of their count.
    private const double MinSignalToNoise = 3;

    public double[] Events { get; init; } = [];

    public double[] Censored { get; init; } = [];

    /// <summary>The standard deviation of each count.</summary>
    public double Noise { get; init; }

    /// <summary>Whether some patients were clearly observed until this time, which is one of the ends.</summary>
    public bool Reaches(double end)
    {
        var first = Array.IndexOf(Ends, end) + 1;
        var later = Events[first..].Sum() + Censored[first..].Sum();
        return later >= MinSignalToNoise * Noise * Math.Sqrt(2 * (Events.Length - first));
    }
}
