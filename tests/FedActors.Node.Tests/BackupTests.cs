using FedActors.Hospital.Records;
using FedActors.Node.Backups;
using FedActors.Node.Configuration;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using Microsoft.Data.Sqlite;

namespace FedActors.Node.Tests;

/// <summary>Backups of running nodes, and what a node does after a restore.</summary>
[Category("Slow")]
public sealed class BackupTests : StudyFixture
{
    private const string Passphrase = "a long passphrase";
    private const string Noise = "privacy { mode = patient-local, epsilon = 1, delta = 1e-6 }";

    private string Backup => Office.PathOf("madrid", "saved.backup");

    [Test]
    public async Task A_backup_replaces_an_existing_file_only_on_request()
    {
        await StartWithLedgersAsync();
        TakeBackup("paris");
        var earlier = File.ReadAllBytes(Backup);

        Assert.That(() => TakeBackup("paris"), Throws.InstanceOf<FaultException>().With.Message.Contains("FA-8400"));
        Assert.That(File.ReadAllBytes(Backup), Is.EqualTo(earlier));

        NodeBackup.Write(NodeFile.Read(NodeOf("paris")), Backup, Passphrase, TimeProvider.System, overwrite: true);
        Assert.That(File.ReadAllBytes(Backup), Is.Not.EqualTo(earlier));
    }

    [Test]
    public async Task A_hospital_that_lost_its_disk_releases_nothing_before_its_ledger_and_its_officer_allow_it()
    {
        var olga = Office.Enrol(Role.Operator, "olga");
        await StartWithLedgersAsync();
        Propose("unused", "analysis = describe", study: "privacy.unplanned-jobs = 1");
        ApproveEverywhere();
        TakeBackup("paris");
        Federation.WriteJob("noisy", Noise);
        Research($"job run {In("noisy.conf")} --study trial --out {In("noisy")}");
        var patients = File.ReadAllText(Office.PathOf("paris", "p.csv"));
        await LoseAsync("paris", Office.PathOf("paris"));

        var report = Restore("paris").Run(Backup, Passphrase);
        Assert.That(Directory.GetFiles(Office.PathOf("paris"), "*", SearchOption.AllDirectories),
            Has.None.Match(@"\.(rows|marks|csv)$"));
        File.WriteAllText(Office.PathOf("paris", "p.csv"), patients);
        await Federation.StartAsync(NodeOf("paris"));
        Research($"job submit {In("unused.conf")} --study trial");
        WaitForReason("must approve the study again");
        Assert.That(await ReadInboxAsync("paris"), Does.Contain("earlier approvals do not count"));
        Decide("paris", "approve trial");
        WaitForReason("until its privacy ledger is reconciled");

        await Federation.StopAsync("paris");
        var heads = Ask($"privacy status --identity {olga}")["ledgers"]!;
        var head = heads.AsArray().Single(ledger => $"{ledger!["hospital"]}" == "paris")!["head"];
        Ask($"privacy reconcile --ledger {Federation.LedgerFile("paris")} --operator Ode --reason Fire. "
            + $"--shared-up-to {report.LedgerRecord} --witness {head}");
        await Federation.StartAsync(NodeOf("paris"));
        WaitForReason("each job in this study needs");
        Assert.That(CountReleases("paris"), Is.Zero);
        Decide("paris", "approve trial --job unused");

        Assert.That(Run(Office.Researcher, "job watch unused"), Is.EqualTo("0"));
        Assert.That(Federation.LedgerOf("paris").Spent.Epsilon, Is.EqualTo(1).Within(1e-6));
        var releases = Ask($"releases list --study trial --config {NodeOf("paris")}");
        Assert.That($"{releases["entries"]![0]!["kind"]}", Is.EqualTo("gap"));
    }

    [Test]
    public async Task A_restored_hub_has_its_studies_and_results()
    {
        await StartAsync();
        Propose("table", "analysis = describe");
        ApproveEverywhere();
        Research($"job run {In("table.conf")} --study trial --out {In("before")}");
        TakeBackup("hub");
        await LoseAsync("hub", Office.PathOf("hub", "state"), Office.PathOf("hub", "identity"));

        Restore("hub").Run(Backup, Passphrase);
        await Federation.StartHub("");

        Research($"job export trial.table --out {In("after")}");
        Assert.That(File.ReadAllText(In("after/result.json")), Is.EqualTo(File.ReadAllText(In("before/result.json"))));
    }

    [Test]
    public async Task A_restore_replaces_nothing_unless_it_is_sound_and_wanted_and_never_a_newer_ledger()
    {
        await StartWithLedgersAsync();
        Propose("noisy", Noise);
        ApproveEverywhere();
        TakeBackup("paris");
        Research($"job run {In("noisy.conf")} --study trial --out {In("noisy")}");
        File.WriteAllBytes(In("damaged"), File.ReadAllBytes(Backup)[..^1]);
        Assert.That(Refuse(Restore("paris", replaces: true), Backup), Does.Contain("is running"));
        await Federation.StopAsync("paris");
        SqliteConnection.ClearAllPools();
        var before = ListFiles("paris");

        Assert.That(Refuse(Restore("paris", replaces: true), In("damaged")), Does.Contain("FA-8401"));
        Assert.That(Refuse(Restore("paris"), Backup), Does.Contain("add --replace"));
        Assert.That(Refuse(Restore("berlin", replaces: true), Backup), Does.Contain("a different member"));
        Assert.That(ListFiles("paris"), Is.EqualTo(before));

        Restore("paris", replaces: true).Run(Backup, Passphrase);
        Assert.That(Federation.LedgerOf("paris").Spent.Epsilon, Is.EqualTo(1).Within(1e-6));
        var aside = Directory.GetDirectories(Office.PathOf("paris", "state"), "replaced-*").Single();
        Assert.That(new ReleaseFile(aside, TimeProvider.System).Verify(_ => { }).Entries, Is.Positive);
    }

    [Test]
    public async Task Other_patients_after_a_restore_need_the_officers_consent()
    {
        await StartAsync();
        Propose("table", "analysis = describe");
        ApproveEverywhere();
        Research($"job run {In("table.conf")} --study trial --out {In("table")}");
        TakeBackup("paris");
        await LoseAsync("paris", Office.PathOf("paris", "state"));
        Restore("paris").Run(Backup, Passphrase);
        var file = Office.PathOf("paris", "p.csv");
        var patients = File.ReadAllLines(file);

        File.WriteAllLines(file, patients[..^1]);
        Assert.That(Run(null, $"study approve trial --config {NodeOf("paris")}"), Is.EqualTo("2 FA-8112"));
        File.WriteAllLines(file, patients);
        Decide("paris", "approve trial");
    }

    [Test]
    public void Half_a_restore_does_not_start_and_can_be_repeated()
    {
        Federation.WriteHospital("paris");
        TakeBackup("paris");
        // The restore cannot put the key's folder here.
        Directory.Move(Office.PathOf("paris", "identity"), In("kept"));
        File.WriteAllText(Office.PathOf("paris", "identity"), "");
        Assert.That(Refuse(Restore("paris"), Backup), Does.Contain("FA-8403"));
        File.Delete(Office.PathOf("paris", "identity"));
        Directory.Move(In("kept"), Office.PathOf("paris", "identity"));

        Assert.That(() => SmallFederation.StartNode(NodeFile.Read(NodeOf("paris"))),
            Throws.InstanceOf<FaultException>().With.Message.Contains("FA-8403"));
        Restore("paris").Run(Backup, Passphrase);
        TakeBackup("paris", In("again"));
    }

    [Test]
    public void A_torn_newer_ledger_stays_and_a_forked_one_is_refused()
    {
        var ledger = Federation.LedgerFile("paris");
        Federation.WritePolicy("paris");
        Federation.WriteHospital("paris", section: SmallFederation.PrivacySection);
        var empty = File.ReadAllBytes(ledger);
        Charge(1);
        TakeBackup("paris");
        Charge(2);
        File.AppendAllText(ledger, "torn");

        Restore("paris").Run(Backup, Passphrase);
        Assert.That(Federation.LedgerOf("paris").Spent.Epsilon, Is.EqualTo(3).Within(1e-6));

        File.WriteAllBytes(ledger, empty);
        Charge(0.25);
        Charge(0.25);
        File.Delete(Office.PathOf("paris", "policy.conf"));
        Assert.That(Refuse(Restore("paris", replaces: true), Backup), Does.Contain("records differ"));
        Assert.That(Office.PathOf("paris", "policy.conf"), Does.Not.Exist);

        void Charge(double epsilon) => Ask(FormattableString.Invariant(
            $"privacy reconcile --ledger {ledger} --operator Ode --reason Test. --epsilon {epsilon}"));
    }

    [Test]
    [Category(Needs.Programs)]
    [System.Runtime.Versioning.SupportedOSPlatform("linux")]
    public async Task A_hub_on_PostgreSQL_is_restored_only_into_an_empty_database()
    {
        using var server = Postgres.Start();
        server.CreateDatabase("first");
        server.CreateDatabase("second");
        await Federation.StartHub("", server.Section("first"));
        foreach (var hospital in SmallFederation.Hospitals)
            await Federation.StartHospital(hospital);
        Research($"job run {await ProposeOpenlyAsync("one")} --study study --out {In("one")}");
        TakeBackup("hub");
        await Federation.StopAsync("hub");
        Assert.That(Refuse(Restore("hub", replaces: true), Backup), Does.Contain("has tables"));
        Federation.WriteHub("", server.Section("second"));

        Restore("hub").Run(Backup, Passphrase);
        await Federation.StartHub("", server.Section("second"));

        Research($"job export study.one --out {In("again")}");
        Research($"job run {await ProposeOpenlyAsync("two")} --study study --out {In("two")}");
        await Federation.StopAsync("hub");
    }

    private async Task<string> ReadInboxAsync(string hospital)
    {
        var link = Ask($"console --config {NodeOf(hospital)} --officer Ada")["link"];
        using var console = new ConsoleClient(new Uri($"{link}"));
        await console.LogInAsync();
        return (await console.GetAsync("")).Html;
    }

    private async Task<string> ProposeOpenlyAsync(string job)
    {
        await Federation.Study.ProposeAsync();
        var file = Federation.WriteJob(job);
        Federation.Study.ApproveAhead(file);
        return file;
    }

    private async Task StartWithLedgersAsync()
    {
        foreach (var hospital in SmallFederation.Hospitals)
            Federation.WritePolicy(hospital, "maximum-access = trusted");
        await StartAsync(SmallFederation.PrivacySection);
    }

    private void TakeBackup(string site, string? file = null) =>
        NodeBackup.Write(NodeFile.Read(NodeOf(site)), file ?? Backup, Passphrase, TimeProvider.System);

    private async Task LoseAsync(string site, params string[] folders)
    {
        await Federation.StopAsync(site);
        SqliteConnection.ClearAllPools();
        foreach (var folder in folders)
            Directory.Delete(folder, recursive: true);
    }

    private NodeRestore Restore(string site, bool replaces = false) =>
        new(NodeOf(site), "operator", TimeProvider.System) { MayReplaceState = replaces };

    private static string Refuse(NodeRestore restore, string backup) =>
        Assert.Throws<FaultException>(() => restore.Run(backup, Passphrase))!.Message;

    private void WaitForReason(string reason) =>
        Assert.That(() => $"{Research("job show unused")["reason"]}", Does.Contain(reason).After(60_000, 50));

    private string[] ListFiles(string site) =>
    [
        .. Directory.GetFiles(Office.PathOf(site), "*", SearchOption.AllDirectories).Order()
            .Select(file => $"{file} {Digest.Of(File.ReadAllBytes(file))}"),
    ];
}
