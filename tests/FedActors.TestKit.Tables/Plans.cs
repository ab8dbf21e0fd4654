using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Core.Numerics;
using FedActors.Core.Settings;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Numerics;

namespace FedActors.TestKit;

/// <summary>Small jobs and made-up patients, the same ones for the same seed.</summary>
public static class Plans
{
    public static JobPlan Small(
        int rounds = 3, int features = 4, long patients = 60, int minimum = 3, TimeSpan? deadline = null,
        bool secure = false,
        Algorithm algorithm = Algorithm.FedAvg, int weightCap = 4096, int attempts = 1, double share = 0,
        string[]? require = null,
        double fraction = 1, int? batchSize = null, string[]? localLayers = null) => new(
        "small", Seed: 7, patients,
        new ModelPlan(ModelKind.LogisticRegression, [.. Enumerable.Range(0, features).Select(i => $"x{i}")]),
        new TrainingPlan(algorithm, rounds, LocalSteps: 2, LearningRate: 0.5, batchSize, L2: 1)
        {
            Server = new ServerPlan(Rate: 0.3, Momentum: 0.5, Beta1: 0.6, Beta2: 0.9, Tau: 0.01),
            ProximalMu = 0.2,
            LocalLayers = [.. localLayers ?? []],
            Robust = algorithm.IsRobust() ? new RobustPlan(algorithm, Faulty: 1, null, null) : null,
        },
        new CohortRules(minimum, fraction, deadline ?? TimeSpan.FromSeconds(30),
            [.. (require ?? []).Select(name => new HospitalId(name))], share, attempts),
        new SecureAggregationPlan(secure, algorithm == Algorithm.Newton ? 64 : 32, Range: 8, weightCap,
            deadline ?? TimeSpan.FromSeconds(30)),
        new PrivacyPlan(PrivacyMode.Off),
        new EvaluationPlan(Every: 2, Metric.Auroc));

    /// <summary>A made-up hospital.</summary>
    public sealed record SampleSite(HospitalId Hospital, PatientTable Patients)
    {
        /// <summary>This hospital in the form that its actors need.</summary>
        public HospitalSite WithTrainer() => new(Hospital, new TabularTrainer(Patients));
    }

    public static SampleSite[] Sites(int hospitals = 5, int rows = 12, int features = 4, ulong seed = 1) =>
        [.. Enumerable.Range(0, hospitals)
            .Select(h => new SampleSite(new HospitalId($"h{h:00}"), Patients(rows + h, features, seed + (ulong)h)))];

    /// <summary>What a hospital adds to the first round's secure sum, before it is masked.</summary>
    /// <param name="hospitals">The number of hospitals in the round.</param>
    public static byte[] Encoded(JobPlan plan, GlobalModel start, SampleSite site, int hospitals)
    {
        var model = ModelCatalog.Create(plan.Model);
        var code = RoundCode.Choose(plan, round: 1, hospitals, plan.UpdateLength);
        var values = new double[code.Values];
        var outcome = LocalTraining.Run(
            plan.Training, plan.Patients, model, start.Parameters, site.Patients,
            RoundSeed.Of(plan.Seed, site.Hospital, 1), values, new TrainingScratch());
        Assert.That(outcome.HasFailed, Is.False);
        var update = new byte[code.Bytes];
        code.WriteValues(0, values, site.Patients.Rows, update);
        code.WriteDetails(new UpdateDetails(site.Patients.Rows) { Loss = outcome.Loss }, update);
        return update;
    }

    /// <summary>
    /// Patients whose label correlates with their first feature. Each class has at least one patient.
    /// </summary>
    public static PatientTable Patients(int rows, int features, ulong seed)
    {
        var random = new SplitMix64(seed);
        var (values, labels) = (new double[rows * features], new double[rows]);
        for (var i = 0; i < rows; i++)
        {
            for (var j = 0; j < features; j++)
                values[i * features + j] = 2 * random.NextUniform() - 1;
            labels[i] = i < 2 ? i : values[i * features] + 0.5 * (random.NextUniform() - 0.5) > 0 ? 1 : 0;
        }
        return new PatientTable([.. Enumerable.Range(0, features).Select(i => $"x{i}")], values, labels);
    }
}
