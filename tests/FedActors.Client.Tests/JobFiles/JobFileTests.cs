using System.Collections.Immutable;
using FedActors.Client.JobFiles;
using FedActors.Core.Settings;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Tables.Inputs;

namespace FedActors.Client.Tests.JobFiles;

public sealed class JobFileTests
{
    private string _file = "";

    [SetUp]
    public void MakeFile() => _file = Path.GetTempFileName();

    [TearDown]
    public void RemoveFile() => File.Delete(_file);

    [Test]
    public void A_file_that_says_only_its_name_and_algorithm_gets_every_default()
    {
        var job = Read("name = small, training.algorithm = fedavg");

        Assert.That(job.Terms.Participation.Deadline, Is.EqualTo(TimeSpan.FromSeconds(60)));
        var usual = new JobSettings
        {
            Revision = new TrainKind().Revision,
            Privacy = new PrivacyPlan(PrivacyMode.Off) { DerivesClip = true },
        };
        var train = new TrainSettings { Target = new TargetSettings { Column = "y" } };
        Assert.That(job.Compile().Settings, Is.EqualTo(SettingsJson.Write(usual.WithOwn(train))));
    }

    [Test]
    public void Comments_the_order_of_keys_and_written_defaults_do_not_change_the_hash()
    {
        var plain = Read("name = small, training.algorithm = fedavg").Compile();
        var wordy = Read("training { rounds = 60, algorithm = fedavg } # As usual.\nseed = 1, name = small").Compile();

        Assert.That(wordy.Hash, Is.EqualTo(plain.Hash));
    }

    [TestCase("target = \"\"")]
    [TestCase("target { column = \"\" }")]
    public void A_target_without_a_name_is_refused(string target) => Assert.That(
        FindFaults($"name = small, {target}").Select(fault => fault.What),
        Has.Some.EqualTo("The column name is empty."));

    [TestCase(ModelKind.LogisticRegression, 30, 0.5)]
    [TestCase(ModelKind.LogisticRegression, 512, 0.03125)]
    [TestCase(ModelKind.LinearRegression, 4, 0.5)]
    [TestCase(ModelKind.LinearRegression, 40, 0.05)]
    public void The_usual_steps_are_shorter_with_many_inputs(ModelKind kind, int inputs, double rate)
    {
        var model = new ModelPlan(kind, [.. Enumerable.Range(0, inputs).Select(k => $"x{k}")])
        {
            Outcome = ModelTraits.Of(kind).Outcomes[0],
        };
        Assert.That(
            new FedAvgSettings().WithModelDefaults(model), Is.EqualTo(new FedAvgSettings { LearningRate = rate }));
        Assert.That(new FedAvgSettings { LearningRate = 0.3 }.WithModelDefaults(model),
            Is.EqualTo(new FedAvgSettings { LearningRate = 0.3 }));
    }

    [Test]
    public void A_job_sets_the_layers_of_a_perceptron_and_other_models_imply_their_outcome()
    {
        var mlp = ReadModel("model { kind = mlp, hidden = [16, 8], activation = relu }");
        Assert.That((mlp.Hidden, mlp.Activation), Is.EqualTo((new[] { 16, 8 }, Activation.Relu)));
        Assert.That(ReadModel("model.kind = cox, target { time = days, event = y }").Outcome,
            Is.EqualTo(OutcomeKind.Survival));
        Assert.That(ReadModel("model.kind = softmax").Outcome, Is.EqualTo(OutcomeKind.Class));
        Assert.That(ReadModel("model.kind = linear-regression").Outcome, Is.EqualTo(OutcomeKind.Real));
    }

    [Test]
    public void A_perceptron_has_one_hidden_layer_by_default_and_none_with_an_empty_list()
    {
        Assert.That(ReadModel("model.kind = mlp").Hidden, Is.EqualTo((int[])[16]));
        Assert.That(ReadModel("model { kind = mlp, hidden = [] }").Hidden, Is.Empty);
        Assert.That(ReadModel("model.kind = mlp", KeyValuePair.Create("job.model.hidden", "[]")).Hidden, Is.Empty);
    }

    [Test]
    public void A_comma_may_stand_between_sections()
    {
        var job = Read("""
            name = small, training { rounds = 7 }, participation { minimum = 4 }
            inputs { "a }, b" {}, c {} }
            """);

        var train = new TrainKind().ReadSettings(job);
        Assert.That((train.Training.Rounds, job.Participation.Minimum), Is.EqualTo((7, 4)));
        Assert.That(train.Inputs, Is.EqualTo(new[] { "a }, b", "c" }));
    }

    [TestCase("fedavgm", 1)]
    [TestCase("fedadam", 0.1)]
    [TestCase("fedyogi", 0.1)]
    [TestCase("fedadagrad", 0.1)]
    public void The_servers_step_suits_its_algorithm_unless_told_otherwise(string algorithm, double rate)
    {
        var plain = ReadOwn($"name = small, training.algorithm = {algorithm}");
        var given = ReadOwn($"name = small, training {{ algorithm = {algorithm}, server-learning-rate = 0.7 }}");
        Assert.That(((FedOptSettings)plain.Training).ServerLearningRate, Is.EqualTo(rate));
        Assert.That(((FedOptSettings)given.Training).ServerLearningRate, Is.EqualTo(0.7));
    }

    [Test]
    public void Overrides_win_over_the_file_in_their_order()
    {
        var train = ReadOwn("name = small, training { rounds = 7 }",
            new("job.training.rounds", "8"), new("job.training.rounds", "9"), new("job.evaluation.metric", "log-loss"));

        Assert.That(train.Training.Rounds, Is.EqualTo(9));
        Assert.That(train.Evaluation.Metric, Is.EqualTo("log-loss"));
    }

    [TestCase("training.rounds = 0", "FA-1005", "job.training.rounds", "0")]
    [TestCase("training.rounds = many", "FA-1004", "job.training.rounds", "many")]
    [TestCase("training.local-steps = -1", "FA-1005", "job.training.local-steps", "-1")]
    [TestCase("training.learning-rate = 0", "FA-1005", "job.training.learning-rate", "0")]
    [TestCase("training.learning-rate = NaN", "FA-1004", "job.training.learning-rate", "NaN")]
    [TestCase("training.batch-size = all", "FA-1004", "job.training.batch-size", "all")]
    [TestCase("training.l2 = -1", "FA-1005", "job.training.l2", "-1")]
    [TestCase("training.algorithm = fedagv", "FA-1007", "job.training.algorithm", "Did you mean 'fedavg'?")]
    [TestCase("training.server-learning-rate = 0", "FA-1005", "job.training.server-learning-rate", "0")]
    [TestCase("training.server-learning-rate = fast", "FA-1004", "job.training.server-learning-rate", "fast")]
    [TestCase("training.momentum = 1", "FA-1005", "job.training.momentum", "1")]
    [TestCase("training.beta1 = -0.1", "FA-1005", "job.training.beta1", "-0.1")]
    [TestCase("training.beta2 = 1", "FA-1005", "job.training.beta2", "1")]
    [TestCase("training.tau = 0", "FA-1005", "job.training.tau", "0")]
    [TestCase("training.proximal-mu = -1", "FA-1005", "job.training.proximal-mu", "-1")]
    [TestCase("model.kind = logistic", "FA-1007", "job.model.kind", "Did you mean 'logistic-regression'?")]
    [TestCase("model { kind = mlp, hidden = [16, 0] }", "FA-1005", "job.model.hidden", "0")]
    [TestCase("model { kind = mlp, hidden = [wide] }", "FA-1004", "job.model.hidden", "wide")]
    [TestCase("model { kind = mlp, hidden = 16 }", "FA-1004", "job.model.hidden", "16")]
    [TestCase("model { kind = mlp, activation = sigmoid }", "FA-1007", "job.model.activation", "sigmoid")]
    [TestCase("model.hidden = [16]", "FA-1003", "job.model.hidden", "hidden")]
    [TestCase("model.kind = mlp, training.algorithm = newton", "FA-1008", "job.training.algorithm", "mlp")]
    [TestCase("evaluation.metric = auc", "FA-1040", "job.evaluation.metric", "Choose one of: auroc")]
    [TestCase("evaluation.every = 0", "FA-1005", "job.evaluation.every", "0")]
    [TestCase("participation.fraction = 1.5", "FA-1005", "job.participation.fraction", "1.5")]
    [TestCase("participation.deadline = 60", "FA-1004", "job.participation.deadline", "60")]
    [TestCase("participation.minimum-sample-share = 2", "FA-1005", "job.participation.minimum-sample-share", "2")]
    [TestCase("participation.require = [a, a]", "FA-1009", "job.participation.require", "a")]
    [TestCase("participation.require = a", "FA-1004", "job.participation.require", "a")]
    [TestCase("participation.minimum = 2", "FA-1008", "job.participation.minimum", "3")]
    [TestCase("secure-aggregation.ring-bits = 48", "FA-1007", "job.secure-aggregation.ring-bits", "48")]
    [TestCase("secure-aggregation.ring-bits = 32, training.algorithm = newton", "FA-1008",
        "job.secure-aggregation.ring-bits", "32")]
    [TestCase("secure-aggregation.range = 0", "FA-1005", "job.secure-aggregation.range", "0")]
    [TestCase("privacy.mode = patient", "FA-1007", "job.privacy.mode", "patient")]
    [TestCase("privacy { mode = patient-local, epsilon = 0 }", "FA-6001", "job.privacy.epsilon", "0")]
    [TestCase("privacy { mode = patient-local, epsilon = -1 }", "FA-6001", "job.privacy.epsilon", "-1")]
    [TestCase("privacy { mode = patient-local, epsilon = some }", "FA-1004", "job.privacy.epsilon", "some")]
    [TestCase("privacy { mode = patient-local, epsilon = 1, delta = 0 }", "FA-6002", "job.privacy.delta", "0")]
    [TestCase("privacy { mode = patient-local, epsilon = 1, delta = 1 }", "FA-6002", "job.privacy.delta", "1")]
    [TestCase("privacy { mode = patient-local, epsilon = 1, sampling-rate = 0 }", "FA-6003",
        "job.privacy.sampling-rate", "0")]
    [TestCase("privacy { mode = patient-local, epsilon = 1, sampling-rate = 1.5 }", "FA-6003",
        "job.privacy.sampling-rate", "1.5")]
    [TestCase("privacy { mode = patient-local, noise-multiplier = 0 }", "FA-6004", "job.privacy.noise-multiplier", "0")]
    [TestCase("privacy { mode = patient-local, epsilon = 1, clip = 0 }", "FA-6031", "job.privacy.clip", "0")]
    [TestCase("privacy { mode = patient-local }", "FA-6032", "job.privacy.epsilon", "Neither")]
    [TestCase("privacy { mode = patient-local, epsilon = 1, noise-multiplier = 1 }", "FA-6032",
        "job.privacy.noise-multiplier", "Both")]
    [TestCase("privacy { mode = patient-distributed, epsilon = 1, assumed-colluders = 3 }", "FA-6033",
        "job.privacy.minimum-survivors", "3")]
    [TestCase("privacy { mode = off, epsilon = 1 }", "FA-1008", "job.privacy.epsilon", "off")]
    [TestCase("privacy.spare = -0.5", "FA-1005", "job.privacy.spare", "-0.5")]
    [TestCase("privacy.epsilom = 1", "FA-1003", "job.privacy.epsilom", "Did you mean 'epsilon'?")]
    [TestCase("evaluation.keep = bset", "FA-1007", "job.evaluation.keep", "Did you mean 'best'?")]
    [TestCase("evaluation.patience = 0", "FA-1005", "job.evaluation.patience", "0")]
    [TestCase("evaluation.patience = long", "FA-1004", "job.evaluation.patience", "long")]
    [TestCase("evaluation.minimum-patients = 0", "FA-1005", "job.evaluation.minimum-patients", "0")]
    [TestCase("evaluation.by-hospitals = maybe", "FA-1004", "job.evaluation.by-hospitals", "maybe")]
    [TestCase("seed = -1", "FA-1005", "job.seed", "-1")]
    [TestCase("trainig { rounds = 3 }", "FA-1003", "job.trainig", "Did you mean 'training'?")]
    [TestCase("training.round = 3", "FA-1003", "job.training.round", "Did you mean 'rounds'?")]
    [TestCase("rounds = 3", "FA-1003", "job.rounds", "Did you mean 'job.training.rounds'?")]
    [TestCase(
        "participation.metric = auroc", "FA-1003", "job.participation.metric", "Did you mean 'job.evaluation.metric'?")]
    [TestCase("training.passes = 3", "FA-1003", "job.training.passes", "Known keys: algorithm, batch-size")]
    [TestCase("training = 3", "FA-1004", "job.training", "3")]
    [TestCase("name = \"a b\"", "FA-1005", "job.name", "a b")]
    public void A_bad_value_is_refused_with_its_number_path_value_and_remedy(
        string line, string code, string path, string says)
    {
        var faults = FindFaults($"name = small\n{line}");

        Assert.That(faults.Select(fault => fault.Code), Is.EqualTo(new[] { code }), string.Join('\n', faults));
        Assert.That(faults[0].Where, Is.EqualTo($"{_file}: {path}"));
        Assert.That(faults[0].ToString(), Does.Contain(says));
        Assert.That(faults[0].Fix, Is.Not.Empty);
    }

    [Test]
    public void All_faults_of_a_file_are_reported_together() =>
        Assert.That(
            FindFaults("training { rounds = 0, algorithm = magic }\nparticipation.minimum = none")
                .Select(fault => fault.Code),
            Is.EquivalentTo(new[] { "FA-1006", "FA-1005", "FA-1007", "FA-1004" }));

    [Test]
    public void A_missing_file_is_named()
    {
        var fault = Assert.Throws<FaultException>(() => JobFile.Open("no/such.conf", []));
        Assert.That(fault!.Message, Does.Contain("FA-1001").And.Contain("no/such.conf"));
        Assert.That(fault.ExitCode, Is.EqualTo(ExitCode.BadInput));
    }

    [TestCase("job {\n name = small", 1)]
    [TestCase("job {\n name = small }\n}", 3)]
    [TestCase("job { a = [ 1\n }", 2)]
    [TestCase("job {\n\n name = \"small\n}", 3)]
    [TestCase("job { # }\n name = \"a # b\" // }\n text = \"\"\" } \"\n { \"\"\"\n", 1)]
    public void A_text_whose_braces_or_quotes_do_not_match_is_refused_with_the_line(string text, int line)
    {
        File.WriteAllText(_file, text);
        Assert.That(() => JobFile.Open(_file, []),
            Throws.TypeOf<FaultException>().With.Message.Contain("FA-1002").And.Message.Contain($"line {line})"));
    }

    [Test]
    public void A_text_that_is_no_HOCON_is_refused_in_one_line_that_quotes_nothing_of_it()
    {
        File.WriteAllText(_file, "Dear Dr. Ode,\n```\nhere is the job.");
        var fault = Assert.Throws<FaultException>(() => JobFile.Open(_file, []))!.Faults.Single();
        Assert.That(fault.What, Does.StartWith("The text is not HOCON: ").And.Not.Contain("\n").And.Not.Contain("```"));
    }

    [TestCase("jobs.name", "'job'")]
    [TestCase("training.rounds", "'job.training'")]
    [TestCase("learning-rate", "'job.training.learning-rate'")]
    public void A_key_outside_the_job_section_is_refused_with_the_correct_path(string key, string meant)
    {
        var fault = FindFaults("name = small", new KeyValuePair<string, string>(key, "3")).Single();
        Assert.That(fault.Where, Is.EqualTo($"{_file}: {key.Split('.')[0]}"));
        Assert.That(fault.ToString(), Does.StartWith("FA-1003").And.Contain($"Did you mean {meant}?"));
    }

    [TestCase("job.inputs", "{age{}}", new[] { "age" })]
    [TestCase("job.inputs", "[age]", new[] { "age" })]
    [TestCase("job.inputs.age", "{}", new[] { "age", "wbc" })]
    public void New_inputs_on_the_command_line_replace_those_of_the_file(string key, string value, string[] inputs)
    {
        var train = ReadOwn("name = small, inputs { age {}, wbc {} }", KeyValuePair.Create(key, value));
        Assert.That(train.Inputs, Is.EquivalentTo(inputs));
    }

    private JobFile Open(string body, params KeyValuePair<string, string>[] overrides)
    {
        File.WriteAllText(_file, $"job {{\ntarget = y\n{body}\n}}\n");
        return JobFile.Open(_file, overrides);
    }

    private JobContext Read(string body, params KeyValuePair<string, string>[] overrides) =>
        Open(body, overrides).Read();

    private TrainSettings ReadOwn(string body, params KeyValuePair<string, string>[] overrides) =>
        new TrainKind().ReadSettings(Read(body, overrides));

    private ModelPlan ReadModel(string keys, params KeyValuePair<string, string>[] overrides) =>
        ReadOwn($"name = small, {keys}", overrides).Model.ToPlan();

    private ImmutableArray<Fault> FindFaults(string body, params KeyValuePair<string, string>[] overrides) =>
        Assert.Throws<FaultException>(() => Open(body, overrides).Compile())!.Faults;
}
