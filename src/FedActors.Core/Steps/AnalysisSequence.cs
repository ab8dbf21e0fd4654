using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;

namespace FedActors.Core.Steps;

/// <summary>
/// Runs analyses in sequence, such as prepare, fit and evaluate. Each part starts from the state and weights left by
/// the earlier parts, and counts its rounds from 0. A part may need no rounds at all.
/// </summary>
public sealed class AnalysisSequence : IAnalysis
{
    private readonly ImmutableArray<IAnalysis> _parts;

    public AnalysisSequence(params IEnumerable<IAnalysis> parts)
    {
        _parts = [.. parts.SelectMany(part => part is AnalysisSequence inner ? inner._parts : [part])];
        Limits = new AnalysisLimits(_parts.Sum(part => part.Limits.MaxRounds))
        {
            Revision = _parts.Select(part => part.Limits.Revision).DefaultIfEmpty(1).Max(),
            // The catalogue's part comes last.
            Custom = _parts.LastOrDefault()?.Limits.Custom,
            ExcludedHospitals = _parts.LastOrDefault()?.Limits.ExcludedHospitals ?? [],
            Columns = [.. _parts.SelectMany(part => part.Limits.Columns).Distinct()],
            Variables = [.. _parts.SelectMany(part => part.Limits.Variables).Distinct()],
            Sums = [.. _parts.SelectMany(part => part.Limits.Sums).Distinct()],
            Work = [.. _parts.SelectMany(part => part.Limits.Work)],
            Method = _parts.Select(part => part.Limits.Method).FirstOrDefault(method => method is not null),
            Noise = [.. _parts.SelectMany(part => part.Limits.Noise)],
            RunsNetwork = _parts.Any(part => part.Limits.RunsNetwork),
            CanHoldRows = _parts.Any(part => part.Limits.CanHoldRows),
            RunsScript = _parts.Any(part => part.Limits.RunsScript),
            HeldOut = _parts.Select(part => part.Limits.HeldOut).DefaultIfEmpty().Max(),
            Validation = _parts.Select(part => part.Limits.Validation).DefaultIfEmpty().Max(),
            ShowsHospitals = _parts.Any(part => part.Limits.ShowsHospitals),
            PatientsPerCoefficient = _parts.Min(part => part.Limits.PatientsPerCoefficient),
            MaxCells = _parts.Select(part => part.Limits.MaxCells).DefaultIfEmpty().Max(),
            IsExact = _parts.Any(part => part.Limits.IsExact),
        };
    }

    /// <summary>
    /// The parts, with nested sequences flattened. A part may wrap another sequence only if that sequence has
    /// <see cref="IsInner"/> set.
    /// </summary>
    public ImmutableArray<IAnalysis> Parts => _parts;

    /// <summary>
    /// Whether this sequence runs inside a part of another sequence. It then stores its position under a separate key
    /// in the state.
    /// </summary>
    public bool IsInner { get; init; }

    public AnalysisLimits Limits { get; }

    public MaxVectorLengths MaxVectorLengths =>
        _parts.Aggregate(default(MaxVectorLengths), (max, part) => max.Join(part.MaxVectorLengths));

    public IJobModel? Model => _parts.Select(part => part.Model).FirstOrDefault(model => model is not null);

    public IWarmStart? WarmStart =>
        _parts.Select(part => part.WarmStart).FirstOrDefault(warmStart => warmStart is not null);

    public IEnumerable<Fault> FindFaults(int hospitals) => _parts.SelectMany(part => part.FindFaults(hospitals));

    public RequiredSampleSize? ComputeRequiredSampleSize(int hospitals, IReadOnlyList<IJobData> data) =>
        _parts.Select(part => part.ComputeRequiredSampleSize(hospitals, data)).FirstOrDefault(need => need is not null);

    public AnalysisState Start(AnalysisState before) => StartNextActivePart(part: 0, before, sumsBefore: 0);

    public Step? NextStep(AnalysisState state)
    {
        var (part, sumsBefore) = FindPosition(state);
        if (part == _parts.Length)
            return null;
        return _parts[part].NextStep(state with { Sums = state.Sums - sumsBefore });
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var (part, sumsBefore) = FindPosition(state);
        var sumsInPart = state.Sums - sumsBefore;
        var updatedState = _parts[part].Update(state with { Sums = sumsInPart }, sum);
        if (_parts[part].NextStep(updatedState with { Sums = sumsInPart + 1 }) is not null)
            return updatedState;
        return StartNextActivePart(part + 1, updatedState, state.Sums + 1);
    }

    public AnalysisState EndEarly(AnalysisState state)
    {
        var (part, sumsBefore) = FindPosition(state);
        var ended = _parts[part].EndEarly(state with { Sums = state.Sums - sumsBefore });
        return StartNextActivePart(part + 1, ended, state.Sums + 1);
    }

    public JobResult Finish(AnalysisState state, JobResult result) =>
        _parts.Aggregate(result, (soFar, part) => part.Finish(state, soFar));

    public JobResult Review(AnalysisState state, JobResult result, IReadOnlyList<RoundRecord> rounds) =>
        _parts.Aggregate(result, (soFar, part) => part.Review(state, soFar, rounds));

    // Starts the parts from this index on, until one of them has a step to run.
    private AnalysisState StartNextActivePart(int part, AnalysisState state, int sumsBefore)
    {
        for (; part < _parts.Length; part++)
        {
            state = _parts[part].Start(state with { Sums = 0 });
            if (_parts[part].NextStep(state) is not null)
                break;
        }
        if (part == 0)
            return state;
        var position = new Position(part, sumsBefore);
        return IsInner ? state.With(new InnerPosition(position)) : state.With(position);
    }

    private Position FindPosition(AnalysisState state) =>
        (IsInner ? state.Find<InnerPosition>()?.Position : state.Find<Position>()) ?? new Position(0, 0);

    [StatePart("inner-position")]
    private sealed record InnerPosition(Position Position);

    [StatePart("position")]
    private sealed record Position(int Part, int SumsBefore);
}
