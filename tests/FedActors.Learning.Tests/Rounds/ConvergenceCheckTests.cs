using FedActors.Core.Results;
using FedActors.Learning.FedSgd;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Learning.Tests.Rounds;

public sealed class ConvergenceCheckTests
{
    // The losses that real jobs reported in each round.
    private static readonly Dictionary<string, double[]> RanAway = new()
    {
        ["inputs that are not scaled"] = [0.693, 8, 8, 8, 8, 8, 8, 8],
        ["the same with a larger range"] =
            [0.693, 1000, 1000, 1000, 1000, 217, 464, 292, 868, 1000, 224, 689, 190, 171],
        ["999999 for a missing value"] = [0.693, 2.83, 3.27, 3.72, 4.17, 4.62, 5.07, 5.51, 5.95, 6.25, 6.47, 6.69, 6.9],
        ["the same with a range of 100,000"] = [0.693, 25200, 25200, 25300, 25300, 25400, 25400, 25500, 25300, 25300],
        ["a learning rate of 1,000,000"] = [0.693, 0.88, 1.31, 1.96, 2.7, 4.08, 5.54, 7.08, 7.71, 8, 8, 8, 8, 8, 8],
        ["a loss beyond the range"] = [0.693, double.PositiveInfinity],
        ["a loss that fell and rose again"] = [0.693, 0.5, 0.4, 0.3, 0.3, 0.35, 0.4, 0.5, 0.6, 0.65, 0.66, 0.66],
    };

    private static readonly Dictionary<string, double[]> Healthy = new()
    {
        ["the breast tumour job"] = [0.6931, 0.2943, 0.2331, 0.2061, 0.1904, 0.1799, 0.1724, 0.1668, 0.1625, 0.159],
        ["newton, which is done after a few rounds"] = [0.693, 0.509, 0.495, 0.494, 0.494, 0.494, 0.494, 0.494],
        ["a start from a trained model"] = [0.16, 0.1601, 0.1599, 0.16, 0.1602, 0.16],
        ["small batches"] = [0.69, 0.6, 0.55, 0.52, 0.54, 0.5, 0.53, 0.49, 0.52, 0.51],
        ["a bad first step"] = [0.69, 1.5, 0.9, 0.6, 0.5, 0.45, 0.42, 0.4, 0.39, 0.38],
        ["noise, under which no loss is told"] = [double.NaN, double.NaN, double.NaN, double.NaN],
        ["a negative loss that hardly changes"] = [-1, -1.01, -1.02, -1.02],
        ["two rounds"] = [0.69, 8],
    };

    private static IEnumerable<string> NamesOfRanAway => RanAway.Keys;

    private static IEnumerable<string> NamesOfHealthy => Healthy.Keys;

    [TestCaseSource(nameof(NamesOfRanAway))]
    public void The_advice_for_diverging_training_lists_checks_in_order_and_omits_the_range(string name)
    {
        var fault = Of(Rounds(RanAway[name], shortened: 1))!;

        Assert.That(fault.Number, Is.EqualTo(TrainingFaults.TrainingRanAway));
        Assert.That(fault.Fix, Does.Match("999999.*learning-rate").And.Not.Contain("range"));
    }

    [TestCaseSource(nameof(NamesOfHealthy))]
    public void Healthy_training_has_no_warning(string name) => Assert.That(Of(Rounds(Healthy[name])), Is.Null);

    [Test]
    public void Training_that_fails_at_a_hospital_is_reported_from_the_first_round_on() =>
        Assert.That(Of([Rounds([0.69])[0] with { Failed = 1 }])!.Number, Is.EqualTo(TrainingFaults.TrainingRanAway));

    [Test]
    public void Updates_that_are_shortened_in_most_rounds_while_the_loss_falls_name_the_range_last()
    {
        var falling = Healthy["the breast tumour job"];
        var fault = Of(Rounds(falling, shortened: 2))!;

        Assert.That(fault.Number, Is.EqualTo(JobFaults.UpdatesShortened));
        Assert.That(fault.What, Does.EndWith("Beyond the range: 'bias'."));
        Assert.That(fault.Fix,
            Does.Match("999999.*learning-rate.*Only if.*raise job.secure-aggregation.range"));
        Assert.That(Of([.. Rounds(falling[..3], shortened: 1), .. Rounds(falling[3..])]), Is.Null,
            "Shortening in the first rounds alone gives no warning.");
    }

    [Test]
    public void A_program_whose_loss_rises_gets_no_advice_about_the_learning_rate_of_the_job()
    {
        var plan = TestPlans.Small().ForScript("chest", "bias 1").Bind();

        var fault = ConvergenceCheck.ListWarnings(plan, Rounds([1, 2, 3, 4])).Single();

        Assert.That($"{fault}", Does.Contain("FA-4030").And.Contain("script").And.Not.Contain("learning-rate"));
    }

    [TestCase(0.75, false)]
    [TestCase(0.55, true)]
    public void A_scripts_loss_may_rise_a_little_unless_its_evaluations_get_worse(double lastAuroc, bool warns)
    {
        var plan = TestPlans.Small().ForScript("chest", "bias 1").Bind();
        RoundRecord[] rounds = [.. Rounds([0.3, 0.4, 0.45, 0.5]), Evaluate(0.7, round: 2), Evaluate(lastAuroc, 4)];

        Assert.That(ConvergenceCheck.ListWarnings(plan, rounds).Any(), Is.EqualTo(warns));

        static RoundRecord Evaluate(double auroc, int round) => Rounds([double.NaN])[0] with
        {
            Iteration = 0,
            Figures = [new Metrics { N = 100, Auroc = auroc }.ToFigure(Metric.Auroc, round)],
        };
    }

    [TestCase(0, false)]
    [TestCase(0.3, true)]
    public void The_noise_of_mini_batches_is_no_divergence_but_a_trend_is(double rise, bool warns)
    {
        var plan = TestPlans.Small().Bind() with { Algorithm = new FedSgdSettings() };
        for (var seed = 0; seed < 100; seed++)
        {
            var random = new Random(seed);
            var losses = Enumerable.Range(0, 500).Select(k => 0.3 + 0.3 * random.NextDouble() + rise * k / 500);

            var codes = ConvergenceCheck.ListWarnings(plan, Rounds([.. losses])).Select(fault => fault.Code);

            Assert.That(codes.Contains("FA-4030"), Is.EqualTo(warns), $"seed {seed}");
        }
    }

    [Test]
    public void An_early_explosion_of_mini_batch_losses_is_not_taken_for_a_bad_start()
    {
        var plan = TestPlans.Small().Bind() with { Algorithm = new FedSgdSettings() };
        double[] losses = [0.69, 1000, 800, 300, .. Enumerable.Repeat(0.9, 196)];

        Assert.That(ConvergenceCheck.ListWarnings(plan, Rounds(losses)).Single().Code, Is.EqualTo("FA-4030"));
    }

    private static Fault? Of(RoundRecord[] rounds) =>
        ConvergenceCheck.ListWarnings(TestPlans.Small().Bind(), rounds).SingleOrDefault();

    private static RoundRecord[] Rounds(double[] losses, int shortened = 0) =>
    [
        .. losses.Select(loss => new RoundRecord(new RoundId("job", 1, 1), [new HospitalId("a")], [], default)
        {
            Iteration = 1,
            Loss = loss,
            TotalWeight = 60,
            Shortened = shortened,
            OutOfRangeTensors = shortened > 0 ? ["bias"] : [],
        }),
    ];
}
