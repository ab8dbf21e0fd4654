//  What hospitals count to evaluate a model of classes
//  Layout:   hospitals; patients; those whose most probable class was right, in 16 groups of 8 bins by its probability;
//            the sum of log losses; the sum of that probability in each group; then for each class two score histograms
//            of its probability: patients of that class, and the others.
//  Source:   ScoreHistogram.cs; the mean over classes of each against the rest:
//            Hand, Till, Machine Learning 2001;45:171.
//  Size:     35 + 256 numbers a class.
//  Error:    accuracy: none. Macro AUROC: AurocError, the mean of the classes' own.
//            Log loss and calibration error: at most hospitals/(2N) and groups·hospitals/(2N) steps.

using System.Numerics.Tensors;
using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Scoring;

/// <summary>Evaluates predictions that are a probability for each class.</summary>
/// <param name="classes">At least 2.</param>
internal sealed class ClassCounts(int classes) : OutcomeCounts
{
    private const int Groups = ScoreHistogram.Groups;
    private const int PatientsAt = 1, RightAt = 2;
    private const int LossAt = RightAt + Groups;
    private const int ProbabilityAt = LossAt + 1;
    private const int HistogramsAt = ProbabilityAt + Groups;

    public override int Length => HistogramsAt + 2 * classes * ScoreHistogram.Bins;

    public override double LargestTerm => LargestLoss;

    public override void Count(ReadOnlySpan<double> probabilities, Outcomes truth, int fractionBits, Span<long> counts)
    {
        var patients = probabilities.Length / classes;
        (counts[HospitalsAt], counts[PatientsAt]) = (1, patients);
        Span<double> probability = stackalloc double[Groups];
        var loss = 0.0;
        for (var i = 0; i < patients; i++)
        {
            var answer = probabilities.Slice(i * classes, classes);
            var own = (int)truth.Labels[i];
            for (var k = 0; k < classes; k++)
                counts[HistogramAt(k, k == own) + ScoreHistogram.BinOf(answer[k])]++;
            var most = TensorPrimitives.Max(answer);
            var group = ScoreHistogram.GroupOf(ScoreHistogram.BinOf(most));
            probability[group] += most;
            if (answer.IndexOf(most) == own)
                counts[RightAt + group]++;
            loss += Predictions.ComputeLoss(answer[own]);
        }
        counts[LossAt] = Steps(loss, fractionBits);
        for (var group = 0; group < Groups; group++)
            counts[ProbabilityAt + group] = Steps(probability[group], fractionBits);
    }

    protected override Metrics? MetricsOf(ReadOnlySpan<long> counts, double step)
    {
        var rightly = counts.Slice(RightAt, Groups);
        var n = counts[PatientsAt];
        var right = TensorPrimitives.Sum(rightly);
        if (n < 1 || right > n)
            return null;
        var ranked = new List<Ranks>();
        for (var k = 0; k < classes; k++)
        {
            var of = counts.Slice(HistogramAt(k, own: true), ScoreHistogram.Bins);
            var others = counts.Slice(HistogramAt(k, own: false), ScoreHistogram.Bins);
            if (TensorPrimitives.Sum(of) + TensorPrimitives.Sum(others) != n)
                return null;
            if (ScoreHistogram.Rank(of, others) is { Auroc: >= 0 } ranks)
                ranked.Add(ranks);
        }
        return new Metrics
        {
            Hospitals = (int)counts[HospitalsAt],
            N = n,
            MacroAuroc = ranked.Select(ranks => ranks.Auroc).DefaultIfEmpty(double.NaN).Average(),
            AurocError = ranked.Select(ranks => ranks.LargestError).DefaultIfEmpty(double.NaN).Average(),
            Accuracy = (double)right / n,
            LogLoss = step * counts[LossAt] / n,
            CalibrationError = ScoreHistogram.Miscalibrated(counts.Slice(ProbabilityAt, Groups), rightly, step) / n,
        };
    }

    private static int HistogramAt(int k, bool own) => HistogramsAt + (2 * k + (own ? 0 : 1)) * ScoreHistogram.Bins;
}
