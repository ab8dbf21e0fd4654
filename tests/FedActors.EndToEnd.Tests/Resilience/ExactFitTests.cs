using System.Runtime.Versioning;
using System.Text;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>An exact fit on processes. Four of its five hospitals would be enough for FedAvg.</summary>
[Platform(Include = "Linux")]
[SupportedOSPlatform("linux")]
[Category("Slow")]
[Parallelizable(ParallelScope.Self)]
public sealed class ExactFitTests
{
    private const string Berlin = "berlin";

    private static readonly string[] Hospitals = [Berlin, "madrid", "paris", "rome", "warsaw"];

    [Test]
    public async Task The_result_keeps_its_bytes_if_hub_and_hospital_are_killed_in_each_phase()
    {
        var undisturbed = await FitAsync(_ => Task.CompletedTask);

        var disturbed = await FitAsync(async federation =>
        {
            federation.Start(Berlin);
            foreach (var written in (string[])["RoundCommitted", "KeysFixed", "SurvivorSetFixed", "RoundCommitted"])
                await KillAfterAsync(federation, "hub", written);
            await federation.EndAsync(Berlin, "KILL");
            federation.Start("hub");
            await federation.WhoSaysAsync("Job small waits: An exact job needs all of its hospitals", "hub");
            foreach (var written in (string[])["MaskedReady", "SurvivorSetSigned", "SharesReleased"])
                await KillAfterAsync(federation, Berlin, written);
        });

        Assert.That(disturbed, Is.EqualTo(undisturbed).And.Contain("\"converged\": true"));
    }

    private static async Task<string> FitAsync(Func<ProcessFederation, Task> disturb)
    {
        await using var federation = new ProcessFederation(hospitals: Hospitals);
        federation.Write(job: "");
        File.WriteAllText(federation.Office.PathOf("hub", "small.conf"),
            $"job {{ name = small, dataset = ward, target = y, cohort.attempts = 9, {SmallFederation.Dictionary} }}");
        foreach (var hospital in Hospitals[1..])
            federation.Start(hospital);
        await disturb(federation);
        federation.Start(Berlin);
        federation.Start("hub");
        await federation.WhoSaysAsync("Job small is done", "hub");
        return Encoding.UTF8.GetString(federation.ReadResult("small")!.ToBytes());
    }

    private static async Task KillAfterAsync(ProcessFederation federation, string node, string written)
    {
        federation.Start(node, $"after:{written}=kill");
        await federation.DiesAsync(node, $"after {written}");
    }
}
