using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.DpSgd;
using FedActors.Learning.Models;
using FedActors.Learning.Newton;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Settings;
using FedActors.Tables.Designs;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.FedAvg;

/// <summary>An algorithm in which each hospital takes gradient steps, and the mean of their updates gives the next
/// model.</summary>
public abstract record LocalSgdSettings() : TrainingAlgorithm(Rounds: 60)
{
    internal const string MeaningOfRate = "Size of a gradient step, above 0. auto: 0.5, or less with many inputs, "
        + "because redundant inputs need small steps: 16 divided by the number of inputs. If the target "
        + "is a number: 2 divided by the number of inputs. For torch, see docs/research/pytorch.md.";

    [Setting("Gradient steps that a hospital takes in a round. auto: 5, and 1 in mode patient-distributed.",
        IsAutomatic = true, Minimum = 1, Maximum = 1_000_000)]
    [Caption("Gradient steps per round")]
    public int LocalSteps { get; init; } = 5;

    [Setting(MeaningOfRate, Minimum = 1e-12, Maximum = 1e6, Word = "auto")]
    [Caption("Learning rate")]
    public double LearningRate { get; init; }

    [Setting(MeaningOfL2, Maximum = 1e12)]
    [Caption("Ridge penalty")]
    public double L2 { get; init; } = 1;

    public sealed override double Penalty => L2;

    /// <summary>The patients in a step; null for all.</summary>
    public virtual int? MiniBatchSize => null;

    /// <summary>The weight of the proximal term, which pulls each step back to the round's model.</summary>
    public virtual double ProximalWeight => 0;

    internal sealed override GradientSteps Steps => new(LocalSteps, LearningRate, ProximalWeight, MiniBatchSize);

    internal sealed override BudgetDemand BudgetDemand => new() { SumsPerRound = LocalSteps };

    /// <summary>The server optimiser. Each hospital applies it to the mean update.</summary>
    public virtual IServerOptimizer CreateServerOptimizer() => new FedAvgServerOptimizer();

    /// <inheritdoc/>
    /// <remarks>Shared noise needs a secure sum after each step. The steps in all stay the same.</remarks>
    public override TrainingAlgorithm WithDefaults(ModelSettings model, PrivacyPlan privacy) =>
        privacy.IsDistributed ? this with { Rounds = Rounds * LocalSteps, LocalSteps = 1 } : this;

    public sealed override TrainingAlgorithm WithModelDefaults(ModelPlan model, double? squaredLength = null)
    {
        if (LearningRate > 0)
            return this;

        // A step longer than 2/c diverges, where c is the largest curvature of the loss. With n scaled inputs, c is at
        // most n for a squared loss and n/4 for a log loss, and only if all inputs are equal. A log loss has this
        // curvature only near the start, so it gets steps twice as long.
        var reach = model.Outcome == OutcomeKind.Real ? 2.0 : 16.0;
        var inputs = Math.Max(1, squaredLength ?? model.Features.Length);
        return this with { LearningRate = Math.Min(0.5, reach / inputs) };
    }

    internal sealed override TrainingPlan WithPrivateDefaults(TrainingPlan plan)
    {
        // Skewed values lie at one end of their range. They need shorter steps than values around their mean.
        var design = plan.Model.Design;
        var terms = plan.Model.CountRequestedFeatures();
        var squaredLength = Math.Max(terms, 1 + DataIndependentDefaults.GetMaxSquaredNorm(design));
        plan = plan with { Algorithm = WithModelDefaults(plan.Model, squaredLength) };
        if (!plan.Privacy.DerivesClip)
            return plan;
        var privacy = plan.Privacy with { Clip = DataIndependentDefaults.ChooseClip(design) };
        return plan with { Context = plan.Context.With(privacy) };
    }

    internal override IAnalysis CreateTraining(TrainingPlan plan, Func<AnalysisState, TrainingPlan> resolvePlan)
    {
        if (!plan.HasNoise)
            return plan.Model.IsScript ? new ScriptRounds(plan, resolvePlan) : new TrainingRounds(plan, resolvePlan);
        IAnalysis[] check = ModelTraits.Of(plan.Model.Kind).HasHessian ? [new TrainedRegression(plan, _ => plan)] : [];
        return new AnalysisSequence([new DpSgdRounds(plan, resolvePlan), new MeanRiskCorrectionStage(plan), .. check]);
    }

    internal sealed override TrainingResult TrainTable(
        TrainingTask task, IModel model, ReadOnlySpan<double> start, PatientTable patients, Span<double> update,
        CancellationToken cancellationToken)
    {
        var scratch = TrainingScratch.Pool.TryTake(out var pooled) ? pooled : new();
        var steps = 0;
        try
        {
            return TabularClientUpdate.RunToLastFinite(
                this, task.Plan.Patients, model, start, patients, task.Seed, update, scratch, OnStep);
        }
        finally
        {
            TrainingScratch.Pool.Add(scratch);
        }

        void OnStep()
        {
            cancellationToken.ThrowIfCancellationRequested();
            task.Progress?.Report(new StepProgress(steps++, LocalSteps));
        }
    }

    internal override IServerOptimizer CreateServerOptimizer(TrainingPlan plan, int round) => CreateServerOptimizer();

    internal override RoundPasses CountPasses(TrainingPlan plan) => new(LocalSteps * plan.Privacy.SamplingRate);
}
