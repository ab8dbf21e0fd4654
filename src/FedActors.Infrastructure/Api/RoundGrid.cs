using System.Collections.Immutable;

namespace FedActors.Infrastructure.Api;

/// <summary>A fixed-size overview of a job: which hospitals took part in its latest rounds, and its curves.</summary>
/// <param name="Committed">The number of all committed rounds.</param>
/// <param name="Columns">At most <see cref="Width"/> attempts, oldest first.</param>
/// <param name="Curves">The hub sends none. A researcher's own program adds them.</param>
public sealed record RoundGrid(
    string Job, ImmutableArray<string> Hospitals, int Committed, ImmutableArray<RoundGrid.Attempt> Columns,
    ImmutableArray<RoundGrid.Curve> Curves) : HubReply
{
    public const int Width = 40;

    /// <summary>Whether the rounds are hidden until a data officer releases the result.</summary>
    public bool Hidden { get; init; }

    /// <summary>One attempt at a round.</summary>
    /// <param name="Failure">Why the attempt gave no sum; null if it is committed.</param>
    /// <param name="Missing">Why each of these hospitals is not in the sum.</param>
    public sealed record Attempt(int Round, string? Failure, ImmutableDictionary<string, string> Missing);

    public sealed record Curve(string Name, ImmutableArray<Point> Points);

    /// <param name="Round">The round of training.</param>
    public sealed record Point(int Round, double Value);
}
