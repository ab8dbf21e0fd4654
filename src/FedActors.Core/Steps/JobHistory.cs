using System.Collections.Immutable;
using System.Text.Json.Nodes;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Core.Steps;

/// <summary>
/// Everything that a hospital has computed from one job's sums. A hospital never accepts a state from anyone else but
/// derives each one through <see cref="Update"/>, so the analysis's limits hold even if a sum was forged. Immutable.
/// </summary>
public sealed class JobHistory
{
    private readonly Lock _outcomeGate = new();

    // Caches for the last round. All hospitals of a simulation share one history, and make the same calls.
    private RoundTask? _cachedRound;
    private DescribedRound? _cachedShape;
    private KnownOutcome? _cachedOutcome;

    private JobHistory(
        AnalysisRun run, AnalysisState state, ImmutableList<RoundRecord> rounds, Digest link, Fault? end = null)
    {
        Run = run;
        State = state;
        StateHash = $"{state.Hash}";
        Rounds = rounds;
        Link = link;
        try
        {
            EndingFault = end;
            NextStep = end is null ? run.NextStep(state) : null;
        }
        catch (FaultException e)
        {
            EndingFault = e.Faults[0];
        }
    }

    public AnalysisRun Run { get; }

    public AnalysisState State { get; }

    /// <summary>The <see cref="Steps.AnalysisState.Hash"/>, as the record of releases writes it.</summary>
    public string StateHash { get; }

    /// <summary>One record for each sum.</summary>
    public ImmutableList<RoundRecord> Rounds { get; }

    /// <summary>A running hash of the job, and of the offer and the hospitals of every sum.</summary>
    public Digest Link { get; }

    /// <summary>Null if the job is finished, or if a sum has ended it.</summary>
    public Step? NextStep { get; }

    /// <summary>Why a sum has ended the job; otherwise null.</summary>
    public Fault? EndingFault { get; }

    public int NextRound => Rounds.Count + 1;

    /// <summary>The hospitals that are in at least one sum.</summary>
    public IEnumerable<HospitalId> Hospitals => Rounds.SelectMany(round => round.Included).Distinct();

    /// <summary>Whether <see cref="Write"/> loses nothing. A trained model needs a step that describes it.</summary>
    public bool CanBeStored => NextStep is not null && (TrainedModel is null || NextStep.Model is not null);

    /// <summary>The revision of the analysis under which the sums were sealed. If it is older than this program's, a
    /// sum opens only while both revisions derive exactly the same states and steps.</summary>
    public int Revision { get; private init; }

    // The model of the last step that improved one.
    private IJobModel? TrainedModel { get; init; }

    // The number of the study's hospitals.
    private int MemberCount { get; init; }

    /// <param name="weights">The job's initial weights; <see cref="GlobalModel.None"/> if it names none.</param>
    /// <param name="members">The number of the study's hospitals.</param>
    /// <param name="revision">As <see cref="Revision"/>; null for this program's.</param>
    /// <exception cref="FaultException">The weights do not fit the job.</exception>
    public static JobHistory Begin(AnalysisRun run, GlobalModel weights, int members, int? revision = null) =>
        new(run, run.Start(weights), [], run.Hash)
        {
            MemberCount = members,
            Revision = revision ?? run.Limits.Revision,
        };

    /// <summary>Reads <see cref="Write"/>. Null if the parts belong to another job or revision.</summary>
    /// <param name="revision">As <see cref="Revision"/>; null for this program's.</param>
    /// <exception cref="InvalidDataException">The parts are damaged.</exception>
    public static JobHistory? Read(AnalysisRun run, IReadOnlyList<byte[]> parts, int members, int? revision = null)
    {
        if (parts is not [var header, var stateParts, var weights, var keptModel]
            || OutcomeJson.Read<Stored>(header) is not { } stored)
            throw new InvalidDataException();
        if (stored.Run != run.Hash || stored.GetRevision(run) != (revision ?? run.Limits.Revision))
            return null;
        var state = new AnalysisState(StateParts.Parse(stateParts), ReadModel(weights))
        {
            Kept = ReadModel(keptModel),
            Sums = stored.Rounds.Length,
        };
        if (stored.State != state.Hash || state.Parts.KeptModel != state.Kept.Hash)
            throw new InvalidDataException();
        var hasTrained = stored.Rounds.Any(round => round.Iteration > 0);
        return new JobHistory(run, state, [.. stored.Rounds], stored.Link)
        {
            MemberCount = members,
            Revision = stored.GetRevision(run),
            TrainedModel = hasTrained ? run.NextStep(state)?.Model : null,
        };
    }

    /// <summary>The parts of the hospital's own file of this history. They share the state's memory.</summary>
    public ImmutableArray<ReadOnlyMemory<byte>> Write() =>
    [
        OutcomeJson.Write(new Stored(Run.Hash, State.Hash, Link, [.. Rounds]) { Revision = Revision }),
        State.Parts.Bytes.AsMemory(),
        State.Weights.ToBytes().AsMemory(),
        State.Kept.ToBytes().AsMemory(),
    ];

    /// <summary>The round in which these hospitals answer the next step.</summary>
    /// <inheritdoc cref="AnalysisRun.PlanRound(AnalysisState, ImmutableArray{HospitalId})" path="/exception"/>
    public RoundTask PlanRound(ImmutableArray<HospitalId> participants)
    {
        if (_cachedRound is { } cached
            && (cached.Participants == participants || cached.Participants.SequenceEqual(participants)))
            return cached;
        return _cachedRound = Run.PlanRound(State, NextStep!, participants).WithFixedEncoding(MemberCount);
    }

    /// <summary>The round that the hub has offered: the next step, or the early end of its stage.</summary>
    /// <exception cref="FaultException">The job cannot have this round.</exception>
    public RoundTask PlanOfferedRound(RoundOffer offer) => offer.EndsStage
        ? Run.PlanEndOfStage(State, NextStep!, offer.Participants)
        : PlanRound(offer.Participants);

    /// <summary>Everything that the hospitals of a round must agree on. Masks cancel only between equal shapes.
    /// </summary>
    /// <inheritdoc cref="RoundTask.Encoding" path="/exception"/>
    public SumShape GetSumShape(RoundTask round)
    {
        if (_cachedShape is { } cached && ReferenceEquals(cached.Round, round))
            return cached.Shape;
        var plan = new CanonicalWriter("FA/plan/v1").Digest(Link).Digest(State.Hash).Int32(Revision);
        round.Encoding.WriteTo(plan.Text(round.Step.Name).Int32(round.Step.Iteration));
        round.Step.Noise?.WriteTo(plan, round.Participants.Length);
        var shape = new SumShape(round.Encoding.RingBits, round.PaddedWords, round.Thresholds, plan.ToDigest());
        _cachedShape = new DescribedRound(round, shape);
        return shape;
    }

    /// <summary>The length that the weights are padded to when they leave a hospital.</summary>
    public int GetPaddedModelLength() =>
        checked((int)Math.Max(Run.MaxVectorLengths.WeightBytes, State.Weights.Bytes));

    /// <summary>The <see cref="Link"/> after this sum.</summary>
    public Digest ComputeNextLink(SealedSum sum) => Extend(Link, sum);

    /// <summary>The link that follows this link and this sum.</summary>
    public static Digest Extend(Digest link, SealedSum sum) =>
        new CanonicalWriter("FA/history/v1").Digest(link).Digest(sum.Offer.Hash).Hospitals(sum.ListHospitals())
            .ToDigest();

    /// <summary>The history after the next round. Null if no honest hospitals can have sent these words.</summary>
    /// <param name="words">The decrypted sum, with its tag verified. The history does not keep these bytes.</param>
    /// <param name="buffers">Has the memory for the next model; null for new memory.</param>
    public JobHistory? Update(SealedSum sum, ReadOnlyMemory<byte> words, JobBuffers? buffers = null)
    {
        var round = PlanOfferedRound(sum.Offer);
        var hospitals = sum.ListHospitals();
        var withoutPadding = words[..Math.Min(words.Length, round.Encoding.Bytes)];
        if (round.Encoding.Decode(withoutPadding, hospitals.Length) is not { } decoded)
            return null;
        var (next, end) = TryUpdate(round, decoded with { Buffers = buffers });
        var record = round.CreateRecord(sum.Offer.Id, hospitals, decoded, next) with { Members = MemberCount };
        record = round.AddSpending(record, Rounds.IsEmpty ? null : Rounds[^1]);
        if (end is not null)
            record = record with { Iteration = 0 };
        return new JobHistory(Run, next, Rounds.Add(record), ComputeNextLink(sum), end)
        {
            MemberCount = MemberCount,
            Revision = Revision,
            TrainedModel = end is null ? round.Step.Model ?? TrainedModel : TrainedModel,
        };
    }

    /// <summary>What the job publishes if it ends here. Before its last round, this is its newest model.</summary>
    /// <param name="members">The hospitals of the job's study.</param>
    public JobOutcome GetOutcome(ImmutableArray<HospitalId> members)
    {
        lock (_outcomeGate)
        {
            if (_cachedOutcome?.Members.SequenceEqual(members) != true)
                _cachedOutcome = new KnownOutcome(members, CreateOutcome(members));
            return _cachedOutcome.Outcome;
        }
    }

    private static GlobalModel ReadModel(byte[] bytes) =>
        bytes.Length == 0 ? GlobalModel.None : GlobalModel.WithUnknownLayout(bytes, Digest.Of(bytes));

    private (AnalysisState Next, Fault? End) TryUpdate(RoundTask round, DecodedSum sum)
    {
        var unchanged = State with { Loss = double.NaN, Figures = [] };
        try
        {
            return round.FindShortfall(sum) is { } shortfall ? (unchanged, shortfall) : (Run.Update(round, sum), null);
        }
        catch (FaultException e)
        {
            return (unchanged, e.Faults[0] with { What = $"Aggregation {NextRound}: {e.Faults[0].What}" });
        }
    }

    private JobOutcome CreateOutcome(ImmutableArray<HospitalId> members)
    {
        if (NextStep is not null || EndingFault is not null)
            return CreateEarlyOutcome(EndingFault);
        try
        {
            var result = Run.Finish(State, Rounds, members);
            return new JobOutcome(result.ToBytes(), Fault: null, result.Parameters, [.. Rounds]) { IsFinal = true };
        }
        catch (FaultException e)
        {
            return CreateEarlyOutcome(e.Faults[0]);
        }
    }

    // There is no model before the first round of training, and an exact fit that is not finished has no estimates.
    private JobOutcome CreateEarlyOutcome(Fault? fault)
    {
        var outcome = new JobOutcome(Result: null, fault, Model: default, [.. Rounds]) { IsFinal = fault is not null };
        var iteration = Rounds.LastOrDefault(round => round.Iteration > 0)?.Iteration;
        if (TrainedModel is not { } model || iteration is null || Run.Limits.IsExact)
            return outcome;
        var summary = new RoundSummary(Run, Run.Quorum, Rounds);
        var described = summary.Begin() with { Model = JsonNode.Parse(model.Description)!.AsObject() };
        var cause = fault is null ? "" : $" It failed with {fault.Code}.";
        var result = summary.Complete(described).WithWeights(model, State.Weights).Warn(
            JobFaults.JobNotDone,
            $"The job did not finish. This model is from round {iteration} of {model.Rounds}.{cause}");
        if (Run.Limits.CanHoldRows)
            result = AnalysisLimits.WarnOfRows(result);
        return outcome with { Result = result.ToBytes(), Model = result.Parameters };
    }

    private sealed record DescribedRound(RoundTask Round, SumShape Shape);

    private sealed record KnownOutcome(ImmutableArray<HospitalId> Members, JobOutcome Outcome);

    private sealed record Stored(Digest Run, Digest State, Digest Link, ImmutableArray<RoundRecord> Rounds)
    {
        public int? Revision { get; init; }

        public int GetRevision(AnalysisRun run) => Revision ?? run.Context.Settings.Revision;
    }
}
