using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Studies;

namespace FedActors.Analyses.Training;

/// <summary>
/// The checked content of a job file without its data section. All hospitals of a job train by this plan.
/// <para>To add a setting, add a property with a <see cref="SettingAttribute"/> at the end of its record. The job
/// file's reader, the network messages, the plan's hash and <c>reference.conf</c> follow from the property.
/// See <see cref="SettingFields"/>.</para>
/// </summary>
public sealed record JobPlan(
    [Setting("Name of the job: letters, digits, '-', '_' or '.'. Required. It names the output folder and the entries "
        + "of the journal.", Example = "\"breast-tumour\"")]
    string Name,
    [Setting("Seed for the choice of hospitals, the batch order and the first weights. Never for keys, masks or "
        + "noise.", Default = "1")]
    long Seed,
    [Setting("Training patients at all hospitals together; in a job without noise, their records. The hospitals agree "
        + "to share this number. It scales the l2 penalty of a local step. 0: not given; a simulation or a secure sum "
        + "counts them. With noise, a hub adds the nominal-patients of the hospitals' policies.",
        Default = "0", Maximum = 1L << 40)]
    long Patients,
    ModelPlan Model,
    TrainingPlan Training,
    CohortRules Cohort,
    SecureAggregationPlan SecureAggregation,
    PrivacyPlan Privacy,
    EvaluationPlan Evaluation)
{
    /// <summary>The name of the default analysis, which is the only one that trains a model.</summary>
    public const string Train = "train";

    /// <summary>The name of the analysis that describes a job's inputs and target.</summary>
    public const string Describe = "describe";

    // The limit of a hospital's public number in a sum with noise. A larger one needs more noise, because of rounding.
    private const int MostNominalPatients = 1 << 18;

    [Setting("Earlier job whose model is the starting point. Left out: training starts from weights that follow from "
        + "the seed. A hub uses the model of an earlier job at the same hub. A simulation uses the model in the "
        + "result folder next to its own. Both jobs need the same model and features.", Example = "\"breast-tumour\"")]
    public string? StartFrom { get; init; }

    /// <summary>
    /// SHA-256 of the parameters that the job starts from. Null: the parameters follow from <see cref="Seed"/>.
    /// Hospitals accept other parameters only if their policy lists them or if other hospitals computed them.
    /// </summary>
    public Digest? Start { get; init; }

    /// <summary>
    /// The hash by which hospitals must know the job's start; null if the job names none. A job that applies a finished
    /// model needs its <see cref="ModelHash"/>, so that nobody can give known weights another meaning.
    /// </summary>
    public Digest? NameStart() => HasOwnSettings && Start is { } weights ? ModelHash.Of(Model, weights) : Start;

    /// <summary>The number of training patients, if <see cref="Patients"/> counts records and some patients have
    /// several; else 0. A hospital's policy and the choice of the ring read this number.</summary>
    public long DistinctPatients { get; init; }

    [Setting("What the job computes. train: a model. describe: a table of the patients. regression, survival and "
        + "validate have keys of their own, such as formula. See docs/analyses.md.")]
    public string Analysis { get; init; } = Train;

    /// <summary>See <see cref="ForSum"/>. The step sets it, so the value in a job has no meaning.</summary>
    public int AnswerLength { get; init; }

    [Setting("The hospitals' dataset that the job reads: a name in node.hospital.datasets. A simulation needs none.",
        Example = "stroke")]
    public string Dataset { get; init; } = "";

    [Setting("Selects patients. Compare declared columns with declared values, or with multiples of their steps. Join "
        + "comparisons with &, | and !, as in R. Left out: all patients.", Example = "\"age >= 80 & sex == 'F'\"")]
    public string Where { get; init; } = "";

    /// <summary>The entries of the job's <see cref="DataDictionary"/>.</summary>
    public ImmutableArray<DeclaredColumn> Dictionary { get; init; } = [];

    [Setting("A result hides counts of patients above 0 and below this number. A hospital refuses a number below the "
        + "minimum-count of its policy.", Minimum = 1, Maximum = 1_000_000)]
    public int MinimumCount { get; init; } = 5;

    /// <summary>The name of the job's study; empty in a simulation. See <see cref="Within"/>.</summary>
    public string Study { get; init; } = "";

    /// <summary>The keys of the job that only its analysis knows, as a JSON object of texts with sorted keys. Empty
    /// unless <see cref="HasOwnSettings"/>.</summary>
    public string Settings { get; init; } = "";

    [Setting("An exact fit ends unless all hospitals together have this many patients for each coefficient. A hospital "
        + "refuses a number below the patients-per-coefficient of its policy.", Minimum = 1, Maximum = 1_000_000)]
    public int PatientsPerCoefficient { get; init; } = 3;

    /// <summary>Whether the analysis reads its columns from its <see cref="Settings"/>, and not from the keys inputs
    /// and target.</summary>
    public bool HasOwnSettings => Analysis is not (Train or Describe);

    /// <summary>The name in the job file.</summary>
    public string ShortName => Study.Length == 0 ? Name : Name[(Study.Length + 1)..];

    /// <summary>The job as real nodes know it. Its name is STUDY.JOB, so two studies can use the same job file. It can
    /// start only from a job of its own study.</summary>
    public JobPlan Within(string study) => this with
    {
        Study = study,
        Name = $"{study}.{Name}",
        StartFrom = StartFrom is null ? null : $"{study}.{StartFrom}",
    };

    /// <summary>The plan with the inputs and the target that this preparation makes. Chooses the metric if the job
    /// leaves it open.</summary>
    public JobPlan With(Preparation preparation)
    {
        var model = preparation.In(Model);
        return (this with { Model = model, Training = Training.For(model) }).ChooseMetric();
    }

    /// <summary>The plan with its first metric, if the job leaves the choice open.</summary>
    public JobPlan ChooseMetric() => Evaluation.Metric == Metric.Auto && ListMetrics() is [var first, ..]
        ? this with { Evaluation = Evaluation with { Metric = first } }
        : this;

    /// <summary>The metrics that the job declares, then those of its target.</summary>
    public ImmutableArray<Metric> ListMetrics() =>
        [.. Evaluation.Metrics.Concat(ModelRules.MetricsOf(Model.Outcome)).DistinctBy(metric => metric.Name)];

    /// <summary>The rules of a round that adds one answer of each hospital. No setting of training applies.</summary>
    /// <param name="length">The count of numbers in an answer.</param>
    public JobPlan ForSum(int length) => this with
    {
        AnswerLength = length,
        Training = TrainingPlan.OneSum,
        Cohort = Cohort with { Fraction = 1, MinimumSampleShare = 0 },
        SecureAggregation = SecureAggregation with
        {
            RingBits = 64,
            WeightCap = Math.Max(SecureAggregation.WeightCap, MostNominalPatients),
        },
        Evaluation = Evaluation with { ByHospitals = false, Keep = KeptModel.Last, Patience = 0 },
    };

    /// <summary>The rules of a round that needs every one of these hospitals.</summary>
    public JobPlan NeedingAll(ImmutableArray<HospitalId> hospitals) => this with
    {
        Cohort = Cohort with
        {
            Minimum = Math.Max(Cohort.Minimum, hospitals.Length),
            Fraction = 1,
            Require = [.. Cohort.Require.Union(hospitals).Order()],
        },
    };

    /// <summary>Whether these are the rules <see cref="ForSum"/>.</summary>
    public bool IsSum => Training.Algorithm == Algorithm.Sum;

    /// <summary>Whether exact sums fit the model, instead of rounds of local training.</summary>
    public bool IsExactFit => Training.Algorithm == Algorithm.Newton;

    /// <summary>Whether the job trains by gradient steps, or by a program, and adds no noise. A few such steps can
    /// carry every row, whatever the model's size and settings are.</summary>
    public bool TrainsWithoutNoise => Privacy.Mode == PrivacyMode.Off && !IsSum && !IsExactFit;

    /// <summary>Count of numbers in one hospital's update or answer.</summary>
    public int UpdateLength => IsSum ? Math.Max(1, AnswerLength) : Training.UpdateLength(Model.Layout);

    /// <summary>
    /// Whether hospitals evaluate models in this job. All code uses this property to decide. Hospitals do not evaluate
    /// in three cases: with plain sums, because the hub would see each hospital's results; under differential privacy,
    /// because the counts have no noise; and if hospitals keep layers to themselves, because each one then has a
    /// different model.
    /// </summary>
    public bool HospitalsEvaluate =>
        Evaluation.ByHospitals && SecureAggregation.Enabled && Privacy.Mode == PrivacyMode.Off
        && Training.LocalLayers.IsEmpty;

    /// <summary>Whether hospitals evaluate the model that this round starts from. They evaluate the initial model, the
    /// model of every <see cref="EvaluationPlan.Every"/>th round, and a last model that could be the best.</summary>
    public bool HospitalsEvaluateIn(int round) =>
        HospitalsEvaluate && ((round - 1) % Evaluation.Every == 0 || round == Training.Rounds + 1);

    /// <summary>The last round of training. A job that keeps the best model needs one more round, in which hospitals
    /// evaluate the last model.</summary>
    public int LastRound =>
        Evaluation.Keep == KeptModel.Best && HospitalsEvaluate ? Training.Rounds + 1 : Training.Rounds;

    /// <summary>The hospitals that a round needs. A robust rule can need more updates than <see cref="Cohort"/> asks
    /// for.
    /// </summary>
    public CohortRules CohortRules => Training.Robust is { } robust
        ? Cohort with { Minimum = Math.Max(Cohort.Minimum, robust.LeastUpdates) }
        : Cohort;

    /// <summary>The plan and the records inside it.</summary>
    internal IEnumerable<object> Parts() =>
        ((object?[])[this, Model, Training, Training.Server, Training.Robust, Cohort, SecureAggregation, Privacy,
            Evaluation]).OfType<object>();

    // Does not print all properties, because the layout of an untrusted plan can be too large.
    public override string ToString() => $"job {Name}";
}

public sealed record CohortRules(
    [Setting("Minimum number of hospitals in a round's sum. With fewer, the round is repeated.",
        Default = "3", Minimum = 1, Maximum = 100_000)]
    int Minimum,
    [Setting("Share of the hospitals that is invited to a round, above 0 to 1.",
        Default = "1.0", Minimum = 1e-6, Maximum = 1)]
    double Fraction,
    [Setting("Longest time from the opening of a round until its hospitals are fixed. For model.kind = external, 24h "
        + "is the default.", Default = "60s", Minimum = 0.1, Maximum = 30 * SettingAttribute.Day)]
    TimeSpan Deadline,
    [Setting("Hospitals that every round needs.", Default = "[]")] ImmutableArray<HospitalId> Require,
    [Setting("Smallest share of all training patients that a round needs, 0 to 1.", Default = "0", Maximum = 1)]
    double MinimumSampleShare,
    [Setting("Attempts at one round before the job fails. They are counted since the job was last submitted. Waiting "
        + "for absent hospitals does not count as an attempt.", Default = "3", Minimum = 1, Maximum = 1000)]
    int Attempts)
{
    [Setting("How long an exact job waits for an absent hospital. Then it fails and names the hospital.",
        Default = "30m", Minimum = 0.1, Maximum = 30 * SettingAttribute.Day)]
    public TimeSpan Patience { get; init; } = TimeSpan.FromMinutes(30);
}

public sealed record SecureAggregationPlan(
    [Setting("Hospitals mask their updates, so that the hub can read only the sum. off: the hub can read every "
        + "update.", Default = "on")]
    bool Enabled,
    [Setting("Bits of the integers in a sum: auto, 32 or 64. auto is 64 for newton. For programs, "
        + "auto is 64 if 32 bits would round an update by more than 1.2e-7, as with more than 16 to 32 hospitals. "
        + "Else auto is 32.",
        Default = "auto", Only = new[] { 32, 64 }, Word = "auto")]
    int RingBits,
    [Setting("Largest absolute value of an update's coordinate. A hospital shortens an update that is beyond it: one "
        + "factor for the whole update, so that its direction stays. The round's record says how many hospitals "
        + "did so, and names the tensors. The loss and running statistics have their own range of 1e9.",
        Default = "8.0", Minimum = 1e-6, Maximum = 1e6)]
    double Range,
    [Setting("Largest number of patients that one hospital counts for in a weighted mean.",
        Default = "4096", Minimum = 1, Maximum = 1 << 24)]
    int WeightCap,
    [Setting("Longest time of each phase after training: keys, shares, masked updates, unmasking. "
        + "The time begins again while a large update or sum makes progress.",
        Default = "60s", Minimum = 0.1, Maximum = SettingAttribute.Day)]
    TimeSpan PhaseDeadline);

/// <summary>Which model is the result of a job.</summary>
public enum KeptModel { Last = 1, Best = 2 }

public sealed record EvaluationPlan(
    [Setting("Number of rounds between two evaluations. The last model is always evaluated. newton has the default 1.",
        Default = "5", Minimum = 1, Maximum = 1_000_000)]
    int Every,
    [Setting("The metric that tables and plots show, and by which the best model is chosen. For yes or no: auroc, "
        + "accuracy, log-loss, sensitivity, specificity. For classes and labels: macro-auroc, accuracy, log-loss. "
        + "For a number: rmse, r-squared. For survival: c-index, partial-log-loss (stratified by hospital). "
        + "Or a name in metrics. auto chooses the first name in metrics, or else the first metric for the job's "
        + "target.", Default = "auto")]
    Metric Metric,
    [Setting("Hospitals also evaluate the model on their own patients, inside the secure sum. A hospital uses its "
        + "test patients. If it has none, it uses its training patients. They evaluate the models that rounds "
        + "every + 1, 2 every + 1, ... start from. With plain sums, they evaluate only the final model. With "
        + "noise, see privacy.evaluation-share. off: they evaluate no model.", Default = "on")]
    bool ByHospitals = false,
    [Setting("Minimum number of patients for showing the hospitals' combined metrics.",
        Default = "10", Minimum = 1, Maximum = 1_000_000)]
    int MinimumPatients = 1,
    [Setting("Final model of the job: last, or best by the metric that the hospitals calculate. Only a model that the "
        + "hospitals evaluated can be the best. They evaluate the model that a round starts from. So a job with "
        + "keep = best has one more round, in which the hospitals evaluate the last model. "
        + "If they have evaluated no trained model, the job keeps the last one.")]
    KeptModel Keep = KeptModel.Last,
    [Setting("Number of evaluations by hospitals without a better model after which the job stops. off: never.",
        Minimum = 1, Maximum = 1_000_000, Word = "off")]
    int Patience = 0)
{
    public const double UsualHeldOut = 0.2;

    [Setting("Probability from which a case counts as positive. auto: the share of positive training patients. A "
        + "simulation uses it for all models that it compares, and model.json contains it. With noise, "
        + "model.json has no automatic threshold. "
        + "The evaluation during the training always uses one half.",
        Maximum = 1, Word = "auto")]
    public double? Threshold { get; init; }

    [Setting("The report gives the sensitivity at this specificity.", Minimum = 0.01, Maximum = 0.999)]
    public double Specificity { get; init; } = 0.9;

    [Setting("cox: the model predicts the risk of an event until this time, in the unit of the target's time. auto: a "
        + "round number near the median time of observation.", Minimum = 0.01, Maximum = 9e7, Word = "auto")]
    public double? Horizon { get; init; }

    [Setting("Share of each hospital's patients that only tests the model. If the patients have a column held_out, "
        + "that column decides instead. 0: all patients train, whatever that column says.", Maximum = 0.9)]
    public double HeldOut { get; init; } = UsualHeldOut;

    [Setting("Metrics that the hospitals' own program computes for each held-out patient. Each has a range, and says "
        + "whether higher or lower is better. The result gives their means. See docs/trainers.md.",
        Example = "{ dice { minimum = 0, maximum = 1, better = higher } }")]
    public ImmutableArray<Metric> Metrics { get; init; } = [];

    /// <summary>Whether the hospitals' evaluations decide which model is kept or when the job stops.</summary>
    public bool Selects => Keep == KeptModel.Best || Patience > 0;
}
