using System.Text.Json.Nodes;
using FedActors.Client.JobFiles;
using FedActors.Infrastructure.Hocon;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;

namespace FedActors.Client.Tests.JobFiles;

public sealed class IdleSettingsTests
{
    private const string FedAvg = "training.algorithm = fedavg";
    private const string Noise = "privacy { mode = patient-local, epsilon = 1 }";

    [TestCase("", "newton")]
    [TestCase("model.kind = softmax", "newton")]
    [TestCase("model.kind = linear-regression", "newton")]
    [TestCase("model.kind = mlp", "fedavg")]
    [TestCase(Noise, "dp-auto")]
    [TestCase($"{Noise}, privacy.sampling-rate = 1.00", "dp-auto")]
    [TestCase($"{Noise}, model.kind = mlp", "dp-auto")]
    [TestCase($"{Noise}, {FedAvg}", "fedavg")]
    public void The_default_algorithm_follows_from_the_model_and_the_mode(string keys, string expected) =>
        Assert.That(new TrainKind().ReadSettings(Open(keys).Read()).Training.Name, Is.EqualTo(expected));

    [TestCase("training.learning-rate = 0.1")]
    [TestCase("training.local-steps = 1")]
    [TestCase("training.l2 = 0")]
    [TestCase("privacy.clip = 2")]
    [TestCase("privacy.sampling-rate = 0.5")]
    public void A_key_of_DP_SGD_never_changes_the_algorithm_and_its_advice_works(string key)
    {
        var fault = Assert.Throws<FaultException>(() => Open($"{Noise}, {key}").Compile())!.Faults.Single();

        Assert.That(fault.Fix, Does.Contain("set training.algorithm = dp-sgd"));
        Assert.That(() => Open($"{Noise}, {key}, training.algorithm = dp-sgd").Compile(), Throws.Nothing);
    }

    [TestCase("training.learning-rate", "0.1", "", FedAvg)]
    [TestCase("participation.fraction", "0.5", "", FedAvg)]
    [TestCase("secure-aggregation.weight-cap", "100", "", FedAvg)]
    [TestCase("training.momentum", "0.9", FedAvg, "training.algorithm = fedavgm")]
    [TestCase("training.beta1", "0.5", "training.algorithm = fedadagrad", "training.algorithm = fedadam")]
    [TestCase("privacy.clip", "2", "", Noise)]
    [TestCase("evaluation.threshold", "0.3", "model.kind = linear-regression", "")]
    [TestCase("participation.fraction", "0.5", "analysis = describe", FedAvg)]
    public void A_setting_is_refused_exactly_where_it_has_no_effect(string key, string value, string idle, string used)
    {
        JobFile[] files = [Open($"{idle}\n{key} = {value}"), Open(idle, KeyValuePair.Create($"job.{key}", value))];
        foreach (var file in files)
            Assert.That(() => file.Read(),
                Throws.InstanceOf<FaultException>().With.Message.Contains($"{key} has no effect, because"));
        Assert.That(() => Open($"{used}\n{key} = {value}").Read(), Throws.Nothing);
    }

    [Test]
    public void A_command_line_replaces_an_algorithm_with_its_settings_but_excuses_no_other_setting()
    {
        var file = Open("training { algorithm = fedavg, learning-rate = 0.1, momentum = 0.5 }",
            KeyValuePair.Create("job.training.algorithm", "newton"));
        Assert.That(file.Faults.Single().Where, Is.EqualTo("job.conf: job.training.momentum"));
    }

    [Test]
    public void The_listed_settings_leave_out_those_that_the_command_line_has_replaced()
    {
        var file = Open("training { algorithm = fedavg, learning-rate = 0.1 }",
            KeyValuePair.Create("job.training.algorithm", "newton"));
        Assert.That(file.ListSettings()["training"]!.AsObject().Select(pair => pair.Key), Is.EqualTo(["algorithm"]));
    }

    [Test]
    public void A_key_of_another_analysis_is_refused_with_the_name_of_that_analysis()
    {
        var fault = Open("analysis = describe, training.l2 = 0").Faults.Single();

        Assert.That((fault.Code, fault.Where), Is.EqualTo(("FA-1003", "job.conf: job.training")));
        Assert.That(fault.Fix, Is.EqualTo("Remove it, or set analysis = train."));
    }

    [Test]
    public void A_command_line_replaces_an_analysis_with_its_settings() =>
        Assert.That(Open("training.l2 = 0", KeyValuePair.Create("job.analysis", "describe")).Faults, Is.Empty);

    [TestCase("job.seed", "2")]
    [TestCase("job.analysis", "describe")]
    public void The_listed_settings_make_the_same_job(string key, string value)
    {
        var file = Open("training { algorithm = fedavg, learning-rate = 0.1 }", KeyValuePair.Create(key, value));

        var again =
            JobFile.FromText(HoconWriter.Write(new JsonObject { ["job"] = file.ListSettings() }), "job.conf", []);

        Assert.That(again.Compile().Hash, Is.EqualTo(file.Compile().Hash));
    }

    private static JobFile Open(string keys, params KeyValuePair<string, string>[] overrides) =>
        JobFile.FromText($"job {{ name = small, target = y\n{keys}\n}}", "job.conf", overrides);
}
