using FedActors.Client.JobFiles;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.Rounds;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;

namespace FedActors.Client.Tests.JobFiles;

/// <summary>A job that passes its checks can open a round.</summary>
public sealed class CheckedPlanTests
{
    private static readonly Dictionary<string, string[]> Settings = new()
    {
        ["patients"] = ["1", "500", "1000000000000"],
        ["model.kind"] = ["logistic-regression", "mlp"],
        ["training.algorithm"] = ["fedavg", "fedprox", "fedadam"],
        ["training.learning-rate"] = ["1e-12", "0.5", "1e6"],
        ["participation.minimum"] = ["3", "4", "7"],
        ["participation.fraction"] = ["0.000001", "0.5", "1"],
        ["secure-aggregation.ring-bits"] = ["auto", "32", "64"],
        ["secure-aggregation.range"] = ["1e-6", "0.001", "1", "8", "1000", "1e6"],
        ["secure-aggregation.weight-cap"] = ["1", "100", "4096", "16777216"],
        ["secure-aggregation.phase-deadline"] = ["100ms", "1d"],
        ["evaluation.by-hospitals"] = ["on", "off"],
        ["evaluation.every"] = ["1", "5", "1000000"],
        ["privacy.mode"] = ["off", "off", "off", "patient-local", "patient-distributed"],
        ["privacy.noise-multiplier"] = ["0.3", "1", "50"],
        ["privacy.clip"] = ["1e-3", "1", "1000"],
        ["privacy.minimum-survivors"] = ["1", "3", "6"],
        ["privacy.assumed-colluders"] = ["0", "1", "4"],
    };

    private const string Columns = """
        target = dead
        dataset = ward, dictionary { age.type = number, dead.type = boolean }
        inputs { age {} }
        """;

    [TestCase("secure-aggregation { ring-bits = 64, range = 1e-6 }")]
    [TestCase("secure-aggregation { ring-bits = 64, range = 1e-6, weight-cap = 1 }")]
    public void A_tiny_range_in_a_large_ring_opens_a_round(string setting) => OpenRounds(Check(setting, 5), 5);

    [TestCase("model { kind = mlp, hidden = [65536, 65536, 65536] }")]
    [TestCase("model { kind = mlp, hidden = [65536, 65536] }\nparticipation.minimum = 4")]
    public void A_model_that_no_memory_holds_is_refused(string setting) => Assert.That(() => Check(setting, 5),
        Throws.TypeOf<FaultException>().With.Message.Contain("FA-1005").And.Message.Contain("job.model"));

    [Test]
    [Category("Slow")]
    public void All_settings_that_pass_the_checks_can_open_a_round()
    {
        var (random, opened) = (new Random(3), 0);
        for (var i = 0; i < 1500; i++)
        {
            var chosen = Settings.Where(_ => random.Next(3) == 0)
                .Select(setting => $"{setting.Key} = {random.GetItems(setting.Value, 1)[0]}");
            var keys = string.Join('\n', chosen);
            var hospitals = random.Next(3, 9);
            AnalysisRun run;
            try
            {
                run = Check(keys, hospitals);
            }
            catch (FaultException)
            {
                continue;
            }
            opened++;
            Assert.That(() => OpenRounds(run, hospitals), Throws.Nothing, $"{hospitals} hospitals: {keys}");
        }
        Assert.That(opened, Is.GreaterThan(50));
    }

    private static AnalysisRun Check(string keys, int hospitals)
    {
        var text = $"job {{ name = x, patients = 100, training.algorithm = fedavg\n{keys}\n{Columns} }}";
        var run = JobFile.FromText(text, "job.conf", []).CheckWithoutTable()!;
        var faults = run.FindFaults(MadeUpStudy.NameHospitals(hospitals), "job.conf");
        return faults.IsEmpty ? run : throw new FaultException(faults);
    }

    private static void OpenRounds(AnalysisRun run, int hospitals)
    {
        var plan = TrainKind.Bind(run.Context);
        var invited = run.Context.Participation.CountInvited(hospitals);
        var code = TrainingEncoding.Choose(plan, invited);
        code.Encode(Enumerable.Repeat(code.Range, code.Values).ToArray(), code.FullWeight, new byte[code.Bytes]);
        var training = AnalysisRun.Open(run.Compiled, TestPlans.OnlyTraining);
        var first = training.PlanRound(training.Start(GlobalModel.None), MadeUpStudy.NameHospitals(invited));
        Assert.That(first.Overflows(), Is.False);
    }
}
