using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Identity;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Questions;

namespace FedActors.Learning.FedSgd;

/// <param name="Weight">The weight of the hospitals that a round invites.</param>
/// <param name="Largest">For each tensor: the sum of the hospitals' largest weighted gradients in round 1.</param>
[StatePart("gradient-sizes")]
internal sealed record GradientSizes(double Weight, double[] Largest);

/// <summary>One small sum before the first round of FedSGD. It measures that round's gradients, because the optimiser
/// has no scale for them yet.</summary>
internal sealed class GradientSizeStage(TrainingPlan plan, Func<AnalysisState, TrainingPlan> resolvePlan) : IAnalysis
{
    public AnalysisLimits Limits { get; } =
        new(MaxRounds: 1) { Sums = ["the largest gradient of each of the model's tensors"] };

    public MaxVectorLengths MaxVectorLengths => new(CreateVector(plan).Length);

    public Step? NextStep(AnalysisState state)
    {
        var resolved = resolvePlan(state);
        return state.Sums > 0 ? null : resolved.CreateSumStep("prepare", new Question(resolved, state.Weights));
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var totals = CreateVector(plan).Read(sum.Totals.AsSpan());
        var weight = Math.Max(1, totals.Counts[0] * plan.Context.Participation.Fraction);
        return state.With(new GradientSizes(weight, totals.Reals));
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    private static SumVector CreateVector(TrainingPlan plan) => SumVector.Create(1, plan.Model.Layout.Tensors.Length);

    private sealed record Question(TrainingPlan Plan, GlobalModel Weights, HospitalId Hospital = default)
        : ITableQuestion
    {
        public int Length => CreateVector(Plan).Length;

        public IQuestion For(HospitalId hospital) => this with { Hospital = hospital };

        public ValueTask<Readiness> PrepareAsync(IJobData data) => data.Trainer.PrepareAsync(Plan, default);

        public async ValueTask AnswerAsync(
            JobPatients patients, Memory<double> answer, CancellationToken cancellationToken)
        {
            var layout = Plan.Model.Layout;
            var seed = RoundSeed.Derive(Plan.Context.Terms.Seed, Hospital, round: 1);
            var task = new TrainingTask(Plan, Round: 1, Weights.As(layout).ParameterBytes(), seed);
            var gradient = new byte[sizeof(float) * layout.Length];
            var trained = await patients.Trainer.TrainAsync(task, gradient, cancellationToken);

            var vector = CreateVector(Plan);
            vector.Counts[0] = Math.Min(trained.Patients, Plan.WeightCap);
            foreach (var (k, tensor) in layout.Tensors.Index().Where(item => item.Item.Length > 0))
            {
                var numbers = MemoryMarshal.Cast<byte, float>(gradient.AsSpan()).Slice(tensor.Offset, tensor.Length);
                vector.Reals[k] = vector.Counts[0] * Math.Abs(TensorPrimitives.MaxMagnitude<float>(numbers));
            }
            vector.Write(answer.Span);
        }
    }
}
