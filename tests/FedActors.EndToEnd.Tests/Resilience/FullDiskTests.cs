using System.Diagnostics;
using System.Runtime.Versioning;
using FedActors.Simulation.Rehearsals;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>A site's disk is full while it trains, and has room again later.</summary>
[SupportedOSPlatform("linux")]
[Category(Needs.Root)]
public sealed class FullDiskTests : SharedNodes
{
    private readonly int _port = FreePorts.Reserve();
    private readonly Dictionary<string, SmallDisk> _disks = [];

    // The hub comes first. After many rounds, SQLite reuses its log, and needs no room for a while.
    // The job's coordinator may notice it first, or the scheduler, which stores the hospitals' heads.
    [Test]
    [Order(1)]
    public Task A_hubs_full_disk_loses_nothing_and_the_job_goes_on_once_there_is_room() =>
        FillAndFreeAsync("hub", "database or disk is full", "Could not write to the");

    [Test]
    public Task A_hospitals_full_disk_loses_nothing_and_the_job_goes_on_once_there_is_room() =>
        FillAndFreeAsync("berlin", "ended without a sum", "FA-");

    protected override ProcessFederation CreateFederation()
    {
        var federation = new ProcessFederation { Processes = [] };
        federation.Write($"management.port = {_port}");
        foreach (var site in (string[])["berlin", "hub"])
            _disks[site] = Own(new SmallDisk(federation.Office.PathOf(site, "state")));
        return federation;
    }

    private async Task FillAndFreeAsync(string site, string text, string reason)
    {
        var job = await HoldAsync(site);

        _disks[site].Fill();
        var noticed = Federation.SaysNextAsync(text, "hub");
        Federation.Brake.Release();
        await noticed;
        Assert.That(() => Federation.Heard.Split('\n').Where(line => line.Contains(text, StringComparison.Ordinal)),
            Has.Some.Contains(reason).After(60_000, 50));
        if (site == "hub")
        {
            foreach (var command in (string[][])[["job", "list"], ["rounds", "explain"]])
                Assert.That(() => $"{Fedactors.RunHere([.. command, "--node", $"127.0.0.1:{_port}"])}",
                    Does.Match("(?s)The disk of the hub's database is full.*Free up space").After(60_000, 250));
        }
        _disks[site].MakeRoom();

        await job.EndsAsUndisturbedAsync();
    }

    /// <summary>An in-memory file system. Only root can mount it.</summary>
    private sealed class SmallDisk : IDisposable
    {
        private readonly string _folder;

        public SmallDisk(string folder)
        {
            Needs.RequireRoot();
            _folder = folder;
            Directory.CreateDirectory(folder);
            if (Run("mount", "-t", "tmpfs", "-o", "size=8m", "tmpfs", folder) != 0)
                Assert.Fail("A small file system stands for the disk, and none can be mounted here.");
        }

        private string Ballast => Path.Combine(_folder, "ballast");

        public void Fill()
        {
            using var file = new FileStream(Ballast, FileMode.Create, FileAccess.Write, FileShare.None, bufferSize: 0);
            try
            {
                while (true)
                    file.Write(new byte[4096]);
            }
            catch (IOException)
            {
                // The disk is full.
            }
        }

        public void MakeRoom() => File.Delete(Ballast);

        public void Dispose() => Run("umount", "--lazy", _folder);

        private static int Run(string program, params string[] arguments)
        {
            using var process = Process.Start(program, arguments);
            process.WaitForExit();
            return process.ExitCode;
        }
    }
}
