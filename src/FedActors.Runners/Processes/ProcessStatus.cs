using System.Globalization;

namespace FedActors.Runners.Processes;

/// <summary>What Linux says of a process in <c>/proc/ID/stat</c>.</summary>
/// <param name="Start">Tells the process from a later one with the same number.</param>
/// <param name="ResidentBytes">Includes the memory that the process shares with others.</param>
internal sealed record ProcessStatus(
    int Id, int Parent, int Group, bool HasEnded, int Threads, string Start, long ResidentBytes)
{
    /// <summary>Reads a file in the format of <c>/proc/ID/stat</c>.</summary>
    /// <returns>Null if the process is gone, or if the file has another format.</returns>
    public static ProcessStatus? Read(string file)
    {
        try
        {
            return Parse(File.ReadAllText(file));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            return null;
        }
    }

    /// <summary>All processes of this machine that the node can see.</summary>
    public static List<ProcessStatus> ListAll() => ReadAll(ListIds());

    /// <summary>The numbers of these processes. This opens no file.</summary>
    public static List<int> ListIds() =>
    [
        .. Directory.EnumerateDirectories("/proc").Where(folder => char.IsAsciiDigit(folder[^1]))
            .Select(folder => ParseNumber(Path.GetFileName(folder))),
    ];

    /// <summary>Those of these processes that still exist.</summary>
    public static List<ProcessStatus> ReadAll(IEnumerable<int> ids) =>
        [.. ids.Select(id => Read($"/proc/{id}/stat")).OfType<ProcessStatus>()];

    // The second field is the program's name in brackets, which can contain anything. See proc_pid_stat(5).
    private static ProcessStatus Parse(string stat)
    {
        var fields = stat[(stat.LastIndexOf(')') + 1)..].Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (fields.Length < 22)
            throw new FormatException();
        return new ProcessStatus(
            Id: ParseNumber(stat[..stat.IndexOf(' ', StringComparison.Ordinal)]),
            Parent: ParseNumber(fields[1]),
            Group: ParseNumber(fields[2]),
            HasEnded: fields[0] == "Z",
            Threads: ParseNumber(fields[17]),
            Start: fields[19],
            ResidentBytes: long.Parse(fields[21], CultureInfo.InvariantCulture) * Environment.SystemPageSize);
    }

    private static int ParseNumber(string text) => int.Parse(text, CultureInfo.InvariantCulture);
}
