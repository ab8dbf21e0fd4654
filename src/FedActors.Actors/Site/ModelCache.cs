using System.Diagnostics.CodeAnalysis;
using FedActors.Core.Aggregation;
using FedActors.Core.Identity;
using FedActors.Core.Rounds;
using FedActors.Core.SecureAggregation;

namespace FedActors.Actors.Site;

/// <summary>
/// The newest models of this process, by hash. All hospitals of the process share one copy. The cache keeps the current
/// model and the one before it, because a hospital may still be training on that one when the next round opens.
/// </summary>
public sealed class ModelCache
{
    private volatile GlobalModel? _current;
    private volatile GlobalModel? _previous;
    private volatile Tuple<ModelStep, GlobalModelName>? _next;
    private volatile ModelClaim? _trusted;

    /// <summary>Only one thread may call this at a time: the coordinator, or the fetch of a hospital.</summary>
    public void Add(GlobalModel model)
    {
        if (_current?.Hash == model.Hash)
            return;
        _previous = _current;
        _current = model;
    }

    public bool TryGet(Digest hash, [NotNullWhen(true)] out GlobalModel? model)
    {
        var (current, previous) = (_current, _previous);
        model = current?.Hash == hash ? current : previous?.Hash == hash ? previous : null;
        return model is not null;
    }

    /// <summary>The offered model, read as the offer's plan says. Null if the bytes are not here, or if they do not
    /// fit the plan.</summary>
    public GlobalModel? ModelOf(RoundProtocol.RoundOffered offer)
    {
        try
        {
            return TryGet(offer.Model, out var model) ? model.As(offer.Plan.Model.Layout) : null;
        }
        catch (Exception e) when (e is ArgumentException or OverflowException or FormatException)
        {
            return null;
        }
    }

    /// <summary>The next model, if this process has already computed it.</summary>
    public GlobalModelName? NextOf(ModelStep step) => _next is { } next && next.Item1 == step ? next.Item2 : null;

    /// <summary>Keeps the newest result. Safe to call from any thread: all callers compute the same result.</summary>
    public void Remember(ModelStep step, GlobalModelName next) => _next = Tuple.Create(step, next);

    /// <summary>
    /// Whether a hospital of this process has already checked the newest model, or the hub of this process has
    /// committed it. Only a simulation has several hospitals, or a hub and a hospital, in one process.
    /// </summary>
    public bool Trusts(ModelClaim claim) => _trusted == claim;

    /// <summary>Records that hospitals of this process may train on the model. Safe to call from any thread.</summary>
    public void Trust(ModelClaim claim) => _trusted = claim;
}

/// <summary>The hashes of a model with and without the strategy's state.</summary>
/// <param name="Model">SHA-256 of the parameters and the state.</param>
/// <param name="Parameters">SHA-256 of the parameters alone.</param>
public readonly record struct GlobalModelName(Digest Model, Digest Parameters);

/// <summary>The inputs that determine the next model.</summary>
/// <param name="Plan">Hash of the plan.</param>
/// <param name="Model">Hash of the model.</param>
/// <param name="Sum">Hash of the sum.</param>
/// <param name="Parties">Number of updates in the sum.</param>
public readonly record struct ModelStep(Digest Plan, Digest Model, Digest Sum, int Parties);
