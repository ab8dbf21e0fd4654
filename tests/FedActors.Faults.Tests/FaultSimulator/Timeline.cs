using FedActors.Protocol.Randomness;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>The virtual clock of one run, its queue of moves, and its only source of chance.</summary>
internal sealed class Timeline(ulong seed) : TimeProvider
{
    private const int LinesKept = 60;

    private static readonly DateTimeOffset Start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly SplitMix64 _dice = new(seed);
    private readonly PriorityQueue<Action, (TimeSpan At, long Order)> _moves = new();
    private readonly Queue<string> _history = new();
    private long _planned;

    public TimeSpan Elapsed { get; private set; }

    public long Moves { get; private set; }

    /// <summary>Depends on every line of the history. Equal runs have equal fingerprints in every process.</summary>
    public ulong Fingerprint { get; private set; }

    /// <summary>Gets every line of the history; null for nobody.</summary>
    public Action<string>? Trace { get; init; }

    /// <summary>The last lines of the history.</summary>
    public IEnumerable<string> History => _history;

    public override DateTimeOffset GetUtcNow() => Start + Elapsed;

    public bool Chance(double probability) => probability > 0 && _dice.NextUniform() < probability;

    public T Choose<T>(params IReadOnlyList<T> options) => options[(int)(_dice.NextUniform() * options.Count)];

    /// <summary>A time from zero to so many seconds.</summary>
    public TimeSpan UpTo(double seconds) => TimeSpan.FromSeconds(seconds * _dice.NextUniform());

    public ulong DrawSeed() => _dice.NextUInt64();

    public void After(TimeSpan delay, Action move) => _moves.Enqueue(move, (Elapsed + delay, ++_planned));

    /// <summary>Makes the next move. False if there is none up to this time.</summary>
    public bool TryMove(TimeSpan until)
    {
        if (!_moves.TryPeek(out _, out var next) || next.At > until)
            return false;
        Elapsed = next.At;
        Moves++;
        _moves.Dequeue()();
        return true;
    }

    /// <summary>Adds a line to the history. It must contain no signature, because signatures are random.</summary>
    public void Note(string what)
    {
        var line = FormattableString.Invariant($"{Elapsed.TotalSeconds,9:F3} {what}");
        foreach (var letter in line)
            Fingerprint = unchecked((Fingerprint ^ letter) * 0x100000001B3);
        Trace?.Invoke(line);
        _history.Enqueue(line);
        if (_history.Count > LinesKept)
            _history.Dequeue();
    }
}
