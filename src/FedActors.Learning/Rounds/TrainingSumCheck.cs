using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;

namespace FedActors.Learning.Rounds;

/// <summary>Stops a training whose sum shows that the encoding has cut something off, because its model would be wrong.
/// </summary>
internal static class TrainingSumCheck
{
    private const int MaxNamed = 3;
    private const double MinCountedShare = 0.99;

    /// <summary>Null if the sum is sound. With differential privacy, a sum shows none of this.</summary>
    /// <param name="plan">With its inputs decided.</param>
    public static Fault? FindFault(TrainingPlan plan, AnalysisState state, DecodedSum sum) =>
        plan.HasNoise ? null : CheckStatistics(plan, sum) ?? CheckWeight(plan, state.Find<PreparedInputs>(), sum);

    /// <summary>The first few names, in quotes.</summary>
    public static string NameTensors(IEnumerable<ModelTensor> tensors)
    {
        var names = tensors.Select(tensor => $"'{UntrustedText.Sanitize(tensor.Name)}'").ToList();
        return string.Join(", ", names.Take(MaxNamed)) + (names.Count > MaxNamed ? " and others" : "");
    }

    private static Fault? CheckStatistics(TrainingPlan plan, DecodedSum sum)
    {
        var tensors = sum.OutOfRangeTensors.Select(index => plan.Model.Layout.Tensors[index]);
        if (tensors.Where(tensor => tensor.IsStatistic).ToList() is not [_, ..] statistics)
            return null;
        return new Fault(TrainingFaults.StatisticsBeyondRange,
            Invariant($"A hospital's running statistics exceeded {ModelBound.Weight:0e0}: {NameTensors(statistics)}."),
            "job.model.statistics", "Scale the inputs of the network, for example to a standard deviation of 1.");
    }

    // A script chooses its own weight, and a cap below the default limits large hospitals on purpose.
    private static Fault? CheckWeight(TrainingPlan plan, PreparedInputs? counted, DecodedSum sum)
    {
        if (plan.Model.IsScript || plan.WeightCap < SecureAggregationPlan.DefaultWeightCap)
            return null;
        if (sum.Parties != counted?.Hospitals || sum.Failed > 0 || sum.TotalWeight >= MinCountedShare * counted.Rows)
            return null;
        var limit = TrainingEncoding.Choose(plan, sum.Parties).LimitWeight(long.MaxValue);
        if (sum.TotalWeight < limit)
            return null;
        return new Fault(TrainingFaults.WeightCapped,
            "A large hospital counts for fewer patients than it has, so the model would differ from a pooled one.",
            "job.secure-aggregation.weight-cap",
            "Remove that key, set job.secure-aggregation.ring-bits = 64, and submit the job under a different name.");
    }
}
