using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Training;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Inputs;

namespace FedActors.TestKit;

/// <summary>A training as a client would compile it. Change it with <c>with</c>, or with its methods.</summary>
/// <param name="Settings">Without those of the analysis.</param>
public sealed record SmallJob(JobTerms Terms, JobSettings Settings, TrainSettings Train)
{
    public JobStart Start { get; init; } = JobStart.None;

    /// <summary>The job as it is signed and sent.</summary>
    public CompiledJob Compile() =>
        new JobContext(Terms, Settings.WithOwn(WithoutIndicators())) { Start = Start }.Compile();

    /// <param name="analyses">Null for <see cref="TestPlans.OnlyTraining"/>.</param>
    public AnalysisRun Open(AnalysisFactory? analyses = null) =>
        AnalysisRun.Open(Compile(), analyses ?? TestPlans.OnlyTraining);

    /// <summary>The job as a node derives it.</summary>
    public TrainingPlan Bind() => TestPlans.BindUnscaled(JobContext.Read(Compile()));

    /// <summary>Why no node opens the job, or why so many hospitals cannot carry it out; empty if they can.</summary>
    public ImmutableArray<Fault> FindFaults(int hospitals = 5)
    {
        try
        {
            var run = Open(AnalysisCatalog.BuiltIn.Create);
            var faults = run.FindFaults(MadeUpStudy.NameHospitals(hospitals), file: "");
            return [.. faults.Select(fault => fault with { Where = fault.Where.TrimStart(':', ' ') })];
        }
        catch (FaultException e)
        {
            return e.Faults;
        }
    }

    public SmallJob Named(string name) => this with { Terms = Terms with { Name = name } };

    public SmallJob Within(string study) => this with { Terms = Terms with { Study = study } };

    public SmallJob WithPatients(long patients) => this with { Settings = Settings with { Patients = patients } };

    public SmallJob With(PrivacyPlan privacy) => this with { Settings = Settings with { Privacy = privacy } };

    public SmallJob WithPrivacy(Func<PrivacyPlan, PrivacyPlan> change) => With(change(Settings.Privacy));

    public SmallJob WithParticipants(Func<ParticipationRules, ParticipationRules> change) =>
        this with { Terms = Terms with { Participation = change(Terms.Participation) } };

    public SmallJob WithSums(Func<SecureAggregationPlan, SecureAggregationPlan> change) =>
        this with { Settings = Settings with { SecureAggregation = change(Settings.SecureAggregation) } };

    public SmallJob WithModel(Func<ModelSettings, ModelSettings> change) =>
        this with { Train = Train with { Model = change(Train.Model) } };

    internal SmallJob WithTraining(Func<FedAvgSettings, TrainingAlgorithm> change) =>
        this with { Train = Train with { Training = change((FedAvgSettings)Train.Training) } };

    public SmallJob WithEvaluation(Func<EvaluationPlan, EvaluationPlan> change) =>
        this with { Train = Train with { Evaluation = change(Train.Evaluation) } };

    /// <summary>The job with these columns, which replace those of the same names.</summary>
    public SmallJob Declare(params DeclaredColumn[] columns)
    {
        var others = Settings.Dictionary.ExceptBy(columns.Select(column => column.Name), column => column.Name);
        return this with { Settings = Settings with { Dictionary = [.. others, .. columns] } };
    }

    /// <summary>The job with another target, whose columns it also declares.</summary>
    public SmallJob WithTarget(TargetSettings target, params DeclaredColumn[] columns) =>
        Declare(columns) with { Train = Train with { Target = target } };

    /// <param name="weights">What the hub adds when it begins the job; null for the job as it is signed.</param>
    public SmallJob StartingFrom(string earlierJob, Digest? weights = null) =>
        this with { Terms = Terms with { StartFrom = earlierJob }, Start = Start with { Weights = weights } };

    /// <summary>The job brings weights with this SHA-256.</summary>
    public SmallJob WithWeights(Digest weights) =>
        this with { Terms = Terms.Attach(new AttachedFile(AttachedFile.Start, weights, Bytes: 0)) };

    /// <summary>The job of a script with one empty file. It reaches all declared columns.</summary>
    /// <param name="name">Of the file, without its ending.</param>
    /// <param name="tensors">Such as <c>weight 4</c>.</param>
    public SmallJob ForScript(string name, params ImmutableArray<string> tensors) => this with
    {
        Terms = Terms.Attach(AttachedFile.Of(ScriptFiles.NameInJob($"{name}.py"), default)),
        Train = Train with
        {
            Inputs = [],
            Model = new ModelSettings { Kind = ModelKind.Script, Run = $"{name}.py", Tensors = tensors },
        },
    };

    // The tables of TestPlans have only the columns x0, x1 and so on. With noise, a list of inputs would add their
    // missing-value indicators, but a formula does not.
    private TrainSettings WithoutIndicators()
    {
        var isBuiltIn = Train.Model.Kind is not (ModelKind.Script or ModelKind.Torch);
        var isMadeUp = Train.Inputs is ["x0", ..] && Train.Inputs.All(input => input.StartsWith('x'));
        var hasPlainTarget = Train.Target == new TargetSettings { Column = "y" };
        if (!Settings.Privacy.HasNoise || !isBuiltIn || !isMadeUp || !hasPlainTarget)
            return Train;
        return Train with { Formula = $"y ~ {string.Join(" + ", Train.Inputs)}", Inputs = [], Target = new() };
    }
}
