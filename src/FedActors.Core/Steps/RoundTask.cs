using System.Collections.Immutable;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Steps;

/// <summary>
/// One round's work, as a hospital derives it from the job, the state and the participants. It is never sent.
/// </summary>
/// <param name="Participants">As <see cref="RoundOffer.Participants"/>.</param>
public sealed record RoundTask(
    AnalysisRun Run, AnalysisState State, Step Step, ImmutableArray<HospitalId> Participants, Quorum Quorum)
{
    /// <summary>The most hospitals in a sum of this code. See <see cref="WithFixedEncoding"/>.</summary>
    public int Parties { get; private init; } = Participants.Length;

    /// <summary>The code of the hospitals' vectors.</summary>
    /// <exception cref="ArgumentException">The ring has no room for so many hospitals.</exception>
    public FixedPointEncoding Encoding => field ??= Step.ChooseEncoding(Parties);

    /// <summary>The words that leave a hospital: those of the code, and then zeros. Their number follows from the job.
    /// </summary>
    /// <inheritdoc cref="Encoding" path="/exception"/>
    public int PaddedWords =>
        checked((int)(Encoding.Words - Step.Length + Run.MaxVectorLengths.GetPaddedLength(Step, Participants.Length)));

    public Thresholds Thresholds => Quorum.ChooseThresholds(Participants.Length);

    /// <summary>Whether all attempts at this round must have the same code.</summary>
    public bool HasFixedEncoding => Run.Limits.StartsProcess && Step.Noise is null;

    /// <summary>Whether the step needs the job's grant from the hospital's ledger.</summary>
    public bool BeginsGrant => Step.Noise is not null && State.Sums == 0;

    /// <summary>Whether the round costs this hospital privacy budget.</summary>
    public bool Charges(HospitalId hospital) =>
        Step.Noise is not null && !Run.Limits.ExcludedHospitals.Contains($"{hospital}");

    /// <summary>
    /// The same round, with a code that the hub cannot change. Another code needs a new vector, and a program need not
    /// compute the same one twice. So without noise, a program's code suits the largest set of participants that its
    /// job invites.
    /// </summary>
    /// <param name="members">The number of the study's hospitals.</param>
    public RoundTask WithFixedEncoding(int members)
    {
        if (!HasFixedEncoding)
            return this;
        var parties = Math.Max(Quorum.Participation.CountInvited(members), Participants.Length);
        return new RoundTask(Run, State, Step, Participants, Quorum) { Parties = parties };
    }

    /// <summary>Whether the sum of these vectors could wrap.</summary>
    /// <inheritdoc cref="Encoding" path="/exception"/>
    public bool Overflows() =>
        Encoding.ToRing(Step.Noise?.GetNoiseHeadroom(Participants.Length) ?? 0).Overflows(Participants.Length);

    /// <summary>What a round with differential privacy asks of the ledger. All rounds of a job share one
    /// grant.</summary>
    public ChargeRequest CreateChargeRequest(RoundId id)
    {
        var noise = Step.Noise!;
        // The hub sees the ledger's head. So the grant's name must not depend on an earlier model.
        var grant = new CanonicalWriter("FA/grant/v3")
            .Digest(Run.Compiled.Identity).Int64(Run.Context.Start.NominalPatients).ToDigest();
        return new ChargeRequest(id.Job, grant, id.Round, id.Attempt, noise.Budget.Terms)
        {
            Releases = noise.Parts,
            Sets = Step.Sets,
        };
    }

    /// <summary>The record of this round, with everything that follows from its sum.</summary>
    public RoundRecord CreateRecord(RoundId id, ImmutableArray<HospitalId> included, DecodedSum sum, AnalysisState next)
    {
        var dropped = Participants.Except(included).Select(Dropout.WithoutReason);
        return new RoundRecord(id, included, [.. dropped], next.Weights.Hash)
        {
            Step = Step.Name,
            Iteration = Step.Iteration,
            PlannedIterations = Step.PlannedIterations,
            Trains = Run.Model is { Rounds: > 0 },
            TotalWeight = sum.TotalWeight,
            BudgetParts = Step.Sets.HasFlag(PatientSets.Training) ? Step.Noise?.Parts ?? 0 : 0,
            Loss = next.Loss,
            Figures = next.Figures,
            Shortened = sum.Shortened,
            OutOfRangeTensors = Step.ListOutOfRangeTensors(sum),
            Failed = sum.Failed,
        };
    }

    /// <summary>Adds the privacy budget that the job has spent up to this round.</summary>
    /// <param name="previous">The record of the previous round, if any.</param>
    public RoundRecord AddSpending(RoundRecord record, RoundRecord? previous)
    {
        if (Run.Budget is not { } budget)
            return record;
        var attempted = Step is EndOfStageStep end ? end.Unpaid : Step;
        var lost = (previous?.LostParts ?? 0) + (record.Id.Attempt - 1L) * (attempted.Noise?.Parts ?? 0);

        // Training and test patients are disjoint, so the set that has paid more decides.
        var paid = Math.Max(
            SpentBudget.Read(State, PatientSets.All), SpentBudget.Read(State, Step.Sets) + (Step.Noise?.Parts ?? 0));
        return record with
        {
            LostParts = lost,
            SpentEpsilon = budget.ComputeEpsilon(paid + lost),
            TotalEpsilon = Run.ComputePrivacyCost().Epsilon,
        };
    }

    /// <summary>Why the sum covers fewer patients than the job requires; null if it covers enough.</summary>
    public Fault? FindShortfall(DecodedSum sum)
    {
        var min = Quorum.Participation.MinimumSampleShare;
        if (Step.FullWeight is not { } full || sum.TotalWeight >= min * full)
            return null;
        return new Fault(JobFaults.TooFewHospitals,
            Invariant($"The hospitals remaining in aggregation {State.Sums + 1} have ")
                + Invariant($"{(double)sum.TotalWeight / full:0.0%} of ")
                + Invariant($"the patients, but the job requires {min:0.0%}."),
            "job.participation.minimum-sample-share",
            "Continue in a new job with start-from. List the large hospitals in job.participation.require, so that "
                + "aggregations wait for them.");
    }
}
