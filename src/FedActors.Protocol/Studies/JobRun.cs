using System.Globalization;

namespace FedActors.Protocol.Studies;

/// <summary>
/// One run of a planned job. Each run is a separate job, and later runs have a numbered suffix: <c>adjusted</c>,
/// <c>adjusted.run2</c>.
/// </summary>
/// <param name="Job">The name of the first run.</param>
/// <param name="Number">From 1.</param>
public readonly record struct JobRun(string Job, int Number)
{
    private const string RunSuffix = ".run";

    public string Name => Number == 1 ? Job : $"{Job}{RunSuffix}{Number}";

    /// <summary>Splits a name into job and run number. A name without a canonical suffix is run 1.</summary>
    public static JobRun Parse(string name)
    {
        var suffixIndex = name.LastIndexOf(RunSuffix, StringComparison.Ordinal);
        if (suffixIndex <= 0
            || !int.TryParse(name.AsSpan(suffixIndex + RunSuffix.Length), NumberStyles.None, null, out var number))
            return new JobRun(name, 1);
        var run = new JobRun(name[..suffixIndex], number);
        return number > 1 && run.Name == name ? run : new JobRun(name, 1);
    }
}
