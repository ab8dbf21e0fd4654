using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Runners.Processes;

namespace FedActors.Runners.Jobs;

/// <summary>Reads the section <c>node.hospital.environments</c>.</summary>
public static class EnvironmentSection
{
    private static readonly string[] OwnVariables = ["HOME", "TMPDIR", "CUDA_VISIBLE_DEVICES", "CUDA_DEVICE_ORDER"];

    /// <summary>Reads each environment. It does not look at their interpreters.</summary>
    /// <param name="section">Receives the faults.</param>
    public static ImmutableArray<PythonEnvironment> ReadAll(ISectionReader section) =>
        [.. section.Keys.Select(name => Read(section.Section(name), name))];

    private static ImmutableSortedDictionary<string, string> ReadVariables(ISectionReader reader)
    {
        foreach (var name in reader.Keys)
        {
            if (!IsVariableName(name))
                reader.Report(InputFaults.ValueOutOfRange, "The key is not a valid environment variable name.", name,
                    "Use letters, digits and '_', and do not begin with a digit.");
            else if (OwnVariables.Contains(name) || name.StartsWith("FEDACTORS_", StringComparison.Ordinal))
                reader.Report(InputFaults.ValueOutOfRange, $"The node sets {name} itself.", name,
                    "Remove the key. To give a job GPUs, set gpus.");
        }
        return reader.Keys.ToImmutableSortedDictionary(
            name => name, name => reader.Text(name, ""), StringComparer.Ordinal);
    }

    private static PythonEnvironment Read(ISectionReader reader, string name)
    {
        var python = reader.Text("python");
        if (Path.GetFileName(python) != python)
            python = Path.GetFullPath(python, reader.Folder);
        var defaults = new PythonEnvironment(name, python, $"{reader.File}: {reader.GetPath()}");
        var environment = defaults with
        {
            Gpus = (int)reader.Integer("gpus", 0, 64, defaults.Gpus),
            Memory = reader.Has("memory") ? reader.Size("memory") : null,
            Processes = (int)reader.Integer("processes", 16, 1 << 22, defaults.Processes),
            Timeout = reader.Duration("timeout", TimeSpan.FromSeconds(1), TimeSpan.FromDays(7), defaults.Timeout),
            Reads = [.. reader.Texts("reads").Select(path => Path.Combine(reader.Folder, path))],
            Variables = ReadVariables(reader.Section("variables")),
            RequiresSandbox = reader.OneOf("sandbox", ["required", "optional"], "required") == "required",
        };
        reader.ReportUnknownKeys();
        return environment;
    }

    private static bool IsVariableName(string name) => name.Length > 0 && !char.IsAsciiDigit(name[0])
        && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter == '_');
}
