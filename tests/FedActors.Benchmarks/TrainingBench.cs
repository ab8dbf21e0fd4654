using System.Collections.Immutable;
using FedActors.Benchmarks.Floors;
using FedActors.Core.Noise;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Infrastructure.Hocon;
using FedActors.Learning.DpSgd;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Randomness;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.TestKit;

namespace FedActors.Benchmarks;

/// <summary>The cost of one pass over made-up patients on one thread: median CPU time in milliseconds.</summary>
/// <param name="EpochMs">A pass without privacy.</param>
/// <param name="NoisyEpochMs">The same number of steps with Poisson sampling, clipped gradients and exact
/// noise.</param>
/// <param name="NoisyRatio"><paramref name="NoisyEpochMs"/> divided by <paramref name="EpochMs"/>.</param>
public sealed record TrainingBenchResult(
    string Model, int Rows, int Features, int BatchSize, int Parameters, double EpochMs, double? NoisyEpochMs,
    double? NoisyRatio)
{
    /// <summary>The first pass of the process, which also compiles the code.</summary>
    public double FirstEpochMs { get; init; }

    /// <summary>Two <see cref="BareProducts"/> for each row and weight: one for the prediction, and one for the
    /// gradient.</summary>
    public double FloorMs { get; init; }

    public double Ratio => EpochMs / FloorMs;
}

/// <summary>
/// Logistic regression on 5,000 patients of 30 features in batches of 32, or a perceptron 784-256-10 (relu) on 10,000
/// in batches of 64.
/// </summary>
public static class TrainingBench
{
    private const double Rate = 0.05;
    private const double Noise = 1;

    /// <param name="private">Whether to measure the pass with clipping and noise too.</param>
    public static TrainingBenchResult Run(ModelKind kind, bool @private)
    {
        var (rows, features, batch) = kind == ModelKind.Mlp ? (10_000, 784, 64) : (5_000, 30, 32);
        var steps = new FedAvgSettings { LocalSteps = (rows + batch - 1) / batch, LearningRate = Rate, L2 = 0 };
        var job = new MadeUpTraining(features, rows, steps)
        {
            WeightCap = rows,
            Privacy = new(PrivacyMode.PatientLocal, NoiseMultiplier: Noise, SamplingRate: (double)batch / rows),
        };
        if (kind == ModelKind.Mlp)
            job = job with
            {
                Model = new ModelSettings { Kind = kind, Hidden = [256], Activation = Activation.Relu },
                Classes = 10,
            };
        var plan = job.Bind();
        var model = ModelCatalog.Create(plan.Model);
        var patients = MadeUp(plan.Model.Features, rows, plan.Model);
        var sums = new NoisySum(plan.Noise!, hospitals: 1, SecureRandomSource.Instance);
        var (start, update, scratch) =
            (new double[model.Layout.Length], new double[model.Layout.Length], new TrainingScratch());
        model.Layout.CreateInitialParameters(plan.Context.Terms.Seed).CopyTo(start);
        var data = new TrainerData(new TabularTrainer(patients));
        var step = new DpSgdStep(plan, round: 1, GlobalModel.Of(start));

        var began = CpuClock.Milliseconds;
        Plain();
        var first = CpuClock.Milliseconds - began;
        var times = @private ? CpuClock.Medians(Floor, Plain, Noisy) : CpuClock.Medians(Floor, Plain);
        return new TrainingBenchResult(
            kind == ModelKind.Mlp ? "mlp 784-256-10" : EnumNames.Of(kind), rows, features, batch, model.Layout.Length,
            Math.Round(times[1], 3), @private ? Math.Round(times[2], 3) : null,
            @private ? Math.Round(times[2] / times[1], 2) : null)
        {
            FirstEpochMs = first,
            FloorMs = times[0],
        };

        void Floor() => update[0] = BareProducts.Run(2L * rows * start.Length);

        void Plain() => TabularClientUpdate.Run(
            steps with { BatchSize = batch }, plan.Patients, model, start, patients, batchSeed: 1, update, scratch);

        void Noisy() => new DpSgdClientUpdate(plan, sums, SecureRandomSource.Instance)
            .TrainAsync(SplitAsync, patients.Rows, start, update, CancellationToken.None).AsTask().Wait();

        ValueTask<IPatientVectors> SplitAsync(ReadOnlyMemory<double> point, CancellationToken cancellationToken) =>
            data.SplitByPatientAsync(step.CreateGradientQuestion(point), cancellationToken);
    }

    private static PatientTable MadeUp(ImmutableArray<string> features, int rows, ModelPlan model)
    {
        var random = new SplitMix64(1);
        var (values, labels) = (new double[rows * features.Length], new double[rows]);
        for (var i = 0; i < values.Length; i++)
            values[i] = 2 * random.NextUniform() - 1;
        var classes = model.Outcome == OutcomeKind.Class ? model.Classes.Length : 2;
        for (var i = 0; i < rows; i++)
            labels[i] = Math.Floor(classes * random.NextUniform());
        return new PatientTable(features, values,
            model.Outcome == OutcomeKind.Class ? Outcomes.Class(labels, classes) : Outcomes.Binary(labels));
    }
}
