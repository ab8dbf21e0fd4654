using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Protocol.SecureSum;

//  Model chain
//      All hospitals train on the same model. A hub that shows one hospital another model could subtract two sums and
//      find that hospital's update.
//  Rule:     For each plan and round, a hospital knows one model and trains on no other. Round 1 starts from the model
//            that the plan names. Every later model follows from the previous model and the open sum, and each survivor
//            computes it. A hospital that was absent asks the survivors. Among n_c + 1 signatures, at least one is from
//            an honest hospital.
//  Limit:    Hospitals cannot check the hub's sum. The chain gives all hospitals the same model, not an honest one.

/// <summary>A statement that a hospital signs for another: this is the model of that round.</summary>
/// <param name="Training">Identifies the plan, like <see cref="RoundSpec.Training"/>. Default for a start, which
/// belongs to no plan yet.</param>
/// <param name="Round">The round that trains on the model. 0 for a start.</param>
/// <param name="Model">SHA-256 of the model. For a start: the hash by which hospitals know it.</param>
public sealed record ModelClaim(Digest Training, long Round, Digest Model)
{
    /// <summary>States that hospitals trained this start together.</summary>
    public static ModelClaim OfStart(Digest start) => new(default, 0, start);

    /// <summary>What a hospital signs.</summary>
    public Digest Statement() =>
        new CanonicalWriter("FA/model/v1").Digest(Training).Int64(Round).Digest(Model).Seal();

    /// <summary>How many hospitals of the roster signed the statement. Each counts once.</summary>
    public int SignersAmong(ImmutableArray<SurvivorSignature> signatures, Roster roster)
    {
        var statement = Statement();
        return signatures.Where(one => roster.KeyOf(one.Hospital)?.Verifies(statement, one.Signature) == true)
            .Select(one => one.Hospital).Distinct().Count();
    }
}

/// <summary>The models that a hospital knows, according to its journal. Immutable.</summary>
public sealed class ModelChain
{
    private readonly ImmutableDictionary<Digest, ImmutableArray<MaskingEvent.ModelKnown>> _newest;
    private readonly ImmutableHashSet<Digest> _parameters;

    private ModelChain(
        ImmutableDictionary<Digest, ImmutableArray<MaskingEvent.ModelKnown>> newest,
        ImmutableHashSet<Digest> parameters) => (_newest, _parameters) = (newest, parameters);

    /// <summary>Knows no model.</summary>
    public static ModelChain Empty { get; } =
        new(ImmutableDictionary<Digest, ImmutableArray<MaskingEvent.ModelKnown>>.Empty, []);

    /// <summary>The only model that this hospital trains on in this round; null if it does not know the model
    /// yet.</summary>
    /// <param name="training">Identifies the plan, like <see cref="RoundSpec.Training"/>.</param>
    public Digest? ModelOf(Digest training, long round) => Find(training, round)?.Model;

    /// <summary>
    /// Whether this hospital signs the statement. It signs only what it computed itself from an open sum.
    /// </summary>
    public bool Supports(ModelClaim claim) => claim.Round == 0
        ? claim.Training == default && _parameters.Contains(claim.Model)
        : Find(claim.Training, claim.Round) is { IsComputed: true } known && known.Model == claim.Model;

    /// <summary>The chain with one more model. A repeated round has a new sum: the newest one counts.</summary>
    public ModelChain Add(MaskingEvent.ModelKnown known)
    {
        // The round before may be repeated, so its model stays known.
        var before = Find(known.Training, known.Round - 1);
        var starts = known.IsComputed ? _parameters.Add(known.Parameters) : _parameters;
        if (known.Trained is { } trained)
            starts = starts.Add(trained);
        return new ModelChain(_newest.SetItem(known.Training, before is null ? [known] : [before, known]), starts);
    }

    internal static ModelChain Restore(
        ImmutableArray<MaskingEvent.ModelKnown> newest, ImmutableArray<Digest> parameters) => new(
            newest.GroupBy(known => known.Training).ToImmutableDictionary(run => run.Key, run => run.ToImmutableArray()),
            [.. parameters]);

    internal ImmutableArray<MaskingEvent.ModelKnown> ListNewest() => [.. _newest.Values.SelectMany(run => run)];

    internal ImmutableArray<Digest> ListParameters() => [.. _parameters];

    private MaskingEvent.ModelKnown? Find(Digest training, long round) =>
        _newest.GetValueOrDefault(training, []).FirstOrDefault(known => known.Round == round);
}
