using System.Diagnostics;
using FedActors.Runners.Processes;

namespace FedActors.Runners.Tests.Processes;

/// <summary>A script gains nothing by putting links or pipes into the folders that it can write to.</summary>
[Platform(Exclude = "Win")]
public sealed class UntrustedFilesTests
{
    [TestCase("cp key result", true)]
    [TestCase("ln -s key result", false)]
    [TestCase("mkfifo result", false)]
    [TestCase("mkdir result", false)]
    [TestCase("true", false)]
    public void Only_a_regular_file_is_opened(string command, bool isOpened)
    {
        using var disk = new PatientFiles();
        disk.Write("key", "secret");
        RunShell(disk, command);

        using var file = UntrustedFiles.Open(Path.Combine(disk.Folder, "result"));

        Assert.That(file is not null, Is.EqualTo(isOpened));
    }

    [Test]
    public void A_link_exists_wherever_it_leads([Values("key", ".", "missing", "result")] string target)
    {
        using var disk = new PatientFiles();
        RunShell(disk, $"echo secret > key; ln -s {target} result");

        Assert.That(UntrustedFiles.Exists(Path.Combine(disk.Folder, "result")), Is.True);
        Assert.That(UntrustedFiles.Exists(Path.Combine(disk.Folder, "missing")), Is.False);
    }

    [TestCase("ln -s node work")]
    [TestCase("mkdir work; ln -s ../node ../node/key work; mkfifo work/pipe")]
    [TestCase("mkdir -p work/locked; ln -s ../../node work/locked; chmod 0 work/locked work")]
    public void Deleting_a_folder_changes_nothing_outside_it(string command)
    {
        using var disk = new PatientFiles();
        RunShell(disk, $"mkdir node; echo secret > node/key; chmod 400 node/key; {command}");

        UntrustedFiles.DeleteFolder(Path.Combine(disk.Folder, "work"));

        Assert.That(Path.Exists(Path.Combine(disk.Folder, "work")), Is.False);
        Assert.That(new FileInfo(Path.Combine(disk.Folder, "node", "key")).UnixFileMode,
            Is.EqualTo(UnixFileMode.UserRead));
    }

    [Test]
    public void Copying_a_folder_reads_no_link_and_waits_for_no_pipe()
    {
        using var disk = new PatientFiles();
        RunShell(disk, "echo secret > key; mkdir work; echo own > work/cache; ln -s ../key work; mkfifo work/pipe");
        var copy = Path.Combine(disk.Folder, "copy");

        UntrustedFiles.CopyFolder(Path.Combine(disk.Folder, "work"), copy);

        Assert.That(File.ReadAllText(Path.Combine(copy, "cache")), Is.EqualTo("own\n"));
        Assert.That(new FileInfo(Path.Combine(copy, "key")).LinkTarget, Is.EqualTo("../key"));
    }

    // This is what a tool does when a script swaps a link in between the tool's check and its use of a path.
    [Test]
    [Category(Needs.Programs)]
    public void A_confined_tool_that_follows_a_link_reaches_nothing()
    {
        Needs.RequireProgram("/usr/bin/bwrap", "bubblewrap");
        using var disk = new PatientFiles();
        RunShell(disk, "echo secret > key; mkdir work; ln -s ../key work/near; ln -s \"$PWD/key\" work/far");
        var work = Path.Combine(disk.Folder, "work");
        const string Follow = "cd \"$1\"; cat near far > read; echo changed > near; echo changed > far";
        var commandLine = Sandbox.ConfineToFolders(Follow, [work]);

        using var tool = Process.Start(commandLine[0], commandLine[1..]);
        tool.WaitForExit();

        Assert.That(File.ReadAllText(Path.Combine(work, "read")), Is.Empty);
        Assert.That(File.ReadAllText(Path.Combine(disk.Folder, "key")), Is.EqualTo("secret\n"));
    }

    private static void RunShell(PatientFiles disk, string command)
    {
        var start = new ProcessStartInfo("sh", ["-c", command]) { WorkingDirectory = disk.Folder };
        using var shell = Process.Start(start)!;
        shell.WaitForExit();
    }
}
