using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Hospital.Steps;
using FedActors.Learning.Export;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Federation;
using FedActors.Statistics.Regression;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Attacks.Tests.Neighbours;

/// <summary>Leads a valid job through its rounds, on two tables that differ in one patient. Both hospitals get the same
/// public state and the same noise.</summary>
internal sealed class NeighbourJob
{
    private const int MaxRepeats = 12;

    private static readonly ImmutableArray<HospitalId> Cohort = [new("a"), new("b"), new("c")];
    private static readonly EphemeralKeys Keys = EphemeralKeys.Create(Cohort);
    private static readonly PaperStudy Study = new(Keys.Hub);

    private readonly AnalysisRun _run;
    private readonly List<RoundRecord> _rounds = [];
    private AnalysisState _state;

    private NeighbourJob(AnalysisRun run, GlobalModel weights)
    {
        _run = run;
        _state = run.Start(weights);
    }

    /// <summary>The names of the sums that the hospitals have answered.</summary>
    public List<string> Steps { get; } = [];

    /// <summary>The types of the private queries in these sums.</summary>
    public HashSet<string> Queries { get; } = [];

    /// <summary>The patients that these sums have read.</summary>
    public HashSet<PatientSets> Sets { get; } = [];

    /// <summary>Those of the patient, if she has added anything to a sum. Else null.</summary>
    public ImmutableArray<Trait>? MovedBy { get; private set; }

    /// <summary>Whether the work was compared with that for other values of hers.</summary>
    public bool HasEqualWork { get; private set; }

    public bool IsFinished { get; private set; }

    /// <summary>Whether the finished job has a model or a score.</summary>
    public bool HasModel => Result.WeightsSha256 is not null || Result.Score is not null;

    public JobTerms Terms => _run.Context.Terms;

    private JobResult Result => field ??= _run.Finish(_state, _rounds, Cohort);

    private GlobalModel Weights => _run.Model?.ReadParameters(_state.Weights) ?? GlobalModel.None;

    /// <param name="weights">Those that the job brings.</param>
    /// <param name="earlier">The job that <c>start-from</c> names.</param>
    /// <exception cref="FaultException">The job is invalid.</exception>
    public static NeighbourJob Open(JobContext job, GlobalModel? weights, NeighbourJob? earlier)
    {
        var compiled = job.WithHospitals(Study.Signed.Plan.ListHospitalNames()).Compile()
            .WithStudy(Study.Signed.Plan.Name);
        var run = AnalysisRun.Open(compiled, AnalysisCatalog.BuiltIn.Create);
        if (job.Terms.StartFrom is not null)
        {
            weights = earlier!.Weights;
            var inherited = run.WarmStart!.Inherit(earlier.Result)
                ?? throw new InvalidOperationException("No model fits.");
            var start = new JobStart(run.Model is null ? null : weights.Hash, inherited);
            run = AnalysisRun.Open(compiled with { Start = start }, AnalysisCatalog.BuiltIn.Create);
        }
        if (run.FindFaults(Cohort, "job.conf") is [_, ..] faults)
            throw new FaultException(faults);
        if (weights is null || run.Model is null)
            return new NeighbourJob(run, GlobalModel.None);
        return new NeighbourJob(run, run.Model.ReadParameters(weights));
    }

    public async Task CompareAsync(Random random, int maxPatients = int.MaxValue)
    {
        var tables = new NeighbouringTables(random, _run.Context, maxPatients);
        var noise = random.Next();
        var security = Keys.GetSecureAggregationOptions(Cohort[0]);
        await using var with = new WatchedHospital(Cohort[0], security, tables.With, noise);
        await using var without = new WatchedHospital(Cohort[0], security, tables.Without, noise);
        await using var changed =
            tables.Changed is null ? null : new WatchedHospital(Cohort[0], security, tables.Changed, noise);
        var permit = new JobAuthorization(Study.Signed, Study.Sign(_run.Compiled).Job, Snapshot: default);
        while (_run.NextStep(_state) is { } step)
        {
            var round = _run.PlanRound(_state, Cohort);
            if (!with.Allows(round))
                return;
            var id = new RoundId(_run.Context.Name, _rounds.Count + 1, Attempt: 1);
            var offer =
                new RoundOffer(id, Generation: default, KeyId: default, Serial: 1, IsGuarded: false, Cohort, Cohort);
            var comparison = new NeighbourRound(new StepExecutor.RunStep(offer, round, permit, default), with, without);
            if (await comparison.CompareAsync() is not { } update)
                return;
            if (changed is not null)
                await comparison.CompareWorkAsync(changed);
            HasEqualWork = changed is not null;
            Steps.Add(step.Name);
            if (step is SumStep { Question: PrivateQuestion question })
                Queries.Add(question.CreateQuery().GetType().Name);
            Sets.Add(step.Sets);
            if (comparison.IsMoved)
                MovedBy = tables.Traits;
            if (!TryUpdate(id, round, update))
                return;
            if (_run.NextStep(_state) is null && random.Next(4) == 0)
                await RepeatAsync(new StepExecutor.RunStep(offer, round, permit, default), with, without);
        }
        IsFinished = true;
    }

    /// <summary>Writes what <c>model.from</c> reads.</summary>
    public void WriteResult(string folder)
    {
        File.WriteAllBytes(Path.Combine(folder, "result.json"), Result.ToBytes());
        if (_run.Model is not TrainingPlan training)
            return;
        using var file = File.Create(Path.Combine(folder, "model.safetensors"));
        Safetensors.Write(file, training.Model.Layout, Weights.ParameterBytes().Span);
    }

    // The hub asks for the last round again and again, until the ledger refuses.
    private static async Task RepeatAsync(StepExecutor.RunStep last, WatchedHospital with, WatchedHospital without)
    {
        for (var attempt = 2; attempt <= MaxRepeats; attempt++)
        {
            var again = last with { Offer = last.Offer with { Id = last.Offer.Id with { Attempt = attempt } } };
            if (await new NeighbourRound(again, with, without).CompareAsync() is null)
                return;
        }
    }

    // All three hospitals send this update. A noisy sum may end the job, and that costs no privacy.
    private bool TryUpdate(RoundId id, RoundTask round, byte[] update)
    {
        var words = new ModularSum(round.Encoding.RingBits, round.Encoding.Bytes);
        foreach (var _ in Cohort)
            words.Add(update);
        var sum = round.Encoding.Decode(words.Words.ToArray(), Cohort.Length)!;
        try
        {
            _state = _run.Update(round, sum);
        }
        catch (FaultException)
        {
            return false;
        }
        _rounds.Add(round.CreateRecord(id, Cohort, sum, _state));
        return true;
    }
}
