using System.Collections.Immutable;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Learning.Trainers;
using FedActors.Reports.Comparisons;
using FedActors.Reports.Sections;
using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.TestKit.Tables;

namespace FedActors.TestKit;

/// <summary>A made-up run that resembles the breast-tumour job, for tests of the output that users see.</summary>
public static class MadeUpRun
{
    public const string WeightsSha256 = "00ff000000000000000000000000000000000000000000000000000000000000";

    public static ImmutableArray<string> Hospitals { get; } = ["amsterdam", "berlin", "madrid", "milan", "paris"];

    public static CaseNouns Words { get; } = new("malignant", "malignant cases", "biopsies");

    public static RunSummary Summary { get; } = new(
        "breast-tumour", 1, "fedavg", 5, 60, 31, 3.125,
        new ComparedMetrics(MetricsOf(.9918, 8, 6))
        {
            AurocInterval = new Interval(.9851, .9955),
            ByHospital = [new ComparedMetrics(MetricsOf(.97, 1, 0)) { Hospital = "berlin" }],
        },
        new ComparedMetrics(MetricsOf(.9943, 4, 7)) { MaxWeightDifference = 0.1 + 0.2 },
        AloneSummary.Create([
            new ComparedMetrics(MetricsOf(.9897, 9, 4)) { Hospital = "amsterdam", TrainedOn = 40 },
            new ComparedMetrics(MetricsOf(.9890, 93, 0)) { Hospital = "berlin", TrainedOn = 40 },
            new ComparedMetrics(MetricsOf(.9859, 0, 242)) { Hospital = "madrid", TrainedOn = 40 },
            new ComparedMetrics(MetricsOf(.9932, 1, 38)) { Hospital = "milan", TrainedOn = 40 },
            new ComparedMetrics(MetricsOf(.9865, 37, 0)) { Hospital = "paris", TrainedOn = 40 },
        ]),
        new ComparedMetrics(MetricsOf(.9919, 12, 1)),
        new SecureAggregationSummary(true, 4, 32, 1, 3),
        PrivacySummary.None(Hospitals),
        new TrafficSummary(123_456, 654_321),
        new ParticipationSummary(5, 3, 3),
        WeightsSha256,
        new HeldOutSummary(369, 122),
        101.5,
        ModelRound: 60, StoppedEarly: false,
        new HospitalsEvaluation(55,
            new Metrics
            {
                Hospitals = 5,
                N = 200,
                Auroc = .9921,
                AurocError = .0004,
                Accuracy = .965,
                LogLoss = .11,
                Sensitivity = .94,
                Specificity = .98,
            }))
    {
        Patients = new PatientsSummary(600, 600, 200, 369, [new PatientsLeftOut("paris", 31, "no value in 'age'")]),
        Threshold = 0.45,
        AtSpecificity = new SensitivityAt(0.9, 0.95, 0.31),
    };

    public static ImmutableArray<RoundLine> Rounds { get; } = [.. Enumerable.Range(1, 60).Select(Round)];

    public static TrainedModel Model { get; } = Seal(
        new ModelPlan(ModelKind.LogisticRegression, []).With(PlainForm.Create(
            [.. Enumerable.Range(0, 30).Select(i =>
                PlainInput.Number($"feature {i}", i + 0.5, 2.5))],
            new TargetPlan { Column = "malignant", Kind = OutcomeKind.Binary })),
        GlobalModel.Of([.. Enumerable.Range(0, 31).Select(i => Math.Sin(i) / 3)]));

    public static TrainingPlan Plan { get; } = TestPlans.Small(name: "breast-tumour").Bind();

    public static JobResult Result { get; } = TestModel()
        .WithTraining(new TrainingSummary("fedavg", 60, 1, 1))
        .WithEvaluation(new EvaluatedPatients(HeldOut: true, PublishedCount.Unrounded(369))) with
    {
        Hospitals = Hospitals,
        Model = ModelJson.Describe(Model.Model),
        ModelSha256 = Model.Sha256,
        WeightsSha256 = WeightsSha256,
        SecureAggregation = Summary.SecureAggregation,
    };

    /// <summary>The content of a simulation's report.</summary>
    public static ReportView Show(RunSummary summary)
    {
        var story = new DataDescription(
            "Breast tumours: five hospitals", Words.Positive, Words.Plural, Words.Case, "CC BY 4.0", "");
        var counts = Hospitals.Zip([16, 2, 38, 28, 6], (name, cases) => new HospitalCounts(name, 40, cases));
        var simulation = new ComparisonView(summary, Rounds, [.. counts], "fedactors simulate job.conf --seed 1");
        return new ReportView(Result, story)
        {
            Model = Model.Metadata with { Outcome = summary.Federated.Outcome },
            IsSimulation = true,
            Comparison = simulation,
            Notes = ["'file' has a value of its own for each patient, so it is not used as an input."],
        };
    }

    private static TrainedModel Seal(ModelPlan model, GlobalModel weights) =>
        new("breast-tumour", model, weights, $"{ModelHash.Compute(model, weights.ParametersHash)}")
        {
            Threshold =
            0.45
        };

    private static JobResult TestModel()
    {
        var rows = new Predictions(
            Enumerable.Range(0, 369).Select(i => (i + 0.5) / 369).ToArray(),
            Outcomes.Binary([.. Enumerable.Range(0, 369).Select(i => i >= 247 ? 1.0 : 0)]));
        double[][] losses = [.. Rounds.Select(line => new[] { line.Round - 1, line.Loss, double.NaN })];
        return Plan.Evaluate(rows, 0.45).Add(
            new ResultCurve("training", ["round", "loss", "metric"], losses));
    }

    /// <summary>Evaluated every fifth round; berlin is late three times, madrid once.</summary>
    public static RoundLine Round(int round)
    {
        var evaluated = round % 5 == 0 || round == 1;
        ImmutableArray<RoundDropout> dropped = round switch
        {
            7 or 8 => [new RoundDropout("berlin", "Training", "no update before the deadline of 60 s")],
            21 => [
                new RoundDropout("berlin", "Training", "no update before the deadline of 60 s"),
                new RoundDropout("madrid", "Masking", "the hospital was restarted"),
            ],
            _ => [],
        };
        return new RoundLine(
            round, 1, [.. Hospitals.Where(hospital => dropped.All(one => one.Hospital != hospital))], dropped,
            0.1 + 0.5 * Math.Exp(-round / 9.0),
            evaluated ? 0.9918 - 0.02 * Math.Exp(-round / 12.0) : double.NaN,
            1240, 2480, 41.5, WeightsSha256, 0, evaluated ? 0.12 + 0.5 * Math.Exp(-round / 9.0) : double.NaN);
    }

    /// <summary>Metrics for 122 malignant and 247 benign biopsies.</summary>
    private static Metrics MetricsOf(double auroc, int missed, int falseAlarms) => new()
    {
        Auroc = auroc,
        Accuracy = (369.0 - missed - falseAlarms) / 369,
        LogLoss = 0.0925 + missed / 500.0,
        Sensitivity = (122.0 - missed) / 122,
        Specificity = (247.0 - falseAlarms) / 247,
        N = 369,
        Missed = missed,
        FalseAlarms = falseAlarms,
    };
}
