//  dp-auto's steps
//      Full-batch descent on the noisy mean of clipped gradients. The result is the mean of the last models.
//  Steps:    their number grows with the noisy count of patients, divided by the noise of the whole budget.
//  State:    after the weights come the mean of the models so far, and two vectors of the optimizer.
//  Source:   Abadi et al., CCS 2016; Polyak, Juditsky, SIAM J. Control Optim. 1992;30:838.

using System.Numerics.Tensors;
using FedActors.Core.Noise;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Learning.Trainers;

namespace FedActors.Learning.DpAuto;

/// <summary>Spends all of the budget that the preparation has left and that no later sum needs.</summary>
internal abstract class GradientDescent(TrainingPlan plan) : IAnalysis
{
    // The number of steps is a multiple of this.
    private const int Multiple = 10;

    public AnalysisLimits Limits => field ??= new(Plan.Rounds) { Sums = [.. ListSums()], Noise = [Plan.Noise!] };

    public MaxVectorLengths MaxVectorLengths => new() { InTraining = Plan.StepLength };

    protected TrainingPlan Plan => plan;

    /// <summary>The share of the steps whose models are averaged.</summary>
    protected abstract double AveragedFraction { get; }

    /// <summary>Whether a step mixes coordinates, as a preconditioner does, and so cannot run block by block.</summary>
    protected virtual bool NeedsWholeModel => true;

    /// <summary>Whether to ignore the weights that the job brings, and start from zeros.</summary>
    protected virtual bool StartsAtZero => false;

    protected int WeightCount => Plan.Model.Layout.Length;

    /// <summary>The planned number of steps. It is known once the patients are counted.</summary>
    public int CountSteps(AnalysisState state)
    {
        var useful = Multiple * Math.Ceiling(CountUsefulSteps(state) / Multiple);
        return (int)Math.Min(Plan.Rounds, Math.Max(DpAutoSettings.MinSteps, useful));
    }

    public AnalysisState Start(AnalysisState before)
    {
        var start = before.Weights;
        if (StartsAtZero || start.IsEmpty)
        {
            var weights = StartsAtZero ? new double[WeightCount] : Plan.ReadWeights(start);
            Initialize(before, weights);
            start = GlobalModel.Of(weights, element: Plan.Model.Element);
        }
        return before with { Weights = CreateUpdate(before, noise: 0).Start(start) };
    }

    // Each step has an equal share of the parts that are left for the steps.
    public Step? NextStep(AnalysisState state)
    {
        var steps = CountSteps(state) - state.Sums;
        if (steps <= 0)
            return null;
        var later = RecalibrationStage.CountParts(Plan, state) + Plan.Budget!.MeanRiskParts.Sum();
        var left =
            Plan.Budget.Whole.Parts - SpentBudget.Read(
                state, HeldOutEvaluationDecision.ChooseTraining(Plan, state)) - later;
        var noise = StepNoise.ForGradients(Plan.Context, Plan.Budget.Whole, Plan.StepLength, Math.Max(1, left / steps));
        var step = Plan.Ask(state, "train", noise, CreateQuestion(state));
        return step with
        {
            Iteration = state.Sums + 1,
            PlannedIterations = CountSteps(state),
            FullWeight = Plan.Patients,
            EarlyEnd = EarlyEnd.AfterTraining(state.Sums, CountSteps(state)),
        };
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        state = Observe(state, sum);
        var next = CreateUpdate(state, sum.Noise).Advance(state.Weights.As(Plan.Model.Layout), sum.Decoded);
        var isLast = state.Sums + 1 == CountSteps(state);
        return state with { Weights = isLast ? next.Slice(WeightCount, WeightCount) : next };
    }

    // The mean so far divides by the planned number of models. If it has none yet, the newest model is the result.
    public AnalysisState EndEarly(AnalysisState state)
    {
        var model = state.Weights.As(Plan.Model.Layout);
        var steps = CountSteps(state);
        var planned = CountAveraged(steps);
        var averaged = planned - (steps - state.Sums);
        var weights = model.Read(averaged > 0 ? WeightCount : 0, WeightCount);
        if (averaged > 0)
            TensorPrimitives.Multiply(weights, (double)planned / averaged, weights);
        state = state.With(new Shortened(state.Sums, IsAveraged: averaged > 1));
        return state with { Weights = GlobalModel.Of(weights, [], Plan.Model.Element) };
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    /// <summary>The steps that the finished descent has taken, in sentences for the methods.</summary>
    public string DescribeSteps(AnalysisState state)
    {
        var taken = state.Find<Shortened>() ?? new Shortened(CountSteps(state), IsAveraged: true);
        var model = taken.IsAveraged ? "the mean over the last steps" : "taken from the last step";
        return $"Training took {taken.Steps} steps, each using the noisy mean of the clipped gradients. The budget "
            + $"determined the number and size of the steps. The model is {model}.";
    }

    /// <summary>The noisy count of patients, divided by the noise of a sum that takes the whole budget.</summary>
    protected double MeasureSignalToNoise(AnalysisState state)
    {
        var counts = state.Find<NoisyCounts>()!;
        return counts.Patients / counts.GetNoiseSd(Plan.Budget!.TrainingParts);
    }

    /// <summary>Further steps would add more noise than they remove error.</summary>
    protected abstract double CountUsefulSteps(AnalysisState state);

    /// <summary>Fits the job's random first weights to the centres and scales that the preparation has found.</summary>
    protected virtual void Initialize(AnalysisState state, Span<double> weights)
    {
    }

    /// <summary>Asks for each patient's gradient, in units of the clip.</summary>
    protected abstract IQuestion CreateQuestion(AnalysisState state);

    /// <summary>Records what a sum says besides its gradient, before the step is taken.</summary>
    protected virtual AnalysisState Observe(AnalysisState state, DecryptedSum sum) => state;

    /// <summary>Takes one step for a block of weights, and may change all three vectors.</summary>
    /// <param name="offset">The index of the block's first weight.</param>
    /// <param name="noise">The standard deviation of the noise in each coordinate of the mean gradient.</param>
    /// <param name="memory">Twice as long as the block, and at first all zeros.</param>
    protected abstract void UpdateWeights(
        AnalysisState state, int offset, Span<double> gradient, double noise, Span<double> weights,
        Span<double> memory);

    private ServerUpdate CreateUpdate(AnalysisState state, double noise) =>
        new(new Strategy(this, state, noise), Plan.Model.Layout)
        {
            NoisyLength = Plan.Noise!.Dimension,
            NeedsWholeModel = NeedsWholeModel,
        };

    private int CountAveraged(int steps) => (int)Math.Ceiling(AveragedFraction * steps);

    private IEnumerable<string> ListSums()
    {
        yield return Invariant(
            $"gradients of the model's {WeightCount:#,0} weights, with differential privacy");
        if (Plan.HasNoisyLoss)
            yield return GradientAndLoss.Sum;
    }

    /// <param name="noise">The standard deviation of each total in the step's sum.</param>
    private sealed class Strategy(GradientDescent descent, AnalysisState before, double noise) : IServerOptimizer
    {
        private readonly NoisyCounts _counts = before.Find<NoisyCounts>()!;
        private readonly int _steps = descent.CountSteps(before);
        private double[] _gradient = [];

        public double[] CreateInitialState(int parameters) => new double[3 * parameters];

        public double[] Apply(ReadOnlySpan<double> parameters, Span<double> state, AggregatedUpdate sum)
        {
            var next = parameters.ToArray();
            ApplyInPlace(next, state, sum);
            return next;
        }

        public void ApplyInPlace(Span<double> parameters, Span<double> state, AggregatedUpdate sum)
        {
            var length = parameters.Length;
            if (_gradient.Length < length)
                _gradient = new double[length];
            // The sum arrives as a mean over the nominal patients, but the step needs that over the counted ones.
            var gradient = _gradient.AsSpan(..length);
            var patients = _counts.EstimatePatients(sum.Weight);
            TensorPrimitives.Multiply(sum.Mean.Span, sum.Weight, gradient);
            TensorPrimitives.Divide(gradient, patients, gradient);
            descent.UpdateWeights(before, sum.Offset, gradient, noise / patients, parameters, state[length..]);

            var averaged = descent.CountAveraged(_steps);
            var mean = state[..length];
            if (before.Sums >= _steps - averaged)
                TensorPrimitives.MultiplyAdd(parameters, 1.0 / averaged, mean, mean);
        }
    }

    [StatePart("shortened-descent")]
    private sealed record Shortened(int Steps, bool IsAveraged);
}
