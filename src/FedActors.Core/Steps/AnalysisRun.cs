using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Noise;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Core.Steps;

/// <summary>
/// Drives a job's analysis through its rounds, and enforces the rules that hold for every analysis. All hospitals call
/// the same methods with the same aggregates, so they derive the same states and the same steps.
/// </summary>
public sealed class AnalysisRun
{
    private const int MaxFaults = 5;

    private readonly IAnalysis _analysis;
    private readonly Lazy<MaxVectorLengths> _maxVectorLengths;

    private AnalysisRun(CompiledJob compiled, JobContext job, AnalysisFactory analyses)
    {
        var analysis = analyses(job);
        _maxVectorLengths = new(() => ComputeMaxVectorLengths(analyses));
        Compiled = compiled;
        Context = job;
        _analysis = analysis;
        Limits = analysis.Limits;
        Model = analysis.Model;
    }

    public CompiledJob Compiled { get; }

    public JobContext Context { get; }

    /// <inheritdoc cref="CompiledJob.Hash"/>
    public Digest Hash => Compiled.Hash;

    /// <inheritdoc cref="IAnalysis.Limits"/>
    public AnalysisLimits Limits { get; }

    /// <inheritdoc cref="IAnalysis.MaxVectorLengths"/>
    public MaxVectorLengths MaxVectorLengths => _maxVectorLengths.Value;

    /// <summary>Null for a job without differential privacy.</summary>
    public NoiseBudget? Budget => Limits.MainNoise?.Budget;

    /// <inheritdoc cref="IAnalysis.Model"/>
    public IJobModel? Model { get; }

    /// <inheritdoc cref="IAnalysis.WarmStart"/>
    public IWarmStart? WarmStart => _analysis.WarmStart;

    /// <summary>The hospitals that a round needs, before a step or an exact analysis asks for more.</summary>
    public Quorum Quorum =>
        new(Context.Participation, Context.Privacy.IsDistributed ? Context.Privacy.DescribeSharing() : null);

    /// <summary>
    /// The summary that the hub needs to schedule the job. Read it from the run of the job as signed, without a
    /// <see cref="JobStart"/>.
    /// </summary>
    public JobOutline Outline => field ??= CreateOutline();

    /// <summary>Reads a job, and builds its analysis.</summary>
    /// <exception cref="FaultException">The job has faults, or this node does not know its analysis or a setting.
    /// </exception>
    public static AnalysisRun Open(CompiledJob job, AnalysisFactory analyses)
    {
        var context = JobContext.Read(job);
        var run = new AnalysisRun(job, context, analyses);
        run.CheckStart();
        run.CheckBudget();
        return run;
    }

    /// <summary>Why these hospitals cannot carry out the job; empty if they can. Only the first few faults are found,
    /// because a hostile job has thousands.</summary>
    /// <param name="file">Named in the faults.</param>
    public ImmutableArray<Fault> FindFaults(ImmutableArray<HospitalId> hospitals, string file) =>
        [.. ListFaults(hospitals).Take(MaxFaults).Select(fault => fault with { Where = $"{file}: {fault.Where}" })];

    /// <summary>FA-8133 if this program may not compute the job; otherwise null. The signed revision is a minimum,
    /// except for a custom analysis, whose revision the officer has approved. Such a job stays readable, because a
    /// study must still count what it has cost.</summary>
    public Fault? CheckRevision()
    {
        var jobRevision = Context.Settings.Revision;
        if (Limits.Custom is not null)
            return jobRevision == Limits.Revision ? null : DescribeOtherCustomRevision(jobRevision);
        if (jobRevision <= Limits.Revision)
            return null;
        return new Fault(StudyFaults.OtherRevision,
            $"The job needs revision {jobRevision} of the analysis {Context.Settings.Analysis}, but FedActors "
                + $"{SoftwareVersion.Text} at this hospital has revision {Limits.Revision}.", "job",
            "The job waits until the hospital has updated FedActors.");
    }

    /// <inheritdoc cref="IAnalysis.ComputeRequiredSampleSize"/>
    public RequiredSampleSize? ComputeRequiredSampleSize(int hospitals, IReadOnlyList<IJobData> data) =>
        _analysis.ComputeRequiredSampleSize(hospitals, data);

    /// <summary>The job's maximum privacy cost (epsilon, delta); zero for a job without differential privacy.</summary>
    public PrivacyBudget ComputePrivacyCost()
    {
        if (Budget is not { } budget)
            return default;
        return Context.Privacy.Epsilon is { } limit
            ? new PrivacyBudget(limit, Context.Privacy.Delta)
            : budget.Terms.Cost;
    }

    /// <summary>
    /// Whether every sum must include all hospitals of the study, which is the default without differential privacy.
    /// Only gradient training tolerates dropouts by default: it runs for hours, and needs the same trust in either
    /// case.
    /// </summary>
    /// <param name="hospitals">Those of the study, sorted.</param>
    public bool NeedsAll(ImmutableArray<HospitalId> hospitals)
    {
        if (Context.HasNoise)
            return false;
        var takesGradientSteps = Limits is { CanHoldRows: true, IsExact: false };
        var asksForFewer =
            Context.Participation.Minimum is not null || Context.Participation.Fraction < 1 || takesGradientSteps;
        return !asksForFewer || !Context.Participation.AllowsFewer(hospitals);
    }

    /// <summary>The state of round 1.</summary>
    /// <param name="weights">The job's initial weights; <see cref="GlobalModel.None"/> if it names none.</param>
    public AnalysisState Start(GlobalModel weights) =>
        Guard("starting", () => _analysis.Start(AnalysisState.Empty with { Weights = weights }));

    /// <summary>The next step; null if the job is finished.</summary>
    /// <exception cref="FaultException">The step is beyond the limits of the analysis, or lacks the job's noise.
    /// </exception>
    public Step? NextStep(AnalysisState state)
    {
        if (Guard("preparing a round", () => _analysis.NextStep(state)) is not { } step)
            return null;
        if (state.Sums >= Limits.MaxRounds)
            throw CreateMismatchException(
                $"This is aggregation {state.Sums + 1}, but the job has at most {Limits.MaxRounds}.");
        if (!HasPlannedNoise(state, step))
            throw CreateMismatchException($"The step '{step.Name}' does not have the noise that its job has planned.");
        if (step.Length > MaxVectorLengths.GetPaddedLength(step, state.Find<FixedHospitals>()?.Names.Length ?? 1))
            throw CreateLengthException(step);
        return step;
    }

    /// <summary>The hospitals that the round of this step needs, before an exact analysis asks for all.</summary>
    public Quorum ChooseQuorum(Step step) => step.FullWeight is null ? Quorum.InvitingAll() : Quorum;

    /// <summary>The round in which these hospitals answer the next step.</summary>
    /// <exception cref="FaultException">The job is finished, or an exact job began with other hospitals.</exception>
    public RoundTask PlanRound(AnalysisState state, ImmutableArray<HospitalId> participants)
    {
        var step = NextStep(state)
            ?? throw CreateMismatchException($"This is aggregation {state.Sums + 1}, but the job ends before it.");
        return PlanRound(state, step, participants);
    }

    /// <inheritdoc cref="PlanRound(AnalysisState, ImmutableArray{HospitalId})"/>
    internal RoundTask PlanRound(AnalysisState state, Step step, ImmutableArray<HospitalId> participants)
    {
        var quorum = ChooseQuorum(step);
        if (!Limits.IsExact)
            return new RoundTask(this, state, step, participants, quorum);
        if (state.Find<FixedHospitals>() is { } first && !first.ToIds().SequenceEqual(participants))
            throw CreateMismatchException(
                $"Every sum in this exact job must include {string.Join(", ", first.Names)}.");

        // The thresholds of the secure sum follow from this quorum. So no hospital signs a smaller survivor set.
        return new RoundTask(this, state, step, participants, quorum.NeedingAll(participants));
    }

    /// <summary>The round that ends the stage of this step instead of answering it.</summary>
    /// <exception cref="FaultException">The job needs the step.</exception>
    public RoundTask PlanEndOfStage(AnalysisState state, Step step, ImmutableArray<HospitalId> participants)
    {
        if (!Context.HasNoise || step.EarlyEnd is null)
            throw CreateMismatchException($"The job cannot do without aggregation {state.Sums + 1}.");
        return PlanRound(state, new EndOfStageStep(step) { Model = step.Model }, participants);
    }

    /// <summary>The state after a round.</summary>
    /// <exception cref="FaultException">The sum ends the job.</exception>
    public AnalysisState Update(RoundTask round, DecodedSum sum)
    {
        var state = round.State with { Loss = double.NaN, Figures = [] };
        if (round.Step is EndOfStageStep end)
            return _analysis.EndEarly(end.Unpaid.EarlyEnd!.AddTo(state)) with { Sums = state.Sums + 1 };
        if (Limits.IsExact && state.Sums == 0)
            state = state.With(new FixedHospitals([.. round.Participants.Select(hospital => $"{hospital}")]));
        var noise = round.Step.Noise;
        if (noise is not null)
        {
            state = SpentBudget.Add(state, round.Step.Sets, noise.Parts);
            state = DroppedPatients.Add(state, round, sum);
        }

        var deviation = noise?.ComputeDeviation(round.Encoding.Parties, sum.Parties) ?? 0;
        var decrypted = new DecryptedSum(sum)
        {
            Noise = deviation,
            Participants = round.Participants,
            MaxParties = round.Parties,
            Step = round.Step as SumStep,
        };
        decrypted.Step?.RequireAnswers(sum);
        var next = Guard("processing a round's totals", () => _analysis.Update(state, decrypted));
        return next with { Sums = state.Sums + 1 };
    }

    /// <summary>What the finished job publishes.</summary>
    /// <param name="rounds">All committed rounds.</param>
    /// <param name="members">The hospitals of the job's study.</param>
    public JobResult Finish(AnalysisState state, IReadOnlyList<RoundRecord> rounds, ImmutableArray<HospitalId> members)
    {
        var quorum = state.Find<FixedHospitals>() is { } fixedHospitals
            ? Quorum.NeedingAll(fixedHospitals.ToIds())
            : Quorum;
        var summary = new RoundSummary(this, quorum, rounds);
        var result = Guard("writing the result", () => summary.Complete(_analysis.Finish(state, summary.Begin())));
        result = DroppedPatients.Publish(state, result);
        result = EarlyEnd.Publish(state, result, rounds);
        result = Guard("reviewing the result", () => _analysis.Review(state, result, rounds));
        if (Limits.Custom is { } custom)
            result = result.Explain(custom.DescribeForMethods());
        return summary.WarnOfUninvited(result, members);
    }

    private T Guard<T>(string activity, Func<T> code) =>
        Limits.Custom is null ? code() : Limits.Custom.Run(activity, code);

    private Fault DescribeOtherCustomRevision(int jobRevision)
    {
        var fix = jobRevision > Limits.Revision
            ? $"The hospital must update its host, so that AddFedActorsAnalysis registers revision {jobRevision}, and "
                + "restart the node. Then submit the job again."
            : "The researcher must update the analysis's class, and so must every other hospital. A job that has "
                + "begun, or is not planned, then needs a new name. A planned job needs an amendment.";
        return new Fault(StudyFaults.OtherRevision,
            $"The job needs revision {jobRevision} of the analysis {Context.Settings.Analysis}, which is not part of "
                + $"FedActors. This hospital has revision {Limits.Revision}.", "job", fix);
    }

    // Ignore inputs inherited from an earlier model. They depend on that job's aggregates, which the vector lengths
    // must not reveal.
    private MaxVectorLengths ComputeMaxVectorLengths(AnalysisFactory analyses)
    {
        if (Context.Start.Inherited.Length == 0)
            return _analysis.MaxVectorLengths;
        return Open(Compiled with { Start = JobStart.None }, analyses).MaxVectorLengths;
    }

    private JobOutline CreateOutline() =>
        new(UntrustedText.Sanitize(Limits.Method ?? Context.Settings.Analysis), EnumText.Of(Context.Privacy.Mode))
        {
            Guarantee = Context.HasNoise ? $"{ComputePrivacyCost()}" : "",
            SharedNoise = Quorum.Noise,
            SpareReleases = Limits.MainNoise is { } noise ? noise.Budget.Reserve / noise.Parts : 0,
            NeedsNominalPatients = Model is { NeedsNominalPatients: true },
            IsExact = Limits.IsExact,
            MayQueue = Limits.StartsProcess,
            Rounds = Model?.Rounds ?? 0,
            ModelBytes = Model?.Bytes ?? 0,
        };

    private static FaultException CreateMismatchException(string what) => new(new Fault(
        SumFaults.SecaggPlanMismatch, what, "", "Use the same version of FedActors at the hub and the hospitals."));

    private static FaultException CreateLengthException(Step step) => new(new Fault(SumFaults.SecaggPlanMismatch,
        $"The step '{step.Name}' is longer than its job has planned. Its length could tell the hub something.", "job",
        "Remove the inputs that are constant or too rare. An analysis of your own must declare Longest."));

    private static FaultException CreateNoiseException(string what) => new(new Fault(SumFaults.SecaggPlanMismatch, what,
        "job.privacy", "The analysis has a bug. Its Limits.Noise must list its noise, all of one budget."));

    // Officers approve the budget. A step may take its length and its parts from earlier sums, but nothing else.
    private bool HasPlannedNoise(AnalysisState state, Step step)
    {
        if (step.Noise is not { } noise)
            return !Context.HasNoise;
        return IsCoveredByBudget(noise) && SpentBudget.Read(state, step.Sets) + noise.Parts <= noise.Budget.Parts;
    }

    private bool IsCoveredByBudget(StepNoise noise) => noise.Budget == Budget && noise.IsCovered();

    private bool MatchesJobPrivacy(NoiseBudget budget) =>
        Context.Privacy == budget.Privacy with { Clip = Context.Privacy.Clip };

    private void CheckStart()
    {
        var hasUnsupportedWarmStart = Context.Terms.StartFrom is not null && WarmStart is null;
        if (hasUnsupportedWarmStart || (Context.Terms.Weights is not null && Model is null))
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                $"The analysis {Context.Settings.Analysis} cannot start from a model.", "job.start-from",
                "Remove the key."));
    }

    private void CheckBudget()
    {
        var plansRequestedNoise = Budget is { } budget ? MatchesJobPrivacy(budget) : !Context.HasNoise;
        if (!plansRequestedNoise)
            throw CreateNoiseException("The analysis does not plan the noise that its job asks for.");
        if (!Limits.Noise.All(IsCoveredByBudget))
            throw CreateNoiseException("The job's privacy budget does not cover a step of the analysis.");
        if (Context.HasNoise && Context.Privacy.EvaluationShare != 0 && Model is null)
            throw new FaultException(new Fault(PrivacyFaults.ModeNeedsOtherSettings,
                "The job trains no model, so it evaluates none.", "job.privacy.evaluation-share",
                "Remove evaluation-share."));
    }

    private IEnumerable<Fault> ListFaults(ImmutableArray<HospitalId> hospitals)
    {
        foreach (var fault in Context.Participation.FindFaults(hospitals))
            yield return fault;

        var noiseFaults = ListNoiseFaults(Context.Participation.CountInvited(hospitals.Length)).Distinct().ToList();
        foreach (var fault in noiseFaults)
            yield return fault with { Where = $"job.privacy.{fault.Where}" };

        // An analysis may compute with its noise, which must be sound for that.
        if (noiseFaults.Count > 0)
            yield break;
        foreach (var fault in _analysis.FindFaults(hospitals.Length))
            yield return fault;
    }

    private IEnumerable<Fault> ListNoiseFaults(int invited)
    {
        if (Context.HasNoise && Context.Privacy.CheckDelta(Context.Patients) is { } tooLarge)
            yield return tooLarge;
        foreach (var fault in Limits.Noise.SelectMany(noise => noise.FindFaults(invited)))
            yield return fault;
    }
}
