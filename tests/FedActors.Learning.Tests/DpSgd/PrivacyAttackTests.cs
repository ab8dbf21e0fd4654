using FedActors.Core.Numerics;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Clipping;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Protocol.Randomness;
using FedActors.Statistics.Evaluation.Classification;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Tests.DpSgd;

/// <summary>Attacks on a hospital's releases. Each has a control arm that runs the attack without privacy.</summary>
public sealed class PrivacyAttackTests
{
    private const int Features = 12;

    // The defaults of reference.conf, with the epsilon of its example.
    private const double Epsilon = 2;
    private const double Delta = 1e-6;
    private const int Rounds = 66;
    private const int Steps = 5;

    private const int Candidates = 20;
    private const int Attempts = 100;

    /// <summary>
    /// An attacker knows all patients of a hospital but one, and subtracts their gradients from the update. For a
    /// logistic model, r (x, 1) remains. Dividing by the last coordinate reveals the patient's features.
    /// </summary>
    [Test]
    public void Without_privacy_a_patient_can_be_reconstructed_from_an_update()
    {
        var model = new LinearModel(OutcomeKind.Binary, Features);
        var training = PrivatePlans.Of(Features, l2: 0, learningRate: 1, steps: 1).Bind().Algorithm;
        for (var trial = 0UL; trial < 40; trial++)
        {
            var patients = MadeUpPatients.Of(50, Features, seed: 100 + trial);
            var others = Only(patients, [.. Enumerable.Range(0, 50).Where(row => row != 31)]);
            var parameters = MadeUpPatients.Normals(new SplitMix64(trial), Features + 1);
            var (update, known) = (new double[Features + 1], new double[Features + 1]);
            TabularClientUpdate.Run(
                (LocalSgdSettings)training, 50, model, parameters, patients, 1, update, new TrainingScratch());
            model.LossAndGradient(parameters, PatientBatch.All(others), known);
            var left = update.Select((u, k) => -50 * u - 49 * known[k]).ToArray();
            Assert.That(left[..^1].Select(value => value / left[^1]),
                Is.EqualTo(patients.Row(31).ToArray()).Within(1e-6), "the patient's values are reconstructed");
        }
    }

    /// <summary>
    /// The same attacker faces the default settings and sees all of the hospital's releases in the job. The attacker
    /// picks the candidate whose gradient fits them best. No other rule is right more often.
    /// </summary>
    [Test]
    [Category("Slow")]
    public void With_the_default_noise_an_attacker_identifies_a_patient_no_more_often_than_the_bound()
    {
        var noise = NoiseCalibration.FindNoiseMultiplier(RdpAccountant.Integer, Epsilon, Delta, rate: 1, Rounds * Steps)
            .NoiseMultiplier;
        // Without the victim, each candidate is picked with probability 1 / Candidates. That is the false alarm rate.
        var bound = MembershipInferenceBound.ComputeMaxTruePositiveRate(
            RdpAccountant.Integer.Compose(new DpEvent.SampledGaussian(1, noise, Rounds * Steps)), 1.0 / Candidates);
        var most = bound + 3 * Math.Sqrt(bound * (1 - bound) / Attempts);

        Assert.That(Picked(noise), Is.LessThan(most));
        Assert.That(Picked(noise / 4), Is.GreaterThan(most), "the attack succeeds with a quarter of the noise");
    }

    /// <summary>
    /// Training patients have lower losses. The attacker ranks patients by loss, and AUROC measures the success.
    /// </summary>
    [Test]
    public void Membership_inference_succeeds_without_privacy_and_stays_within_the_bound_with_privacy()
    {
        const int Patients = 500, Wide = 300, Sets = 6;
        const double Loose = 1;
        var model = new LinearModel(OutcomeKind.Binary, Wide);
        var noise = NoiseCalibration.FindNoiseMultiplier(RdpAccountant.Integer, Loose, Delta, rate: 1, steps: 30)
            .NoiseMultiplier;
        var plan = PrivatePlans.Of(Wide, noise: noise, l2: 0, learningRate: 4, steps: 30, patients: Patients).Bind();
        var grid = new QuantizationGrid(
            Wide + 2, plan.Privacy.Clip, noise, 1, QuantizationGrid.GetMaxBits(noise),
            plan.SecureAggregation.WeightCap);
        var (clear, hidden) = (0.0, 0.0);
        for (var set = 0UL; set < Sets; set++)
        {
            var (members, strangers) = (Coins(Patients, Wide, 2 * set), Coins(Patients, Wide, 2 * set + 1));
            var update = new double[Wide + 1];
            TabularClientUpdate.Run(
                plan.LocalSgd with { LearningRate = 0.5 }, Patients, model, new double[Wide + 1], members,
                1, update, new TrainingScratch());
            clear += Advantage(model, update, members, strangers) / Sets;
            Releases.Local(plan, grid, model, new double[Wide + 1], members, Patients, new SeededSource(set),
                update);
            hidden += Advantage(model, update, members, strangers) / Sets;
        }
        // A Gaussian mechanism with signal-to-noise ratio mu limits any attacker's AUROC to Phi(mu / sqrt 2). Here, mu
        // = sqrt(steps)/z.
        var bound = 1 - StandardNormal.UpperTail(Math.Sqrt(30) / noise / Math.Sqrt(2));
        var spread = 1 / Math.Sqrt(12.0 * Patients / 2 * Sets);
        Assert.That(clear, Is.GreaterThan(0.7), "the control arm is attackable");
        Assert.That(hidden, Is.LessThan(bound + 3 * spread));
    }

    // Share of the attempts in which the attacker names the one candidate who is among the patients.
    private static double Picked(double noise)
    {
        const int Known = 49;
        var (model, scratch) = (new LinearModel(OutcomeKind.Binary, Features), new TrainingScratch());
        var plan = PrivatePlans.Of(Features, noise: noise, l2: 0, learningRate: 1, steps: 1).Bind();
        var grid = new QuantizationGrid(
            Features + 2, plan.Privacy.Clip, noise, 1, QuantizationGrid.GetMaxBits(noise),
            plan.SecureAggregation.WeightCap);
        var (parameters, update) = (new double[Features + 1], new double[Features + 1]);
        var picked = 0;
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            var people = MadeUpPatients.Of(Known + Candidates, Features, seed: 1000 + (ulong)attempt);
            var victim = Known + attempt % Candidates;
            int[] known = [.. Enumerable.Range(0, Known)];
            var (patients, random) = (Only(people, [.. known, victim]), new SeededSource((ulong)attempt));
            var others = Gradient(known);
            var left = new double[Features + 1];
            for (var release = 0; release < Rounds * Steps; release++)
            {
                Releases.Local(plan, grid, model, parameters, patients, Known + 1, random, update);
                for (var k = 0; k < left.Length; k++)
                    left[k] += (-(Known + 1) * update[k] - others[k]) / (Rounds * Steps);
            }
            var named = Enumerable.Range(Known, Candidates)
                .MinBy(row => Gradient([row]).Zip(left, (g, seen) => (g - seen) * (g - seen)).Sum());
            picked += named == victim ? 1 : 0;

            double[] Gradient(int[] rows)
            {
                var patients = Releases.Split(model, parameters, people);
                var sum = ClippedSum.AddAsync(patients, rows, Features + 1, plan.Privacy.Clip, default).AsTask().Result;
                return sum.Values.ToArray();
            }
        }
        return (double)picked / Attempts;
    }

    private static double Advantage(
        LinearModel model, double[] parameters, PatientTable members, PatientTable strangers)
    {
        double[] Losses(PatientTable patients) =>
            [.. Enumerable.Range(0, patients.Rows)
                .Select(row => model.Loss(parameters, PatientBatch.FromRows(patients, [row])))];
        var scores = Losses(members).Concat(Losses(strangers)).Select(loss => Math.Exp(-loss)).ToArray();
        return Ranks.ComputeAuroc(scores,
            [.. Enumerable.Repeat(1.0, members.Rows), .. Enumerable.Repeat(0.0, strangers.Rows)]);
    }

    // The labels are random, so a model can only memorise them.
    private static PatientTable Coins(int rows, int features, ulong seed)
    {
        var random = new SplitMix64(seed + 500);
        var values = MadeUpPatients.Normals(random, rows * features);
        return new PatientTable(
            [.. Enumerable.Range(0, features).Select(k => $"x{k}")], values,
            [.. Enumerable.Range(0, rows).Select(_ => random.NextUniform() < 0.5 ? 1.0 : 0.0)]);
    }

    private static PatientTable Only(PatientTable patients, int[] rows) => new(
        patients.FeatureNames, [.. rows.SelectMany(row => patients.Row(row).ToArray())],
        [.. rows.Select(row => patients.Labels[row])]);
}
