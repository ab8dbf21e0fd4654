using System.Diagnostics;
using FedActors.Cli.Commands.Options;
using FedActors.Cli.Shell;

namespace FedActors.Cli.Tests;

/// <summary>The test changes the process's environment.</summary>
[NonParallelizable]
public sealed class HiddenPassphraseTests
{
    [TestCase(Passphrase.Variable)]
    [TestCase(Passphrase.FileVariable)]
    [TestCase(Passphrase.NewVariable)]
    public void A_command_reads_the_variable_and_no_child_process_inherits_it(string variable)
    {
        var console = Terminal.CreateConsole(TextWriter.Null, plain: true, colours: false);
        var terminal = new Terminal(
            console, console, IsLive: false, Environment.GetEnvironmentVariable, TimeProvider.System);
        Environment.SetEnvironmentVariable(variable, "secret");

        var hidden = Passphrase.HideFromChildren(terminal);

        Assert.That(hidden.Variable(variable), Is.EqualTo("secret"));
        Assert.That(new ProcessStartInfo().Environment.Keys, Does.Not.Contain(variable));
    }
}
