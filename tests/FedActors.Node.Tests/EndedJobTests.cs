using FedActors.Hub.Faults;
using FedActors.Node.Configuration;
using FedActors.Simulation.Rehearsals;
using Microsoft.Data.Sqlite;

namespace FedActors.Node.Tests;

/// <summary>What running nodes show and keep of a job before and after its end.</summary>
// All nodes of a test process share its meters.
[NonParallelizable]
[Category("Slow")]
public sealed class EndedJobTests : StudyFixture
{
    private const string LargeModel =
        "training.rounds = 1, model { kind = mlp, hidden = [200, 100] }, target { column = y, centre = 0, scale = 1 }";

    [Test]
    public async Task An_aborted_job_stops_waiting_even_at_an_offline_hospital_until_it_is_submitted_again()
    {
        await StartAsync();
        Propose("table", "analysis = describe");
        ApproveEverywhere();
        var submit = $"job submit {Federation.WriteJob("extra", "training.algorithm = newton")} --study trial";
        Research(submit);
        Assert.That(CountWaitingHospitals, Is.EqualTo(3).After(60_000, 50));

        await Federation.StopAsync("paris");
        Research("job abort trial.extra");
        Assert.That(CountWaitingHospitals, Is.EqualTo(1).After(60_000, 50));
        await Federation.StartHospital("paris");
        Assert.That(CountWaitingHospitals, Is.Zero.After(60_000, 50));

        Research(submit);
        Assert.That(CountWaitingHospitals, Is.EqualTo(3).After(60_000, 50));

        int CountWaitingHospitals() => StudyHospitals.Count(
            hospital => $"{Decide(hospital, "show trial")}".Contains("--job extra", StringComparison.Ordinal));
    }

    [Test]
    public async Task The_hub_shows_the_progress_of_a_job_until_its_end_and_names_a_restarted_hospital()
    {
        var port = FreePorts.Reserve();
        var hub = await StartAsync(hubSection: $"management.port = {port}");
        using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}") };
        Propose("fit", "");
        ApproveEverywhere();
        Federation.Brake.HoldAt(SmallFederation.FirstRounds + 3);
        Research($"job submit {In("fit.conf")} --study trial");
        await Federation.Brake.WhenHeldAsync();
        Assert.That(await http.GetStringAsync("metrics"),
            Does.Contain("fedactors_job_progress_rounds{name=\"trial.fit\"} 2\n").And.Contain("_hub_leader{} 1\n"));

        await Federation.StopAsync("madrid");
        Federation.Brake.Release();
        await Federation.StartHospital("madrid");
        await NodeHistory.WaitFor(hub, "madrid was restarted");
        Research($"job run {In("fit.conf")} --study trial --out {In("fit")}");

        Assert.That(await http.GetStringAsync("metrics"), Does.Not.Contain("trial.fit"));
    }

    [Test]
    public async Task The_hub_deletes_a_model_90_days_after_its_study_and_still_gives_and_audits_the_result()
    {
        await StartAsync();
        Propose("fit", LargeModel);
        ApproveEverywhere();
        Research($"job run {In("fit.conf")} --study trial --out {In("fit")}");
        Research("study retract trial");
        Assert.That(CountBlobs, Is.EqualTo(2).After(60_000, 50), "the result and the model");
        foreach (var site in StudyHospitals.Append("hub"))
            await Federation.StopAsync(site);

        var later = new ShiftedClock(TimeProvider.System) { Ahead = TimeSpan.FromDays(92) };
        await using (await SmallFederation.StartNode(NodeFile.Read(NodeOf("hub")), later))
        await using (await SmallFederation.StartNode(NodeFile.Read(NodeOf("paris")), later))
            Assert.That(CountBlobs, Is.EqualTo(1).After(60_000, 50));

        var port = FreePorts.Reserve();
        await Federation.StartHub($"management.port = {port}");
        Assert.That(
            Run(Office.Researcher, $"job export trial.fit --out {In("again")}"),
            Does.EndWith(HubFaults.ModelDeleted.Code()));
        Assert.That(Run(Office.Researcher, "job export trial.fit"), Is.EqualTo("0"));
        Assert.That(Run(identity: null, $"audit verify --node 127.0.0.1:{port}"), Is.EqualTo("0"));
    }

    private long CountBlobs()
    {
        var file = Office.PathOf("hub", "state", "state.db");
        using var database = new SqliteConnection($"Data Source={file};Mode=ReadOnly;Pooling=False");
        database.Open();
        using var query = database.CreateCommand();
        query.CommandText = "SELECT count(DISTINCT sha256) FROM blobs";
        return (long)query.ExecuteScalar()!;
    }
}
