using FedActors.Core.Noise;
using FedActors.Core.Settings;
using FedActors.Learning.Algorithms;

namespace FedActors.Learning.Trainers;

/// <summary>Divides the privacy budget of a training among its count of patients, its own sums and its test.</summary>
public sealed class TrainingBudget
{
    /// <summary>No sum of dp-auto's preparation takes more of the training's parts. So the usual reserve can repeat
    /// any of them.</summary>
    public const double LargestShare = 0.1;

    // With fewer parts, a small sum could not get a small share.
    private const int FewestParts = 200;
    private const int PartsPerStep = 10;
    private const double ShareOfCount = 0.02;

    private readonly JobContext _job;

    public TrainingBudget(TrainingJob job)
    {
        _job = job.Job;
        var privacy = job.Privacy;
        var rounds = Math.Max(1, job.Training.Rounds);
        var testShare = job.MayEvaluateWithNoise ? privacy.EvaluationShare : 0;
        var needsCount = job.IsDpAuto || testShare > 0;

        PartsPerRound = needsCount && privacy.SamplingRate == 1 ? (FewestParts + rounds - 1) / rounds : 1;
        if (job.IsDpAuto)
            PartsPerRound = Math.Max(PartsPerRound, PartsPerStep);
        TrainingParts = rounds * PartsPerRound;
        CountParts = needsCount ? ToParts(ShareOfCount) : 0;
        EvaluationParts = testShare > 0 ? ToParts(testShare / (1 - testShare)) : 0;

        // dp-auto gives the parts of a skipped test to its steps.
        if (job.IsDpAuto)
            PartsPerRound += (EvaluationParts + rounds - 1) / rounds;
        var ofPreparation = job.IsDpAuto ? ToParts(LargestShare) : CountParts;
        Whole = new NoiseBudget(privacy)
        {
            Parts = CountParts + TrainingParts + EvaluationParts,
            DearestSum = Math.Max(PartsPerRound, Math.Max(ofPreparation, EvaluationParts)),
            // Mode hospital releases the whole update at once.
            SumsPerPart = privacy.Mode == PrivacyMode.Hospital ? 1 : (job.Training as LocalSgd)?.LocalSteps ?? 1,
        };
    }

    public NoiseBudget Whole { get; }

    /// <summary>The parts of all rounds of training. dp-auto also pays its other sums with them.</summary>
    public int TrainingParts { get; }

    /// <summary>The parts of one round of training. A step of dp-auto takes at most so many.</summary>
    public int PartsPerRound { get; }

    /// <summary>The parts of the count of patients; 0 if nothing needs one.</summary>
    public int CountParts { get; }

    /// <summary>The parts of the final test; 0 if the job has none.</summary>
    public int EvaluationParts { get; }

    /// <summary>A share of <see cref="TrainingParts"/>, at least one part.</summary>
    public int ToParts(double share) => Math.Max(1, (int)Math.Round(share * TrainingParts));

    /// <summary>The noise of a sum over all patients, whose vectors have a length of at most 1.</summary>
    public StepNoise PlanNoise(int parts, int length = 1, int rounds = 1) =>
        StepNoise.ForSum(_job, Whole, length, parts, rounds);

    /// <summary>The standard deviation of each total if all <see cref="TrainingParts"/> paid for one sum. Times the
    /// root of the model's weights, it is the unit in which a training needs patients.</summary>
    public double MeasureLeastNoise(int hospitals) => PlanNoise(TrainingParts).ComputeDeviation(hospitals);
}
