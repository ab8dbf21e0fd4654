using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Privacy.Sampling;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Patients;

namespace FedActors.Attacks.Tests.Neighbours;

/// <summary>The node's half of a network with differential privacy. 1,500 patients have two rows each.</summary>
public sealed class PrivateNetworkTests : IDisposable
{
    private const int Rows = 3000;
    private const string DpSgd = "training { algorithm = dp-sgd, rounds = 8, local-steps = 1, learning-rate = 0.2 }";
    private const string OneDpSgdStep = "training { algorithm = dp-sgd, local-steps = 1, learning-rate = 0.2 }";

    // More than two blocks of an update.
    private const int ManyWeights = 17_000;

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-").FullName;
    private MadeUpNetwork _runner = null!;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [TestCase("")]
    [TestCase(DpSgd)]
    [TestCase($"{DpSgd}, privacy {{ mode = patient-local, clip = 2, sampling-rate = 0.5 }}")]
    public async Task A_network_learns_and_has_a_loss_curve_and_a_test(string keys)
    {
        var (result, _, rounds) = await Open("binary", keys, isLost: _ => false).RunAsync(seed: 1);

        var losses = RoundRecord.ListIterations(rounds).Select(round => round.Loss).ToList();
        Assert.That(losses[0], Is.EqualTo(1).Within(0.1));
        Assert.That(losses[^1], Is.LessThan(0.8));
        Assert.That(result.Metrics!.Auroc, Is.GreaterThan(0.95));
    }

    [TestCase("", 4)]
    [TestCase("secure-aggregation.weight-cap = 100000", 8)]
    [TestCase("secure-aggregation.ring-bits = 64", 8)]
    [TestCase(OneDpSgdStep, 4)]
    [TestCase($"{OneDpSgdStep}, secure-aggregation.weight-cap = 100000", 8)]
    public async Task A_round_sends_the_bytes_that_the_officer_has_approved(string keys, int bytesPerWeight)
    {
        var run = Open("binary", $"training.rounds = 1, {keys}", isLost: _ => false, idleWeights: ManyWeights);

        var (result, _, _) = await run.RunAsync(seed: 1);

        var approved = TrainingWorkload.Estimate(run.Run.Model, hospitals: 3)!.BytesPerRound;
        Assert.That(approved, Is.EqualTo((double)bytesPerWeight * ManyWeights).Within(0.1).Percent);
        Assert.That(run.TrainingUploads.Single(), Is.EqualTo((double)approved).Within(0.1).Percent);
        Assert.That(result.SecureAggregation!.RingBits, Is.EqualTo(8 * bytesPerWeight));
    }

    // Adam's first step moves each weight by its tensor's learning rate, unless its gradient is almost 0.
    [Test]
    public async Task Every_block_of_a_large_network_moves_at_the_rate_of_its_tensor()
    {
        var run = Open("binary", "training.rounds = 1", isLost: _ => false, idleWeights: ManyWeights);
        var start = ((TrainingPlan)run.Run.Model!).ReadWeights(run.Start);

        var trained = (await run.RunAsync(seed: 1)).Trained.Parameters.ToArray();

        var moves = trained.Zip(start, (after, before) => Math.Abs(after - before)).ToArray();
        var meanMoves = moves[..^1].Chunk(200).Select(chunk => chunk.Average());
        Assert.That(meanMoves, Is.All.EqualTo(1.4 / Math.Sqrt(ManyWeights + 1)).Within(2).Percent);
        Assert.That(moves[^1], Is.EqualTo(1.4 / 4).Within(5).Percent);
    }

    // The network learns to mark all pixels of each patient's second row, and none of the first. A quarter of the
    // patients have the outline 0 in both rows, so they lack the second class.
    [Test]
    public async Task Each_class_has_the_Dice_of_the_patients_who_have_it_and_the_false_findings_of_the_others()
    {
        var (result, _, _) = await Open("mask", "", isLost: _ => false).RunAsync(seed: 1);

        var metrics = result.Metrics!;
        var share = metrics.ByClass![1].Dice.Patients / metrics.N;
        double[] dice = [share * 4 / 5 + (1 - share) * 2 / 4, 2 / 3.0];
        Assert.That(share, Is.EqualTo(0.75).Within(0.1));
        Assert.That(metrics.ByClass!.Select(item => item.Dice.Mean), Is.EqualTo(dice).Within(0.01));
        Assert.That(metrics.GetValue(Metric.Dice), Is.EqualTo(dice.Average()).Within(0.01));
        Assert.That(metrics.ByClass!.Select(item => item.FalseFindings.Mean), Is.EqualTo([double.NaN, 1]).Within(0.03));
    }

    [Test]
    public async Task A_damaged_file_costs_only_its_row_and_the_result_tells_of_it()
    {
        var run = Open("binary", "", isLost: row => row % 20 is 0 or 1 or 2);

        var (result, _, _) = await run.RunAsync(seed: 1);

        Assert.That(result.Patients!.Dropped, Is.EqualTo(150).Within(5));
        Assert.That(
            result.Warnings.Select(warning => warning.Text), Has.One.Match("About [56]% of the training patients"));
    }

    // In the second case, every patient keeps one of their two rows.
    [TestCase(20, 6)]
    [TestCase(4, 1)]
    public void A_job_that_has_lost_over_a_fifth_of_its_rows_stops_before_its_first_step(int period, int lost)
    {
        var run = Open("binary", "", isLost: row => row % period < lost);

        Assert.That(() => run.RunAsync(seed: 1), Throws.TypeOf<FaultException>().With.Message.Contain("FA-4154"));
        Assert.That(_runner.Blocks, Is.Zero);
    }

    [Test]
    public async Task A_linear_probe_learns_from_features_that_are_computed_once_for_each_row()
    {
        var (result, _, _) = await Open("binary", "", isLost: _ => false, isProbe: true).RunAsync(seed: 1);

        Assert.That(result.Metrics!.Auroc, Is.GreaterThan(0.95));
        Assert.That(result.Methods, Has.One.Contain("is a linear probe"));
        Assert.That(_runner.FeatureRows, Is.EqualTo(Rows));
    }

    [Test]
    public async Task Patients_who_are_not_selected_cost_the_same_files_features_and_blocks([Values] bool isProbe)
    {
        const string Keys = "evaluation.held-out = 0, training.rounds = 1, where = ";
        await Open("binary", $"{Keys}\"sick | !sick\"", isLost: _ => false, isProbe).RunAsync(seed: 1);
        var ofAll = _runner;

        await Open("binary", $"{Keys}\"sick & !sick\"", isLost: _ => false, isProbe).RunAsync(seed: 1);

        Assert.That(_runner.Read, Is.EquivalentTo(ofAll.Read));
        Assert.That(_runner.Blocks, Is.EqualTo(ofAll.Blocks));
        Assert.That(_runner.FeatureRows, Is.EqualTo(ofAll.FeatureRows));
    }

    [TestCase("inputs = [scan, outline]")]
    [TestCase("target = outline")]
    [TestCase("dictionary.scan { type = category, values = [a, b] }")]
    public void A_network_that_was_exported_for_other_columns_is_refused(string keys) =>
        Assert.That(() => Open("binary", keys, isLost: _ => false), Throws.TypeOf<FaultException>());

    private static Column CreateColumn(string name, Func<int, string> read)
    {
        var texts = Enumerable.Range(0, Rows).Select(read).ToList();
        ImmutableArray<string> words = [.. texts.Distinct()];
        return new Column(name, [.. texts.Select(text => words.IndexOf(text))], words);
    }

    private NoisyRun Open(
        string outcome, string keys, Func<int, bool> isLost, bool isProbe = false, int idleWeights = 0)
    {
        var job = JobFile.FromText($$""""
            job {
              name = network, patients = 1500, inputs = [scan], target = {{(outcome == "mask" ? "outline" : "sick")}}
              model { kind = torch, file = """{{MadeUpNetwork.Write(_folder, outcome, isProbe, idleWeights)}}""" }
              dictionary { scan.type = file, outline.type = file, sick.type = boolean }
              privacy { mode = patient-distributed, epsilon = 8, delta = 1e-6 }
              {{keys}}
            }
            """", "job.conf", []).Read();
        var run = AnalysisRun.Open(job.Compile(), AnalysisCatalog.BuiltIn.Create);
        var facts = ((ITableModel)run.Model!).Metadata;
        _runner = new MadeUpNetwork(facts.Network!, drift: 0);
        Column[] columns =
        [
            CreateColumn("hospital", row => $"h{row / 1000}"),
            CreateColumn("patient", row => $"p{row / 2}"),
            CreateColumn("scan", row => isLost(row) ? "lost" : $"{row % 2 * 4 - 2}"),
            CreateColumn("outline", row => row % 8 == 1 ? "0" : $"{row % 2}"),
            new("sick", [.. Enumerable.Range(0, Rows).Select(row => row % 2)]),
        ];
        var cohort = Cohort.Of(new Table([.. columns], Rows), null, new KeyedHoldout([0]), where: "");
        var trainers = cohort.Hospitals.ToDictionary(own => own.Hospital,
            ITrainer (own) => new NetworkTrainer(_runner, facts, own) { Draw = MadeUpNetwork.DrawByContent });
        return new NoisyRun(run, cohort, trainers) { MayDropPatients = true };
    }
}
