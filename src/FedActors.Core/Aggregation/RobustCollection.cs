using System.Collections.Immutable;
using System.Runtime.InteropServices;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;

namespace FedActors.Core.Aggregation;

/// <summary>
/// Stores the single updates of a round and applies a robust rule to them. Small rounds stay in memory. Large ones are
/// written to a stream, and the rule reads a part of the coordinates at a time. Not thread-safe: one actor owns it.
/// </summary>
/// <param name="plan">Selects the rule.</param>
/// <param name="code">The encoding of the updates.</param>
/// <param name="spool">A stream for the updates, or null to keep them in memory. This object disposes it.</param>
public sealed class RobustCollection(RobustPlan plan, SingleUpdateCode code, Stream? spool) : IUpdateSink, IDisposable
{
    private readonly SortedDictionary<HospitalId, Taken> _updates = [];
    private ImmutableArray<byte>? _total;

    /// <inheritdoc />
    public int UpdateBytes => code.Bytes;

    /// <inheritdoc />
    public string? Take(HospitalId hospital, ReadOnlySpan<byte> update)
    {
        if (code.FaultOf(update) is { } fault)
            return fault;
        var place = (long)_updates.Count * code.Bytes;
        if (spool is not null)
        {
            spool.Position = place;
            spool.Write(update);
        }
        var values = spool is null ? code.ValuesOf(update).ToArray() : null;
        _updates.Add(hospital, new Taken(values, place, code.ReadDetails(update)));
        _total = null;
        return null;
    }

    /// <summary>
    /// The rule's result for all updates so far, encoded for <see cref="SingleUpdateCode.Read"/>. Empty if there are no
    /// updates.
    /// </summary>
    public ImmutableArray<byte> Total => _total ??= _updates.Count == 0 ? [] : Apply();

    /// <inheritdoc />
    public void Dispose() => spool?.Dispose();

    // Uses the updates in the order of the hospitals' names, so that the result does not depend on which one was
    // faster.
    private ImmutableArray<byte> Apply()
    {
        var taken = _updates.Values;
        var updates = spool is null
            ? new SingleUpdates([.. taken.Select(update => (ReadOnlyMemory<float>)update.Values)])
            : new SingleUpdates(spool, [.. taken.Select(update => update.Place)], code.Values);
        var result = new byte[code.ResultBytes];
        RobustRules.Create(plan).Aggregate(updates, MemoryMarshal.Cast<byte, double>(result.AsSpan())[..code.Values]);
        code.CompleteResult([.. taken.Select(update => update.Details)], result);
        return ImmutableCollectionsMarshal.AsImmutableArray(result);
    }

    private sealed record Taken(float[]? Values, long Place, UpdateDetails Details);
}
