using System.Text.Json.Nodes;
using FedActors.Analyses.Training;
using FedActors.Client.JobFiles;
using FedActors.Core.Faults;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Hocon;

namespace FedActors.Client.Tests.JobFiles;

public sealed class IdleSettingsTests
{
    private const string FedAvg = "training.algorithm = fedavg";
    private const string Noise = "privacy { mode = patient-local, epsilon = 1 }";

    [TestCase("", Algorithm.Newton)]
    [TestCase("model.kind = softmax", Algorithm.Newton)]
    [TestCase("model.kind = linear-regression", Algorithm.Newton)]
    [TestCase("model.kind = mlp", Algorithm.FedAvg)]
    [TestCase(Noise, Algorithm.FedAvg)]
    public void Only_a_regression_without_noise_gets_the_exact_fit_by_default(string keys, Algorithm expected) =>
        Assert.That(Open(keys).ReadOrThrow().Training.Algorithm, Is.EqualTo(expected));

    [TestCase("training.learning-rate", "0.1", "", FedAvg)]
    [TestCase("cohort.fraction", "0.5", "", FedAvg)]
    [TestCase("secure-aggregation.weight-cap", "100", "", FedAvg)]
    [TestCase("training.momentum", "0.9", FedAvg, "training.algorithm = fedavgm")]
    [TestCase("training.beta1", "0.5", "training.algorithm = fedadagrad", "training.algorithm = fedadam")]
    [TestCase("privacy.clip", "2", "", Noise)]
    [TestCase("evaluation.threshold", "0.3", "model.kind = linear-regression", "")]
    [TestCase("training", "{ l2 = 0 }", "analysis = describe", "")]
    public void A_setting_is_refused_exactly_where_it_has_no_effect(string key, string value, string idle, string used)
    {
        foreach (var file in (JobFile[])[Open($"{idle}\n{key} = {value}"), Open(idle, KeyValuePair.Create($"job.{key}", value))])
            Assert.That(() => file.ReadOrThrow(),
                Throws.InstanceOf<FaultException>().With.Message.Contains($"{key} has no effect, because"));
        Assert.That(() => Open($"{used}\n{key} = {value}").ReadOrThrow(), Throws.Nothing);
    }

    [Test]
    public void A_command_line_replaces_an_algorithm_with_its_settings_but_excuses_no_other_setting()
    {
        var faults = new List<Fault>();
        Open("training { algorithm = fedavg, learning-rate = 0.1, momentum = 0.5 }",
            KeyValuePair.Create("job.training.algorithm", "newton")).Read(faults);
        Assert.That(faults.Single().Where, Is.EqualTo("job.conf: job.training.momentum"));
    }

    [Test]
    public void All_settings_that_have_an_effect_make_the_same_job([Values("", FedAvg, Noise)] string keys)
    {
        var file = Open(keys);
        var (plan, settings) = (file.ReadOrThrow(), file.ListSettings());
        IdleSettings.RemoveFrom(settings, plan);
        var again = JobFile.Of(HoconWriter.Write(new JsonObject { ["job"] = settings }), "job.conf", []).ReadOrThrow();
        Assert.That(PlanHash.Of(again), Is.EqualTo(PlanHash.Of(plan)));
    }

    private static JobFile Open(string keys, params KeyValuePair<string, string>[] overrides) =>
        JobFile.Of($"job {{ name = small, target = y\n{keys}\n}}", "job.conf", overrides);
}
