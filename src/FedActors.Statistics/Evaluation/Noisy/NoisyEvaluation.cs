using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.NoisyRanks;
using FedActors.Statistics.Inference;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Evaluation.Noisy;

/// <summary>What earlier noisy sums, or the dictionary, say about the outcomes.</summary>
/// <param name="Patients">One count for each class. Yes or no has "no" first, and survival the censored patients. A
/// number has a single count.</param>
/// <param name="Noise">The standard deviation that each total of the evaluation will have.</param>
public sealed record NoisyOutcome(double[] Patients, double Noise)
{
    /// <summary>For yes or no: the threshold of the job; null for the share of the outcome.</summary>
    public double? Threshold { get; init; }

    /// <summary>For a number: where the outcomes lie, in the units of the model.</summary>
    public double Centre { get; init; }

    /// <summary>For a number: the largest error that counts, in the units of the model.</summary>
    public double LargestError { get; init; }

    /// <summary>One for the model, and one for a prediction that it is compared with. For survival, each says where the
    /// scores may lie.</summary>
    public ImmutableArray<double> TypicalScores { get; init; } = [0];

    /// <summary>For survival: all times are multiples of it; 0 if it is unknown.</summary>
    public double TimeStep { get; init; }

    /// <summary>For yes or no, and for survival: one for each prediction, and then one for the times.</summary>
    internal ImmutableArray<RankScale> Scales { get; init; } = [];

    /// <inheritdoc cref="EvaluationProgress.Influences"/>
    internal NoisyEstimate? Influences { get; init; }

    /// <summary>For yes or no: the AUROC over patients, if the result leads with it.</summary>
    internal NoisyConcordance? PatientAuroc { get; init; }

    /// <summary>For yes or no: the odds of the outcome.</summary>
    internal double Odds => Math.Max(1, Patients[1]) / Math.Max(1, Patients[0]);

    /// <summary>The length of <see cref="Patients"/> for this target.</summary>
    public static int CountOutcomes(TargetPlan target) => target.Kind switch
    {
        OutcomeKind.Binary or OutcomeKind.Survival => 2,
        OutcomeKind.Class => target.Classes.Length,
        _ => 1,
    };

    /// <summary>The same with numbers of which only the range is known.</summary>
    public NoisyOutcome Within(double low, double high) =>
        this with { Centre = (low + high) / 2, LargestError = high - low };
}

/// <summary>The part of a <see cref="PrivateEvaluation"/> for one group of patients, and its metrics. Each kind of
/// outcome has its own.</summary>
public abstract class NoisyEvaluation
{
    /// <summary>Noise can move two figures apart by this many standard deviations.</summary>
    protected const double CriticalValue = 3;

    /// <summary>The numbers in the sum.</summary>
    public abstract int Length { get; }

    /// <summary>The largest <see cref="Length"/> with as many patients, whatever their quantiles are.</summary>
    public virtual int MaxLength => Length;

    /// <summary>The patients that limit the test's precision, as the first sum has counted them.</summary>
    public abstract double Patients { get; }

    /// <summary>The test needs this many times its noise of such <see cref="Patients"/>. With fewer, it would often
    /// fail to tell a useful model from chance.</summary>
    public abstract double PatientsPerNoise { get; }

    /// <summary>Completes "The test needs about 100".</summary>
    public virtual string PatientsLabel => "held-out patients";

    /// <summary>Adds the metrics, and warns of a useless model.</summary>
    /// <param name="noise">The standard deviation of each total.</param>
    public abstract JobResult Publish(double[] totals, double noise, JobResult result);

    /// <summary>The rows of the table <c>performance</c>. The first is that of the model as a whole. Figures that do
    /// not stand out from the noise stay empty.</summary>
    /// <param name="group">Names the group, and has no figure.</param>
    public abstract IEnumerable<PerformanceRow> Summarise(PerformanceRow group, double[] totals, double noise);

    /// <summary>Adds what one row contributes. Its length is at most the weight. The node clips the mean of a patient's
    /// rows.</summary>
    public abstract void Add(ReadOnlySpan<double> prediction, double outcome, double weight, Span<double> vector);

    /// <summary>Whether a noisy count is large enough to divide by.</summary>
    protected static bool ExceedsNoise(double patients, double noise) => patients >= CriticalValue * noise;

    private protected static PerformanceRow AddAuroc(PerformanceRow row, NoisyAuroc auroc) => auroc.ExceedsNoise
        ? row with { Auroc = auroc.Value, AurocLow = auroc.Interval.Low, AurocHigh = auroc.Interval.High }
        : row;

    protected static double ClampProportion(double value) => Math.Clamp(value, 0, 1);

    protected static Interval ClampProportionInterval(Interval interval) =>
        new(ClampProportion(interval.Low), ClampProportion(interval.High));

    protected static JobResult WarnOfChance(JobResult result, string evidence) => WarnOfUselessModel(result,
        "As far as the evaluation with differential privacy can tell, the model may be no better than chance: "
            + $"{evidence}.");

    /// <param name="others">The test patients who get another answer than the usual one.</param>
    /// <param name="noise">The standard deviation of that count.</param>
    protected static JobResult WarnOfOneClass(JobResult result, double others, double noise) => others > 2 * noise
        ? result
        : WarnOfUselessModel(
            result, "The model predicts only one class, as far as the evaluation with differential privacy can tell.");

    private static JobResult WarnOfUselessModel(JobResult result, string what) => result.Warn(
        EvaluationFaults.ModelUseless,
        $"{what} Do not use this model without a better evaluation. Include more patients, choose fewer inputs, or "
            + "raise privacy.epsilon.");
}
