using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Tests;

/// <summary>The smallest analysis: one sum of one number. The hub's tests need no real one.</summary>
internal sealed class OneCount : IAnalysis, IQuestion, IJobModel
{
    public Disclosure Limits { get; } = new(MostRounds: 1);

    public IJobModel Model => this;

    public int Length => 1;

    public bool IsDecided => true;

    public long Bytes => 8;

    public int Rounds { get; init; } = 1;

    public bool NeedsNominalPatients => false;

    public string Description => "{}";

    /// <summary>A job of <see cref="MadeUpStudy.Plan"/>.</summary>
    public static CompiledJob Compile(CohortRules cohort) => Describe(cohort).Compile();

    /// <summary>The job's only round.</summary>
    public static RoundTask PlanRound(CohortRules cohort, ImmutableArray<HospitalId> hospitals) =>
        AnalysisRun.Open(Compile(cohort), _ => new OneCount()).PlanRound(State.Empty, hospitals);

    public Step? NextStep(State state) => state.Sums == 0 ? new SumStep("count", Describe(new()), this) : null;

    public State Fold(State state, OpenSum sum) => state;

    public JobResult Finish(State state, JobResult result) => result;

    public Digest Identify(Digest parameters) => parameters;

    public GlobalModel ReadParameters(GlobalModel stored) => stored;

    public bool CanStartFrom(IJobModel earlier) => true;

    private static JobContext Describe(CohortRules cohort) =>
        new(new JobTerms("job", cohort) { Study = "heparin" }, new JobSettings { Dataset = "stroke" });
}
