using System.Diagnostics;
using FedActors.Runners.Processes;

namespace FedActors.Runners.Tests.Processes;

/// <summary>The node checks the file that it has opened, so a program gains nothing by swapping its result.</summary>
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
        using (var shell =
            Process.Start(new ProcessStartInfo("sh", ["-c", command]) { WorkingDirectory = disk.Folder })!)
            shell.WaitForExit();

        using var file = UntrustedFiles.Open(Path.Combine(disk.Folder, "result"));

        Assert.That(file is not null, Is.EqualTo(isOpened));
    }
}
