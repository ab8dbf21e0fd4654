using FedActors.Core.Results;
using FedActors.Learning.DpAuto;
using FedActors.Learning.FedAvg;
using FedActors.Learning.FedSgd;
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
        var workload = new TrainingWorkload((long)job.Model.Layout.Length * bits / 8, job.Rounds, Passes: null);
        return job.Algorithm switch
        {
            _ when job.Model.IsScript => workload,
            DpAutoSettings => workload with { Passes = 1 },
            LocalSgdSettings steps when job.HasNoise =>
                workload with { Passes = steps.LocalSteps * job.Privacy.SamplingRate },
            FedSgdSettings settings => workload with
            {
                Passes = settings.GetBatchFraction(allRows: long.MaxValue),
                GrowsForFewRows = settings.Epochs is null,
            },
            FedAvgSettings settings => workload with { Passes = settings.Epochs ?? 1 },
            _ => workload,
        };
    }
}
