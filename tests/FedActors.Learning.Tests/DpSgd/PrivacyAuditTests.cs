using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Tests.Privacy;
using FedActors.Learning.Models;
using FedActors.Protocol.Randomness;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Tests.DpSgd;

/// <summary>
/// Audits a release with 20,000 canaries. Each canary is a patient who is included by a coin toss. Its gradient has the
/// length of the clip and a unique direction. The auditor guesses about the 5 % with the clearest evidence.
/// </summary>
public sealed class PrivacyAuditTests
{
    private const int Canaries = 20_000;
    private const int Guesses = Canaries / 20;
    private const double Delta = 1e-5;
    private const double Clip = 0.7;

    [Test]
    [Category(Needs.SharedData)]
    public void The_auditors_arithmetic_is_that_of_the_reference()
    {
        foreach (var row in ReferenceTable.Of("k_one_run_audit"))
        {
            var canaries = (int)row["m_canaries"];
            var guesses = (int)row["guesses"];
            var correct = (int)row["correct"];
            var delta = row["delta"];
            Assert.That(
                OneRunAudit.EpsilonAtLeast(canaries, guesses, correct, delta),
                Is.EqualTo(row["eps_lower_95pct"]).Within(1e-6), row.Line);
            Assert.That(OneRunAudit.PValue(canaries, guesses, correct, 1, delta),
                Is.EqualTo(row["p_value_at_eps1"]).Within(1e-9).Percent
                    .Or.EqualTo(row["p_value_at_eps1"]).Within(1e-12), row.Line);
        }
    }

    [Test]
    public void The_audit_of_a_correct_run_stays_within_the_promised_epsilon(
        [Values(1UL, 2UL, 3UL, 4UL, 5UL)] ulong seed)
    {
        var noise = ExactGaussian.FindSigma(1, Delta);
        Assert.That(EpsilonAtLeast(noise, noise, seed), Is.LessThanOrEqualTo(1), $"seed {seed}");
    }

    [Test]
    public void One_run_with_half_the_noise_is_caught([Values(1UL, 2UL, 3UL, 4UL, 5UL)] ulong seed)
    {
        var noise = ExactGaussian.FindSigma(1, Delta);
        Assert.That(EpsilonAtLeast(noise, noise / 2, seed), Is.GreaterThan(1), $"seed {seed}");
    }

    [Test]
    public void A_patient_who_counts_twice_is_caught([Values(1UL, 2UL, 3UL)] ulong seed)
    {
        var noise = ExactGaussian.FindSigma(1, Delta);
        Assert.That(EpsilonAtLeast(noise, noise, seed, copies: 2), Is.GreaterThan(1), $"seed {seed}");
    }

    [Test]
    public void Shared_noise_keeps_the_promised_epsilon_without_the_colluders_shares(
        [Values(1UL, 2UL, 3UL)] ulong seed)
    {
        const int Honest = 4;
        var noise = ExactGaussian.FindSigma(1, Delta);
        var grid = new QuantizationGrid(Canaries + 1, Clip, noise, Honest, 12, 32_768);
        var (source, isIn) = (new SeededSource(seed), Coins(seed));
        var sum = Release(grid, isIn, source, copies: 1);
        for (var other = 1; other < Honest; other++)
            sum = [.. sum.Zip(Release(grid, new bool[Canaries], source, copies: 1), (a, b) => a + b)];
        Assert.That(Judge(sum, isIn), Is.LessThanOrEqualTo(1), $"seed {seed}");
    }

    private static double EpsilonAtLeast(double promised, double drawn, ulong seed, int copies = 1)
    {
        Assert.That(ExactGaussian.ComputeDelta(1, promised), Is.EqualTo(Delta).Within(1e-4).Percent);
        var grid = new QuantizationGrid(Canaries + 1, Clip, drawn, shares: 1, bits: 12, maxUnits: 32_768);
        var isIn = Coins(seed);
        return Judge(Release(grid, isIn, new SeededSource(seed), copies), isIn);
    }

    private static bool[] Coins(ulong seed)
    {
        var coins = new SplitMix64(seed + 1000);
        return [.. Enumerable.Range(0, Canaries).Select(_ => coins.NextUniform() < 0.5)];
    }

    private static long[] Release(QuantizationGrid grid, bool[] isIn, IRandomSource source, int copies)
    {
        var plan = PrivatePlans.Of(1, clip: Clip, weightCap: 32_768).Bind();
        var present = Enumerable.Range(0, Canaries).Where(canary => isIn[canary]);
        double[] who = [.. present.SelectMany(canary => Enumerable.Repeat<double>(canary, copies))];
        var released = new long[grid.Dimension];
        Releases.Release(
            plan, grid, new CanaryModel(), new double[Canaries],
            new PatientTable(["direction"], who, new double[who.Length]), source, released);
        return released;
    }

    private static double Judge(long[] released, bool[] isIn)
    {
        int[] order = [.. Enumerable.Range(0, Canaries).OrderByDescending(canary => released[canary])];
        var correct = order.Take(Guesses / 2).Count(canary => isIn[canary]) + order.TakeLast(Guesses / 2)
            .Count(canary => !isIn[canary]);
        return OneRunAudit.EpsilonAtLeast(Canaries, Guesses, correct, Delta);
    }

    /// <summary>
    /// Patient k's gradient is unbounded in direction k, so after clipping its length equals the clip.
    /// </summary>
    private sealed class CanaryModel : IModel
    {
        public string Export(OnnxGraph graph, ReadOnlySpan<double> parameters, string inputs) => inputs;

        public string Formula => "";

        public ModelLayout Layout { get; } =
            new([new ModelTensor("canaries", 0, [Canaries], Canaries, IsRegularized: false)], OutcomeKind.Binary, 1);

        public double Loss(ReadOnlySpan<double> parameters, PatientBatch batch) => throw new NotSupportedException();

        public double LossAndGradient(ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient) =>
            throw new NotSupportedException();

        public int ScratchLength => 0;

        public double AddGradient(
            ReadOnlySpan<double> parameters, PatientRow row, Span<double> gradient, Span<double> scratch) =>
            gradient[(int)row.Terms[0]] = 1e9;

        public Span<double> PredictRow(
            ReadOnlySpan<double> parameters, ReadOnlySpan<double> inputs, Span<double> scratch) =>
            throw new NotSupportedException();

        public void Predict(ReadOnlySpan<double> parameters, PatientTable patients, Span<double> answers) =>
            throw new NotSupportedException();
    }
}
