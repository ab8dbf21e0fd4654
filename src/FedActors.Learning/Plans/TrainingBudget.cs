using FedActors.Core.Noise;
using FedActors.Core.Settings;
using FedActors.Core.Steps;

namespace FedActors.Learning.Plans;

/// <summary>Divides a training's privacy budget into equal parts, and allocates them to its secure sums. The held-out
/// patients have the same budget again for the evaluation, because no training sum reads them.</summary>
public sealed class TrainingBudget
{
    /// <summary>No sum of dp-auto's preparation takes more of the training's parts. So the usual reserve can repeat
    /// any of them.</summary>
    public const double MaxShare = 0.1;

    /// <summary>The correction of the mean risk needs a number for each pair of classes, so it takes no more.</summary>
    public const int MaxCorrectedClasses = 100;

    // With fewer parts, a small sum could not get a small share.
    private const int MinParts = 200;
    private const double CountShare = 0.02;

    // The second step of Newton's method leaves its noise in the model, so it gets more.
    private static readonly double[] MeanRiskShares = [0.015, 0.06];

    private readonly JobContext _job;

    public TrainingBudget(TrainingPlan plan)
    {
        _job = plan.Context;
        var privacy = plan.Privacy;
        var demand = plan.Algorithm.BudgetDemand;
        var prepares = demand.PreparationShare is not null;
        var rounds = Math.Max(1, plan.Algorithm.Rounds);
        var evaluationShare = plan.MayEvaluateWithNoise ? privacy.EvaluationShare : 0;
        var canCorrect = plan.Model.FindIntercepts() is not null && plan.Model.Classes.Length <= MaxCorrectedClasses;
        // Two kinds of job release only their training steps: jobs that set the noise multiplier, and jobs that allow
        // no evaluation at the hospitals.
        var allowsEvaluation = plan.Evaluation.ByHospitals || privacy.EvaluationShare > 0;
        var allowsExtraSums = allowsEvaluation && privacy.Epsilon is not null;
        var correctsRisks = canCorrect && (prepares || allowsExtraSums);
        var needsCount = prepares || plan.Model.IsNetwork || evaluationShare > 0 || correctsRisks;

        PartsPerRound = needsCount && privacy.SamplingRate == 1 ? (MinParts + rounds - 1) / rounds : 1;
        PartsPerRound = Math.Max(PartsPerRound, demand.MinPartsPerRound);
        TrainingParts = rounds * PartsPerRound;
        CountParts = needsCount ? ToParts(CountShare) : 0;
        HeldOutCountParts = evaluationShare > 0 ? CountParts : 0;
        MeanRiskParts = correctsRisks ? Array.ConvertAll(MeanRiskShares, ToParts) : [];

        // The evaluation is split into equal sums, so that the reserve for a repeated sum need cover only one.
        var evaluationParts = evaluationShare > 0 ? ToParts(evaluationShare) : 0;
        PartsPerEvaluation = Math.Min(evaluationParts, (int)Math.Ceiling(MaxShare * TrainingParts));
        EvaluationSums = evaluationParts / Math.Max(1, PartsPerEvaluation);

        // If patients stay held out, an algorithm that chooses its rounds gives them the parts of that count.
        if (plan.Algorithm.MinRounds is { } minRounds)
            PartsPerRound = (int)Math.Ceiling((double)(TrainingParts + HeldOutCountParts) / minRounds);
        var preparationParts = demand.PreparationShare is { } share ? ToParts(share) : CountParts;
        Whole = new NoiseBudget(privacy)
        {
            Parts = HeldOutCountParts + CountParts + TrainingParts + MeanRiskParts.Sum(),
            MostCostlySum = MeanRiskParts.Concat([PartsPerRound, preparationParts, PartsPerEvaluation]).Max(),
            SumsPerPart = demand.SumsPerRound,
        };
    }

    public NoiseBudget Whole { get; }

    /// <summary>The parts of all rounds of training. dp-auto also pays its other sums with them.</summary>
    public int TrainingParts { get; }

    /// <summary>The parts of one round of training. A step of dp-auto takes at most so many.</summary>
    public int PartsPerRound { get; }

    /// <summary>The parts of the count of training patients; 0 if nothing needs one.</summary>
    public int CountParts { get; }

    /// <summary>The parts of the count of held-out patients; 0 if the job has no evaluation. If these patients then
    /// train, they have paid for both counts.</summary>
    public int HeldOutCountParts { get; }

    /// <summary>The parts of each sum that corrects the mean risk; empty if the job has none.</summary>
    public int[] MeanRiskParts { get; }

    /// <summary>The number of equal sums in the final evaluation; 0 if the job has none.</summary>
    public int EvaluationSums { get; }

    /// <summary>The parts of each of the <see cref="EvaluationSums"/>.</summary>
    public int PartsPerEvaluation { get; }

    /// <summary>A share of <see cref="TrainingParts"/>, at least one part.</summary>
    public int ToParts(double share) => Math.Max(1, (int)Math.Round(share * TrainingParts));

    /// <summary>The noise of a sum over all patients, whose vectors have a length of at most 1.</summary>
    public StepNoise PlanNoise(int parts, int length = 1) => StepNoise.ForSum(_job, Whole, length, parts);

    /// <summary>What officers must know of some sums. A job has none of them if they get no parts.</summary>
    /// <param name="parts">The parts of the most expensive sum.</param>
    public AnalysisLimits DescribeLimits(string sum, int rounds, int parts) => parts == 0
        ? new AnalysisLimits(MaxRounds: 0)
        : new AnalysisLimits(rounds) { Sums = [sum], Noise = [PlanNoise(parts)] };

    /// <summary>The standard deviation of each total if all <see cref="TrainingParts"/> paid for one sum. Times the
    /// root of the model's weights, it is the unit in which a training needs patients.</summary>
    public double ComputeMinNoise(int hospitals) => PlanNoise(TrainingParts).ComputeDeviation(hospitals);
}
