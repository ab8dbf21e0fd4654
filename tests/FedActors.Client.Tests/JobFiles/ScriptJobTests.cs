using FedActors.Client.JobFiles;
using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Tables.Inputs;

namespace FedActors.Client.Tests.JobFiles;

/// <summary>Jobs in which a script trains the model.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ScriptJobTests : IDisposable
{
    private static readonly ModelLayout Layout =
        ModelLayout.Parse(["conv.weight 2x1x3x3", "conv.bias 2", "scale 1"], OutcomeKind.Binary, 1) with
        {
            Element = ElementType.Float32,
        };

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-").FullName;
    private readonly double[] _weights = [.. Enumerable.Range(0, Layout.Length).Select(i => i / 4.0)];

    public ScriptJobTests()
    {
        File.WriteAllText(Path.Combine(_folder, "train.py"), "print()");
        using var file = File.Create(Path.Combine(_folder, "start.safetensors"));
        Safetensors.Write(file, Layout, GlobalModel.Of(_weights, element: ElementType.Float32).ParameterBytes().Span);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void The_start_weights_say_which_tensors_the_model_has()
    {
        var plan = Read(JobText());

        Assert.That(plan.Model.Layout.Tensors, Is.EqualTo(Layout.Tensors).Using<ModelTensor>(
            (a, b) => (a.Name, a.Offset, a.Length) == (b.Name, b.Offset, b.Length) && a.Shape.SequenceEqual(b.Shape)));
        Assert.That(plan.Model.Element, Is.EqualTo(ElementType.Float32));
        var weights = GlobalModel.Of(_weights, element: ElementType.Float32);
        Assert.That(plan.Context.StartWeights, Is.EqualTo(weights.Hash));
    }

    [Test]
    public void A_hub_gets_everything_that_the_jobs_files_contain()
    {
        var submission = Submit(JobText());
        Directory.Delete(_folder, recursive: true);
        Directory.CreateDirectory(_folder);
        var plan = TrainKind.Bind(JobContext.Read(submission.Compiled));
        var weights = GlobalModel.Of(_weights, element: ElementType.Float32);

        Assert.That(submission.Files.Select(file => file.FindContent()!.Value.ToArray()),
            Is.EqualTo(["print()"u8.ToArray(), weights.ToBytes().ToArray()]));
        Assert.That(plan.Context.StartWeights, Is.EqualTo(weights.Hash));
        Assert.That(plan.Model.Layout.Lines, Is.EqualTo(Layout.Lines));
    }

    [Test]
    public void A_job_names_its_running_statistics_by_patterns()
    {
        var layout = Read(JobText("model.statistics = [\"*.bias\"]")).Model.Layout;

        Assert.That(layout.Tensors.Single(tensor => tensor.IsStatistic).Name, Is.EqualTo("conv.bias"));
    }

    [Test]
    public void The_ring_of_a_program_has_32_bits_once_its_patients_are_counted()
    {
        var plan = Read(JobText());

        Assert.That(plan.Patients, Is.Zero);
        Assert.That(TrainingEncoding.ChooseRingBits(plan with { Patients = 60 }, hospitals: 3), Is.EqualTo(32));
        Assert.That(TrainingEncoding.ChooseRingBits(plan with { Patients = 60 }, hospitals: 60), Is.EqualTo(64));
    }

    [Test]
    public void The_hub_learns_nothing_about_patients_or_rows_from_the_bits_of_the_ring(
        [Values(3, 16, 20, 31)] int hospitals)
    {
        var plan = Read(JobText());

        var bits =
            from patients in Enumerable.Range(1, 200)
            from rows in (int[])[1, 50]
            select TrainingEncoding.ChooseRingBits(
                plan with { Patients = 7 * patients * rows, DistinctPatients = 7 * patients }, hospitals);

        Assert.That(bits.Distinct().Count(), Is.EqualTo(1));
    }

    [Test]
    public void Training_may_take_a_day_if_the_job_does_not_say_otherwise()
    {
        Assert.That(Read(JobText()).Context.Participation.Deadline, Is.EqualTo(TimeSpan.FromDays(1)));
        Assert.That(Read(JobText("participation.deadline = 5m")).Context.Participation.Deadline, Is.EqualTo(
            TimeSpan.FromMinutes(5)));
    }

    [Test]
    public void The_error_for_missing_start_weights_explains_how_to_make_them()
    {
        File.Delete(PathOf("start.safetensors"));

        Assert.That(() => Read(JobText()), Throws.InstanceOf<FaultException>().With.Message.Contains("python3 train.py")
            .And.Message.Contains("job.model.start"));
    }

    [TestCase("training.algorithm = fedprox", "training.algorithm")]
    [TestCase("training.algorithm = newton", "training.algorithm")]
    public void Algorithms_that_change_the_steps_of_the_training_are_refused(string keys, string where) =>
        Assert.That(() => Read(JobText(keys)), Throws.InstanceOf<FaultException>().With.Message.Contains(where));

    [Test]
    public void The_settings_keep_their_keys_and_types_on_the_way_to_the_hub()
    {
        var keys = "model.settings { learning-rate = 5e-3, Epochs = 2, gain = 1.0, flip = on, loss = dice_ce }";

        var plan = TrainKind.Bind(JobContext.Read(Submit(JobText(keys)).Compiled));

        var settings = ScriptSetting.ToJson(plan.Model.Settings);
        Assert.That(settings["Epochs"]!.ToJsonString(), Is.EqualTo("2"));
        Assert.That(settings["gain"]!.ToJsonString(), Does.StartWith("1.0"));
        Assert.That((double)settings["learning-rate"]!, Is.EqualTo(0.005));
        Assert.That((bool)settings["flip"]!);
        Assert.That((string?)settings["loss"], Is.EqualTo("dice_ce"));
    }

    [Test]
    public void The_command_line_changes_one_setting_and_so_the_hash_of_the_plan()
    {
        var text = JobText("model.settings { epochs = 2, rate = 0.1 }");

        var changed = Read(text, KeyValuePair.Create("job.model.settings.rate", "0.2"));

        Assert.That(changed.Model.Settings, Is.EqualTo(new[] { "epochs=2", "rate=0.2" }));
        Assert.That(changed.Hash, Is.Not.EqualTo(Read(text).Hash));
    }

    [TestCase("path = \"/etc/passwd\"")]
    [TestCase("code = \"exec(x)\"")]
    [TestCase("rate = 1e999")]
    [TestCase("widths = [16, 32]")]
    [TestCase("optimizer { name = adam }")]
    [TestCase("\"a=b\" = 1")]
    public void A_setting_is_a_number_a_boolean_or_a_short_name(string setting) =>
        Assert.That(() => Read(JobText($"model.settings {{ {setting} }}")),
            Throws.InstanceOf<FaultException>().With.Message.Contains("job.model.settings."));

    [TestCase(1, "../other", false)]
    [TestCase(ScriptSetting.MaxSettings + 1, "1", false)]
    [TestCase(ScriptSetting.MaxSettings, "1", true)]
    public void A_hospital_checks_the_settings_of_a_compiled_job_again(int count, string value, bool isAccepted)
    {
        var job = JobContext.Read(Submit(JobText()).Compiled);
        var own = new TrainKind().ReadSettings(job);
        var names = Enumerable.Range(0, count).Select(i => $"s{i:00}={value}");
        var changed = new SmallJob(job.Terms, job.Settings, own)
            .WithModel(model => model with { Settings = [.. names] });

        Assert.That(changed.FindFaults().IsEmpty, Is.EqualTo(isAccepted));
    }

    [Test]
    public void A_key_that_the_program_never_gets_is_refused_with_the_advice_to_use_settings(
        [Values("learning-rate", "local-steps", "batch-size", "l2")] string key) =>
        Assert.That(() => Read(JobText($"training.{key} = 1")),
            Throws.InstanceOf<FaultException>().With.Message.Contains("model.settings"));

    [Test]
    public void A_folder_travels_with_its_subfolders_but_without_caches_and_hidden_files()
    {
        Write("nets/__pycache__/a.pyc", "nets/.git/config", "nets/a.py", "nets/deep/b.bin", "other.py");

        var files = Submit(JobText("model.files = [./nets/, train.py]")).Files.Select(file => file.Name);

        Assert.That(files, Is.EqualTo(["script/nets/a.py", "script/nets/deep/b.bin", "script/train.py", "start"]));
    }

    [TestCase("\"../train.py\"", "relative path")]
    [TestCase("\"/etc/passwd\"", "relative path")]
    [TestCase("\".\"", "whole folder")]
    [TestCase("link/passwd", "is a link")]
    [TestCase("outer", "is a link")]
    [TestCase("\"n\u0435t.py\"", "not a valid file name")]
    [TestCase("net.so", "would not be able to read")]
    [TestCase("lost.py", "cannot be read")]
    [Platform(Exclude = "Win")]
    public void No_file_travels_that_lies_outside_the_folder_or_that_could_deceive_an_officer(
        string name, string reason)
    {
        Write("outer/a.py", "n\u0435t.py", "net.so");
        File.CreateSymbolicLink(PathOf("link"), "/etc");
        File.CreateSymbolicLink(PathOf("outer/b.py"), "/etc/passwd");

        Assert.That(() => Submit(JobText($"model.files = [{name}]")),
            Throws.InstanceOf<FaultException>().With.Message.Contains(reason));
    }

    [TestCase("# coding: utf-7\n#+AAo-import os", false)]
    [TestCase("#!/bin/python\n# vim: set fileencoding=unicode_escape :", false)]
    [TestCase("# coding: utf-8-x", false)]
    [TestCase("print()\0", false)]
    [TestCase("# -*- coding: UTF-8 -*-", true)]
    public void A_source_file_is_plain_UTF_8(string source, bool isAccepted)
    {
        File.WriteAllText(PathOf("train.py"), source);

        Assert.That(JobFile.FromText(JobText(), PathOf("job.conf"), []).Faults.Count == 0, Is.EqualTo(isAccepted));
    }

    [Test]
    public void A_changed_line_makes_another_job()
    {
        var before = Read(JobText()).Hash;
        File.AppendAllText(PathOf("train.py"), " ");

        Assert.That(Read(JobText()).Hash, Is.Not.EqualTo(before));
    }

    private void Write(params string[] names)
    {
        foreach (var file in names.Select(name => new FileInfo(PathOf(name))))
        {
            file.Directory!.Create();
            File.WriteAllText(file.FullName, "");
        }
    }

    private string PathOf(string name) => Path.Combine(_folder, name);

    private static string JobText(string keys = "") => $$"""
        job {
          name = chest
          model { kind = script, run = train.py, start = start.safetensors }
          target = sick
          dataset = ward, dictionary { sick.type = boolean }
          {{keys}}
          data {
            query = "SELECT * FROM 'patients.csv'"
          }
        }
        """;

    private TrainingPlan Read(string text, params KeyValuePair<string, string>[] overrides) =>
        TrainKind.Bind(JobContext.Read(JobFile.FromText(text, PathOf("job.conf"), overrides).Compile()));

    private JobSubmission Submit(string text) =>
        JobSubmission.Prepare(JobFile.FromText(text, PathOf("job.conf"), []), MadeUpStudy.Plan([]));
}
