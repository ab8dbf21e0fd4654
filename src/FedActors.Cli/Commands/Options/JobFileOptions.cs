using System.CommandLine;
using FedActors.Cli.Commands.Simulations;
using FedActors.Simulation.Patients;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.Options;

/// <summary>The options of a command that asks about a job, and runs nothing.</summary>
internal sealed class JobFileOptions(Terminal terminal)
{
    public Option<string?> Data { get; } = DataFolder();

    public Option<string[]> Set { get; } = SetKey();

    /// <inheritdoc cref="SizedJob.Read"/>
    public SizedJob Read(ParseResult parsed, string job, CancellationToken cancellationToken)
    {
        var overrides = SimulateCommand.ParseOverrides(parsed.GetValue(Set) ?? []);
        var options = new SimulationOptions(job, parsed.GetValue(Data), null, overrides, Fresh: false);
        var file = options.OpenFile();
        terminal.WriteNotes(file.ListNotes());
        return SizedJob.Read(file, options, cancellationToken);
    }
}
