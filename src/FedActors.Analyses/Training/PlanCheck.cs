using System.Collections.Immutable;
using FedActors.Analyses.Evaluation;
using FedActors.Core.Dictionaries;
using FedActors.Core.Faults;
using FedActors.Core.Numerics;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Numerics;

namespace FedActors.Analyses.Training;

/// <summary>Checks whether the given hospitals can carry out a plan.</summary>
public static class PlanCheck
{
    // With a coarser scale, rounding would be visible in the result.
    private const int LeastScaleBits = 4;

    private const int MostFaults = 5;

    /// <summary>As <see cref="Faults"/>, at a hub. It does not know how many patients each hospital has. A hospital
    /// above the weight cap counts as the cap. Only the first few faults are found, because a hostile job has
    /// thousands.</summary>
    public static IEnumerable<Fault> FindFaults(JobPlan plan, ImmutableArray<HospitalId> members, string file) =>
        Faults(plan, members.ToDictionary(member => member, _ => 1), plan.UpdateLength, file).Take(MostFaults);

    /// <summary>All faults of the plan with these hospitals; empty if they can carry it out.</summary>
    /// <param name="patients">Training patients of each hospital.</param>
    /// <param name="updateLength">Values of an update.</param>
    /// <param name="file">Named in faults.</param>
    public static IEnumerable<Fault> Faults(
        JobPlan plan, IReadOnlyDictionary<HospitalId, int> patients, int updateLength, string file)
    {
        if (plan.Cohort.Minimum > patients.Count)
            yield return new Fault(InputFaults.ValueOutOfRange,
                $"The job needs {plan.Cohort.Minimum} hospitals, but there are only {patients.Count}. A revoked "
                    + "hospital does not count. In a simulation, neither does a hospital without training patients.",
                $"{file}: job.cohort.minimum", patients.Count < 2
                    ? "Training together needs at least 2 hospitals. In a simulation, check the column hospital."
                    : patients.Count < 3 && plan.SecureAggregation.Enabled
                    ? "A secure sum needs 3 hospitals. For fewer, write cohort.minimum = 2 and "
                        + "secure-aggregation.enabled = off."
                    : $"Set it to {patients.Count} or fewer.");
        foreach (var hospital in plan.Cohort.Require.Where(hospital => !patients.ContainsKey(hospital)))
            yield return new Fault(JobFaults.UnknownHospital,
                $"The job requires '{hospital}', which is not among the hospitals.",
                $"{file}: job.cohort.require", $"Known: {string.Join(", ", patients.Keys.Order())}.");
        if (plan.Evaluation.Selects && !plan.HospitalsEvaluate)
            yield return new Fault(InputFaults.NotAllowedTogether,
                "To keep the best model or to stop early, a job needs evaluations by the hospitals. "
                    + "They are off in this job.",
                $"{file}: job.evaluation.{(plan.Evaluation.Keep == KeptModel.Best ? "keep" : "patience")}",
                "Set evaluation.by-hospitals = on with secure-aggregation on, privacy off and no local layers, "
                    + "or keep = last and patience = off.");
        if (plan.Evaluation.Selects && plan.Cohort.Fraction < 1)
            yield return new Fault(InputFaults.NotAllowedTogether,
                "To keep the best model or to stop early, a job must test each model on the same patients. "
                    + "This job invites other hospitals to each round.",
                $"{file}: job.cohort.fraction", "Set it to 1, or set evaluation.keep = last and patience = off.");
        if (plan.Evaluation.Selects && plan.ListMetrics().IsEmpty)
            yield return new Fault(InputFaults.NotAllowedTogether,
                "To keep the best model or to stop early, a job needs a metric.", $"{file}: job.evaluation.metrics",
                "Declare a metric that the program sends, or name a target.");
        foreach (var fault in LayerFaults(plan, file).Concat(FindUnusedPatterns(plan.Model, file)))
            yield return fault;
        if (plan.Training.Robust is { } robust && robust.LeastUpdates is var least
            && least > patients.Count)
            yield return new Fault(InputFaults.NotAllowedTogether,
                $"With {robust.Faulty} faulty hospitals the rule needs {least} updates, "
                    + $"but there are only {patients.Count} hospitals.",
                $"{file}: job.training.faulty",
                "Lower faulty (or selected), or use a rule that needs fewer updates: median or trimmed-mean.");
        var largest = patients.MaxBy(pair => pair.Value);
        if (!plan.IsExactFit && largest.Value > plan.SecureAggregation.WeightCap)
            yield return new Fault(InputFaults.ValueOutOfRange,
                $"{largest.Key} trains on {largest.Value} patients, "
                    + $"above the cap of {plan.SecureAggregation.WeightCap}.",
                $"{file}: job.secure-aggregation.weight-cap", $"Set it to {largest.Value} or more.");
        var cohort = FederationState.CohortSize(patients.Count, plan.CohortRules);
        Fault[] privacy = [.. JobPrivacy.Faults(plan, cohort, file)];
        foreach (var fault in privacy)
            yield return fault;
        var ringBits = RoundCode.ChooseRingBits(plan, Math.Max(1, patients.Count));
        if (privacy.Length == 0 && !HasRoom(plan, patients.Count, updateLength))
            yield return new Fault(InputFaults.NotAllowedTogether,
                $"A ring of {ringBits} bits has no room for {patients.Count} hospitals "
                    + $"of weight {plan.SecureAggregation.WeightCap} and range {plan.SecureAggregation.Range:R}.",
                $"{file}: job.secure-aggregation.ring-bits", "Set ring-bits = 64, or a smaller range or weight-cap.");
        else if (plan.HospitalsEvaluate
            && FederatedEvaluation.FractionBits(plan,
                RoundCode.Choose(plan, round: 1, patients.Count, updateLength)) < 0)
            yield return new Fault(InputFaults.NotAllowedTogether,
                $"A ring of {ringBits} bits has no room for the evaluation counts of "
                    + $"{patients.Count} hospitals.",
                $"{file}: job.evaluation.by-hospitals",
                "Set secure-aggregation.ring-bits = 64, a smaller weight-cap, or evaluation.by-hospitals = off.");
    }

    /// <summary>The faults of the layers that stay at the hospitals.</summary>
    public static IEnumerable<Fault> LayerFaults(JobPlan plan, string file)
    {
        var layers = plan.Model.Layout.Tensors.Select(view => view.Name).ToArray();
        var (local, where) = (plan.Training.LocalLayers, $"{file}: job.training.local-layers");
        foreach (var name in local.Except(layers))
        {
            var nearest = NearestName.Of(name, layers);
            yield return new Fault(InputFaults.UnknownName, $"The model has no layer '{name}'.", where,
                (nearest is null ? "" : $"Did you mean '{nearest}'? ") + $"Its layers: {string.Join(", ", layers)}.");
        }
        if (!local.IsEmpty && !layers.Except(local).Any())
            yield return new Fault(InputFaults.NotAllowedTogether,
                "Every layer stays at the hospitals: nothing is left to train together.",
                where, "Take at least one layer out of the list.");
    }

    // The usual patterns need not match, because many networks have no running statistics.
    private static IEnumerable<Fault> FindUnusedPatterns(ModelPlan model, string file) =>
        from pattern in model.Statistics.Except(ModelPlan.UsualStatistics)
        let parsed = new NamePattern(pattern)
        where !model.Layout.Tensors.Any(tensor => tensor.Matches(parsed))
        select new Fault(InputFaults.UnknownName, $"No tensor of the model matches '{pattern}'.",
            $"{file}: job.model.statistics", "Write a tensor's whole name. * stands for any text.");

    private static bool HasRoom(JobPlan plan, int parties, int updateLength)
    {
        try
        {
            return RoundCode.Choose(plan, round: 1, Math.Max(1, parties), updateLength).ScaleBits >= LeastScaleBits;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }
}
