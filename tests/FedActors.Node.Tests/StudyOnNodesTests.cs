using System.Text.Json;
using FedActors.Client.JobFiles;
using FedActors.Core.Privacy.Accounting;
using FedActors.Hospital.Records;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Rehearsals;
using Microsoft.Data.Sqlite;

namespace FedActors.Node.Tests;

/// <summary>The way of a study on running nodes, with the commands that people type.</summary>
[Category("Slow")]
public sealed class StudyOnNodesTests : StudyFixture
{
    [Test]
    public async Task A_dataset_is_offered_and_approved_only_once_it_says_who_its_patients_are()
    {
        const string Undeclared = """
            datasets.visits { query = "SELECT x FROM 'p.csv'", dictionary.x.type = number }
            """;
        await StartAsync(Undeclared);
        Assert.That(ListDatasets(), Is.EqualTo(["ward"]));
        Propose("table", "analysis = describe");

        File.AppendAllText(NodeOf("paris"), """
            node.hospital.datasets { visits.one-row-per-patient = true, ward.one-row-per-patient = false }
            """);

        Assert.That(Run(null, $"study approve trial --config {NodeOf("paris")}"), Is.EqualTo("4 FA-2042"));
        Assert.That(ListDatasets, Is.EquivalentTo(["visits", "ward"]).After(60_000, 50));

        string[] ListDatasets() =>
            [.. Research("datasets list")["datasets"]!.AsArray().Select(dataset => $"{dataset!["name"]}")];
    }

    [Test]
    public async Task A_job_waits_for_all_officers_and_only_the_people_of_its_study_get_the_result()
    {
        var sam = Office.Enrol(Role.Researcher, "sam");
        var olga = Office.Enrol(Role.Operator, "olga");
        await StartAsync();
        Assert.That($"{Research("datasets list")["datasets"]![0]!["hospitals"]!.AsArray().Count}", Is.EqualTo("3"));
        Propose("table", "analysis = describe");
        Decide("berlin", "approve trial");
        Decide("madrid", "approve trial");
        Research($"job submit {In("table.conf")} --study trial");
        Assert.That(ListAnswers(), Is.EqualTo("approved approved pending"));
        Assert.That(SmallFederation.Hospitals.Select(CountReleases), Is.All.Zero);

        Decide("paris", "approve trial");
        Research($"job run {In("table.conf")} --study trial --out {In("table")}");

        Assert.That(
            Run(null, $"result verify {In("table")} --fingerprint {Office.Federation.Fingerprint}"), Is.EqualTo("0"));
        Assert.That(SmallFederation.Hospitals.Select(CountReleases), Is.All.Positive);
        Assert.That(Run(sam, "job export trial.table"), Is.EqualTo("4 FA-7093"));
        Assert.That(Run(sam, "rounds list --job trial.table"), Is.EqualTo("4 FA-7093"));
        Assert.That(Run(sam, $"job submit {In("table.conf")} --study trial"), Is.EqualTo("4 FA-8101"));
        Assert.That(Run(olga, "job export trial.table"), Is.EqualTo("2 FA-7206"));
        Assert.That(Run(olga, "job show trial.table"), Is.EqualTo("0"));
    }

    [Test]
    public async Task Each_hospital_refuses_a_costly_amendment_that_no_client_has_read()
    {
        await StartAsync();
        Propose("table", "analysis = describe");
        using var author = Office.Open(LocalFederation.Researcher);
        var doubling = Enumerable.Range(1, 60).Select(k => new NamedExpression($"v{k}", $"v{k - 1} + v{k - 1}"));
        var plan = StudyFile.Read(In("study.conf"));
        plan = plan with { Version = 2, Reason = "More.", Variables = [new("v0", "x"), .. doubling] };
        var signed = SignedStudy.Sign(author.Roster.Federation, plan, author.Name, author.SiteKey);
        await File.WriteAllTextAsync(In("costly.signed"), JsonSerializer.Serialize(signed, StudyJson.Options));

        Research($"study propose {In("costly.signed")}");

        Assert.That(ListAnswers, Is.EqualTo("refused refused refused").After(60_000, 50));
        Assert.That(
            $"{Research("study show trial")}", Does.Contain($"version 2 of study trial, sent by {author.Name}"));
    }

    [Test]
    public async Task An_unplanned_job_waits_for_each_officer_and_one_refusal_ends_it()
    {
        await StartAsync();
        Propose("table", "analysis = describe");
        ApproveEverywhere();
        Federation.WriteJob("older", "analysis = describe, where = \"x >= 5\"");

        Research($"job submit {In("older.conf")} --study trial");
        Assert.That(
            () => $"{Decide("paris", "list")["studies"]![1]!["waitingJobs"]}", Does.Contain("older").After(60_000, 50));
        Decide("paris", "refuse trial --job older --reason Narrow.");

        var (exit, output, _) = Fedactors.RunHere("job", "watch", "older", "--identity", Office.Researcher);
        Assert.That(exit, Is.EqualTo(2));
        Assert.That(output, Does.Contain("paris").And.Contain("Narrow"));
        Assert.That(SmallFederation.Hospitals.Select(CountReleases), Is.All.Zero);
    }

    [Test]
    public async Task An_amendment_takes_one_decision_a_narrower_one_none_and_a_retraction_ends_the_study()
    {
        await StartAsync();
        Propose("table", "analysis = describe", study: "explore { analyses = [describe], jobs = 5 }");
        ApproveEverywhere();
        var job = Federation.WriteJob("older", "analysis = describe, population = all");

        Amend("populations.all.where = \"x >= 0\"");
        Assert.That(ListAnswers, Is.EqualTo("pending pending pending").After(60_000, 50));
        Assert.That(Run(null, $"study approve trial --config {NodeOf("paris")}"), Is.EqualTo("4 FA-8114"));
        ApproveEverywhere(version: 2);
        Research($"job run {job} --study trial --out {In("older")}");

        Amend("explore.jobs = 3");
        Assert.That(ListAnswers, Is.EqualTo("approved approved approved").After(60_000, 50));
        Assert.That((int)Research("study show trial")["hospitals"]![0]!["use"]!["jobsLeft"]!, Is.EqualTo(2));

        Amend("columns = [x, y, z]");
        Assert.That(() => $"{Research("study show trial")}", Does.Contain("declares no column").After(60_000, 50));

        Research("study retract trial");
        Assert.That(ListAnswers, Is.EqualTo("retracted retracted retracted").After(60_000, 50));
        Research($"job export trial.older --out {In("again")}");

        void Amend(string keys)
        {
            File.AppendAllText(In("study.conf"), $"\nstudy.{keys}");
            Research($"study amend {In("study.conf")} --reason Because.");
        }
    }

    [Test]
    public async Task The_advice_for_an_unplanned_job_with_differential_privacy_lets_it_run()
    {
        foreach (var hospital in StudyHospitals)
            Federation.WritePolicy(hospital);
        await StartAsync(SmallFederation.PrivacySection);
        Propose("table", "analysis = describe");
        ApproveEverywhere();
        var job = Federation.WriteJob("extra", "privacy { mode = patient-local, epsilon = 1, delta = 1e-6 }");

        Research($"job submit {job} --study trial");
        Assert.That(() => $"{Research("job show extra")["reason"]}",
            Does.Contain("privacy.unplanned-jobs above 0").After(60_000, 50));

        await File.AppendAllTextAsync(In("study.conf"), "\nstudy.privacy.unplanned-jobs = 1");
        Research($"study amend {In("study.conf")} --reason More.");
        Assert.That(ListAnswers, Is.EqualTo("pending pending pending").After(60_000, 50));
        ApproveEverywhere(version: 2);

        Research($"job run {job} --study trial --out {In("extra")}");
        Assert.That($"{Ask($"study show trial --config {NodeOf("paris")}")}", Does.Contain("1 used."));
    }

    [Test]
    public async Task The_advice_for_a_hub_that_has_lost_an_amendment_brings_the_study_back()
    {
        await StartAsync();
        Propose("table", "analysis = describe", study: "explore { analyses = [describe], jobs = 5 }");
        ApproveEverywhere();
        await File.AppendAllTextAsync(In("study.conf"), "\nstudy.explore.jobs = 3");
        Research($"study amend {In("study.conf")} --reason Fewer.");
        Assert.That(ListAnswers, Is.EqualTo("approved approved approved").After(60_000, 50));
        await Federation.StopAsync("hub");
        Directory.Delete(In("state"), recursive: true);
        await Federation.StartHub("");

        var first = Path.Combine(Office.Researcher, "studies", "trial", "version-1.signed");
        var (exit, _, error) = Fedactors.RunHere("study", "propose", first, "--identity", Office.Researcher);
        Assert.That(exit, Is.EqualTo(6));
        Assert.That(error, Does.Contain("FA-8216"));
        Research(error[error.IndexOf("study propose ", StringComparison.Ordinal)..].Trim());

        Assert.That(ListAnswers, Is.EqualTo("approved approved approved").After(60_000, 50));
    }

    [Test]
    public async Task After_a_renewal_an_export_is_marked_and_the_study_runs_on_the_new_data()
    {
        await StartAsync();
        Propose("table", "analysis = describe");
        ApproveEverywhere();
        Research($"study run trial --out {In("before")}");

        File.AppendAllText(Office.PathOf("paris", "p.csv"), File.ReadLines(Office.PathOf("paris", "p.csv")).Last());
        Decide("paris", "renew trial --accept-difference");

        Assert.That((bool)Research($"job export trial.table --out {In("old")}")["outdated"]!);
        Assert.That(In("old/OUTDATED.txt"), Does.Exist);
        Research($"study report trial --out {In("after")}");
        Assert.That(File.ReadAllText(In("before/table/patients.csv")), Does.Contain("patients,24"));
        Assert.That(File.ReadAllText(In("after/table/patients.csv")), Does.Contain("patients,25"));
        Assert.That(File.ReadAllText(In("after/study.html")),
            Does.Contain("table/report.html").And.Contain("25 patients"));
        var verified = Ask($"result verify {In("after/table")} --fingerprint {Office.Federation.Fingerprint}");
        Assert.That(verified["snapshots"]!.AsArray().Select(one => (int)one!["number"]!), Is.EqualTo([1, 1, 2]));
    }

    [Test]
    public async Task A_reviewed_result_leaves_only_when_the_officer_has_released_it()
    {
        var olga = Office.Enrol(Role.Operator, "olga");
        foreach (var hospital in SmallFederation.Hospitals)
            Federation.WritePolicy(hospital, "maximum-access = trusted");
        Federation.WritePolicy("paris", "maximum-access = trusted, release = reviewed", hasLedger: false);
        await StartAsync(SmallFederation.PrivacySection);
        Propose("table", "analysis = describe");
        ApproveEverywhere();

        Research($"job submit {In("table.conf")} --study trial");
        Assert.That(() => $"{Decide("paris", "show trial --job table")["waitsForRelease"]}",
            Is.EqualTo("true").After(60_000, 50));
        Assert.That(Run(Office.Researcher, $"job export trial.table --out {In("table")}"), Does.EndWith("FA-7161"));
        Assert.That(Research("job show table")["committedRounds"], Is.Null);
        Assert.That((int)Research("rounds grid")["committed"]!, Is.Zero);
        foreach (var command in (string[])["rounds list", "rounds show 1", "rounds explain"])
            Assert.That(Run(Office.Researcher, command), Does.EndWith("FA-8142"));
        Assert.That(Ask($"rounds list --identity {olga}")["rounds"]!.AsArray(), Is.Not.Empty);

        Decide("paris", "release trial --job table");
        Research($"job run {In("table.conf")} --study trial --out {In("table")}");
        Assert.That((int)Research("job show table")["committedRounds"]!, Is.Positive);
    }

    [Test]
    public async Task After_a_withdrawal_nothing_leaves_for_the_running_job()
    {
        await StartAsync();
        Propose("long", "");
        ApproveEverywhere();
        Federation.Brake.HoldAt(3);
        Research($"job submit {In("long.conf")} --study trial");
        await Federation.Brake.WhenHeldAsync();

        Decide("paris", "withdraw trial");
        var released = CountReleases("paris");
        Federation.Brake.Release();

        Assert.That(Run(Office.Researcher, "job watch long"), Does.StartWith("2"));
        // A trainer may have been writing its entry. The node then keeps that vector.
        Assert.That(CountReleases("paris"), Is.InRange(released, released + 1));
        Assert.That((int)Research("rounds list")["rounds"]!.AsArray().Count, Is.AtMost(released));
        Assert.That(ListAnswers(), Is.EqualTo("approved approved withdrawn"));
    }

    [Test]
    public async Task A_researcher_who_knows_of_an_abort_can_resume_the_job()
    {
        await StartAsync();
        Propose("long", "");
        var submit = $"job submit {In("long.conf")} --study trial";
        Research(submit);
        Research("job abort long");
        Assert.That(() => (int)Research("job show long")["ends"]!, Is.EqualTo(1).After(60_000, 50));

        Assert.That((bool)Research(submit)["new"]!);
    }

    [Test]
    public async Task Audit_7_a_new_ledger_gives_no_new_budget_until_the_officer_records_a_new_population()
    {
        foreach (var hospital in SmallFederation.Hospitals)
            Federation.WritePolicy(hospital);
        await StartAsync(SmallFederation.PrivacySection);
        await Federation.StopAsync("paris");
        Federation.WritePolicy("paris", "scope = renamed", hasLedger: false);
        File.Delete(Federation.LedgerFile("paris"));
        PrivacyLedgerFile.Create(
            Federation.LedgerFile("paris"), "renamed", new CompositionRule(null, 0), true,
            DateTimeOffset.UtcNow).Dispose();
        await Federation.StartHospital("paris", SmallFederation.PrivacySection);
        Propose("noisy", "privacy { mode = patient-local, epsilon = 1, delta = 1e-6 }");
        ApproveEverywhere();

        Research($"job submit {In("noisy.conf")} --study trial");
        Assert.That(
            () => $"{Research("job show noisy")["reason"]}", Does.Contain("new privacy ledger").After(60_000, 50));
        Assert.That(Federation.LedgerOf("paris").Grants, Is.Empty);

        Assert.That(Run(null, $"privacy new-population --config {NodeOf("paris")} --reason Closed."), Is.EqualTo("0"));
        Assert.That(Run(Office.Researcher, "job watch noisy"), Is.EqualTo("0"));
    }

    [Test]
    public async Task Audit_4_a_hub_that_has_lost_its_journal_cannot_spend_the_budget_of_a_job_again()
    {
        foreach (var hospital in SmallFederation.Hospitals)
            Federation.WritePolicy(hospital);
        await StartAsync(SmallFederation.PrivacySection);
        Propose("noisy",
            "privacy { mode = patient-local, epsilon = 1, delta = 1e-6 }");
        ApproveEverywhere();
        var run = $"job run {In("noisy.conf")} --study trial --out {In("noisy")}";
        Research(run);
        var spent = Federation.LedgerOf("paris").Spent;
        await Federation.StopAsync("hub");
        SqliteConnection.ClearAllPools();
        Directory.Delete(In("state"), recursive: true);

        await Federation.StartHub("");
        Research($"study propose {In("study.conf")}");
        var (exit, _, error) = Fedactors.RunHere([.. run.Split(' '), "--identity", Office.Researcher]);

        Assert.That(exit, Is.Not.Zero, error);
        Assert.That(Federation.LedgerOf("paris").Spent, Is.EqualTo(spent));
    }
}
