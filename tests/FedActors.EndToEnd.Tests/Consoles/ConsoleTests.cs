using FedActors.Protocol.Identity;
using Microsoft.Playwright;

namespace FedActors.EndToEnd.Tests.Consoles;

/// <summary>Both consoles on running nodes.</summary>
[NonParallelizable]
[Category("Slow")]
public sealed class ConsoleTests : StudyFixture
{
    private const string Hostile = "<script>alert(1)</script><img src=//evil.example/x onerror=alert(2)>";

    [Test]
    [Category(Needs.Browser)]
    public async Task An_officer_withdraws_during_a_job_and_the_researcher_sees_why()
    {
        await using var browser = await Chromium.StartAsync();
        await StartAsync();
        Federation.Brake.HoldAt(3);
        Propose("long", "training.rounds = 100", Hostile);
        ApproveEverywhere();
        using var console = Serve(Office.Researcher, out var link);
        var researcher = await browser.OpenAsync(link);
        var officer = await browser.OpenAsync(InviteOfficer("paris"));
        await officer.FollowAsync("Studies");
        await officer.FollowAsync("trial");
        await officer.SeeAsync(Hostile);
        Research($"job submit {In("long.conf")} --study trial");
        await researcher.GotoAsync($"{new Uri(link, "../jobs/trial.long")}");
        // A hospital reports its progress at most once a second.
        while (await researcher.Locator("figure svg").CountAsync() == 0)
        {
            await Federation.Brake.AdvanceToAsync(Federation.Brake.Round + 1);
            await researcher.ReloadAsync();
        }

        await officer.ConfirmAsync("Withdraw", Hostile);

        var released = CountReleases("paris");
        Federation.Brake.Release();
        await officer.SeeAsync("Ada withdrew from the study on");
        await officer.SeeAsync("It was stopped by your withdrawal");
        await researcher.Locator("#stage").GetByText("failed").WaitForAsync();
        // A trainer may have been writing its entry. The node then keeps that vector.
        Assert.That(CountReleases("paris"), Is.InRange(released, released + 1));
        await browser.InspectAsync(officer, "withdrawn");
        await browser.InspectAsync(researcher, "withdrawn-job");
        await researcher.FollowAsync("trial");
        await researcher.Locator("tr", new() { HasText = "withdrawn" }).GetByText(Hostile).WaitForAsync();
        await browser.InspectAsync(researcher, "withdrawn-study");
    }

    [Test]
    [Category(Needs.Browser)]
    public async Task A_job_is_followed_paused_and_aborted_and_its_pages_recover_from_a_lost_hub()
    {
        StudyHospitals = ["berlin", "madrid", "milan", "paris", "rome"];
        await using var browser = await Chromium.StartAsync();
        var olga = Office.Enrol(Role.Operator, "olga");
        var audrey = Office.Enrol(Role.Auditor, "audrey");
        await StartAsync();
        using var console = Serve(olga, out var link);
        var page = await browser.OpenAsync(link);
        var menu = await browser.InspectMenuAsync(page, "operator");
        Federation.Brake.HoldAt(3);
        Propose("long", "training.rounds = 10");
        ApproveEverywhere();
        Research($"job submit {In("long.conf")} --study trial");
        var job = $"{new Uri(link, "../jobs/trial.long")}";
        await page.GotoAsync(job);
        await page.SeeAsync("Hospitals in the last aggregation");
        Assert.That(Ask($"audit list --person olga --identity {audrey}")["entries"]!.AsArray(), Is.Empty);
        await page.FollowAsync("Members");

        await page.ConfirmAsync("Suspend", "Maintenance.");
        // The job goes on with four hospitals.
        await Federation.Brake.AdvanceToAsync(6);

        await page.GotoAsync(job);
        var cell = page.GetByLabel("Why berlin is missing").Last;
        await cell.WaitForAsync();
        await cell.ClickAsync();
        Assert.That(await page.InnerTextAsync("li:target, li.target"), Does.StartWith("berlin, "));
        Assert.That(page.Url, Does.Not.Contain("until"));
        await page.ConfirmByTabAsync("Pause", "An audit");
        await page.SeeAsync("is paused until the hub's operator resumes it. Reason: An audit");
        var committed = Research("job show long")["since"]!.GetValue<DateTimeOffset>();
        await RecoverFromLostHubAsync(browser, page, menu);
        await page.GotoAsync(job);
        Assert.That(() => Research("job show long")["since"]?.GetValue<DateTimeOffset>(),
            Is.LessThanOrEqualTo(committed).After(60_000, 50));
        await page.ConfirmAsync("Abort", "Berlin is away.");
        await page.GetByText("aborted", new() { Exact = true }).WaitForAsync();
        await browser.InspectAsync(page, "operator-job");
        await GetLastModelAsync(browser);
        using var audit = Serve(audrey, out link);
        var auditor = await browser.OpenAsync(link);
        await auditor.FollowAsync("Audit log");
        await auditor.GetByLabel("Person").FillAsync("OLGA");
        await auditor.SubmitAsync("Filter");
        await auditor.Locator("tr", new() { HasText = "olga" }).GetByText("job abort").First.WaitForAsync();
        await browser.InspectAsync(auditor, "auditor");
        Assert.That(Ask($"audit list --person audrey --identity {audrey}")["entries"]!.AsArray(), Is.Empty);
    }

    [Test]
    public async Task Each_role_sees_and_changes_only_what_it_may()
    {
        var sam = Office.Enrol(Role.Researcher, "sam");
        var olga = Office.Enrol(Role.Operator, "olga");
        var audrey = Office.Enrol(Role.Auditor, "audrey");
        await StartAsync();
        Propose("small", "");
        ApproveEverywhere();
        Research($"job run {In("small.conf")} --study trial --out {In("small")}");

        Assert.That(await VisitAsync(Office.Researcher), Is.EqualTo("job curve report download"));
        Assert.That(await VisitAsync(sam), Is.Empty);
        Assert.That(await VisitAsync(olga), Is.EqualTo("job suspend"));
        Assert.That(await VisitAsync(audrey), Is.EqualTo("job audit"));
    }

    [Test]
    public async Task An_unplanned_job_waits_in_the_inbox_until_the_officer_approves_it()
    {
        await StartAsync();
        Propose("table", "analysis = describe");
        ApproveEverywhere();
        Federation.WriteJob("extra");
        Research($"job submit {In("extra.conf")} --study trial");

        foreach (var hospital in SmallFederation.Hospitals)
        {
            using var officer = new ConsoleClient(InviteOfficer(hospital));
            await officer.LogInAsync();
            Assert.That(() => officer.GetAsync("").Result.Html,
                Does.Contain("Job trial.extra needs your review").After(60_000, 50));
            Assert.That(CountReleases(hospital), Is.Zero);
            var page = await officer.GetAsync("studies/trial/jobs/extra");
            Assert.That((await officer.ApproveAsync(page, "studies/trial/jobs/extra/approve")).Status, Is.EqualTo(200));
            Assert.That((await officer.GetAsync("")).Html, Does.Contain("Nothing needs your attention."));
        }

        Assert.That(Run(Office.Researcher, "job watch extra"), Is.EqualTo("0"));
    }

    [Test]
    public async Task Only_the_officer_of_the_hospital_that_differs_reads_the_details_and_can_mark_them_as_checked()
    {
        await StartAsync();
        foreach (var hospital in SmallFederation.Hospitals)
        {
            var rows = Enumerable.Range(1000, 60)
                .Select(nr => $"{nr},{(hospital == "paris" ? 7 : nr % 10)},{"ab"[nr % 2]}");
            File.WriteAllLines(Office.PathOf(hospital, "p.csv"), rows.Prepend("nr,x,y"));
        }
        Propose("table", "analysis = describe", study: "explore { analyses = [describe], jobs = 2 }");
        foreach (var hospital in SmallFederation.Hospitals)
            Decide(hospital, "approve trial --accept-difference");

        Research($"job run {In("table.conf")} --study trial --out {In("table")}");

        Assert.That(
            File.ReadAllText(In("table/result.json")), Does.Contain("At one hospital").And.Contain("is constant"));
        foreach (var hospital in SmallFederation.Hospitals)
        {
            using var officer = new ConsoleClient(InviteOfficer(hospital));
            await officer.LogInAsync();
            var inbox = (await officer.GetAsync("")).Html;
            var page = (await officer.GetAsync("studies/trial/jobs/table")).Html;
            Assert.That(inbox.Contains("Check your data"), Is.EqualTo(hospital == "paris"), hospital);
            Assert.That(
                page.Contains("All patients here have the value 7."), Is.EqualTo(hospital == "paris"), hospital);
        }

        var other = SmallFederation.Hospitals.First(hospital => hospital != "paris");
        Assert.That(Run(null, $"findings check trial x --reason No --config {NodeOf(other)}"), Does.EndWith("FA-8114"));
        using var paris = new ConsoleClient(InviteOfficer("paris"));
        await paris.LogInAsync();
        var study = await paris.GetAsync("studies/trial");
        await paris.CheckFindingAsync(study, "studies/trial/findings/check", "x", "Dose");
        Assert.That((await paris.GetAsync("")).Html, Does.Not.Contain("Check your data"));

        Research($"job run {Federation.WriteJob("again", "analysis = describe")} --study trial --out {In("again")}");

        Assert.That(File.ReadAllText(In("again/result.json")),
            Does.Contain("marked this finding as checked").And.Not.Contain("FA-4108").And.Not.Contain("Dose"));
        var finding = Ask($"findings list --config {NodeOf("paris")}")["findings"]!.AsArray().Single()!;
        Assert.That(finding["jobs"]!.AsArray(), Has.Count.EqualTo(2));
        Assert.That($"{finding["mark"]!["reason"]}", Is.EqualTo("Dose"));
        Ask($"findings reopen trial x --config {NodeOf("paris")}");
        Assert.That((await paris.GetAsync("")).Html, Does.Contain("Check your data"));
        Ask($"findings check trial x --reason Dose --config {NodeOf("paris")}");
        Assert.That((await paris.GetAsync("studies/trial")).Html, Does.Contain("Remove the mark"));
    }

    [Test]
    public async Task An_old_approval_page_cannot_undo_the_withdrawal_of_a_colleague()
    {
        await StartAsync();
        Propose("table", "analysis = describe");
        using var officer = new ConsoleClient(InviteOfficer("paris"));
        await officer.LogInAsync();
        var old = await officer.GetAsync("studies/trial/approval");
        Decide("paris", "approve trial");
        Decide("paris", "withdraw trial");

        Assert.That(
            (await officer.ApproveAsync(old, "studies/trial/approve")).Html, Does.Contain("Nothing was changed."));
        Assert.That(ListAnswers, Is.EqualTo("pending pending withdrawn").After(60_000, 50));

        await officer.ApproveAsync(await officer.GetAsync("studies/trial/approval"), "studies/trial/approve");
        Assert.That(ListAnswers, Is.EqualTo("pending pending approved").After(60_000, 50));
    }

    private async Task RecoverFromLostHubAsync(Chromium browser, IPage page, IReadOnlyList<string> menu)
    {
        await Federation.StopAsync("hub");
        await page.SeeAsync("This page is out of date. The hub is not responding.");
        foreach (var item in menu)
        {
            await page.FollowAsync(item);
            Assert.That(await page.InnerTextAsync("h1"), Is.EqualTo("The hub is unreachable"), item);
        }
        await browser.InspectAsync(page, "unreachable");

        await Federation.StartHub("");

        await page.GetByRole(AriaRole.Heading, new() { Name = menu[^1], Level = 1 }).WaitForAsync();
    }

    private async Task GetLastModelAsync(Chromium browser)
    {
        Federation.Brake.Release();
        Assert.That(() => Research("hospitals list")["hospitals"]!.AsArray().Count(one => (bool)one!["attached"]!),
            Is.EqualTo(4).After(60_000, 50));
        using var console = Serve(Office.Researcher, out var link);
        var page = await browser.OpenAsync(link);
        await page.FollowAsync("trial.long");
        await browser.InspectAsync(page, "aborted-job");

        await page.SubmitAsync("Get the last model");

        await page.SeeAsync("Download result and signatures");
        await browser.InspectAsync(page, "last-model");
    }

    // Names what this person gets.
    private static async Task<string> VisitAsync(string identity)
    {
        using var console = Serve(identity, out var link);
        using var client = new ConsoleClient(link);
        await client.LogInAsync();
        var job = await client.GetAsync("jobs/trial.small");
        (string Name, bool IsGiven)[] parts =
        [
            ("job", job.Status == 200),
            ("curve", job.Html.Contains("Training loss", StringComparison.Ordinal)),
            ("report", (await client.GetAsync("jobs/trial.small/report")).Status == 200),
            ("download", (await client.GetAsync("jobs/trial.small/download")).Status == 200),
            ("audit", (await client.GetAsync("audit")).Status == 200),
            ("suspend", (await client.SubmitAsync("members/paris/suspend", "A test.")).Status == 200),
        ];
        return string.Join(' ', parts.Where(part => part.IsGiven).Select(part => part.Name));
    }

    private static Fedactors.RunningProcess Serve(string identity, out Uri link)
    {
        var console = Fedactors.Start("console", "--identity", identity);
        link = ConsoleClient.AwaitLinks(console, 1)[0];
        return console;
    }

    private Uri InviteOfficer(string hospital) =>
        new($"{Ask($"console --config {NodeOf(hospital)} --officer Ada")["link"]}");
}
