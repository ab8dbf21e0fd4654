using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Records;
using FedActors.Infrastructure.Membership;
using FedActors.Node.Configuration;
using FedActors.Protocol.Studies;

namespace FedActors.Node.Tests;

/// <summary>A hospital's node starts with a clock by which its study has ended.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
public sealed class WrongClockTests : IAsyncDisposable
{
    private readonly SmallFederation _federation = new();

    public ValueTask DisposeAsync() => _federation.DisposeAsync();

    [Test]
    public async Task A_node_whose_clock_is_40_days_ahead_keeps_the_snapshot_and_remembers_the_hubs_objection()
    {
        var plan = ApproveStudy(daysLeft: 30);
        await _federation.StartHub("");
        var clock = new ShiftedClock(TimeProvider.System) { Ahead = TimeSpan.FromDays(40) };

        await using (var node = await SmallFederation.StartNode(plan, clock))
            await NodeHistory.WaitFor(node, "FA-7099");

        Assert.That(ListSnapshots(plan), Has.Length.EqualTo(1));
        Assert.That(ClockMonitor.Read(plan.Data).IsWrong);
    }

    [Test]
    public async Task A_node_deletes_the_snapshot_and_logs_this_as_soon_as_the_hub_confirms_the_date()
    {
        var plan = ApproveStudy(daysLeft: -2);
        await using var node = await SmallFederation.StartNode(plan);
        await NodeHistory.WaitFor(node, "Its snapshot stays");
        Assert.That(ListSnapshots(plan), Has.Length.EqualTo(1));

        await _federation.StartHub("");

        await NodeHistory.WaitFor(node, "A snapshot of study study was deleted");
        Assert.That(ListSnapshots(plan), Is.Empty);
    }

    [Test]
    public async Task Without_the_hub_an_officer_confirms_the_date([Values] bool inConsole)
    {
        var plan = ApproveStudy(daysLeft: -2);
        var today = $"{DateTime.UtcNow:yyyy-MM-dd}";
        await using var node = await SmallFederation.StartNode(plan);
        using var client = await LogInAsync(plan);
        Assert.That((await client.GetAsync("studies/study")).Html, Does.Contain("studies/study/close"));

        if (inConsole)
            await client.SubmitFieldAsync("studies/study/close", "today", today);
        else
            Fedactors.RunHere("study", "close", "study", "--today", today, "--config", plan.File);

        Assert.That(ListSnapshots(plan), Is.Empty);
    }

    [Test]
    public async Task The_console_says_that_a_snapshot_is_missing()
    {
        var plan = ApproveStudy(daysLeft: 30);
        File.Delete(ListSnapshots(plan).Single());
        await using var node = await SmallFederation.StartNode(plan);
        using var client = await LogInAsync(plan);

        Assert.That((await client.GetAsync("studies")).Html, Does.Contain("MISSING"));
        Assert.That((await client.GetAsync("studies/study")).Html, Does.Contain("FA-2074"));
    }

    private static async Task<ConsoleClient> LogInAsync(NodeOptions options)
    {
        var client = new ConsoleClient(LoginLinks.ForNode(options.Data, TimeProvider.System).Issue("ada")!);
        await client.LogInAsync();
        return client;
    }

    private static string[] ListSnapshots(NodeOptions options) =>
        Directory.GetFiles(HospitalPatients.GetSnapshotFolder(options.AsHospital()).Path, "*.rows");

    private NodeOptions ApproveStudy(int daysLeft)
    {
        var plan = NodeFile.Read(_federation.WriteHospital("berlin"));
        var earlier = new ShiftedClock(TimeProvider.System) { Ahead = TimeSpan.FromDays(-10) };
        var study = _federation.Study.Signed;
        var lastDay = DateOnly.FromDateTime(DateTime.UtcNow).AddDays(daysLeft);
        study = study with { Plan = study.Plan with { Ends = lastDay } };
        using var berlin = _federation.Office.Open("berlin");
        var keys = MemberKey.List(study.Plan, berlin.Roster);
        var received = new StudyEvent.StudyReceived(earlier.GetUtcNow(), study, new("berlin")) { Keys = keys };
        new StudyLogFile(plan.Data).Write(_ => received);
        new DataOfficer(plan.AsHospital(), "officer", earlier).Decisions.Approve(study.Plan.Name);
        return plan;
    }
}
