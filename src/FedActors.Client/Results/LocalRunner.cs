using FedActors.Runners.Networks;
using FedActors.Runners.Processes;

namespace FedActors.Client.Results;

/// <summary>The runner of a network in the researcher's own Python, with a temporary file for the graph.</summary>
public sealed class LocalRunner : IAsyncDisposable
{
    /// <summary>The note of a simulation or a rehearsal on a machine without a sandbox.</summary>
    public const string NoSandbox =
        "The network is running without a sandbox here. A hospital's node would refuse that.";

    private readonly string _graphPath = Path.GetTempFileName();

    /// <param name="describe">Gets the path of the graph.</param>
    /// <param name="note">Hears of unreadable files, and of a missing sandbox.</param>
    public LocalRunner(ReadOnlyMemory<byte> graph, Func<string, RunnerJob> describe, Action<string> note)
    {
        if (!EnvironmentCheck.HasSandbox)
            note(NoSandbox);
        File.WriteAllBytes(_graphPath, graph.Span);
        Runner = new PythonRunner(PythonEnvironment.FindLocal(), describe(_graphPath), note);
    }

    /// <summary>Its processes start when they are needed.</summary>
    public PythonRunner Runner { get; }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await Runner.DisposeAsync();
        File.Delete(_graphPath);
    }
}
