using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.DpSgd;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Studies;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.TestKit.Tables;

namespace FedActors.TestKit;

/// <summary>Small jobs and made-up patients, the same ones for the same seed.</summary>
public static class TestPlans
{
    private static readonly FurtherKeys Tuned =
        new(ServerLearningRate: 0.3, Momentum: 0.5, Beta1: 0.6, Beta2: 0.9, Tau: 0.01, ProximalMu: 0.2);

    /// <summary>Runs only the rounds of training, on unscaled inputs.</summary>
    public static AnalysisFactory OnlyTraining { get; } = job => CreateRounds(BindUnscaled(job));

    extension(TrainingPlan plan)
    {
        /// <summary>The algorithm of a job that takes local gradient steps.</summary>
        public LocalSgdSettings LocalSgd => (LocalSgdSettings)plan.Algorithm;
    }

    /// <summary>The plan's training loop, without the stages that follow it.</summary>
    internal static TrainingRounds CreateRounds(TrainingPlan plan) =>
        new AnalysisSequence(plan.Algorithm.CreateTraining(plan, _ => plan)).Parts.OfType<TrainingRounds>().Single();

    /// <summary>The hospitals' step of a training round, as the plan's training loop would create it.</summary>
    internal static TrainingStep CreateStep(TrainingPlan plan, int round, GlobalModel weights) =>
        plan.HasNoise ? new DpSgdStep(plan, round, weights) : new LocalUpdateStep(plan, round, weights);

    /// <summary>The global step of the plan's first training round.</summary>
    internal static ServerUpdate CreateServerUpdate(TrainingPlan plan) =>
        CreateRounds(plan).CreateServerUpdate(plan, round: 1);

    /// <summary>The job as if its first sums had found that its inputs need no scaling.</summary>
    public static TrainingPlan BindUnscaled(JobContext job)
    {
        var signed = TrainKind.Bind(job with { Start = JobStart.None, Terms = job.Terms.WithoutStart() });
        if (signed.IsDecided || job.Start.Inherited.Contains("design", StringComparison.Ordinal))
            return TrainKind.Bind(job);
        var design = signed.Model.Design;
        var unscaled = design.WithoutScaling();
        if (design.Target.IsDecided)
            unscaled = unscaled with { Target = design.Target };
        return signed.With(unscaled) with { Context = job };
    }

    /// <summary>A logistic regression of y on x0, x1 and so on. No hospital evaluates.
    /// </summary>
    public static SmallJob Small(
        int rounds = 3, int features = 4, long patients = 60, int minimum = 3, TimeSpan? deadline = null,
        Algorithm algorithm = Algorithm.FedAvg, int weightCap = 4096, int attempts = 1, double share = 0,
        string[]? require = null, double fraction = 1, int? batchSize = null, string name = "small")
    {
        var cohort = new ParticipationRules
        {
            Minimum = minimum,
            Fraction = fraction,
            Deadline = deadline ?? TimeSpan.FromSeconds(30),
            Require = [.. (require ?? []).Select(hospital => new HospitalId(hospital)).Order()],
            MinimumSampleShare = share,
            Attempts = attempts,
        };
        var inputs = Enumerable.Range(0, features).Select(i => $"x{i}").ToList();
        // With noise, this range has the centre 0 and the scale 1.
        var numbers =
            inputs.Select(name => new DeclaredColumn(name, ColumnType.Number) { Minimum = -1.5, Maximum = 1.5 });
        var settings = new JobSettings
        {
            Dataset = "small",
            Patients = patients,
            Dictionary = [.. numbers, new DeclaredColumn("y", ColumnType.Boolean)],
            SecureAggregation = new SecureAggregationPlan { WeightCap = weightCap },
        };
        var train = new TrainSettings
        {
            Inputs = [.. inputs],
            Target = new TargetSettings { Column = "y" },
            Training =
                SameSteps.Take(rounds, localSteps: 2, learningRate: 0.5, batchSize, l2: 1).As(algorithm, Tuned),
            Evaluation = new EvaluationPlan { Every = 2, ByHospitals = false, MinimumPatients = 1 },
        };
        var terms = new JobTerms(name, cohort) { Seed = 7, PhaseDeadline = cohort.Deadline };
        return new SmallJob(terms, settings, train);
    }

    /// <summary>A made-up hospital.</summary>
    public sealed record SampleSite(HospitalId Hospital, PatientTable Patients)
    {
        /// <summary>The hospital's patients in the form that its machines need. They also validate.</summary>
        public IHospitalData ToData() => new TrainerData(new TabularTrainer(Patients, validation: Patients));
    }

    public static SampleSite[] Sites(int hospitals = 5, int rows = 12, int features = 4, ulong seed = 1) =>
        [.. Enumerable.Range(0, hospitals)
            .Select(h => new SampleSite(new HospitalId($"h{h:00}"), Patients(rows + h, features, seed + (ulong)h)))];

    /// <summary>What a hospital adds to the first round's secure sum, before it is masked.</summary>
    /// <param name="hospitals">The number of hospitals in the round.</param>
    public static byte[] Encoded(TrainingPlan plan, GlobalModel start, SampleSite site, int hospitals)
    {
        var model = ModelCatalog.Create(plan.Model);
        var code = TrainingEncoding.Choose(plan, hospitals);
        var values = new double[code.Values];
        var outcome = TabularClientUpdate.Run(
            plan.LocalSgd, plan.Patients, model, start.Parameters, site.Patients,
            RoundSeed.Derive(plan.Context.Terms.Seed, site.Hospital, 1), values, new TrainingScratch());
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
