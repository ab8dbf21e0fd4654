using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Core.Steps;

/// <summary>
/// The newest weights and findings of one job, by hash. All hospitals of the process share one copy. The cache
/// also keeps those before, because a hospital may still work with them when the next round opens. It keeps
/// no earlier model that is large.
/// </summary>
public sealed class ModelCache
{
    private const int LargeBytes = 1 << 25;

    private volatile GlobalModel[] _models = [];
    private volatile GlobalModel _kept = GlobalModel.None;
    private volatile Findings[] _findings = [];
    private volatile RoundTask? _round;
    private volatile Computed? _next;
    private volatile ModelClaim? _trusted;

    /// <summary>Only one thread may add at a time: the coordinator, or the fetch of a hospital.</summary>
    public void Add(GlobalModel model) =>
        _models = [model, .. _models.Where(one => one.Hash != model.Hash && one.Bytes <= LargeBytes).Take(1)];

    /// <inheritdoc cref="Add(GlobalModel)"/>
    public void Add(State state)
    {
        Keep(state.Kept);
        Add(state.Weights);
        Add(state.Findings);
    }

    /// <summary>Holds a state's <see cref="State.Kept"/> weights. They replace the earlier ones.</summary>
    public void Keep(GlobalModel model) => _kept = model;

    /// <summary>Adds the offered state if this process has computed it. Then nothing must be downloaded.</summary>
    public void AddIfComputed(RoundProtocol.RoundOffered offer)
    {
        if (_next is { } next && next.Name.State == State.Name(offer.Findings, offer.Model))
            Add(next.State);
    }

    /// <summary>The hash of the kept weights that a hospital needs for an offer; default if it needs none.</summary>
    public Digest FindKeptHash(RoundProtocol.RoundOffered offer) => FindFindings(offer.Findings)?.KeptModel ?? default;

    /// <inheritdoc cref="Add(GlobalModel)"/>
    public void Add(Findings findings) =>
        _findings = [findings, .. _findings.Where(one => one.Hash != findings.Hash).Take(1)];

    public bool TryGet(Digest hash, [NotNullWhen(true)] out GlobalModel? model)
    {
        model = hash == default ? GlobalModel.None : _models.Append(_kept).FirstOrDefault(one => one.Hash == hash);
        return model is not null;
    }

    /// <summary>The findings with this hash; null if they are not here.</summary>
    public Findings? FindFindings(Digest hash) =>
        hash == default ? Findings.None : Array.Find(_findings, one => one.Hash == hash);

    /// <summary>The bytes of weights or findings; null if they are not here.</summary>
    public ImmutableArray<byte>? FindBytes(Digest hash) =>
        TryGet(hash, out var model) ? model.ToBytes() : FindFindings(hash)?.Bytes;

    /// <summary>Derives the question of an offer. Null if the offered state is not here.</summary>
    /// <exception cref="FaultException">The job allows no such round.</exception>
    public RoundTask? Derive(RoundProtocol.RoundOffered offer, AnalysisFactory analyses)
    {
        var known = _round;
        if (known is not null && known.Run.Hash != offer.Job.Hash)
            known = null;
        if (!TryGet(offer.Model, out var weights) || FindFindings(offer.Findings) is not { } findings)
            return null;
        if (known is not null && ReferenceEquals(known.State.Weights, weights) && IsOffered(known, offer))
            return known;
        if (!TryGet(FindKeptHash(offer), out var kept))
            return null;
        var run = known?.Run ?? AnalysisRun.Open(offer.Job, analyses);
        var state = new State(findings, weights) { Kept = kept, Sums = offer.Id.Round - 1 };
        return _round = run.PlanRound(state, offer.Cohort);
    }

    /// <summary>The next state, if this process has already computed it.</summary>
    public StateName? NextOf(FoldInputs fold) => _next is { } next && next.Fold == fold ? next.Name : null;

    /// <summary>The state that <see cref="NextOf"/> names.</summary>
    public State? FindNext(FoldInputs fold) => _next is { } next && next.Fold == fold ? next.State : null;

    /// <summary>Keeps the newest result. Safe to call from any thread: all callers compute the same result.</summary>
    public StateName Remember(FoldInputs fold, State next)
    {
        var name = new StateName(next.Hash, next.Weights.ParametersHash);
        _next = new Computed(fold, name, next);
        return name;
    }

    /// <summary>
    /// Whether a hospital of this process has already checked the newest state, or the hub of this process has
    /// committed it. Only a simulation has several hospitals, or a hub and a hospital, in one process.
    /// </summary>
    public bool Trusts(ModelClaim claim) => _trusted == claim;

    /// <summary>Records that hospitals of this process may work on the state. Safe to call from any thread.</summary>
    public void Trust(ModelClaim claim) => _trusted = claim;

    private static bool IsOffered(RoundTask round, RoundProtocol.RoundOffered offer) =>
        round.State.Sums == offer.Id.Round - 1
        && round.State.Findings.Hash == offer.Findings
        && round.Cohort.SequenceEqual(offer.Cohort);

    private sealed record Computed(FoldInputs Fold, StateName Name, State State);
}

/// <param name="State">The hash of a state.</param>
/// <param name="Parameters">SHA-256 of its model's parameters, without the strategy's state.</param>
public readonly record struct StateName(Digest State, Digest Parameters);

/// <summary>The inputs that determine the next state.</summary>
/// <param name="Before">Plan, round and state.</param>
/// <param name="Cohort">The invited hospitals. Only the same array counts as equal.</param>
/// <param name="Sum">Hash of the sum.</param>
/// <param name="Parties">Number of vectors in the sum.</param>
public readonly record struct FoldInputs(ModelClaim Before, ImmutableArray<HospitalId> Cohort, Digest Sum, int Parties);
