using System.Collections.Immutable;
using FedActors.Analyses.Models;
using FedActors.Analyses.Training;
using FedActors.Client.JobFiles;
using FedActors.Core.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Client.Tests.JobFiles;

/// <summary>A job that passes its checks can open a round.</summary>
public sealed class CheckedPlanTests
{
    private static readonly Dictionary<string, string[]> Settings = new()
    {
        ["patients"] = ["1", "500", "1000000000000"],
        ["model.kind"] = ["logistic-regression", "mlp"],
        ["training.algorithm"] = ["fedavg", "scaffold", "fedadam", "median", "krum"],
        ["training.learning-rate"] = ["1e-12", "0.5", "1e6"],
        ["cohort.minimum"] = ["1", "3", "4", "7"],
        ["cohort.fraction"] = ["0.000001", "0.5", "1"],
        ["secure-aggregation.enabled"] = ["on", "off"],
        ["secure-aggregation.ring-bits"] = ["auto", "32", "64"],
        ["secure-aggregation.range"] = ["1e-6", "0.001", "1", "8", "1000", "1e6"],
        ["secure-aggregation.weight-cap"] = ["1", "100", "4096", "16777216"],
        ["secure-aggregation.phase-deadline"] = ["100ms", "1d"],
        ["evaluation.by-hospitals"] = ["on", "off"],
        ["evaluation.every"] = ["1", "5", "1000000"],
        ["privacy.mode"] = ["off", "off", "off", "patient-local", "patient-distributed", "hospital"],
        ["privacy.noise-multiplier"] = ["0.3", "1", "50"],
        ["privacy.clip"] = ["1e-3", "1", "1000"],
        ["privacy.minimum-survivors"] = ["1", "3", "6"],
        ["privacy.assumed-colluders"] = ["0", "1", "4"],
    };

    private const string Columns = """
        target = dead
        dataset = ward, dictionary { age.type = number, dead.type = boolean }
        inputs { age { centre = 50, scale = 10 } }
        """;

    [TestCase("secure-aggregation { ring-bits = 64, range = 1e-6 }")]
    [TestCase("secure-aggregation { ring-bits = 64, range = 1e-6, weight-cap = 1 }")]
    public void A_tiny_range_in_a_large_ring_opens_a_round(string setting) =>
        Open(FederationJob.Parse($"job {{ name = x, patients = 100, training.algorithm = fedavg\n{setting}\n{Columns} }}", "job.conf", Members(5)),
            5);

    [TestCase("model { kind = mlp, hidden = [65536, 65536, 65536] }")]
    [TestCase("model { kind = mlp, hidden = [65536, 65536] }\ncohort.minimum = 4")]
    public void A_model_that_no_memory_holds_is_refused(string setting) => Assert.That(
        () => FederationJob.Parse($"job {{ name = x, patients = 100, training.algorithm = fedavg\n{setting}\n{Columns} }}", "job.conf", Members(5)),
        Throws.TypeOf<FaultException>().With.Message.Contain("FA-1005").And.Message.Contain("job.model"));

    [Test]
    public void All_settings_that_pass_the_checks_can_open_a_round()
    {
        var (random, opened) = (new Random(3), 0);
        for (var i = 0; i < 3000; i++)
        {
            var chosen = Settings.Where(_ => random.Next(2) == 0)
                .Select(setting => $"{setting.Key} = {random.GetItems(setting.Value, 1)[0]}").ToArray();
            var text = $"job {{ name = x, patients = 100, training.algorithm = fedavg\n{string.Join('\n', chosen)}\n{Columns} }}";
            var hospitals = random.Next(1, 9);
            JobPlan plan;
            try
            {
                plan = FederationJob.Parse(text, "job.conf", Members(hospitals));
            }
            catch (FaultException)
            {
                continue;
            }
            opened++;
            Assert.That(() => Open(plan, hospitals), Throws.Nothing, $"{hospitals} hospitals: {text}");
        }
        Assert.That(opened, Is.GreaterThan(50));
    }

    private static ImmutableArray<HospitalId> Members(int count) =>
        [.. Enumerable.Range(0, count).Select(i => new HospitalId($"h{i:00}"))];

    private static void Open(JobPlan plan, int hospitals)
    {
        var model = ModelCatalog.Create(plan.Model);
        AggregationStrategies.Create(plan, model.Layout);
        var length = plan.UpdateLength;
        var cohort = Members(FederationState.CohortSize(hospitals, plan.CohortRules));
        for (var round = 1; round < 3; round++)
        {
            var code = RoundCode.Choose(plan, round, cohort.Length, length);
            var update = Enumerable.Repeat(code.Range, code.Values).ToArray();
            code.Encode(update, code.WeightCap, new byte[code.Bytes], new long[code.Counts]);
            if (!plan.SecureAggregation.Enabled)
                continue;
            var spec = RoundCode.PlanSession(
                plan, new RoundId(plan.Name, round, 1), PlanHash.Of(plan), Digest.Of([1]), Digest.Of([]), cohort,
                Digest.Of([2]), code);
            Assert.That(spec.Fault()?.Sentence, Is.Null);
            // A hospital derives the same code from the session's spec.
            Assert.That(RoundCode.Derive(spec), Is.EqualTo(code));
        }
    }
}
