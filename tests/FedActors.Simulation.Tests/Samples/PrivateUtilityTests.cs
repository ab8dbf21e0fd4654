using System.Runtime.InteropServices;
using FedActors.Analyses.Models;
using FedActors.Analyses.Optimisers;
using FedActors.Analyses.Scoring;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Trainers;
using FedActors.Client.JobFiles;
using FedActors.Protocol.Numerics;

namespace FedActors.Simulation.Tests.Samples;

/// <summary>
/// Measures how well models learn from real patients under differential privacy. The tests skip the actors and the
/// masks, which do not change a sum.
/// </summary>
[Parallelizable(ParallelScope.Self)]
[Category(Needs.SharedData)]
public sealed class PrivateUtilityTests
{
    private const string Shared = """
        training { rounds = 80, local-steps = 1, learning-rate = 3.0 }
        privacy { mode = patient-distributed, delta = 1e-5, clip = 3, minimum-survivor-share = 0.9, assumed-colluders = 1 }
        """;

    private const string Local = """
        training { rounds = 10, local-steps = 2, learning-rate = 1.0 }
        privacy { mode = patient-local, delta = 1e-5 }
        """;

    [TestCase(1, 0.735)]
    [TestCase(4, 0.77)]
    public void Forty_nine_hospitals_with_shared_noise_still_rank_who_dies(double epsilon, double atLeast)
    {
        // At epsilon 1, noise alone moves the mean of five runs by 0.008. So each split is trained four times.
        var aurocs = Enumerable.Range(0, 20)
            .Select(run => Train(SampleData.StrokeHospitals(1 + run % 5), Shared, epsilon, (ulong)run)).ToArray();
        Tell($"stroke, 49 hospitals, patient-distributed, epsilon {epsilon}", aurocs);
        Assert.That(aurocs.Average(), Is.GreaterThanOrEqualTo(atLeast));
    }

    [Category("Slow")]
    [TestCase("45 survivors, 16 colluders", "0.9", "16")]
    [TestCase("33 survivors, 1 colluder", "0", "1", "33")]
    [TestCase("33 survivors, 16 colluders", "0", "16", "33")]
    public void Counting_on_fewer_honest_hospitals_costs_accuracy(
        string name, string share, string colluders, string survivors = "3")
    {
        foreach (var epsilon in (double[])[1, 4])
        {
            var aurocs = Enumerable.Range(1, 5)
                .Select(seed => Train(SampleData.StrokeHospitals(seed), $$"""
                    {{Shared}}
                    privacy { minimum-survivor-share = {{share}}, assumed-colluders = {{colluders}}, minimum-survivors = {{survivors}} }
                    """, epsilon, (ulong)seed)).ToArray();
            Tell($"stroke, {name}, epsilon {epsilon}", aurocs);
            Assert.That(aurocs.Average(), Is.InRange(0.6, 0.8));
        }
    }

    [Test]
    public void Four_hospitals_that_each_add_all_the_noise_still_rank_who_has_heart_disease()
    {
        var aurocs = Enumerable.Range(1, 5)
            .Select(seed => Train(SampleData.HeartDisease(), Local, 1, (ulong)seed)).ToArray();
        Tell("heart, patient-local, epsilon 1", aurocs);
        Assert.That(aurocs.Average(), Is.GreaterThanOrEqualTo(0.84));
    }

    private static void Tell(string what, double[] aurocs) => TestContext.Out.WriteLine(FormattableString.Invariant(
        $"{what}: AUROC mean {aurocs.Average():0.0000}, {aurocs.Min():0.0000} to {aurocs.Max():0.0000}"));

    private static double Train(FederatedData data, string settings, double epsilon, ulong seed)
    {
        var file = JobFile.Of($$"""
            job {
              name = private, target = ill, cohort.minimum = 4
              {{settings}}
              privacy.epsilon = {{epsilon}}
            }
            """, "job.conf", []);
        var plan = (TrainingJob)file.CheckWithoutTable()!.Model!;
        plan = plan with
        {
            Patients = data.Hospitals.Sum(hospital => (long)hospital.Train.Rows),
            Model = plan.Model with { Features = data.Test.FeatureNames },
        };
        var model = ModelCatalog.Create(plan.Model);
        var hospitals = data.Hospitals.Length;
        var random = new Seeded(seed);
        var strategy = AggregationStrategies.Create(plan);
        var grid = plan.Noise!.ChooseGrid(hospitals);
        var parameters = new double[model.Layout.Length];
        for (var round = 0; round < plan.Training.Rounds; round++)
        {
            var mean = new double[parameters.Length];
            foreach (var hospital in data.Hospitals)
            {
                if (plan.Privacy.IsDistributed)
                {
                    var released = new long[parameters.Length];
                    Releases.Release(plan, grid, (IPerPatientModel)model, parameters, hospital.Train, random,
                        released);
                    for (var k = 0; k < mean.Length; k++)
                        mean[k] += Math.ScaleB(released[k], -grid.Bits) / plan.Patients;
                }
                else
                {
                    var update = new double[parameters.Length];
                    Releases.Local(
                        plan, grid, (IPerPatientModel)model, parameters, hospital.Train, hospital.Train.Rows, random,
                        update);
                    for (var k = 0; k < mean.Length; k++)
                        mean[k] += update[k] * hospital.Train.Rows / plan.Patients;
                }
            }
            parameters = strategy.Next(parameters, new AggregatedUpdate(mean, plan.Patients, hospitals));
        }
        return ModelEvaluation.Of(model.Predict(parameters, data.Test)).Of(Metric.Auroc);
    }

    /// <summary>A seeded random source, so that the reported results are repeatable.</summary>
    private sealed class Seeded(ulong seed) : IRandomSource
    {
        private readonly SplitMix64 _stream = new(seed);

        public void Fill(Span<byte> bytes)
        {
            foreach (ref var word in MemoryMarshal.Cast<byte, ulong>(bytes))
                word = _stream.NextUInt64();
        }
    }
}
