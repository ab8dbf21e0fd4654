using System.Collections.Immutable;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;

namespace FedActors.Core.Steps;

/// <summary>
/// Everything that a job has learnt from its sums. It never leaves a hospital. Training rounds change only the weights,
/// and most other rounds change only the findings.
/// </summary>
/// <param name="Weights">The model. Its bytes say nothing of a layout.</param>
public sealed record AnalysisState(StateParts Parts, GlobalModel Weights)
{
    /// <summary>No findings and no model.</summary>
    public static AnalysisState Empty { get; } = new(StateParts.None, GlobalModel.None);

    /// <summary>How many sums the analysis has folded. Its caller counts them.</summary>
    public int Sums { get; init; }

    /// <summary>The mean loss in the sum just folded, for the round's record; NaN if there is none. It is not stored,
    /// so no question may depend on it.</summary>
    public double Loss { get; init; } = double.NaN;

    /// <summary>What the sum just folded has measured, for the round's record. It is not stored either.</summary>
    public ImmutableArray<RoundFigure> Figures { get; init; } = [];

    /// <summary>The weights of an earlier round that the job may return to; otherwise no model. The findings hold only
    /// their hash: <see cref="StateParts.KeptModel"/>.</summary>
    public GlobalModel Kept { get; init; } = GlobalModel.None;

    /// <summary>Identifies findings and weights.</summary>
    public Digest Hash => ComputeHash(Parts.Hash, Weights.Hash);

    /// <summary>The <see cref="Hash"/> of a state with these parts.</summary>
    public static Digest ComputeHash(Digest findings, Digest weights)
    {
        using var writer = new CanonicalWriter("FA/state/v1");
        return writer.Digest(findings).Digest(weights).Hash();
    }

    /// <inheritdoc cref="StateParts.Find{T}"/>
    public T? Find<T>() where T : class => Parts.Find<T>();

    /// <summary>The state with this finding. It replaces an earlier one of its type.</summary>
    public AnalysisState With<T>(T finding) where T : class => this with { Parts = Parts.With(finding) };

    /// <summary>The state that keeps its present weights for later. Call this before a fold changes them.</summary>
    public AnalysisState KeepWeights() => this with { Kept = Weights, Parts = Parts.WithKeptModel(Weights.Hash) };

    /// <summary>The state without <see cref="Kept"/> weights.</summary>
    public AnalysisState DropKept() =>
        Kept.IsEmpty ? this : this with { Kept = GlobalModel.None, Parts = Parts.WithKeptModel(default) };
}
