using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Records;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Tables.Inputs;
using Microsoft.Playwright;

namespace FedActors.EndToEnd.Tests.Consoles;

/// <summary>What the data officers of one hospital see and decide in a browser.</summary>
[NonParallelizable]
[Category("Slow")]
[Category(Needs.Browser)]
public sealed class OfficerConsoleTests : StudyFixture
{
    private StudyLogFile StudyLog => new(HospitalNode.Read(NodeOf("paris")).Data);

    [Test]
    public async Task Two_officers_take_a_study_from_its_proposal_to_their_withdrawal()
    {
        await using var browser = await Chromium.StartAsync();
        foreach (var hospital in StudyHospitals)
            Federation.WritePolicy(hospital, hospital == "paris" ? "release = reviewed" : "");
        await StartAsync(SmallFederation.PrivacySection);
        Propose("table", "analysis = describe");
        var ada = await browser.OpenAsync(Invite("Ada"));
        var bob = await browser.OpenAsync(Invite("Bob"));

        await SeePolicyRefuseAsync(ada);
        await ApproveTwiceAsync(browser, ada, bob);
        await RefuseAmendmentAsync(browser, ada, bob);
        await WithholdAsync(browser, ada, bob);

        await ada.ConfirmByTabAsync("Withdraw", "The vote has expired");
        await ada.SeeAsync("You withdrew from the study.");
        await bob.Locator("#study").GetByText("Ada withdrew from the study on").WaitForAsync();
        await Assertions.Expect(bob.GetByText("Withdraw…")).ToHaveCountAsync(0);
        await browser.InspectAsync(ada, "officer-withdrawn");
        await ada.GotoAsync($"{new Uri(new Uri(ada.Url), "../releases?study=other")}");
        await ada.SeeAsync("Nothing has left for this study.");
        await ada.SubmitAsync("Log out");
        Assert.That(await ada.InnerTextAsync("main"), Does.Contain("You have logged out").And.Not.Contain("FA-"));

        await Federation.StopAsync("paris");
        await Federation.StartAsync(NodeOf("paris"));
        await bob.SeeAsync("This page is out of date. Your session has ended.");
        await bob.ReloadAsync();
        await bob.SeeAsync("the console was restarted");
        await browser.InspectAsync(bob, "officer-restarted");
    }

    [Test]
    public async Task An_officer_handles_broken_files_a_finding_an_incident_a_restore_a_script_and_a_network()
    {
        await using var browser = await Chromium.StartAsync();
        foreach (var hospital in StudyHospitals)
            Federation.WritePolicy(hospital);
        await StartAsync(SmallFederation.PrivacySection);
        var ada = await browser.OpenAsync(Invite("Ada"));

        await RepairFilesAsync(browser, ada);
        await MarkFindingAsync(browser, ada);

        StudyLog.Write(_ =>
            new StudyEvent.ReadingFailed(DateTimeOffset.UtcNow, "trial.table", 1, DataAccessFailure.Error, "A test"));
        await ada.FollowAsync("Inbox");
        await browser.InspectAsync(ada, "officer-incident");
        Assert.That(await ada.GetByText("Refuse job table").CountAsync(), Is.Zero, "its result has left");
        await ada.ConfirmByTabAsync("Acknowledge", "The disk was full.");
        await ada.SeeAsync("You acknowledged incident 1.");

        await ApproveCodeAsync(browser, ada);

        StudyLog.Write(_ => new StudyEvent.Restored(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow, null, []));
        await ada.FollowAsync("Inbox");
        await ada.SeeAsync("earlier approvals do not count");
        await browser.InspectAsync(ada, "officer-restored");
        await ada.Locator("a[href='studies/trial/approval']").ClickAsync();
        await ada.SeeAsync("Check in your own files");
        await ada.GetByLabel("I accept the risk").PressAsync("Space");
        await ada.SubmitAsync("Approve");
        await ada.SeeAsync("You approved version 2");
    }

    private async Task SeePolicyRefuseAsync(IPage ada)
    {
        Federation.WritePolicy("paris", "maximum-access = private", hasLedger: false);
        await ada.FollowAsync("Inbox");
        Assert.That(await ada.InnerTextAsync("main"),
            Does.Contain("needs more than your policy allows").And.Not.Contain("Nothing needs your attention"));
        await ada.GotoAsync($"{ada.Url}studies/trial/approval");
        await ada.SeeAsync("Version 1 cannot be approved now.");
        Assert.That(await ada.Locator("form[action$=approve]").CountAsync(), Is.Zero);
        Federation.WritePolicy("paris", "release = reviewed", hasLedger: false);
        await ada.FollowAsync("Inbox");
    }

    private static async Task ApproveTwiceAsync(Chromium browser, IPage ada, IPage bob)
    {
        await ada.FollowAsync("Read and approve");
        await bob.FollowAsync("Read and approve");
        await bob.PrepareAsync("Refuse", "Too wide");
        // A double click sends the form twice, and shows the second answer.
        await ada.EvaluateAsync("""
            async () => {
              const form = document.querySelector("form[action$=approve]");
              await fetch(form.action, { method: "POST", body: new URLSearchParams(new FormData(form)) });
            }
            """);
        await ada.SubmitAsync("Approve");
        await ada.SeeAsync("You approved version 1");

        await bob.SubmitAsync("Refuse");
        await bob.SeeAsync("Nothing was changed. Ada approved version 1");
        await browser.InspectAsync(bob, "officer-stale");
        await bob.FollowAsync("Open the page again");
        Assert.That(await bob.GetByText("Your decision").CountAsync(), Is.Zero);
    }

    private async Task RefuseAmendmentAsync(Chromium browser, IPage ada, IPage bob)
    {
        Decide("berlin", "approve trial");
        Decide("madrid", "approve trial");
        Research($"job submit {In("table.conf")} --study trial");
        await File.AppendAllTextAsync(In("study.conf"), "\nstudy.minimum-count = 7");
        Research($"study amend {In("study.conf")} --reason Safer.");
        await bob.FollowAsync("Inbox");
        await bob.SeeAsync("An amendment to study");
        await bob.SeeAsync("The result of job trial.table needs your review");
        await browser.InspectAsync(bob, "officer-inbox");
        await bob.FollowAsync("Read and approve");
        await browser.InspectAsync(bob, "officer-amendment");

        await bob.ConfirmByTabAsync("Refuse the amendment", "Keep it at five");

        await bob.SeeAsync("You refused version 2.");
        using var console = Fedactors.Start("console", "--identity", Office.Researcher);
        var researcher = await browser.OpenAsync(ConsoleClient.AwaitLinks(console, 1)[0]);
        await researcher.SeeAsync("The result of job trial.table");
        await researcher.FollowAsync("Studies");
        await researcher.SeeAsync("version 2, which is not approved at");
        await ada.SeeAsync("Version 1 stays approved. Bob refused version 2");
    }

    private async Task WithholdAsync(Chromium browser, IPage ada, IPage bob)
    {
        await ada.FollowAsync("Read and release");
        await browser.InspectAsync(ada, "officer-result");
        await ada.ConfirmByTabAsync("Withhold the result", "Too few patients");
        await ada.SeeAsync("You withheld the result of job trial.table.");
        await bob.Locator("tr", new() { HasText = "withheld" }).GetByText("Too few patients.").WaitForAsync();

        Assert.That(Run(Office.Researcher, "job watch table"), Does.StartWith("2"));
        Assert.That($"{Research("job show table")["reason"]}",
            Does.Contain("paris: The data officer has withheld the result. Too few patients.")
                .And.Not.Contain("ggregation"));
    }

    private async Task RepairFilesAsync(Chromium browser, IPage ada)
    {
        var node = await File.ReadAllTextAsync(NodeOf("paris"));
        (string Key, string Named)[] errors =
        [
            ("opted-out = missing.txt", "opt-out list"), ("unknown = 1", "node file"),
            ("opted-out = p.csv", "opt-outs cannot be applied"),
            ("datasets.ward.dictionary.x.type = nonsense", "node file"),
        ];
        foreach (var (key, named) in errors)
        {
            await File.WriteAllTextAsync(NodeOf("paris"), $"{node}\nnode.hospital.{key}");
            await ada.FollowAsync("Health");
            Assert.That(await ada.InnerTextAsync("p.lead >> nth=0"), Does.StartWith("fail").And.Contain(named), key);
        }
        await File.WriteAllTextAsync(NodeOf("paris"), node);
        var patients = Office.PathOf("paris", "p.csv");
        await File.AppendAllTextAsync(patients, "8,250,a\n");
        await ada.FollowAsync("Datasets");
        await ada.FollowAsync("Check all rows now");
        await ada.FollowAsync("Health");
        Assert.That(await ada.InnerTextAsync("p.lead >> nth=0"), Does.StartWith("fail").And.Contain("dataset ward"));

        await File.AppendAllTextAsync(Office.PathOf("paris", "policy.conf"), "\npolicy.release = sometimes");
        await ada.FollowAsync("Run all checks now");
        await browser.InspectAsync(ada, "officer-health");
        await ada.FollowAsync("Inbox");
        Assert.That(await ada.InnerTextAsync("main"), Does.Contain("Nothing leaves this hospital")
            .And.Contain("policy.conf").And.Not.Contain("Nothing needs your attention"));

        Federation.WritePolicy("paris", hasLedger: false);
        foreach (var hospital in StudyHospitals)
        {
            var rows = Enumerable.Range(1000, 60)
                .Select(nr => $"{nr},{(hospital == "paris" ? 7 : nr % 10)},{"ab"[nr % 2]}");
            await File.WriteAllLinesAsync(Office.PathOf(hospital, "p.csv"), rows.Prepend("nr,x,y"));
            Federation.WritePolicy(hospital, "nominal-patients = 60", hasLedger: false);
        }
        await ada.FollowAsync("Datasets");
        await ada.FollowAsync("Check all rows now");
        await ada.FollowAsync("Datasets");
        await ada.SeeAsync("all rows matched the dictionary: 60 patients");
        await ada.GetByText("Release the profile…").PressAsync("Enter");
        await ada.SeeAsync("A release has epsilon");
        await ada.SubmitAsync("Release the profile");
        await ada.SeeAsync("The profile of dataset ward is released.");
        await browser.InspectAsync(ada, "officer-profile");
        await ada.FollowAsync("Health");
        await ada.SeeAsync("The node is working normally.");
    }

    private async Task MarkFindingAsync(Chromium browser, IPage ada)
    {
        Propose("table", "analysis = describe");
        foreach (var hospital in StudyHospitals)
            Decide(hospital, "approve trial --accept-difference");
        Research($"job run {In("table.conf")} --study trial --out {In("table")}");
        await ada.FollowAsync("Inbox");
        await ada.FollowAsync("Findings in study trial");
        await browser.InspectAsync(ada, "officer-finding");
        await ada.ConfirmAsync("Mark as checked", "Everyone gets this dose.");
        await ada.SeeAsync("You marked the finding in x as checked.");
    }

    private async Task ApproveCodeAsync(Chromium browser, IPage ada)
    {
        await File.WriteAllTextAsync(In("train.py"), "print('<b>harmless</b>')\n");
        await using (var start = File.Create(In("start.safetensors")))
            Safetensors.Write(start, ModelLayout.Parse(["w 1"], OutcomeKind.Binary, 1), new byte[sizeof(double)]);
        Federation.WriteJob("script", "model { kind = script, run = train.py, start = start.safetensors }");
        await File.WriteAllTextAsync(In("network.conf"), $$"""
            job { name = network, dataset = ward, target = y, inputs = [x], {{SmallFederation.Dictionary}}
              model { kind = torch, file = "{{MadeUpNetwork.WriteForTable(Office.PathOf("hub"), "x")}}" } }
            """);
        await File.AppendAllTextAsync(In("study.conf"), "\nstudy.jobs = [table.conf, script.conf, network.conf]");
        Research($"study amend {In("study.conf")} --reason Models.");

        await ada.FollowAsync("Read and approve");
        Assert.That(await ada.InnerTextAsync("main"),
            Does.Contain("print('<b>harmless</b>')").And.Contain("SCRIPT").And.Contain("NETWORK"));
        await browser.InspectAsync(ada, "officer-code");
        await ada.SubmitAsync("Approve");
        await ada.SeeAsync("You approved version 2");
    }

    private Uri Invite(string officer) =>
        new($"{Ask($"console --config {NodeOf("paris")} --officer {officer}")["link"]}");
}
