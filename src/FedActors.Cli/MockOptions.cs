using System.CommandLine;
using static FedActors.CommandLine.CommandOptions;

namespace FedActors.Cli;

/// <summary>The options of a command that makes up patients.</summary>
internal sealed class MockOptions
{
    /// <summary>Adds both options to a command.</summary>
    public MockOptions(Command command)
    {
        command.Add(Patients);
        command.Add(Hospitals);
    }

    public Option<int> Patients { get; } = Count("--patients", "N", "The number of patients.", 1000, 1, 10_000_000);

    public Option<int> Hospitals { get; } = Count("--hospitals", "N", "The number of hospitals.", 5, 1, 10_000);
}
