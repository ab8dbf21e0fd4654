using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Core.Results;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Studies;
using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Inputs;

namespace FedActors.Reports.Comparisons;

/// <summary>
/// <c>summary.json</c>: the results of a finished run. Keys keep their names and order. New keys go to the end.
/// </summary>
/// <param name="Algorithm">The name in the job file, for example <c>fedavg</c>.</param>
/// <param name="Rounds">The number of committed rounds.</param>
/// <param name="Parameters">The number of parameters of the model.</param>
/// <param name="Ensemble">The metrics of the mean of the hospitals' predictions. This is the fair comparison for the
/// federated model.</param>
/// <param name="WeightsSha256">SHA-256 of the final model, 64 hex digits. The hashed bytes are the parameters as
/// little-endian binary64, then the state of the strategy (momentum, moments, a control) if it keeps any.</param>
/// <param name="Test">The held-out cases that all models were tested on.</param>
/// <param name="PeakMemoryMb">Largest resident memory of the process, in MB of 1,000,000 bytes; NaN if not
/// measured.</param>
/// <param name="ModelRound">The round that produced the model: the last round, unless the job keeps the best
/// model.</param>
/// <param name="StoppedEarly">Whether the job ended before its last round because the hospitals found no better
/// model.</param>
/// <param name="ByHospitals">The hospitals' last evaluation up to <paramref name="ModelRound"/>; null if they did not
/// evaluate.</param>
public sealed record RunSummary(
    string Job,
    long Seed,
    string Algorithm,
    int Hospitals,
    int Rounds,
    int Parameters,
    double DurationSeconds,
    ComparedMetrics Federated,
    ComparedMetrics Pooled,
    AloneSummary Alone,
    ComparedMetrics Ensemble,
    SecureAggregationSummary SecureAggregation,
    PrivacySummary Privacy,
    TrafficSummary Traffic,
    ParticipationSummary Participation,
    string WeightsSha256,
    HeldOutSummary Test,
    double PeakMemoryMb,
    int ModelRound = 0,
    bool StoppedEarly = false,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] HospitalsEvaluation? ByHospitals = null)
{
    public const string CurrentSchema = "fedactors.summary/2";

    /// <summary>The failure reason of the baseline models in a run that requested no comparison.</summary>
    public const string NoComparisonReason = "Only the federated model was trained.";

    /// <summary>The names of <see cref="Pooled"/> and <see cref="WithoutNoise"/> in a table.</summary>
    public const string PooledName = "All data pooled", WithoutNoiseName = "Federated, without privacy";

    [JsonPropertyOrder(-1)]
    public string Schema { get; init; } = CurrentSchema;

    public required PatientsSummary Patients { get; init; }

    /// <summary>For a binary outcome: the probability from which a case counts as positive, in all models that are
    /// compared. Otherwise null.</summary>
    public double? Threshold { get; init; }

    /// <summary>For a binary outcome: the federated model's sensitivity at the job's target specificity. Otherwise
    /// null.</summary>
    public SensitivityAt? AtSpecificity { get; init; }

    /// <summary>What a reader must know before using these numbers, one sentence each.</summary>
    public ImmutableArray<string> Warnings { get; init; } = [];

    /// <summary>As in <c>result.json</c>: it also covers the model's inputs and its target.</summary>
    public string ModelSha256 { get; init; } = "";

    /// <summary>A hash of the hospitals' patients and of the settings that decide each round.</summary>
    public string SetupSha256 { get; init; } = "";

    /// <summary>The hash of the whole plan.</summary>
    public string PlanSha256 { get; init; } = "";

    /// <summary>A hash of the test patients and of the settings that only the evaluation uses.</summary>
    public string TestSha256 { get; init; } = "";

    /// <summary>The leave-one-hospital-out evaluation; null if it was not requested.</summary>
    public IReadOnlyList<UnseenHospital>? Unseen { get; init; }

    /// <summary>The model that the hospitals would train together without differential privacy. Null unless the job has
    /// noise, and the run has a comparison.</summary>
    public ComparedMetrics? WithoutNoise { get; init; }

    /// <summary>The federated model as each hospital adapts it. Null unless the run has compared a private linear
    /// model.</summary>
    public AloneSummary? Adapted { get; init; }

    /// <summary>The held-out patients in words, and their records if there are more of them.</summary>
    public string DescribeHeldOut(CaseNouns nouns) => Patients.HeldOut switch
    {
        0 => Invariant($"{Test.N:#,0} training records"),
        var patients when patients == Test.N => Invariant($"{Test.N:#,0} held-out {nouns.Case}"),
        var patients => Invariant($"{Test.N:#,0} records of {patients:#,0} held-out {nouns.Case}"),
    };

    /// <summary>Whether the run also trained other models than the federated one.</summary>
    [JsonIgnore]
    public bool IsCompared => Pooled.Failed != NoComparisonReason;

    /// <summary>Whether the models gave predictions. Without them, there is no mean of the hospitals' models.</summary>
    [JsonIgnore]
    public bool HasEnsemble => Federated.Outcome != OutcomeKind.Nothing;

    /// <summary>The name of <see cref="Federated"/> in a table.</summary>
    [JsonIgnore]
    public string FederatedName => Privacy.Mode == PrivacySummary.Off ? "Federated model" : "Federated, private";

    /// <summary>Whether the simulation has evaluated the model on patients that it was not trained on.</summary>
    [JsonIgnore]
    public bool HasTestSet => Federated.Failed is null && Patients.HeldOut > 0;

    /// <summary>The metrics that a program shows for the model. As in the report, the simulation's exact test set takes
    /// precedence over the hospitals' evaluation, which may have noise. Null if nothing evaluated the model.</summary>
    public EvaluatedMetrics? ChooseHeadline(JobResult result) =>
        HasTestSet || result.Metrics is null && Federated.Failed is null ? Federated : result.Metrics;

    /// <summary>One sentence for each reason why models for the comparison are missing.</summary>
    public IEnumerable<string> ExplainMissingComparisons()
    {
        if (!IsCompared)
        {
            yield return "Only the federated model was trained, so there is nothing to compare it with.";
            yield break;
        }
        (string Model, string? Failed)[] models =
        [
            .. Alone.ByHospital.Select(metrics => ($"{metrics.Hospital} alone", metrics.Failed)),
            ("the mean of the hospitals' predictions", HasEnsemble ? Ensemble.Failed : null),
            ("the federated model without differential privacy", WithoutNoise?.Failed),
            ("all data pooled", Pooled.Failed),
        ];
        foreach (var reason in models.Where(item => item.Failed is not null).GroupBy(item => item.Failed))
        {
            var names = reason.Select(item => item.Model).ToArray();
            var modelList = names.Length <= 5 ? string.Join(", ", names)
                : Invariant($"{string.Join(", ", names[..4])} and {names.Length - 4:#,0} more");
            yield return $"No figures for {modelList}: {reason.Key}";
        }
    }
}

/// <summary>The patients of the query. A person with several rows counts once.</summary>
/// <param name="Rows">The number of rows that the query returned.</param>
/// <param name="LeftOut">By hospital and reason. The same person can take part at another hospital.</param>
public sealed record PatientsSummary(
    int Total, int Rows, int Trained, int HeldOut, ImmutableArray<PatientsLeftOut> LeftOut)
{
    /// <summary>The validation patients. They neither train nor test.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Validation { get; init; }

    /// <summary>Patients that take no part at any hospital.</summary>
    [JsonIgnore]
    public int WithoutPart => Total - Trained - Validation - HeldOut;
}

/// <param name="Specificity">The specificity that was reached. It is at least the job's target.</param>
/// <param name="Threshold">The probability from which a case counts as positive.</param>
public sealed record SensitivityAt(double Specificity, double Sensitivity, double Threshold);

/// <param name="Mode"><c>off</c>, <c>patient-local</c>, <c>patient-distributed</c> or <c>hospital</c>.</param>
/// <param name="Epsilon">The bound for everything that this job may release. It is computed as the ledgers compute it,
/// with Renyi divergence at integer orders. 0, and meaningless, if the mode is off.</param>
/// <param name="NoiseMultiplier">The standard deviation of the noise, divided by the most that one unit can change a
/// sum.</param>
public sealed record PrivacySummary(
    string Mode, double Epsilon, double Delta, double NoiseMultiplier, ImmutableArray<HospitalPrivacy> ByHospital)
{
    public const string Off = "off";


    /// <summary>Whose data the bound protects.</summary>
    public string Unit { get; } = "patient";

    /// <summary>How often a hospital may release something in this job, including spare attempts.</summary>
    public long Releases { get; init; }

    /// <summary>If hospitals share the noise: the number of hospitals whose noise the bound relies on. 1 if each
    /// hospital adds all the noise itself.</summary>
    public int Shares { get; init; } = 1;

    /// <summary>A warning to show beside epsilon if it excludes the cost of an earlier job; otherwise empty.</summary>
    public string Caveat { get; init; } = "";

    /// <summary>The difference between the two data sets that the bound compares.</summary>
    public string Neighbours => $"all records of one {Unit}, added or removed";

    /// <summary>What the bound does not cover, one sentence each.</summary>
    public ImmutableArray<string> NotCovered => Mode == Off
        ? ["Everything: nothing limits what the model reveals about one patient."]
        :
        [
            .. ListLimits(Shares),
            .. Caveat.Length > 0 ? (string[])[Caveat] : [],
            "The comparison with single hospitals and pooled data, the table by hospital, and the simulation's own "
            + "evaluation. These were computed without any privacy protection, which is allowed only in a simulation.",
        ];

    /// <summary>What the bound does not cover in any federation.</summary>
    /// <param name="shares">See <see cref="Shares"/>.</param>
    public static IEnumerable<string> ListLimits(int shares)
    {
        yield return "Patients treated in several hospitals: their privacy losses add up.";
        yield return "Facts about a whole population or family.";
        yield return "The fact that a hospital took part, and its public, rounded patient count.";
        yield return "Insiders at a hospital, faulty or malicious training, and the duration of a step.";
        if (shares > 1)
            yield return "Too many hospitals colluding with the hub: the hospitals share the noise, and the bound "
                + $"holds only if each sum includes {shares} honest hospitals.";
        yield return "The choice of settings: epsilon does not include a search for settings on patient data.";
    }

    /// <summary>For a job without differential privacy: there is no bound, and all numbers are 0.</summary>
    public static PrivacySummary None(IEnumerable<string> hospitals) =>
        new(Off, 0, 0, 0, [.. hospitals.Select(hospital => new HospitalPrivacy(hospital, 0, 0, 0))]);
}

/// <param name="Epsilon">What the hospital has spent in all jobs, as its ledger says.</param>
/// <param name="Budget">The most that the hospital's policy allows for all jobs together.</param>
public sealed record HospitalPrivacy(string Hospital, double Epsilon, double Delta, double Budget)
{
    /// <summary>The epsilon of the largest job that still fits. An older summary has its own figure.</summary>
    public double Left { get => Remaining?.LargestJob.Epsilon ?? field; init; }

    /// <summary>What later jobs may still spend. Null in a summary from before FedActors 6.0.</summary>
    public BudgetLeft? Remaining { get; init; }
}

/// <summary>Bytes over all hospitals and rounds. Up is from a hospital to the hub.</summary>
public sealed record TrafficSummary(long BytesUp, long BytesDown);

/// <param name="Invited">Hospitals invited to at least one round.</param>
/// <param name="IncludedEveryRound">Hospitals that were in the sum of every round.</param>
/// <param name="Dropouts">How often a hospital was invited to a committed round but was not in its sum.</param>
public sealed record ParticipationSummary(int Invited, int IncludedEveryRound, int Dropouts);

/// <param name="N">The number of held-out records. Most queries return one for each patient.</param>
/// <param name="Positives">The number of these records with label 1.</param>
public sealed record HeldOutSummary(int N, int Positives)
{
    /// <summary>The numbers of positive and other cases, in brackets; empty unless cases are positive or
    /// negative.</summary>
    public string FormatClassCounts(OutcomeKind outcome, CaseNouns nouns) =>
        outcome is OutcomeKind.Binary or OutcomeKind.Survival
        ? Invariant($" ({Positives:#,0} {nouns.Plural}, {N - Positives:#,0} others)")
        : "";
}
