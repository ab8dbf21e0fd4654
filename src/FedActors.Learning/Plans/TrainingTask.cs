using FedActors.Core.Steps;
using FedActors.Protocol.Cryptography;

namespace FedActors.Learning.Plans;

/// <summary>What a trainer needs to know of a round.</summary>
/// <param name="Model">The parameters, in numbers of the layout's type.</param>
/// <param name="Seed">Seeds what the trainer draws, so that the same round gives the same update.</param>
public sealed record TrainingTask(TrainingPlan Plan, int Round, ReadOnlyMemory<byte> Model, ulong Seed)
{
    /// <summary>
    /// Identifies the model, so that a trainer need not read a large one twice; null if it is not known.
    /// </summary>
    public Digest? ModelHash { get; init; }

    /// <summary>The state of the server optimiser, in numbers of the layout's type.</summary>
    public ReadOnlyMemory<byte> ServerState { get; init; }

    /// <summary>The most hospitals that a round invites.</summary>
    public int Hospitals { get; init; } = 1;

    /// <inheritdoc cref="StepInput.LocalState"/>
    public ILocalState? LocalState { get; init; }

    /// <summary>Receives the number of finished steps. The hub never gets this number, because it can reveal the
    /// number of patients.</summary>
    public IProgress<StepProgress>? Progress { get; init; }
}
