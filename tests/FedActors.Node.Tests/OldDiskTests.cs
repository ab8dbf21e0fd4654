using System.Collections.Concurrent;
using FedActors.Hospital.Records;
using FedActors.Node.Backups;
using FedActors.Node.Configuration;
using FedActors.Node.Hosting;
using FedActors.Runners.Patients;
using Microsoft.Data.Sqlite;

namespace FedActors.Node.Tests;

/// <summary>A hospital's IT puts back an old copy of its folder, as it would restore a virtual machine.</summary>
[Category("Slow")]
public sealed class OldDiskTests : StudyFixture
{
    private const string Passphrase = "a long passphrase";

    private string Monday => In("monday");

    [Test]
    public async Task An_old_copy_undoes_no_withdrawal_even_after_a_restart_of_the_hub()
    {
        await StartAsync();
        Propose("table", "analysis = describe");
        ApproveEverywhere();
        await Federation.StopAsync("paris");
        Copy(Office.PathOf("paris"), Monday);
        await Federation.StartAsync(NodeOf("paris"));
        var (_, _, notes) = Fedactors.RunHere("study", "withdraw", "trial", "--config", NodeOf("paris"));
        Assert.That(notes, Does.Not.Contain("no witness"));
        await Federation.StopAsync("hub");
        await Federation.StartHub("");

        var paris = await PutBackAsync();
        Research($"job submit {In("table.conf")} --study trial");

        WaitForReason("old copy of its disk. Its data officer must approve");
        await NodeHistory.WaitFor(paris, "FA-8140");
        Assert.That(await CheckAsync(paris), Does.Contain("FA-8140").And.Contain("had refused or left: trial"));
        Assert.That(await ReadInboxAsync(), Does.Contain("Decisions may be lost"));
        Assert.That($"{Ask($"releases list --config {NodeOf("paris")}")["gaps"]}", Does.Contain("old copy"));
        Assert.That(CountReleases("paris"), Is.Zero);
        Assert.That(() => Directory.GetFiles(Office.PathOf("paris"), "*.rows", SearchOption.AllDirectories),
            Is.Empty.After(60_000, 50));

        Decide("paris", "approve trial");
        Assert.That(await CheckAsync(paris), Does.Contain("FA-8140"), "the fixture's own study still waits");
        Decide("paris", "withdraw study");
        Assert.That(await CheckAsync(paris), Does.Not.Contain("FA-8140"));
        await Federation.StopAsync("paris");
        await Federation.StartAsync(NodeOf("paris"));
        WaitForReason("each job in this study needs");
        Decide("paris", "approve trial --job table");
        Assert.That(Run(Office.Researcher, "job watch table"), Is.EqualTo("0"));
        Assert.That(CountGaps(), Is.EqualTo(1));
    }

    [Test]
    public async Task The_other_hospitals_tell_a_new_hub_of_a_stricter_policy_that_the_copy_lacks()
    {
        Federation.WritePolicy("paris", "maximum-access = trusted");
        await Federation.StartHub("");
        await Federation.StartHospital("berlin");
        await Federation.StartHospital("madrid");
        await Federation.StartHospital("paris", SmallFederation.PrivacySection);
        await Federation.StopAsync("paris");
        Copy(Office.PathOf("paris"), Monday);
        await Federation.StartAsync(NodeOf("paris"));
        Federation.WritePolicy("paris", "maximum-access = private", hasLedger: false);
        var book = new StudyLogFile(Office.PathOf("paris", "state"));
        Assert.That(() => book.Read().Rules, Has.Count.EqualTo(2).After(60_000, 50));
        var berlin = new WitnessFile(Office.PathOf("berlin", "state"), _ => { });
        Assert.That(() => berlin.Read().Select(head => head.RulesAt),
            Does.Contain(book.Read().Rules[^1].At).After(60_000, 50));
        await Federation.StopAsync("hub");
        await Federation.StopAsync("berlin");
        await Federation.StopAsync("madrid");
        SqliteConnection.ClearAllPools();
        Directory.Delete(In("state"), recursive: true);

        var paris = await PutBackAsync();
        await Federation.StartHub("");
        await Federation.StartAsync(NodeOf("berlin"));

        await NodeHistory.WaitFor(paris, "The policy or the opt-out list was changed");
    }

    [Test]
    public async Task A_proper_restore_raises_no_alarm_and_each_decision_is_logged_once()
    {
        await StartAsync();
        Propose("table", "analysis = describe");
        await Federation.StopAsync("paris");
        Decide("paris", "approve trial --officer Ode");
        var paris = await Federation.StartAsync(NodeOf("paris"));
        await NodeHistory.WaitFor(
            paris, $"Decision study-approved: trial version 1. Officer: Ode. Account: {Environment.UserName}");
        await Federation.StopAsync("paris");
        NodeBackup.Write(NodeFile.Read(NodeOf("paris")), In("backup"), Passphrase, TimeProvider.System);
        await Federation.StartAsync(NodeOf("paris"));
        Decide("paris", "withdraw trial");
        await Federation.StopAsync("paris");
        SqliteConnection.ClearAllPools();
        new NodeRestore(NodeOf("paris"), "IT", TimeProvider.System) { MayReplaceState = true }.Run(
            In("backup"), Passphrase);

        var lines = new ConcurrentQueue<string>();
        await using var restored = await NodeHost.StartAsync(
            NodeFile.Read(NodeOf("paris")), TimeProvider.System, LoadedDatasets.Load,
            new LogListener(lines.Enqueue));
        Assert.That(ListAnswers, Is.EqualTo("pending pending pending").After(60_000, 50));
        Decide("paris", "withdraw trial --officer Ada");

        Assert.That(() => lines, Has.Some.Contains("study-withdrawn: trial. Officer: Ada").After(60_000, 50));
        Assert.That(lines.Where(line => line.Contains("Decision ", StringComparison.Ordinal)),
            Has.Exactly(2).Items.And.One.Contains("backup-restored"));
        Assert.That(CountGaps(), Is.EqualTo(1));
    }

    private static void Copy(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (var file in Directory.GetFiles(from))
            File.Copy(file, Path.Combine(to, Path.GetFileName(file)));
        foreach (var folder in Directory.GetDirectories(from))
            Copy(folder, Path.Combine(to, Path.GetFileName(folder)));
    }

    private static async Task<string> CheckAsync(NodeHost node) =>
        string.Join('\n', await node.Health.CheckAsync(CancellationToken.None));

    private async Task<NodeHost> PutBackAsync()
    {
        await Federation.StopAsync("paris");
        SqliteConnection.ClearAllPools();
        Directory.Delete(Office.PathOf("paris"), recursive: true);
        Directory.Move(Monday, Office.PathOf("paris"));
        return await Federation.StartAsync(NodeOf("paris"));
    }

    private async Task<string> ReadInboxAsync()
    {
        var link = Ask($"console --config {NodeOf("paris")} --officer Ada")["link"];
        using var console = new ConsoleClient(new Uri($"{link}"));
        await console.LogInAsync();
        return (await console.GetAsync("")).Html;
    }

    private int CountGaps() => Ask($"releases list --config {NodeOf("paris")}")["gaps"]!.AsArray().Count;

    private void WaitForReason(string reason) =>
        Assert.That(() => $"{Research("job show table")["reason"]}", Does.Contain(reason).After(60_000, 50));
}
