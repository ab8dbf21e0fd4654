using System.Text.RegularExpressions;
using FedActors.Client.Verification;
using FedActors.Protocol.Faults;

namespace FedActors.Attacks.Tests.LyingHub;

/// <summary>Runs a recorded command against a lie, and compares what it does with what it does against the truth.
/// </summary>
internal sealed partial class LyingHubFuzzer(List<Scene> description) : IAsyncDisposable
{
    private static readonly string[] Marks =
        [UnverifiedReply.SentencePrefix, UnverifiedReply.LinePrefix, UnverifiedReply.FormatNotice("")];

    private readonly List<Allowance> _allowances = Allowance.ReadAll();
    private readonly StoppedClock _clock = new();
    private readonly Dictionary<string, Desk> _desks = [];
    private readonly Dictionary<Scene, Outcome> _truths = [];

    /// <summary>The lies that have been told so far.</summary>
    public int Told { get; private set; }

    /// <summary>What is wrong with the command's answer to this lie; null if nothing is.</summary>
    /// <param name="script">From <see cref="Lie.Script"/>.</param>
    public async Task<string?> FindFaultAsync(Lie lie, List<Exchange> script)
    {
        var truth = await FindTruthAsync(lie.Scene);
        var outcome = await RunAsync(lie.Scene, script);
        Told++;
        var shown = outcome.Shown;
        if (shown.Contains(InternalFaults.Unexpected.Code()))
            return $"The command crashes: {shown}";
        if (ControlCharacter().IsMatch(shown))
            return "The command shows a control character.";
        if (shown.Contains(Fields.Forgery) && !Marks.Any(shown.Contains))
            return $"The command shows the hub's text without a mark: {shown}";
        var change = Compare(truth, outcome);
        if (change == Change.Nothing || _allowances.Any(allowance => allowance.Allows(lie, change)))
            return null;
        var news = outcome.Sent.Except(truth.Sent).Concat(outcome.Saved.Except(truth.Saved))
            .Concat(shown.Split('\n').Except(truth.Shown.Split('\n')));
        return $"It changes what is {change.ToString().ToLowerInvariant()}: {news.FirstOrDefault()}";
    }

    /// <summary>Runs the scene's command against these answers.</summary>
    public async Task<Outcome> RunAsync(Scene scene, List<Exchange> script)
    {
        if (!_desks.TryGetValue(scene.Person, out var desk))
            _desks[scene.Person] = desk = new Desk(_clock, scene.Folder);
        desk.Restore(scene.Files);
        if (scene.UsesConsole)
        {
            desk.Intercept = new ReplayedHub(scene.Exchanges, scene, description).Intercept;
            await desk.OpenConsoleAsync();
        }
        var hub = new ReplayedHub(script, scene, description);
        desk.Intercept = hub.Intercept;
        return await desk.RunAsync(scene) with { Sent = hub.Sent };
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var desk in _desks.Values)
            await desk.DisposeAsync();
    }

    // A command that stops may have done a part of its work, but nothing else.
    private static Change Compare(Outcome truth, Outcome outcome)
    {
        if (!IsAlike(truth.Sent, outcome.Sent))
            return Change.Sent;
        if (!IsAlike(truth.Saved, outcome.Saved))
            return Change.Saved;
        return outcome.HasStopped || outcome.Shown == truth.Shown ? Change.Nothing : Change.Shown;

        bool IsAlike(HashSet<string> whole, HashSet<string> own) =>
            outcome.HasStopped ? own.IsSubsetOf(whole) : own.SetEquals(whole);
    }

    private async Task<Outcome> FindTruthAsync(Scene scene)
    {
        if (_truths.TryGetValue(scene, out var known))
            return known;
        var truth = await RunAsync(scene, scene.Exchanges);
        var hasRefused = scene.Exchanges.Any(exchange => exchange.Status >= 400);
        Assert.That(truth.HasStopped, Is.EqualTo(hasRefused), $"'{scene}' cannot be replayed: {truth.Shown}");
        return _truths[scene] = truth;
    }

    // Also as JSON writes them, because Python and R would print these.
    [GeneratedRegex(@"[\p{Cc}\u202e-[\n]]|\\u(001b|0007|009b|202e)", RegexOptions.IgnoreCase)]
    private static partial Regex ControlCharacter();

    // Each run shows the same times, and no run waits before it asks again.
    private sealed class StoppedClock : TimeProvider
    {
        private readonly DateTimeOffset _now = System.GetUtcNow();

        public override DateTimeOffset GetUtcNow() => _now;

        public override long GetTimestamp() => 0;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            System.CreateTimer(callback, state, period == Timeout.InfiniteTimeSpan ? TimeSpan.Zero : dueTime, period);
    }
}
