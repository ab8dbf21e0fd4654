using System.Diagnostics;
using System.Text.RegularExpressions;

namespace FedActors.EndToEnd.Tests.Samples;

/// <summary>Checks the systemd unit, without running it.</summary>
public sealed partial class DeploymentTests
{
    private static readonly string Systemd =
        Path.Combine(Fedactors.Root, "packaging", "linux", "fedactors-node.service");

    // The unit restarts a node after every exit, except with this exit code.
    [Test]
    public void A_node_with_an_invalid_file_exits_with_code_4_and_names_the_key()
    {
        var file = Path.GetTempFileName();
        File.WriteAllText(file, "node { role = hub, idenity { } }");
        using var node = new Fedactors.RunningProcess(
            "dotnet", [Path.Combine(AppContext.BaseDirectory, "fedactors-node.dll"), "--config", file]);

        var (exit, _, error) = node.Wait();

        Assert.That(exit, Is.EqualTo(4), error);
        Assert.That(error, Does.Contain("FA-1003").And.Contain("node.idenity").And.Contain("Did you mean 'identity'?"));
        File.Delete(file);
    }

    [Test]
    public void The_systemd_unit_starts_the_packaged_node_with_the_data_folder_of_the_node_files()
    {
        var unit = File.ReadAllText(Systemd);

        Assert.That(unit, Does.Contain("ExecStart=/usr/bin/fedactors-node --config /var/lib/fedactors/node.conf"));
        Assert.That(unit, Does.Match("RestrictAddressFamilies=.*AF_NETLINK"), "It lists the network interfaces.");
        var folder = "/var/lib/" + StateDirectory().Match(unit).Groups[1].Value;
        foreach (var file in (string[])["coordinator.conf", "hospital.conf"])
            Assert.That(File.ReadAllText(Path.Combine(Fedactors.Root, "hocon", file)),
                Does.Contain($"data = \"{folder}\""), file);
    }

    [Test]
    [Category(Needs.Programs)]
    public void Systemd_finds_nothing_wrong_with_the_unit()
    {
        const string analyze = "/usr/bin/systemd-analyze";
        Needs.RequireProgram(analyze, "systemd");
        var folder = Directory.CreateTempSubdirectory("fedactors-").FullName;
        try
        {
            var copy = Path.Combine(folder, Path.GetFileName(Systemd));
            // The unit's program may not be installed on the test machine.
            File.WriteAllText(copy,
                File.ReadAllText(Systemd).Replace("/usr/bin/fedactors-node", "/bin/true", StringComparison.Ordinal));
            using var verify = Process.Start(new ProcessStartInfo(analyze,
                ["verify", copy])
            { RedirectStandardError = true })!;
            var error = verify.StandardError.ReadToEnd();
            verify.WaitForExit();
            Assert.That((verify.ExitCode, error), Is.EqualTo((0, "")));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [GeneratedRegex("^StateDirectory=(.+)$", RegexOptions.Multiline)]
    private static partial Regex StateDirectory();
}
