using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using FedActors.Analyses.Export;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Models;
using FedActors.Core.VectorCodes;
using FedActors.Hospital.Records;
using FedActors.Hospital.Releases;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>
/// Real processes get <c>kill -9</c> and recover from their files. The fault simulator covers the moments at which a
/// node can die, so one kill of each kind is enough here.
/// </summary>
[Platform(Include = "Linux")]
[SupportedOSPlatform("linux")]
[Category("Slow")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
public sealed class KillTests : IAsyncDisposable
{
    // The job must outlast the signal of a busy test process.
    private const int Rounds = 150;
    private const string Berlin = "berlin";

    private readonly ProcessFederation _federation = new();

    public ValueTask DisposeAsync() => _federation.DisposeAsync();

    [Test]
    public async Task A_killed_hub_a_killed_hospital_and_then_all_killed_nodes_end_with_the_undisturbed_model()
    {
        Write(Rounds);
        await StartAndWaitForAsync("Round 3 is committed");

        foreach (var nodes in (string[][])[["hub"], [Berlin], [.. _federation.Nodes]])
        {
            foreach (var node in nodes)
                await KillAsync(node);
            Assert.That(_federation.Count("round-committed/1"), Is.InRange(3, Rounds - 1));
            _federation.RestartEnded();
            await _federation.SaysNextAsync("is committed", "hub");
        }

        await _federation.EndsAsUndisturbedAsync(Rounds, "hub");
    }

    [Test]
    public async Task The_ledger_of_a_killed_hospital_keeps_a_charge_for_every_release()
    {
        Write(Rounds, "privacy { mode = patient-local, epsilon = 2, delta = 1e-6, spare = 10 }", hasLedgers: true);
        await StartAndWaitForAsync("Round 3 is committed");

        await KillAsync(Berlin);
        Assert.That(CountReleases(Berlin), Is.InRange(3, Rounds - 1));
        Assert.That(CountCharges(Berlin), Is.AtLeast(CountReleases(Berlin)));
        _federation.Start(Berlin);

        await _federation.WhoSaysAsync($"Job study.small is done after {Rounds} rounds", "hub");
        foreach (var hospital in ProcessFederation.Hospitals)
        {
            Assert.That(CountReleases(hospital), Is.AtLeast(Rounds), hospital);
            Assert.That(CountCharges(hospital), Is.AtLeast(CountReleases(hospital)), hospital);
        }

        // Each of these entries is a separate noisy update that somebody may have seen.
        int CountReleases(string hospital)
        {
            var vectors = 0;
            new ReleaseFile(_federation.Office.PathOf(hospital, "state"), TimeProvider.System)
                .Verify(line => vectors += line.Entry.Kind == ReleaseKind.Vector ? 1 : 0);
            return vectors;
        }

        long CountCharges(string hospital) => _federation.LedgerOf(hospital).Grants.Single().Charged;
    }

    [Test]
    public async Task A_restarted_hospital_reports_the_restored_ledger_of_another_hospital_to_a_new_hub()
    {
        const string Noisy = "privacy { mode = patient-local, epsilon = 2 }";
        Write(rounds: 4, Noisy, hasLedgers: true);
        await StartAndWaitForAsync("Job study.small is done");
        foreach (var node in _federation.Nodes)
            await KillAsync(node);

        // After these steps, only berlin knows the last position of madrid's ledger.
        _federation.RestoreLedger("madrid");
        _federation.DeleteState("hub");
        _federation.DeleteState("paris");

        _federation.WriteJob("second", Noisy);
        foreach (var node in _federation.Nodes)
            _federation.Start(node);
        // The job may fail before the hub has answered.
        await _federation.SubmitAsync("second").ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _federation.WhoSaysAsync("FA-6025", "hub");
        Assert.That(_federation.HeardOf("hub"), Does.Match("madrid.*FA-6025|FA-6025.*madrid"));
        Assert.That(_federation.LedgerOf("madrid").Grants, Is.Empty, "a refusal spends no budget");
    }

    // The program adds 1 to each weight. So the model tells how often each round counted.
    [Test]
    [Category(Needs.Programs)]
    public async Task Each_round_counts_once_although_a_training_program_is_killed()
    {
        const string Program = $"command = [{Needs.Python}, trainer.py, trains]";
        double[] start = [1, 2, 3, 4];
        Needs.RequireProgram(Needs.Python, "python3");
        var script = Path.Combine(Fedactors.Root, "tests", "FedActors.Data.Tests", "Programs", "trainer.py");
        var version = ProgramHash.Compute("trainer.py", File.ReadAllText(script));
        Write(Rounds, $$"""
            model { kind = external, trainer = adds, start = start.safetensors }
            secure-aggregation.range = 32
            data { query = "SELECT 1", trainer { {{Program}} } }
            """, hospital: $"trainers.adds {{ {Program}, start = start.safetensors, sha256 = [\"{version}\"] }}");
        foreach (var site in _federation.Nodes)
        {
            File.Copy(script, _federation.Office.PathOf(site, "trainer.py"));
            using var file = File.Create(_federation.Office.PathOf(site, "start.safetensors"));
            Safetensors.Write(file, ModelLayout.Of(["weight 3", "bias 1"], OutcomeKind.Binary, 1),
                MemoryMarshal.AsBytes(start.AsSpan()));
        }
        await StartAndWaitForAsync("Round 3 is committed");

        _federation.KillProgram(Berlin);

        await _federation.WhoSaysAsync($"Job study.small is done after {Rounds} rounds", "hub");
        var expected = GlobalModel.Of([.. start.Select(weight => weight + Rounds)]);
        Assert.That(_federation.ResultOf("small"), Is.EqualTo($"{expected.Hash}"), _federation.Heard);
    }

    private void Write(int rounds, string keys = "", string hospital = "", bool hasLedgers = false) =>
        _federation.Write(
            $$"""
            training { rounds = {{rounds}} }
            cohort { minimum = 3, attempts = 1000, deadline = 10s }
            secure-aggregation { phase-deadline = 5s }
            {{keys}}
            """, "management.port = off", hospital: hospital, hasLedgers: hasLedgers);

    private async Task StartAndWaitForAsync(string textOfHub)
    {
        await _federation.BeginAsync();
        await _federation.WhoSaysAsync(textOfHub, "hub");
    }

    private async Task KillAsync(string node) =>
        Assert.That(await _federation.EndAsync(node, "KILL"), Is.EqualTo(ProcessFederation.Killed));
}
