using FedActors.Core.Results;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;

namespace FedActors.Learning.Training;

/// <summary>What the training of a network or a script asks of each hospital, for the officer who approves it.
/// </summary>
/// <param name="BytesPerRound">The size of a hospital's upload, and also of the aggregate that it downloads. dp-auto
/// may need only half of it if the job does not give its number of patients.</param>
/// <param name="Rounds">The most rounds of training.</param>
/// <param name="Passes">The passes over the training rows in each round; null if a script decides that.</param>
/// <param name="GrowsForFewRows">Whether the passes are a default that is raised for a small dataset.</param>
public sealed record TrainingWorkload(long BytesPerRound, int Rounds, double? Passes, bool GrowsForFewRows = false)
{
    /// <summary>Null for a built-in model or a linear probe, whose traffic is negligible, and for a job that trains
    /// nothing.</summary>
    public static TrainingWorkload? Estimate(IJobModel? model, int hospitals)
    {
        if (model is not TrainingPlan { Model: { IsBuiltIn: false, IsProbe: false }, OnlyEvaluates: false } job)
            return null;
        // The size of a word does not depend on the number of rows, once they have been counted.
        var bits = TrainingEncoding.ChooseRingBits(job with { Patients = 1 }, hospitals);
        long words = job.Algorithm.CountWords(job.Model.Layout, hospitals);
        var workload = new TrainingWorkload(words * bits / 8, job.Rounds, Passes: null);
        if (job.Model.IsScript)
            return workload;
        var (passes, growsForFewRows) = job.Algorithm.CountPasses(job);
        return workload with { Passes = passes, GrowsForFewRows = growsForFewRows };
    }
}
