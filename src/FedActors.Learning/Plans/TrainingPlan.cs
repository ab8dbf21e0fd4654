using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using FedActors.Core.Dictionaries;
using FedActors.Core.Noise;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Plans;

/// <summary>A job's model, training algorithm and evaluation plan. Each node derives this record from the job's
/// settings; it is never sent. The job's first sums can complete the model's design and the patient counts.</summary>
/// <param name="Context">With the clip that the analysis has derived.</param>
public sealed record TrainingPlan(
    JobContext Context, ModelPlan Model, TrainingAlgorithm Algorithm, EvaluationPlan Evaluation) : ITableModel
{
    // All hospitals of a process ask for these values in every round. A field would survive a copy by 'with'.
    private static readonly ConditionalWeakTable<TrainingPlan, StepNoise> Noises = [];
    private static readonly ConditionalWeakTable<TrainingPlan, TrainingBudget> Budgets = [];
    private static readonly ConditionalWeakTable<TrainingPlan, string> Descriptions = [];
    private static readonly ConditionalWeakTable<JobContext, CompiledJob> Compiled = [];
    private static readonly ConditionalWeakTable<TrainingPlan, TrainingPlan> TablePlans = [];

    /// <summary>The training rows at all hospitals together; 0 until a sum has counted them. With differential privacy,
    /// this is the public number of patients.</summary>
    public long Patients { get; init; } = Context.Patients;

    /// <summary>The number of training patients, if some have several rows; otherwise 0.</summary>
    public long DistinctPatients { get; init; }

    /// <summary>The number of distinct training patients, which the hospitals check against their policies.</summary>
    public long PersonCount => DistinctPatients > 0 ? DistinctPatients : Patients;

    /// <summary>The times until which a Cox model predicts risks.</summary>
    public ImmutableArray<double> Times { get; init; } = [];

    public PrivacyPlan Privacy => Context.Privacy;

    public SecureAggregationPlan SecureAggregation => Context.Settings.SecureAggregation;

    /// <summary>The most patients that a hospital's update counts for.</summary>
    public int WeightCap => HasNoise ? SecureAggregation.WeightCap : SecureAggregation.FindExactWeightCap();

    public bool HasNoise => Context.HasNoise;

    /// <summary>Whether the job tests its final model with differential privacy, if enough patients are held
    /// out.</summary>
    public bool MayEvaluateWithNoise => Privacy.EvaluationShare > 0 && FindObstacleToNoisyEvaluation() is null;

    /// <summary>How the job divides its privacy budget; null without differential privacy.</summary>
    public TrainingBudget? Budget => HasNoise ? Budgets.GetValue(this, plan => new TrainingBudget(plan)) : null;

    /// <summary>The noise of the rounds of training; null if the job has none. A step of dp-auto can have more.
    /// </summary>
    public StepNoise? Noise =>
        HasNoise ? Noises.GetValue(this, plan => plan.Algorithm.PlanNoise(plan, plan.Budget!)) : null;

    /// <summary>The numbers that a patient adds to a step with differential privacy: their gradient, and perhaps their
    /// loss.</summary>
    public int StepLength => Model.Layout.Length + (HasNoisyLoss ? 1 : 0);

    /// <summary>Whether each private step also sums the loss, which only the runner of a network computes.</summary>
    public bool HasNoisyLoss => HasNoise && Model.IsGeneralNetwork;

    /// <summary>Identifies the job, whatever its sums have decided.</summary>
    public Digest Hash => Compiled.GetValue(Context, job => job.Compile()).Hash;

    /// <summary>Whether the job evaluates a finished model without training it.</summary>
    public bool OnlyEvaluates => Algorithm == TrainingAlgorithm.None;

    /// <summary>Whether the job trains by gradient steps or by a script, without differential privacy. A few such
    /// updates can reveal every row, whatever the size and settings of the model.</summary>
    public bool TrainsWithoutNoise => !HasNoise && !OnlyEvaluates && !Algorithm.IsExact;

    /// <summary>Whether each hospital takes several steps of its own in a round, without differential privacy.
    /// </summary>
    public bool TakesLocalSteps =>
        TrainsWithoutNoise && Algorithm.Steps is { } steps && (!Model.IsBuiltIn || steps.Count > 1);

    /// <summary>Whether the patients who would evaluate intermediate models include a group below the minimum
    /// count.</summary>
    public bool HasSmallEvaluationGroup { get; init; }

    /// <summary>The share of the patients who are not held out that become validation patients. Only a job that uses
    /// them has any: one that chooses its model, or one whose script gets a table to train on.</summary>
    public double ValidationShare
    {
        get
        {
            if (OnlyEvaluates || HasNoise)
                return 0;
            var isUsed = Evaluation.Selects || Model.IsScript && Evaluation.HeldOut > 0;
            return Evaluation.Validation ?? (isUsed ? EvaluationPlan.DefaultValidation : 0);
        }
    }

    /// <summary>Whether hospitals evaluate models during training. Never with differential privacy, because these
    /// metrics would be exact.</summary>
    public bool HospitalsEvaluate => Evaluation.ByHospitals && !HasNoise && !HasSmallEvaluationGroup;

    /// <summary>The least number of patients behind a published metric.</summary>
    public int MinEvaluatedPatients => Math.Max(Context.MinimumCount, Evaluation.MinimumPatients);

    /// <summary>The metric that the job names, or else its first one. <see cref="Metric.Auto"/> if it has none.
    /// </summary>
    public Metric Metric
    {
        get
        {
            var metrics = ListMetrics();
            var named = metrics.FirstOrDefault(metric => metric.Name == Evaluation.Metric);
            return named ?? metrics.FirstOrDefault(Metric.Auto);
        }
    }

    /// <summary>What the model's predictions are about. Only sums know the threshold, and where the outcomes lie.
    /// </summary>
    public EvaluationGoal Goal => new(Model.Design.Target with { Kind = Model.Outcome, Classes = Model.Classes })
    {
        Specificity = Evaluation.Specificity,
        ReadsFiles =
            !Model.IsBuiltIn && AccessedData.Columns.Any(name => Context.Columns.Find(name)?.Type == ColumnType.File),
        MaskClasses = Model.Network?.Mask?.NameClasses() ?? [],
    };

    /// <summary>The columns and variables that the job reads. A script also gets all files.</summary>
    public AnalysisLimits AccessedData
    {
        get
        {
            var reached = AccessedColumns.DescribeLimits(Context, Model.Design.ListColumns());
            if (!Model.IsScript)
                return reached;
            var scriptColumns = Context.Dictionary
                .Where(column => column.Type == ColumnType.File || Model.Design.Listed.TakesAllColumns);
            var columns =
                reached.Columns.Union(scriptColumns.Select(column => column.Name), StringComparer.OrdinalIgnoreCase);
            return reached with { Columns = [.. columns] };
        }
    }

    /// <summary>The subgroups of the final test. Each call binds them anew.</summary>
    /// <exception cref="FaultException">A subgroup has a fault.</exception>
    public EvaluationSubgroups Subgroups
    {
        get
        {
            var target = Model.Design.Target;
            var outcome = Context.Columns.WithSourceColumns(target.Columns);
            return new(Evaluation.Subgroups, OnlyEvaluates ? "subgroups" : "evaluation.subgroups", Context, outcome);
        }
    }

    /// <inheritdoc/>
    public ImmutableArray<string> WithheldColumns
    {
        get
        {
            if (Evaluation.Subgroups.IsEmpty)
                return [];
            var reached = AccessedData.Columns.Select(name => new DeclaredColumn(name, ColumnType.Number));
            var accessedColumns = new DataDictionary(reached);
            return Subgroups.Columns.RemoveAll(column => accessedColumns.Find(column) is not null);
        }
    }

    /// <inheritdoc/>
    public ModelMetadata Metadata => Model.ToMetadata();

    /// <inheritdoc/>
    public ImmutableArray<Metric> CustomMetrics => Evaluation.Metrics;

    /// <summary>The empty sums from which the <see cref="CustomMetrics"/> follow without differential
    /// privacy.</summary>
    public ImmutableArray<MetricSums> CustomMetricSums => Model.Network?.Mask is { } mask
        ? MaskMetrics.CreateSums(mask.NameClasses())
        : [.. CustomMetrics.Select(metric => new MetricSums(metric, Tested: 0))];

    /// <inheritdoc/>
    public bool IsDecided => Model.IsDecided;

    /// <inheritdoc/>
    public long Bytes => IsDecided || Model.IsNetwork ? (long)Model.Layout.Length * Model.Element.Size() : 0;

    /// <inheritdoc/>
    public int Rounds => Algorithm.Rounds;

    /// <summary>The rounds of training in any case. dp-auto takes more if the noise is small.</summary>
    public int MinRounds => Algorithm.MinRounds ?? Rounds;

    /// <inheritdoc/>
    public bool NeedsNominalPatients => HasNoise && Context.Settings.Patients == 0;

    /// <inheritdoc/>
    public string Description => Descriptions.GetValue(this, plan => plan.Describe().ToJsonString());

    /// <summary>Whether the model is evaluated after this round; 0 stands for the initial model. The initial and final
    /// models are evaluated here only if the job selects its best model.</summary>
    public bool IsEvaluatedAfter(int round)
    {
        if (!HospitalsEvaluate || Model.Outcome == OutcomeKind.Nothing && CustomMetrics.IsEmpty)
            return false;
        // An evaluation needs all hospitals, which a job with partial participation is meant to avoid.
        if (Context.Participation.Fraction < 1)
            return false;
        return round == 0 || round == Rounds ? Evaluation.Selects : round % Evaluation.Every == 0;
    }

    /// <summary>The metrics that the job declares, then those of its target.</summary>
    public ImmutableArray<Metric> ListMetrics() =>
        [.. Evaluation.Metrics.Concat(Metric.ListFor(Model.Outcome)).DistinctBy(metric => metric.Name)];

    /// <summary>The job with these decided inputs, and with a learning rate that suits them.</summary>
    public TrainingPlan With(ModelDesign design)
    {
        var model = Model.With(design);
        if (model.IsNetwork && !HasNoise)
            return this with { Model = model, Algorithm = Algorithm.WithNetworkLearningRate(model) };
        return this with { Model = model, Algorithm = Algorithm.WithModelDefaults(model) };
    }

    /// <summary>The job with <see cref="ModelPlan.AsTableModel"/> as its model.</summary>
    public TrainingPlan AsTableModel() =>
        Model.IsProbe ? TablePlans.GetValue(this, plan => plan with { Model = plan.Model.AsTableModel() }) : this;

    /// <summary>Returns the job with the largest design that it could end up with: a missing-value indicator for every
    /// input.</summary>
    public TrainingPlan WithWidestDesign()
    {
        if (IsDecided || Model.IsNetwork || Model.Design.Columns.IsEmpty)
            return this;
        var widest = Model.Design with { Marked = [.. Model.Design.Inputs.Select(Syntax.QuoteName)] };
        return this with { Model = Model.With(widest.WithoutScaling()) };
    }

    /// <summary>A copy of the weights of a state. Before the training, these are the job's first weights.</summary>
    public double[] ReadWeights(GlobalModel stored) =>
        stored.IsEmpty
            ? [.. Model.Layout.CreateInitialParameters(Context.Terms.Seed)]
            : stored.As(Model.Layout).Read(0, Model.Layout.Length);

    /// <summary>A copy of a network's weights, in the type that its runner takes.</summary>
    public float[] ReadNetworkWeights(GlobalModel stored) =>
        [.. MemoryMarshal.Cast<byte, float>(stored.As(Model.Layout).ParameterBytes().Span)];

    /// <summary>Explains why the final model cannot be evaluated with differential privacy; null if it can.</summary>
    public string? FindObstacleToNoisyEvaluation()
    {
        if (Privacy.Epsilon is null)
            return "Evaluation with differential privacy needs epsilon instead of noise-multiplier.";
        if (!Evaluation.ByHospitals || Evaluation.HeldOut == 0)
            return "The job has evaluation.by-hospitals = off, or holds no patient out.";
        return Model.Outcome == OutcomeKind.Survival
            ? "Evaluation with differential privacy needs one column as the target."
            : null;
    }

    /// <summary>The declared range of a numeric target, in the units of the model; null if it has none.</summary>
    public (double Low, double High)? FindTargetRange()
    {
        var target = Model.Design.Target;
        if (Context.Columns.Find(target.Column) is not { } declared)
            return null;
        if (Expression.FromColumn(declared).Range is not { IsBounded: true, Low: var low, High: var high })
            return null;
        var centre = target.Centre ?? 0;
        return ((low - centre) / Model.Unit, (high - centre) / Model.Unit);
    }

    /// <summary>Evaluates predictions that lie in one place, as the hospitals do at the end of the job.</summary>
    /// <returns>A result that has only the metrics, tables and curves of the evaluation.</returns>
    public JobResult Evaluate(Predictions rows, double threshold)
    {
        var goal = Goal with { Outcome = MeanAndSd.FromOutcomes(rows.Truth), Threshold = threshold };
        return Evaluator.Create(goal).Report(
            rows, new JobResult(Context.Name, Context.Settings.Analysis, []) { MinimumCount = 1 });
    }

    /// <summary>A step in which the hospitals answer a question about this model.</summary>
    public SumStep CreateSumStep(string name, IQuestion question) =>
        new(name, Context, question) { Patients = PersonCount };

    /// <summary>What officers must know of the model and its training.</summary>
    public AnalysisLimits DescribeLimits(int maxRounds) => new(maxRounds)
    {
        Method = OnlyEvaluates ? null : Algorithm.Name,
        Work = OnlyEvaluates ? [] : [DescribeWork()],
        Noise = Noise is { } noise ? [noise] : [],
        RunsNetwork = Model.IsNetwork,
        // A probe's frozen layers can copy an image into the sums, just as any other graph can.
        CanHoldRows = TrainsWithoutNoise || Model.IsProbe && !HasNoise,
        RunsScript = Model.IsScript,
        HeldOut = Evaluation.HeldOut,
        Validation = ValidationShare,
    };

    /// <summary>Everything that a prediction needs except the weights, with the keys of <c>model.json</c>.</summary>
    public JsonObject Describe()
    {
        var description = ModelJson.Describe(Model);
        if (Model.Outcome == OutcomeKind.Binary && Evaluation.Threshold is { } threshold)
            description["threshold"] = threshold;
        return description;
    }

    /// <inheritdoc/>
    public Digest ComputeHash(Digest parameters) => ModelHash.Compute(Model, parameters);

    /// <inheritdoc/>
    public GlobalModel ReadParameters(GlobalModel stored)
    {
        var model = stored.As(Model.Layout);
        return model.StateLength == 0 ? model : model.Slice(0, model.Length);
    }

    /// <inheritdoc/>
    public string? Inherit(JobResult earlier) => WarmStartMetadata.Serialize(InheritModel(earlier), earlier);

    /// <summary>Whether the job can reuse the levels and scaling of an earlier model, which that model's weights
    /// require. With differential privacy it may lack missing-value indicators, but no other feature, because the
    /// signed job's clip and sizes follow from them.</summary>
    public bool CanAdopt(ModelDesign earlier)
    {
        if (!earlier.IsDecided || Model.IsScript)
            return false;
        if (!IsDecided)
            return earlier.IsCompletionOf(Model.Design);
        if (!earlier.IsCompletionOf(Model.Design.WithoutEstimatedValues()))
            return false;
        var own = Model.IsBuiltIn ? (Model.Design with { Marked = earlier.Marked }).WithoutScaling() : Model.Design;
        return Model.With(earlier).Features.SequenceEqual(Model.With(own).Features);
    }

    // Does not print all properties, because the layout of an untrusted job can be too large.
    public override string ToString() => $"{Context}";

    // Returns null if the earlier weights do not fit this job, an empty string if they fit as they are, and otherwise
    // the JSON of the earlier model, whose design this job adopts.
    private string? InheritModel(JobResult earlier)
    {
        if (earlier is not { WeightsSha256: not null, Model: { } description })
            return null;
        var trained = ModelJson.Read(description);
        if (IsDecided && trained.HasCompatibleWeights(Model))
            return "";
        var isCompatible = CanAdopt(trained.Design) && trained.HasCompatibleWeights(Model.With(trained.Design));
        return isCompatible ? ModelJson.Describe(trained).ToJsonString() : null;
    }

    private string DescribeWork()
    {
        if (Model.IsScript)
            return "trains a model with the researcher's script";
        if (Model.IsProbe)
            return "trains the last layer of a PyTorch network (a linear probe)";
        return Model.IsNetwork ? "trains a PyTorch network" : $"fits a model ({EnumText.Of(Model.Kind)})";
    }
}
