using FedActors.Core.Results;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Tables.Inputs;

namespace FedActors.Node.Tests;

/// <summary>A script travels to running nodes, with the commands that people type.</summary>
[Category(Needs.Programs)]
public sealed class ScriptOnNodesTests : StudyFixture
{
    private const string Keys = """
        model { kind = script, run = train.py, start = start.safetensors }
        participation { minimum = 3, attempts = 1 }
        """;

    // The comment has a character that reverses the text after it.
    private const string Script = $$"""
        import os
        import fedactors as fa
        # {{"\u202e"}}harmless
        STEP = 1
        fa.init({"w": [0.0]})
        while fa.is_running():
            task = fa.receive()
            assert "FAILS" not in os.environ, "patient 31337"
            fa.send({"w": task.weights["w"] + STEP}, patients=8)
        """;

    [Test]
    public async Task One_approval_runs_a_script_a_failed_hospital_is_absent_and_a_changed_line_takes_one_amendment()
    {
        Needs.RequireProgram(Needs.Python, "python3-numpy");
        StudyHospitals = [.. SmallFederation.Hospitals, "rome"];
        await Federation.StartHub("");
        foreach (var hospital in StudyHospitals)
        {
            var variable = hospital == "rome" ? ", environments.default.variables.FAILS = 1" : "";
            await Federation.StartAsync(
                Federation.WriteHospital(hospital, "", SmallFederation.PythonEnvironment + variable));
        }
        await File.WriteAllTextAsync(In("train.py"), Script);
        await using (var start = File.Create(In("start.safetensors")))
            Safetensors.Write(start, ModelLayout.Parse(["w 1"], OutcomeKind.Binary, 1), new byte[sizeof(double)]);

        Propose("adds", Keys);
        Assert.That(ReadPage, Does.Contain("4   │ STEP = 1").After(60_000, 50));
        Assert.That(ReadPage(), Does.Contain("# ‹U+202E›harmless").And.Contain("SCRIPT"));
        ApproveEverywhere();
        Research($"job run {In("adds.conf")} --study trial --out {In("first")}");

        var result = JobResult.Parse(await File.ReadAllBytesAsync(In("first/result.json")));
        Assert.That(TrainedModel.Read(In("first")).Parameters, Is.EqualTo([3]).Within(1e-6), "zeros would give less");
        Assert.That(result.Warnings.Select(one => one.Text), Has.Some.Contain("but berlin, madrid, paris trained"));
        Assert.That($"{Research("rounds list --job trial.adds")}", Does.Not.Contain("31337"));

        await File.WriteAllTextAsync(In("train.py"), Script.Replace("STEP = 1", "from steps import STEP"));
        Research($"study amend {In("study.conf")} --reason Faster.");
        Assert.That(ReadPage, Does.Contain("- │ STEP = 1\n     4 + │ from steps import STEP").After(60_000, 50));
        Assert.That(ReadPage(), Does.Not.Contain("fa.send"), "only the difference");
        Assert.That(ListAnswers, Is.EqualTo("pending pending pending pending").After(60_000, 50));
        ApproveEverywhere(version: 2);

        var failed =
            Fedactors.RunHere("job", "run", In("adds.conf"), "--study", "trial", "--identity", Office.Researcher,
            "--out", In("second"));
        Assert.That(failed.Error, Does.Contain("FA-4050").And.Contain("No module named 'steps'"));
    }

    private string ReadPage() => Fedactors.RunHere("study", "show", "trial", "--config", NodeOf("berlin")).Output;
}
