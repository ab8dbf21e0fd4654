namespace FedActors.Protocol.Studies;

/// <summary>The maximum cost of parsing one study with all its planned jobs, or one additional job.</summary>
/// <param name="Bytes">All allocations count, also those that are free again. So they measure most work, and are nearly
/// equal on all machines.</param>
/// <param name="Time">Processor time. It ends work that allocates little.</param>
public sealed record ParsingLimit(long Bytes, TimeSpan Time)
{
    /// <summary>The most levels of an expression with its variables. A sum has one for each term.</summary>
    public const int Depth = 600;

    /// <summary>The most items of a list. With one more, a byte for each pair exceeds the default limit.</summary>
    public const int Items = 23_170;

    /// <summary>The limit of all hospitals and clients. They add a <see cref="Clock"/>.</summary>
    public static ParsingLimit Default { get; } = new(512 << 20, TimeSpan.FromSeconds(5));

    /// <summary>Gives the processor time of the calling thread. In pure code, it stands still.</summary>
    public Func<TimeSpan> Clock { get; init; } = () => TimeSpan.Zero;
}
