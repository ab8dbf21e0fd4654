//  Evaluation of any model
//      Binary: BinaryEvaluation. Classes: one-vs-rest. Survival: Harrell's C over all pairs of a patient with an event
//      and a patient who is known to have lived longer. A patient observed until the same time counts as longer.
//      Ignores strata: all patients are compared.
//  Source:   Hand, Till, Machine Learning 2001;45:171 on averaging over classes; Harrell et al., JAMA 1982;247:2543.
//  Size:     O(n²) for survival, else O(n log n).

using System.Numerics.Tensors;
using FedActors.Core.Aggregation;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;

namespace FedActors.Core.Evaluation;

/// <summary>Compares a model's predictions with the true outcomes.</summary>
public static class ModelEvaluation
{
    /// <param name="threshold">For a binary outcome: the probability from which a case counts as positive.</param>
    /// <exception cref="ArgumentException">There are no cases, or an answer is not a probability.</exception>
    /// <exception cref="FaultException">FA-4004: an answer is not finite. Large weights can cause that too.</exception>
    public static Metrics Of(Predictions predictions, double threshold = 0.5)
    {
        var answers = predictions.Answers.Span;
        var outcomes = predictions.Truth;
        if (outcomes.Rows == 0)
            throw new ArgumentException("There are no cases to evaluate a model on.", nameof(predictions));
        if (!TensorPrimitives.IsFiniteAll(answers))
            throw new FaultException(
                ExitCode.Failed, Divergence.Fault("The model's answers are not finite: training has diverged."));
        return outcomes.Kind switch
        {
            OutcomeKind.Binary => BinaryEvaluation.Of(answers, outcomes.Labels, threshold),
            OutcomeKind.Class => OfClasses(answers, outcomes.Labels, outcomes.Classes),
            OutcomeKind.Labels => LabelCounts.Average(
                [.. Enumerable.Range(0, outcomes.Classes).Select(k => Of(predictions.SelectLabel(k)))]),
            OutcomeKind.Real => OfNumbers(answers, outcomes.Labels, outcomes.Unit),
            OutcomeKind.Survival => new Metrics
            {
                CIndex = CIndex(answers, outcomes),
                N = outcomes.Rows,
                Events = outcomes.Labels.Count(1.0),
            },
            _ => throw new ArgumentOutOfRangeException(
                nameof(predictions), outcomes.Kind, "There is no such outcome."),
        };
    }

    private static Metrics OfClasses(ReadOnlySpan<double> probabilities, ReadOnlySpan<double> labels, int classes)
    {
        var (right, loss) = (0, 0.0);
        for (var i = 0; i < labels.Length; i++)
        {
            var own = probabilities.Slice(i * classes, classes);
            var truth = (int)labels[i];
            if (own.IndexOf(TensorPrimitives.Max(own)) == truth)
                right++;
            loss -= Math.Log(Math.Max(own[truth], BinaryEvaluation.SmallestProbability));
        }
        var (areas, counted) = (0.0, 0);
        var (scores, ones) = (new double[labels.Length], new double[labels.Length]);
        for (var k = 0; k < classes; k++)
        {
            for (var i = 0; i < labels.Length; i++)
                (scores[i], ones[i]) = (probabilities[i * classes + k], labels[i] == k ? 1 : 0);
            if (BinaryEvaluation.Auroc(scores, ones) is var area && !double.IsNaN(area))
                (areas, counted) = (areas + area, counted + 1);
        }
        var auroc = counted == 0 ? double.NaN : areas / counted;
        return new Metrics
        {
            MacroAuroc = auroc,
            Accuracy = (double)right / labels.Length,
            LogLoss = loss / labels.Length,
            N = labels.Length,
        };
    }

    private static Metrics OfNumbers(ReadOnlySpan<double> answers, ReadOnlySpan<double> labels, double unit)
    {
        var mean = TensorPrimitives.Sum(labels) / labels.Length;
        var (errors, spread) = (0.0, 0.0);
        for (var i = 0; i < labels.Length; i++)
        {
            errors += (answers[i] - labels[i]) * (answers[i] - labels[i]);
            spread += (labels[i] - mean) * (labels[i] - mean);
        }
        var rmse = Math.Abs(unit) * Math.Sqrt(errors / labels.Length);
        return new Metrics
        {
            Rmse = rmse,
            RSquared = spread == 0 ? double.NaN : 1 - errors / spread,
            N = labels.Length,
        };
    }

    private static double CIndex(ReadOnlySpan<double> hazards, Outcomes outcomes)
    {
        var (halves, pairs) = Concordance(hazards, outcomes);
        return pairs == 0 ? double.NaN : halves / (2.0 * pairs);
    }

    /// <summary>
    /// The number of comparable pairs, and a count of the concordant ones: 2 for each pair whose hazards agree with the
    /// outcome, and 1 for each tie.
    /// </summary>
    /// <param name="hazards">The hazards of the first patients. There may be more outcomes than hazards.</param>
    internal static (long Halves, long Pairs) Concordance(ReadOnlySpan<double> hazards, Outcomes outcomes)
    {
        var times = outcomes.Times;
        var events = outcomes.Labels;
        var (halves, pairs) = (0L, 0L);
        for (var i = 0; i < hazards.Length; i++)
        {
            if (events[i] != 1)
                continue;
            for (var j = 0; j < hazards.Length; j++)
            {
                if (i == j || times[j] < times[i] || (times[j] == times[i] && events[j] == 1))
                    continue;
                if (!outcomes.HasEntered(j, times[i]))
                    continue;
                pairs++;
                halves += hazards[i] > hazards[j] ? 2 : hazards[i] == hazards[j] ? 1 : 0;
            }
        }
        return (halves, pairs);
    }
}
