using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.Versioning;

namespace FedActors.EndToEnd.Tests.Resilience;

public enum LeaderFault { Killed, Stopped, Frozen, CutOff }

/// <summary>A hub of three machines on one database. The cluster has an operator's default settings.</summary>
/// <param name="members">The hospitals that are cluster members.</param>
[SupportedOSPlatform("linux")]
[Category(Needs.Programs)]
[Category(Needs.Root)]
[SuppressMessage("Structure", "NUnit1032", Justification = "SharedNodes disposes the server and the network.")]
public abstract class ClusterNodes(string[] members) : SharedNodes
{
    public const string Leads = "This node now leads the hub";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    private Postgres _server = null!;

    protected MachineNetwork Network { get; private set; } = null!;

    // The Cake target Failovers runs these.
    [Test]
    [Category("ManyRuns")]
    public Task A_job_finishes_however_and_whenever_its_leader_is_lost(
        [Values] LeaderFault fault, [Values] JobMoment moment) => LoseLeaderAsync(fault, moment);

    protected override ProcessFederation CreateFederation()
    {
        _server = Own(Postgres.Start());
        Network = Own(new MachineNetwork(3));
        var federation = new ProcessFederation(_server, hubNodes: 3, Network)
        {
            Processes = ["hub1", "hub2", "hub3"],
            Members = members,
        };
        federation.Write("patience = 10s, management.port = off");
        return federation;
    }

    protected long ReadTerm() => (long)_server.Scalar("hub", "SELECT term FROM leader")!;

    /// <summary>The victim stays away until <c>job run</c> has its result, with the weights of a simulation.</summary>
    protected async Task LoseLeaderAsync(LeaderFault fault, JobMoment moment)
    {
        var name = $"job-{Guid.NewGuid():N}";
        // Updates, sums and the model are large enough to travel as files.
        var file = Federation.WriteJob(name, "model { kind = mlp, hidden = [300, 300] }");
        var folder = Federation.Office.PathOf(name);
        Federation.Brake.Release();
        await Federation.Study.ProposeAsync();
        Federation.Study.ApproveAhead(file);
        using var brake = new MessageBrake(Federation.Study.Qualify(name), moment);
        using var client = Fedactors.Start("job", "run", file, "--study", Federation.Study.Name, "--out", folder,
            "--identity", Federation.Office.Researcher);
        Assert.That(
            await Task.WhenAny(brake.Held, client.Ended).WaitAsync(Timeout), Is.SameAs(brake.Held), client.Heard);
        var victim = await Federation.WhoSaysAsync($"{Leads}. Term: {ReadTerm()}", Federation.Hubs);

        var outage = Stopwatch.StartNew();
        await StrikeAsync(victim, fault);
        brake.Dispose();

        await Federation.WhoSaysAsync(Leads, Federation.Hubs.Except([victim]));
        var takeover = outage.Elapsed;
        await Task.WhenAny(client.Ended, Task.Delay(Timeout));
        Assert.That(client.WaitQuietly(TimeSpan.Zero), Is.Zero, client.Heard);
        await TestContext.Out.WriteLineAsync(
            $"A new leader served after {takeover.TotalSeconds:0.0} s, the result came after "
                + $"{outage.Elapsed.TotalSeconds:0.0} s.");
        Assert.That(Path.Combine(folder, "model.safetensors"), Does.Exist);
        Assert.That(Federation.ResultOf(name), Is.EqualTo(await SmallFederation.Simulated(file, Federation.Hospitals)));
        await RepairAsync(victim, fault);
    }

    private async Task StrikeAsync(string victim, LeaderFault fault)
    {
        if (fault == LeaderFault.Killed)
            await Federation.KillAsync(victim);
        else if (fault == LeaderFault.Stopped)
            Assert.That(await Federation.EndAsync(victim, "TERM"), Is.Zero);
        else if (fault == LeaderFault.Frozen)
            Federation.Signal(victim, "STOP");
        else
            Network.Unplug(Array.IndexOf(Federation.Hubs, victim));
    }

    // A former leader must stop itself. The next test starts it again.
    private async Task RepairAsync(string victim, LeaderFault fault)
    {
        if (fault == LeaderFault.Frozen)
            Federation.Signal(victim, "CONT");
        await Federation.EndAsync(victim);
        Network.Plug(Array.IndexOf(Federation.Hubs, victim));
    }
}
