using Akka.Configuration;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;

namespace FedActors.Client.JobFiles;

/// <summary>The HOCON of a job in its layers. The command line wins over the file.</summary>
internal sealed class JobText
{
    private readonly Config _own;
    private readonly Config _set;
    private readonly List<KeyValuePair<string, string>> _overrides;

    /// <param name="path">The name that faults show.</param>
    /// <exception cref="FaultException">The text or an override is not HOCON.</exception>
    public JobText(string text, string path, IEnumerable<KeyValuePair<string, string>> overrides)
        : this(ParseJob(text, path), path, [.. overrides])
    {
    }

    private JobText(Config own, string path, List<KeyValuePair<string, string>> overrides)
    {
        Path = path;
        _own = own;
        _overrides = overrides;
        _set = Config.Empty;
        foreach (var (key, value) in overrides)
        {
            // HOCON merges two sections. But a new list of inputs must not keep the old ones.
            if (key.Trim() is "job.inputs" or "job.target" or "job.dictionary")
                own = Stack(HoconFile.Parse($"{key} = []", path), own);
            _set = Stack(HoconFile.Parse($"{key} = {Quote(value)}", $"--set {key}={value}"), _set);
        }
        Written = own;
        Given = Stack(_set, Written);
    }

    public string Path { get; }

    /// <summary>All layers together. It has no defaults.</summary>
    public Config Given { get; }

    /// <summary>The same job without the command line; null if the command line sets nothing.</summary>
    public JobText? WithoutOverrides => _set.IsEmpty ? null : new JobText(_own, Path, []);

    private Config Written { get; }

    /// <summary>The same job without any override, and then without each single one, because the file may need the
    /// others to be complete. Empty if nothing is overridden.</summary>
    public IEnumerable<JobText> ListWithFewerOverrides()
    {
        if (WithoutOverrides is { } file)
            yield return file;
        foreach (var key in _overrides.Select(pair => pair.Key).Distinct())
            yield return new JobText(_own, Path, _overrides.FindAll(pair => pair.Key != key));
    }

    /// <summary>A layer on top of another.</summary>
    public static Config Stack(Config upper, Config lower)
    {
        if (upper.IsEmpty)
            return lower;
        return lower.IsEmpty ? upper : upper.WithFallback(lower);
    }

    /// <summary>The text of a key below <c>job</c>; empty if it holds none. The reader reports that fault later.
    /// </summary>
    public string Peek(string key)
    {
        var path = $"job.{key}";
        if (!Given.HasPath(path) || !Given.GetValue(path).IsString())
            return "";
        return Given.GetString(path) ?? "";
    }

    /// <summary>Whether the file has this key below <c>job</c>.</summary>
    public bool IsWritten(string key) => Written.HasPath($"job.{key}");

    /// <summary>Whether the command line sets this key below <c>job</c>.</summary>
    public bool IsOverridden(string key) => !_set.IsEmpty && _set.HasPath($"job.{key}");

    private static Config ParseJob(string text, string path)
    {
        var config = HoconFile.Parse(text, path);
        if (config.HasPath("node"))
            throw new FaultException(new Fault(InputFaults.UnknownKey, "This is a node file, not a job file.",
                $"{path}: node",
                "Run a node file with 'fedactors-node --config'. A job file has only one section: job { ... }."));
        return config;
    }

    // A query on the command line needs no quotes of its own.
    private static string Quote(string value)
    {
        // An empty value, such as an unset shell variable, must not count as a missing key.
        if (value.Length == 0)
            return "\"\"";
        var isHocon = !value.Contains(' ', StringComparison.Ordinal) || value.TrimStart() is ['[' or '{' or '"', ..];
        return isHocon ? value : $"\"\"\"{value}\"\"\"";
    }
}
