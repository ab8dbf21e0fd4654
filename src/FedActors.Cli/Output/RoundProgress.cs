using FedActors.Client.Tracking;
using FedActors.Protocol.Text;
using FedActors.Simulation.Runs;

namespace FedActors.Cli.Output;

/// <summary>Shows the progress of a simulated training in a <see cref="ProgressBar"/>. All training rounds are in
/// <c>rounds.jsonl</c>.</summary>
internal sealed class RoundProgress(ProgressBar bar, bool isLive) : IRunObserver
{
    private bool _isTraining;

    /// <summary>Runs <paramref name="run"/> and shows its progress.</summary>
    public static async Task<RunOutcome> WatchAsync(Terminal terminal, Func<IRunObserver, Task<RunOutcome>> run)
    {
        using var bar = new ProgressBar(terminal);
        return await run(new RoundProgress(bar, terminal.IsLive));
    }

    public void Started(RunHeader header)
    {
        _isTraining = true;
        if (isLive)
        {
            bar.Show(JobProgressTracker.Start);
            return;
        }
        var title = Invariant($"{header.Job}: {header.Algorithm}, {header.Hospitals:#,0} hospitals, ")
            + (header.OpenEnd ?? NumberText.Plural(header.Rounds, "round"));
        if (header.CommittedRounds > 0 && header.CommittedRounds < header.Rounds)
            title += Invariant($", continuing after training round {header.CommittedRounds:#,0}");
        bar.WriteLine(title);
    }

    // Other analyses finish within moments, so their progress would only clutter a log or a notebook.
    public void Progressed(JobProgress progress)
    {
        if (_isTraining || isLive)
            bar.Show(progress);
    }

    public void Note(string text) => bar.WriteLine($"note: {text}");
}
