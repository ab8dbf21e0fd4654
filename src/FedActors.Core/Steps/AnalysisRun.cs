using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Noise;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Steps;

/// <summary>
/// Leads a job's analysis through the rounds, and enforces the rules that hold for every analysis. All hospitals
/// call the same methods with the same sums. So they reach the same states and the same questions.
/// </summary>
public sealed class AnalysisRun
{
    // Shares that are decimal fractions do not add up to exactly 1 in binary.
    private const double WholeBudget = 1 + 1e-12;

    private const int MostFaults = 5;

    private readonly IAnalysis _analysis;

    private AnalysisRun(CompiledJob compiled, JobContext job, IAnalysis analysis)
    {
        Compiled = compiled;
        Job = job;
        _analysis = analysis;
        Limits = analysis.Limits;
        Model = analysis.Model;
    }

    public CompiledJob Compiled { get; }

    public JobContext Job { get; }

    /// <inheritdoc cref="CompiledJob.Hash"/>
    public Digest Hash => Compiled.Hash;

    /// <inheritdoc cref="IAnalysis.Limits"/>
    public Disclosure Limits { get; }

    /// <inheritdoc cref="IAnalysis.Model"/>
    public IJobModel? Model { get; }

    /// <inheritdoc cref="IAnalysis.Heir"/>
    public IHeir? Heir => _analysis.Heir;

    /// <summary>The hospitals that a round needs, before a step or an exact analysis asks for more.</summary>
    public Quorum Quorum => new(Job.Cohort, Job.Privacy.IsDistributed ? Job.Privacy.DescribeSharing() : null);

    /// <summary>What the hub must know of this job. Ask the job as it is signed, without its start.</summary>
    public JobOutline Outline => field ??= DrawOutline();

    /// <summary>Reads a job, and builds its analysis.</summary>
    /// <exception cref="FaultException">The job has faults, or this node does not know its analysis or a setting.
    /// </exception>
    public static AnalysisRun Open(CompiledJob job, AnalysisFactory analyses)
    {
        var context = JobContext.Read(job);
        var run = new AnalysisRun(job, context, analyses(context));
        run.CheckStart();
        run.CheckBudget();
        return run;
    }

    /// <summary>Why these hospitals cannot carry out the job; empty if they can. Only the first few faults are found,
    /// because a hostile job has thousands.</summary>
    /// <param name="file">Named in the faults.</param>
    public ImmutableArray<Fault> FindFaults(ImmutableArray<HospitalId> hospitals, string file) =>
        [.. ListFaults(hospitals).Take(MostFaults).Select(fault => fault with { Where = $"{file}: {fault.Where}" })];

    /// <summary>The most that the job's noise lets it reveal; default for a job without noise.</summary>
    /// <param name="hospitals">Those invited to a round; null if they are not known yet.</param>
    public PrivacyBudget Price(int? hospitals = null)
    {
        var privacy = Job.Privacy;
        if (!Job.HasNoise)
            return default;
        if (hospitals is null && privacy.Epsilon is { } limit)
            return new PrivacyBudget(limit, privacy.Delta);

        var costs = Limits.Noise.Select(noise => hospitals is { } count ? noise.Price(count) : noise.Price()).ToList();
        var epsilon = costs.Sum(terms => terms.Cost.Epsilon);
        if (costs.Count > 1)
            epsilon = Math.Max(epsilon, privacy.Epsilon ?? 0);
        return new PrivacyBudget(epsilon, privacy.Delta);
    }

    /// <summary>The hash by which hospitals must know the job's start; null if the job names none. A job that only
    /// applies weights names them with their meaning, so that nobody can give known weights another one.</summary>
    public Digest? NameStart()
    {
        if (Job.StartWeights is { } weights && Model is { Rounds: 0 })
            return Model.Identify(weights);
        return Job.StartWeights;
    }

    /// <summary>The state of round 1.</summary>
    /// <param name="weights">The job's start weights; <see cref="GlobalModel.None"/> if it names none.</param>
    public State Start(GlobalModel weights) => _analysis.Start(State.Empty with { Weights = weights });

    /// <summary>The next step; null if the job is finished.</summary>
    /// <exception cref="FaultException">The step is beyond the limits of the analysis, or lacks the job's noise.
    /// </exception>
    public Step? NextStep(State state)
    {
        if (_analysis.NextStep(state) is not { } step)
            return null;
        if (state.Sums >= Limits.MostRounds)
            throw Mismatch($"This is round {state.Sums + 1}, but the job has at most {Limits.MostRounds}.");
        if (!HasPlannedNoise(state, step))
            throw Mismatch($"The step '{step.Name}' does not have the noise that its job has planned.");
        return step;
    }

    /// <summary>The hospitals that the round of this step needs, before an exact analysis asks for all.</summary>
    public Quorum ChooseQuorum(Step step) => step.FullWeight is null ? Quorum.InvitingAll() : Quorum;

    /// <summary>The round in which these hospitals answer the next step.</summary>
    /// <exception cref="FaultException">The job is finished, or an exact job began with other hospitals.</exception>
    public RoundTask PlanRound(State state, ImmutableArray<HospitalId> cohort)
    {
        var step = NextStep(state) ?? throw Mismatch($"This is round {state.Sums + 1}, but the job ends before it.");
        return PlanRound(state, step, cohort);
    }

    /// <inheritdoc cref="PlanRound(State, ImmutableArray{HospitalId})"/>
    internal RoundTask PlanRound(State state, Step step, ImmutableArray<HospitalId> cohort)
    {
        var quorum = ChooseQuorum(step);
        if (!Limits.IsExact)
            return new RoundTask(this, state, step, cohort, quorum);
        if (state.Find<FixedHospitals>() is { } first && !first.ToIds().SequenceEqual(cohort))
            throw Mismatch($"Every sum of this exact job must hold {string.Join(", ", first.Names)}.");

        // The thresholds of the secure sum follow from this quorum. So no hospital signs a smaller survivor set.
        return new RoundTask(this, state, step, cohort, quorum.NeedingAll(cohort));
    }

    /// <summary>The state after a round.</summary>
    /// <exception cref="FaultException">The sum ends the job.</exception>
    public State Fold(RoundTask round, DecodedSum sum)
    {
        var state = round.State with { Loss = double.NaN, Figures = [] };
        if (Limits.IsExact && state.Sums == 0)
            state = state.With(new FixedHospitals([.. round.Cohort.Select(hospital => $"{hospital}")]));
        if (round.Step.Noise is not null && !ContinuesGrant(round.Step))
            state = state.With(new NoisySteps(CountNoisySteps(state) + 1));

        var open = new OpenSum(sum, round.Code);
        if (round.Step is SumStep step)
            open = open with { Totals = step.ReadTotals(sum) };
        return _analysis.Fold(state, open) with { Sums = state.Sums + 1 };
    }

    /// <summary>What the finished job publishes.</summary>
    /// <param name="rounds">All committed rounds.</param>
    /// <param name="members">The hospitals of the job's study.</param>
    public JobResult Finish(State state, IReadOnlyList<RoundRecord> rounds, ImmutableArray<HospitalId> members)
    {
        var quorum = state.Find<FixedHospitals>() is { } all ? Quorum.NeedingAll(all.ToIds()) : Quorum;
        var summary = new RoundSummary(this, quorum, rounds);
        var result = summary.Complete(_analysis.Finish(state, summary.Begin()));
        return summary.WarnOfUninvited(_analysis.Review(state, result, rounds), members);
    }

    private JobOutline DrawOutline() =>
        new(PeerText.Safe(Limits.Method ?? Job.Settings.Analysis), EnumText.Of(Job.Privacy.Mode))
        {
            Guarantee = Job.HasNoise ? $"{Price()}" : "",
            SharedNoise = Quorum.Noise,
            SpareReleases = Limits.Noise.Select(noise => noise.Releases - noise.Rounds).DefaultIfEmpty().Max(),
            NeedsNominalPatients = Model is { NeedsNominalPatients: true },
            IsExact = Limits.IsExact,
            MayQueue = Limits.RunsProgram,
            Rounds = Model?.Rounds ?? 0,
            ModelBytes = Model is { IsDecided: true } ? Model.Bytes : 0,
        };

    private static bool ContinuesGrant(Step step) => step is { Noise.Rounds: > 1, Iteration: > 1 };

    private static int CountNoisySteps(State state) => state.Find<NoisySteps>()?.Begun ?? 0;

    private static FaultException Mismatch(string what) => new(new Fault(
        SumFaults.SecaggPlanMismatch, what, "", "Use the same version of FedActors at the hub and the hospitals."));

    private static FaultException RefuseNoise(string what) => new(new Fault(SumFaults.SecaggPlanMismatch, what,
        "job.privacy", "The analysis has a fault. Its Limits.Noise must list the noise of each of its steps."));

    // Officers approve the noise in the limits. A step may take its length from earlier sums, but nothing else.
    private bool HasPlannedNoise(State state, Step step)
    {
        if (step.Noise is not { } noise)
            return !Job.HasNoise;

        var position = CountNoisySteps(state) - (ContinuesGrant(step) ? 1 : 0);
        if (Limits.Noise.ElementAtOrDefault(position) is not { } planned)
            return false;
        return KeepsGuarantee(noise)
            && noise.Privacy.SamplingRate == planned.Privacy.SamplingRate
            && noise.Share == planned.Share
            && noise.Rounds == planned.Rounds
            && noise.SumsPerRound == planned.SumsPerRound;
    }

    private bool KeepsGuarantee(StepNoise noise) =>
        Job.Privacy == noise.Privacy with { Clip = Job.Privacy.Clip, SamplingRate = Job.Privacy.SamplingRate };

    private void CheckStart()
    {
        if (Job.Terms.StartFrom is not null && Heir is null || Job.Terms.Weights is not null && Model is null)
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                $"The analysis {Job.Settings.Analysis} starts from no model.", "job.start-from", "Remove the key."));
    }

    private void CheckBudget()
    {
        if (Job.HasNoise == Limits.Noise.IsEmpty || !Limits.Noise.All(KeepsGuarantee))
            throw RefuseNoise("The analysis does not plan the noise that its job asks for.");
        if (Limits.Noise.Any(noise => noise.Share <= 0) || Limits.Noise.Sum(noise => noise.Share) > WholeBudget)
            throw RefuseNoise("The steps of the analysis together cost more than the job's privacy budget.");
        if (Job.HasNoise && Job.Privacy.EvaluationShare != 0 && Model is null)
            throw new FaultException(new Fault(PrivacyFaults.ModeNeedsOtherSettings,
                "The job trains no model, so it evaluates none.", "job.privacy.evaluation-share",
                "Remove evaluation-share."));
    }

    private IEnumerable<Fault> ListFaults(ImmutableArray<HospitalId> hospitals)
    {
        foreach (var fault in Job.Cohort.FindFaults(hospitals))
            yield return fault;

        var noiseFaults = ListNoiseFaults(Job.Cohort.CountInvited(hospitals.Length)).Distinct().ToList();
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
        if (Job.HasNoise && Job.Privacy.CheckDelta(Job.Patients) is { } tooLarge)
            yield return tooLarge;
        foreach (var fault in Limits.Noise.SelectMany(noise => noise.FindFaults(invited)))
            yield return fault;
    }

    /// <param name="Begun">How many entries of <see cref="Disclosure.Noise"/> have a sum.</param>
    [Finding("noisy-steps")]
    private sealed record NoisySteps(int Begun);
}
