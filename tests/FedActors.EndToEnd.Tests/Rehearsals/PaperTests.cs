using FedActors.Core.Results;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Inputs;
using FedActors.TestKit.Reference;

namespace FedActors.EndToEnd.Tests.Rehearsals;

/// <summary>The analyses of a paper, on real nodes.</summary>
[Platform(Include = "Linux")]
[Parallelizable(ParallelScope.All)]
public sealed class PaperTests
{
    [TestCase("heterogeneity-dl")]
    [TestCase("leave-one-out-heart")]
    [Category(Needs.SharedData)]
    public void A_kind_that_the_stroke_trial_lacks_gives_the_figures_of_R(string name)
    {
        using var job = new MadeUpJob();
        var reference = new MethodCase(name);
        File.WriteAllText(job.JobFile, reference.WriteJob());

        Succeed("rehearse", job.JobFile, "--data", MethodCase.Folder, "--out", job.Out);

        Assert.That(reference.Compare(Read(job.Out)), Is.Empty);
    }

    [Test]
    [Category(Needs.SharedData)]
    public void The_stroke_trial_gives_the_figures_of_its_README()
    {
        using var job = new MadeUpJob();

        Succeed("rehearse", "samples/stroke-trial/study.conf", "--data", SharedFolder.Path("data/ist"), "--out",
            job.Out);

        var aspirin = Read(job.PathOf("out", "results", "adjusted")).Terms.Single(term => term.Name == "aspirin");
        var logRank = Read(job.PathOf("out", "results", "survival")).Tests!.Value[0];
        var score = Read(job.PathOf("out", "results", "score")).Metrics!;
        var readme = File.ReadAllText(Path.Combine(Checkout.Root, "samples", "stroke-trial", "README.md"));
        Assert.That(
            readme, Does.Contain(FormattableString.Invariant($"aspirin | {Math.Exp(aspirin.Estimate!.Value):F7} ")));
        Assert.That(readme, Does.Contain(FormattableString.Invariant($"chi-square | {logRank.Statistic:F6} ")));
        Assert.That(readme, Does.Contain(FormattableString.Invariant($"prediction | {score.Auroc:F5} ")));
        var stroke = Read(job.PathOf("out", "results", "any-stroke")).Terms.Single(term => term.Name == "aspirin");
        Assert.That(Math.Exp(stroke.Estimate!.Value), Is.EqualTo(0.79253654).Within(1e-8));
        foreach (var name in (string[])["adjusted", "score", "survival"])
            RecordedResult.Compare($"stroke-trial-{name}", job.PathOf("out", "results", name));
        var centres = Read(job.PathOf("out", "results", "centres")).FindTable("fit")!.Rows[0].Values[0];
        Assert.That(readme, Does.Contain(FormattableString.Invariant($"between hospitals | {centres:F4} ")));
        var index = File.ReadAllText(job.PathOf("out", "results", "study.html"));
        foreach (var folder in Directory.GetDirectories(job.PathOf("out", "results")))
            Assert.That(index, Does.Contain($"href=\"{Path.GetFileName(folder)}/report.html\""));
        Assert.That(Directory.GetDirectories(job.PathOf("out", "results")), Has.Length.EqualTo(12));
        var warnings = Directory.GetDirectories(job.PathOf("out", "results")).SelectMany(one => Read(one).Warnings);
        Assert.That(warnings.Where(warning => warning.Code is "FA-4086" or "FA-4108" or "FA-4112"), Is.Empty);
    }

    // The limits are more than six deviations of the noise.
    [Test]
    [Category(Needs.SharedData)]
    public void The_stroke_trial_with_noise_runs_at_hospitals_that_refuse_exact_sums()
    {
        using var job = new MadeUpJob();

        Succeed("rehearse", "samples/stroke-trial/study-with-noise.conf", "--data", SharedFolder.Path("data/ist"),
            "--out", job.Out);

        Assert.That(File.ReadAllText(job.PathOf("out", "nodes", "italy", "policy.conf")),
            Does.Contain("maximum-access = trusted"));
        Assert.That(ReadJob("noisy-dependent").Effects!.Value[2].Estimate, Is.EqualTo(-0.013).Within(0.012));
        Assert.That(ReadJob("noisy-survival").Curves[1].Points[^1][1], Is.EqualTo(0.787).Within(0.025));
        Assert.That(ReadJob("noisy-table-1").Patients!.Used, Is.EqualTo(19_435).Within(200));
        Assert.That(ReadJob("noisy-adjusted").Terms[1].Estimate, Is.Null.Or.EqualTo(-0.07).Within(0.2));

        JobResult ReadJob(string name) => Read(job.PathOf("out", "results", name));
    }

    [Test]
    [Category(Needs.SharedData)]
    public void Real_nodes_warn_of_faulty_data_and_count_the_hospitals_that_gave_patients()
    {
        using var job = new MadeUpJob();

        Succeed("rehearse", SharedFolder.Path("reviews/1.0/field/cases/site-faults/job.conf"), "--out", job.Out);

        var result = Read(job.Out);
        Assert.That(result.Warnings.Select(one => one.Text), Has.One.Contains("'chol' has a spike"));
        Assert.That(File.ReadAllText(job.PathOf("out", "report.html")),
            Does.Contain(result.Warnings[0].Code).And.Contain("patients from 4 hospitals"));
    }

    [TestCase("target = sick", "predictions=0.1 + 0.4 * task.weights['w'][0] * y, outcomes=y")]
    [TestCase("evaluation.metrics.dice { minimum = 0, maximum = 1, better = higher }",
        "metrics={'dice': 0 * y + task.weights['w'][0] / 4}")]
    [Category(Needs.Programs)]
    public void A_hospitals_program_tests_a_finished_model_on_all_patients(string keys, string sent)
    {
        Needs.RequirePython("python3-numpy");
        using var job = new MadeUpJob();
        File.WriteAllText(job.PathOf("train.py"), $$"""
            import csv, fedactors as fa, numpy as np
            fa.init({"w": np.zeros(1)})
            while fa.is_running():
                task = fa.receive()
                rows = csv.DictReader(open(task.data / "patients.csv"))
                y = np.array([float(row["sick"]) for row in rows if row["held_out"] == "1"])
                fa.send({"w": task.weights["w"] + (task.round > 0)}, 20, 1.0, {{sent}})
            """);
        using (var start = File.Create(job.PathOf("start.safetensors")))
            Safetensors.Write(start, ModelLayout.Parse(["w 1"], OutcomeKind.Binary, 1), new byte[sizeof(double)]);
        var common = $$"""
            {{keys}}
            data.query = "SELECT hospital, age, sick FROM 'patients.csv'"
            """;
        File.WriteAllText(job.JobFile, $$"""
            job { name = fit, training.rounds = 2, model { kind = script, run = train.py, start = start.safetensors }
            {{common}} }
            """);
        File.WriteAllText(
            job.PathOf("test.conf"),
            $"job {{ name = test, analysis = validate, model.from = fit, model.run = train.py, {common} }}");
        Succeed("simulate", job.JobFile, "--no-comparison", "--out", job.PathOf("fit"));

        Succeed("rehearse", job.PathOf("test.conf"), "--out", job.Out);
        Succeed("simulate", job.PathOf("test.conf"), "--out", job.PathOf("simulated"));

        var result = Read(job.Out);
        var hasTarget = keys.StartsWith("target", StringComparison.Ordinal);
        Assert.That(
            hasTarget ? result.Metrics!.Brier : result.Metrics!.Main, Is.EqualTo(hasTarget ? 0.01 : 0.5).Within(1e-4));
        Assert.That(result.Patients!.Used, Is.EqualTo(300));
        Assert.That(result.ToBytes(), Is.EqualTo(Read(job.PathOf("simulated")).ToBytes()));
    }

    private static void Succeed(params string[] arguments)
    {
        var ended = Fedactors.RunHere(arguments);
        Assert.That(ended.ExitCode, Is.Zero, ended.Error);
    }

    private static JobResult Read(string folder) =>
        JobResult.Parse(File.ReadAllBytes(Path.Combine(folder, "result.json")));
}
