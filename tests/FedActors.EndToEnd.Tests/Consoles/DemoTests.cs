using System.Diagnostics;
using System.IO.Compression;
using System.Text.RegularExpressions;
using FedActors.Core.Results;
using FedActors.Statistics.Evaluation;
using Microsoft.Playwright;

namespace FedActors.EndToEnd.Tests.Consoles;

[Category(Needs.Browser)]
[NonParallelizable]
public sealed class DemoTests
{
    [Test]
    public async Task A_visitor_approves_kills_a_hospital_reads_the_report_and_sees_the_disclosure_log()
    {
        await using var browser = await Chromium.StartAsync();
        var folder = Directory.CreateTempSubdirectory("fedactors-").FullName;
        using var demo = Fedactors.Start("demo", "--out", Path.Combine(folder, "demo"));
        try
        {
            var links = ConsoleClient.AwaitLinks(demo, 2);
            var researcher = await browser.OpenAsync(links[0]);
            var officer = await browser.OpenAsync(links[1]);
            await ApproveAsync(browser, researcher, officer);
            await KillHospitalAsync(demo, researcher);
            var result = await ReadResultAsync(browser, researcher, folder);
            await demo.HearAsync("The job has finished, despite your attempts to break it.");
            await SeeOwnHospitalAsync(browser, officer, result);
        }
        finally
        {
            await Process.Start("kill", ["-TERM", $"{demo.Id}"]).WaitForExitAsync();
            demo.Wait();
            Directory.Delete(folder, recursive: true);
        }
        Assert.That(demo.Heard, Does.Contain("All nodes have stopped."));
    }

    private static async Task ApproveAsync(Chromium browser, IPage researcher, IPage officer)
    {
        await researcher.SeeAsync("The data officer at amsterdam");
        await browser.InspectAsync(researcher, "demo-waiting");
        await researcher.FollowAsync("Job prognosis.mortality");
        await researcher.SeeAsync("No aggregation has ended yet");
        await browser.InspectAsync(researcher, "demo-job-waiting");
        await browser.InspectAsync(officer, "demo-inbox");
        await officer.FollowAsync("Disclosure log");
        await officer.SeeAsync("Nothing has left this hospital.");
        await officer.FollowAsync("Inbox");
        await officer.FollowAsync("Read and approve");
        await browser.InspectAsync(officer, "demo-approval");
        await Chromium.TakePictureAsync(officer, "hospital-console");
        Assert.That(await officer.InnerTextAsync("main"),
            Does.Contain("may spend epsilon 2 ").And.Contain("Special risks: none")
                .And.Not.Contain("not stated").And.Not.Contain("epsilon 10").And.Not.Contain("l2"));

        await officer.EmulateMediaAsync(new() { Media = Media.Print });
        Assert.That(
            await officer.InnerTextAsync("body"), Does.Contain("signature of").And.Not.Contain("Your decision"));
        await officer.PdfAsync(new() { Path = Chromium.Locate("demo-approval.pdf"), Format = "A4" });
        await officer.EmulateMediaAsync(new() { Media = Media.Screen });
        await officer.SubmitAsync("Approve");
        await officer.SeeAsync("visitor approved version 1");
    }

    // The hub's pauses keep the job running for more than half a minute, and madrid stays down for ten seconds.
    private static async Task KillHospitalAsync(Fedactors.RunningProcess demo, IPage researcher)
    {
        await researcher.Locator("table.rounds").WaitForAsync();
        var process = Regex.Match(demo.Printed, @"kill -9 (\d+)").Groups[1].Value;
        using var madrid = Process.GetProcessById(int.Parse(process));

        madrid.Kill();

        await researcher.Locator(".federation .offline", new() { HasText = "madrid" }).WaitForAsync();
        await demo.HearAsync("The job is continuing without madrid.");
        await demo.HearAsync("madrid is back. To kill it again: kill -9 ");
        await researcher.SeeAsync("5 of 5 hospitals connected");
    }

    // The page follows the job by itself.
    private static async Task<JobResult> ReadResultAsync(Chromium browser, IPage researcher, string folder)
    {
        await researcher.SeeAsync("Read the report");
        await browser.InspectAsync(researcher, "demo-job");
        await Chromium.TakePictureAsync(researcher, "federation-console", height: 1380);
        var stage = await researcher.InnerTextAsync("#stage");
        Assert.That(await researcher.InnerTextAsync("dt:text-is('Epsilon') + dd"), Is.EqualTo("2"));

        var download = await researcher.RunAndWaitForDownloadAsync(() => researcher.GetByText("Download").ClickAsync());
        var result = Path.Combine(folder, "result");
        await ZipFile.ExtractToDirectoryAsync(await download.PathAsync(), result);

        await researcher.FollowAsync("Read the report");
        await researcher.SeeAsync("Differential privacy was on");
        await researcher.SeeAsync("Rotterdam tumour bank");
        await browser.InspectAsync(researcher, "demo-report");
        await researcher.GoBackAsync();
        await researcher.FollowAsync("prognosis");
        await browser.InspectAsync(researcher, "demo-study");
        await researcher.FollowAsync("Datasets");
        await researcher.FollowAsync("patients");
        await browser.InspectAsync(researcher, "demo-dictionary");
        await browser.InspectMenuAsync(researcher, "researcher");

        await researcher.FollowAsync("Members");
        var fingerprint = await researcher.InnerTextAsync("main code");
        var (exit, verified, error) = Fedactors.RunHere("result", "verify", result, "--fingerprint", fingerprint);
        Assert.That(exit, Is.Zero, error);
        Assert.That(verified, Does.Contain("amsterdam"));
        var signed = JobResult.Parse(await File.ReadAllBytesAsync(Path.Combine(result, "result.json")));
        Assert.That(stage, Does.Contain(signed.Metrics is null ? "FA-4082" : "Mean predicted risk"));
        return signed;
    }

    private static async Task SeeOwnHospitalAsync(Chromium browser, IPage officer, JobResult result)
    {
        await officer.SeeAsync("See the result");
        await browser.InspectAsync(officer, "demo-own-study");
        await officer.FollowAsync("See the result");
        // The noisy count of the test patients decides whether there is a test.
        if (result.Metrics is not null)
            await officer.SeeAsync("AUROC here");
        await browser.InspectAsync(officer, "demo-own-patients");
        await officer.FollowAsync("Disclosure log for this study");
        await officer.GetByRole(AriaRole.Cell, new() { Name = "epsilon 2", Exact = true }).WaitForAsync();
        await officer.GetByText("Columns, steps and partners of each job").ClickAsync();
        await officer.SeeAsync("Study prognosis, job mortality");
        await browser.InspectMenuAsync(officer, "officer");
    }
}
