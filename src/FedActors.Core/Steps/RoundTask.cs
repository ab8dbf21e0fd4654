using System.Collections.Immutable;
using FedActors.Core.Privacy;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Core.Steps;

/// <summary>One round as a node has derived it from job, state and hospitals. It is never sent.</summary>
/// <param name="Cohort">The invited hospitals, sorted.</param>
public sealed record RoundTask(
    AnalysisRun Run, State State, Step Step, ImmutableArray<HospitalId> Cohort, Quorum Quorum)
{
    /// <summary>The code of the hospitals' vectors.</summary>
    /// <exception cref="ArgumentException">The ring has no room for so many hospitals.</exception>
    public FixedPointCode Code => field ??= Step.ChooseCode(Cohort.Length);

    /// <summary>All that the hub needs to add the vectors.</summary>
    /// <inheritdoc cref="Code" path="/exception"/>
    public SumShape Shape => field ??= DescribeShape();

    /// <summary>What a round with noise asks of the ledger. The ledger keeps one grant for each step. All rounds of one
    /// training share theirs.</summary>
    public ChargeRequest Price(RoundId id)
    {
        var noise = Step.Noise!;
        var roundOfGrant = noise.Rounds > 1 ? Step.Iteration : 1;
        var firstRound = id.Round - roundOfGrant + 1;
        var grant = new CanonicalWriter("FA/grant/v1").Digest(Run.Hash).Int32(firstRound).Seal();
        return new ChargeRequest(id.Job, grant, roundOfGrant, id.Attempt, noise.Price(Cohort.Length));
    }

    /// <summary>The record of this round, with everything that follows from its sum.</summary>
    public RoundRecord Describe(RoundId id, ImmutableArray<HospitalId> included, DecodedSum sum, State next)
    {
        var dropped = Cohort.Except(included).Select(Dropout.WithoutReason);
        return new RoundRecord(id, included, [.. dropped], next.Weights.Hash)
        {
            Step = Step.Name,
            Iteration = Step.Iteration,
            Findings = next.Findings.Hash,
            TotalWeight = sum.TotalWeight,
            Loss = next.Loss,
            Figures = next.Figures,
            Shortened = sum.Shortened,
            TensorsBeyond = Step.NameTensorsBeyond(sum),
            Failed = sum.Failed,
        };
    }

    /// <summary>Why the sum covers fewer patients than the job requires; null if it covers enough.</summary>
    public string? FindShortage(DecodedSum sum)
    {
        var least = Quorum.Cohort.MinimumSampleShare;
        if (Step.FullWeight is not { } full || sum.TotalWeight >= least * full)
            return null;
        return $"The survivors hold {(double)sum.TotalWeight / full:P1} of the patients, the job asks for {least:P1}.";
    }

    private SumShape DescribeShape()
    {
        var hospitals = Cohort.Length;
        var ring = Code.ToRing(Step.Noise?.MeasureTail(hospitals) ?? 0);
        var noise = Step.Noise?.Specify(hospitals) ?? NoiseSpec.None;
        return new SumShape(ring, noise, Quorum.CountLeast(hospitals), Run.Limits.RunsProgram);
    }
}
