using System.Numerics.Tensors;
using FedActors.Core.Noise;
using FedActors.Core.Steps;
using FedActors.Protocol.Randomness;

namespace FedActors.Analyses.Tests.DpAuto;

/// <summary>
/// Two files differ in one extreme patient. An attacker knows both files, and sees every opened sum. For each sum she
/// computes what it would be without noise in either world, and scores where it lies between the two. The score is the
/// likelihood ratio, so no attack is better. The distance of its means in the two worlds, in standard deviations, must
/// stay below the one that epsilon allows.
/// </summary>
[Category("Slow")]
public sealed class TwoWorldsTests
{
    private const double Epsilon = 8;
    private const double Delta = 1e-5;

    private const string Training = "target = ill, training.rounds = 6";
    private const string Regression = "analysis = regression, family = ";

    private const string Job = """
        job {
          name = worlds, KEYS
          privacy { mode = patient-distributed, epsilon = 8, delta = 1e-5, assumed-colluders = 0 }
          dictionary {
            x { type = number, minimum = -100, maximum = 100, step = 1 }, z { type = number, minimum = -100, maximum = 100 }
            ill.type = boolean
          }
          data.query = "FROM 'patients.csv'"
        }
        """;

    private static readonly int Runs =
        int.TryParse(Environment.GetEnvironmentVariable("FEDACTORS_WORLDS"), out var runs) ? runs : 50;

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-worlds-").FullName;

    // Of a distance between two means of so many runs.
    private static double Error => Math.Sqrt(3.0 / Runs);

    // A Gaussian release with this distance has exactly the job's epsilon.
    private static double Allowed => 1 / ExactGaussian.FindSigma(Epsilon, Delta);

    [OneTimeTearDown]
    public void Delete() => Directory.Delete(_folder, recursive: true);

    [TestCase(Training)]
    [TestCase($"{Regression}binomial, formula = \"ill ~ x + z\"")]
    [TestCase($"{Regression}gaussian, formula = \"I(-z) ~ x\"")]
    [TestCase($"{Regression}poisson, formula = \"abs(z) ~ x\"")]
    [TestCase($"{Regression}piecewise-exponential, formula = \"Surv(abs(x), !ill) ~ z\", times = [5, 100]")]
    [TestCase($"{Regression}binomial, formula = \"ill ~ I(x > 0)\", effects = \"I(x > 0)\"")]
    [TestCase("analysis = survival, formula = \"Surv(abs(x), ill) ~ 1\", times = [5, 10]")]
    [TestCase("analysis = describe, inputs = [x, z], by = ill")]
    [TestCase("analysis = validate, target = ill, prediction = \"plogis(x / 6)\"")]
    public async Task The_opened_sums_differ_no_more_than_epsilon_allows(string keys)
    {
        var distance = await MeasureDistanceAsync(keys, (_, step) => step);

        // The extreme patient fills each sum of a count, so that distance lies near the limit.
        Assert.That(distance, Is.LessThan(Allowed + Error));
        Assert.That(distance, Is.GreaterThan(2 * Error), "The attack must see something, or it proves nothing.");
    }

    [TestCase(Training)]
    [TestCase("analysis = describe, inputs = [x, z], by = ill")]
    public async Task The_test_finds_halved_noise(string keys)
    {
        var distance = await MeasureDistanceAsync(keys, (run, step) => step with
        {
            Noise = step.Name == "train"
                ? StepNoise.ForGradients(run.Context, run.Budget!, step.Question.Length, 4 * step.Noise!.Parts)
                : StepNoise.ForSum(run.Context, run.Budget!, step.Question.Length, 4 * step.Noise!.Parts),
        });

        Assert.That(distance, Is.GreaterThan(Allowed + 2 * Error));
    }

    private static async Task<double[]> AddWithoutNoiseAsync(NoisyRun world, SumStep step)
    {
        var totals = new double[step.Question.Length];
        foreach (var hospital in world.Hospitals.Select(all => all.Restrict(step.Sets)))
        {
            await step.PrepareAsync(hospital);
            var patients = await hospital.SplitByPatientAsync(step.Question, default);
            var own = Releases.AddAll(patients, totals.Length, clip: 1);
            TensorPrimitives.Add(totals, own, totals);
        }
        return totals;
    }

    private async Task<double> MeasureDistanceAsync(string keys, Func<AnalysisRun, SumStep, SumStep> tamper)
    {
        NoisyRun[] worlds = [Open(keys, "without"), Open(keys, "with", "h0,false,100,100,false")];
        var scores = new List<double[]>();
        foreach (var (number, world) in worlds.Index())
        {
            world.Tamper = step => tamper(world.Run, step);
            scores.Add(new double[Runs]);
            // Both worlds get the same seeds. Their noise then cancels in the difference of the means.
            for (var run = 0; run < Runs; run++)
                scores[number][run] = await ScoreAsync(world, worlds, (ulong)run);
        }
        var deviation = Math.Sqrt(scores.Average(one => Math.Pow(TensorPrimitives.StdDev<double>(one), 2)));
        var distance = (scores[1].Average() - scores[0].Average()) / deviation;
        TestContext.Out.WriteLine($"{Runs} runs in each world: distance {distance:0.00}, allowed {Allowed:0.00}");
        return distance;
    }

    private static async Task<double> ScoreAsync(NoisyRun real, NoisyRun[] worlds, ulong seed)
    {
        double score = 0, variance = 0;
        real.Observe = async (step, opened) =>
        {
            var without = await AddWithoutNoiseAsync(worlds[0], step);
            var with = await AddWithoutNoiseAsync(worlds[1], step);
            for (var i = 0; i < opened.Length; i++)
            {
                // The planned variance of a sum is inverse to its parts.
                var difference = with[i] - without[i];
                score += step.Noise!.Parts * difference * (opened[i] - without[i]);
                variance += step.Noise.Parts * difference * difference;
            }
        };
        await real.RunAsync(seed);
        return score / Math.Sqrt(variance);
    }

    private NoisyRun Open(string keys, string name, params string[] more)
    {
        var random = new SplitMix64(1);
        var folder = Directory.CreateDirectory(Path.Combine(_folder, name)).FullName;
        var patients = Enumerable.Range(0, 450).Select(Draw);
        File.WriteAllLines(Path.Combine(folder, "patients.csv"), ["hospital,held_out,x,z,ill", .. patients, .. more]);
        var job = Job.Replace("KEYS", keys);
        if (keys != Training)
            return NoisyRun.Open(job, folder);
        File.WriteAllText(Path.Combine(folder, "job.conf"), job);
        return new NoisyFederation(Path.Combine(folder, "job.conf"));

        string Draw(int patient)
        {
            var x = 10 * random.NextNormal();
            var isIll = x + 10 * random.NextNormal() > 0;
            return FormattableString.Invariant(
                $"h{patient % 3},{patient % 4 == 0},{x},{10 * random.NextNormal()},{isIll}");
        }
    }
}
