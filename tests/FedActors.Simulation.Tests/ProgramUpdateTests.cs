using System.Runtime.InteropServices;
using Akka.Actor;
using FedActors.Hub.Scheduling;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Tables.Inputs;

namespace FedActors.Simulation.Tests;

/// <summary>Hospitals install and approve a new version of their program while their nodes run.</summary>
[Category(Needs.Programs)]
public sealed class ProgramUpdateTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(120);

    [Test]
    public async Task A_new_script_with_new_start_weights_needs_consent_but_no_restart()
    {
        Needs.RequireProgram(Needs.Python, "python3-numpy");
        await using var federation = new SmallFederation();
        var hub = await federation.StartHub("");
        Install(federation, version: 1);
        foreach (var hospital in SmallFederation.Hospitals)
            await federation.StartHospital(hospital, DescribeTrainer(approved: 1));
        await federation.Study.ProposeAsync();

        Install(federation, version: 2);
        await RunAsync(federation, hub.Scheduler);
        var refusal =
            Fedactors.RunHere("job", "show", "update", "--identity", federation.Office.Researcher, "--json").Output;
        foreach (var hospital in SmallFederation.Hospitals)
            federation.WriteHospital(hospital, section: DescribeTrainer(approved: 2));
        var approved = await RunAsync(federation, hub.Scheduler);

        Assert.That(refusal, Does.Contain("FA-4056").And.Contain($"{ProgramHash.Compute("train.py", Script(2))}"));
        Assert.That(approved.Stage, Is.EqualTo(JobStage.Done), approved.Reason);
    }

    private static string Script(int version) => $$"""
        import fedactors as fa
        import numpy as np

        fa.init({"weight": np.zeros(1)})
        while fa.is_running():
            fa.send({"weight": fa.receive().weights["weight"] + {{version}}}, patients=8, loss=1)
        """;

    private static string DescribeTrainer(int approved) => $$"""
        trainers.tiny {
          command = [{{Needs.Python}}, train.py]
          sha256 = ["{{ProgramHash.Compute("train.py", Script(approved))}}"]
        }
        """;

    private static void Install(SmallFederation federation, int version)
    {
        foreach (var site in SmallFederation.Hospitals.Append("hub"))
        {
            File.WriteAllText(federation.Office.PathOf(site, "train.py"), Script(version));
            using var start = File.Create(federation.Office.PathOf(site, "start.safetensors"));
            var layout = ModelLayout.Of(["weight 1"], OutcomeKind.Binary, 1);
            Safetensors.Write(start, layout, MemoryMarshal.AsBytes<double>([version]));
        }
    }

    private static async Task<SchedulerProtocol.Ended> RunAsync(SmallFederation federation, IActorRef scheduler)
    {
        var job = federation.Office.PathOf("hub", "job.conf");
        File.WriteAllText(job, $$"""
            job {
              name = update, target = y, patients = 24
              dataset = ward, {{SmallFederation.Dictionary}}
              model { kind = external, trainer = tiny, start = start.safetensors }
              training.rounds = 1, participation.attempts = 1
              data.trainer.command = [{{Needs.Python}}, train.py]
            }
            """);
        federation.Study.ApproveAhead(job);
        var (_, output, error) =
            Fedactors.RunHere("job", "submit", job, "--study", "study", "--identity", federation.Office.Researcher);
        // The hospitals can refuse before the command ends.
        Assert.That(output + error, Does.Contain("is accepted").Or.Contain("refused"));
        return await scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), Timeout);
    }
}
