using System.Globalization;

namespace FedActors.Protocol.Studies;

/// <summary>One run of a planned job. Each run is a job with a name of its own: <c>adjusted</c>, <c>adjusted.run2</c>.
/// </summary>
/// <param name="Job">The name of the first run.</param>
/// <param name="Number">From 1.</param>
public readonly record struct JobRun(string Job, int Number)
{
    private const string Mark = ".run";

    public string Name => Number == 1 ? Job : $"{Job}{Mark}{Number}";

    public static JobRun Parse(string name)
    {
        var at = name.LastIndexOf(Mark, StringComparison.Ordinal);
        if (at <= 0 || !int.TryParse(name.AsSpan(at + Mark.Length), NumberStyles.None, null, out var number))
            return new JobRun(name, 1);
        var run = new JobRun(name[..at], number);
        return number > 1 && run.Name == name ? run : new JobRun(name, 1);
    }
}
