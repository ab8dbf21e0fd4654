using System.CommandLine;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.Options;

/// <summary>The options of a command that makes up patients.</summary>
internal sealed class MockOptions
{
    private const int MaxPatients = 10_000_000;

    /// <summary>Adds the options to a command.</summary>
    public MockOptions(Command command)
    {
        command.Add(Patients);
        command.Add(Hospitals);
        command.Add(Names);
    }

    private Option<int> Patients { get; } = Count("--patients", "N", "The number of patients.", 1000, 1, MaxPatients);

    private Option<int> Hospitals { get; } = Count("--hospitals", "N", "The number of hospitals.", 5, 1, 10_000);

    private Option<string?> Names { get; } = Optional<string?>("--hospital-names", "A,B,C",
        "The hospitals in your study, instead of --hospitals. Required if a job refers to a hospital by name.");

    /// <summary>The number of patients. Without the option, it is that of the profiles, if there are any.</summary>
    public int CountPatients(ParseResult parsed, IReadOnlyList<DatasetProfile> profiles) =>
        profiles.Count == 0 || parsed.GetResult(Patients) is { Implicit: false }
            ? parsed.GetValue(Patients)
            : (int)Math.Clamp(profiles.Sum(profile => Math.Max(1.0, profile.Patients)), 1, MaxPatients);

    /// <summary>The values of the column <c>hospital</c>. Without an option, those of the profiles come first.
    /// </summary>
    /// <exception cref="FaultException">The options contradict each other, or a name is empty.</exception>
    public string[] NameHospitals(ParseResult parsed, IReadOnlyList<DatasetProfile> profiles)
    {
        var isCounted = parsed.GetResult(Hospitals) is { Implicit: false };
        if (profiles.Count > 0 && !isCounted && parsed.GetValue(Names) is null)
            return [.. profiles.Select(profile => profile.Hospital)];
        if (parsed.GetValue(Names)?.Split(',', StringSplitOptions.TrimEntries) is not { } names)
            return [.. Enumerable.Range(1, parsed.GetValue(Hospitals)).Select(number => $"made-up-{number}")];
        if (isCounted || !names.All(HospitalId.IsValid))
            throw new FaultException(new Fault(InputFaults.Usage,
                "Specify either the number of hospitals or their names.",
                "command line", "Write --hospitals 3, or --hospital-names bern,lyon,paris."));
        return names;
    }
}
