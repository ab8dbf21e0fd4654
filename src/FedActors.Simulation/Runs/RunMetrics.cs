using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Infrastructure.Hocon;
using FedActors.Learning.Export;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Protocol.Identity;
using FedActors.Reports.Comparisons;
using FedActors.Simulation.Comparisons;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Patients;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Classification;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Designs;
using FedActors.Tables.Inputs;

namespace FedActors.Simulation.Runs;

/// <summary>Computes the metrics and summaries of a simulation's result files from its round records and
/// models.</summary>
internal static class RunMetrics
{
    private const string NoEvaluationMessage =
        "The script sent no predictions and no declared metric, so the model's quality is unknown. "
            + "docs/research/scripts.md shows how to send them.";

    /// <summary>The content of <c>summary.json</c>, without warnings.</summary>
    /// <param name="testPredictions">The federated model's predictions for the test patients.</param>
    public static RunSummary CreateSummary(
        SimulatedTraining job, TrainedModel trainedModel, TestPredictions testPredictions, double threshold,
        FinishedJob model,
        Baselines baselines, SimulatedPrivacy privacy)
    {
        var schedule = job.Model.Schedule;
        var data = job.Data;
        var records = RoundRecord.ListIterations(model.Rounds);
        var federated = ComputeMetrics(data, testPredictions, threshold);
        var outcomes = testPredictions.All.Truth.Rows > 0 ? testPredictions.All.Truth : data.Test.Outcomes;
        var maxWeightDifference = baselines.PooledParameters.IsEmpty
            ? double.NaN
            : trainedModel.Parameters.Zip(baselines.PooledParameters, (a, b) => Math.Abs(a - b)).Max();
        var hospitals = data.Hospitals.Select(hospital => hospital.Hospital).ToArray();
        var modelRound = model.Result.KeptRound ?? records.Length;
        var evaluations = model.Rounds.ListEvaluations()
            .Select(evaluation => new HospitalsEvaluation(evaluation.Key, evaluation.Value));
        return new RunSummary(
            job.Run.Context.ShortName, job.Run.Context.Terms.Seed, schedule.Algorithm, hospitals.Length,
            records.Length, trainedModel.Weights.Length,
            records.Sum(record => record.Duration.TotalSeconds),
            federated,
            baselines.Pooled with { MaxWeightDifference = maxWeightDifference },
            baselines.Alone,
            baselines.Ensemble,
            model.Result.SecureAggregation!,
            SummarisePrivacy(job, model.Result, hospitals, privacy) with
            {
                Caveat = string.Join(' ', ListCaveats(job)),
            },
            new TrafficSummary(records.Sum(record => record.BytesUp), records.Sum(record => record.BytesDown)),
            SummariseParticipation(hospitals, records),
            $"{model.Weights.Hash}",
            new HeldOutSummary(outcomes.Rows, outcomes.Labels.Count(1.0)),
            GetPeakMemoryMb(),
            modelRound,
            StoppedEarly: schedule.OpenEnd is null && records.Length < schedule.LastRound,
            evaluations.Where(evaluation => evaluation.Round <= modelRound).MaxBy(evaluation => evaluation.Round))
        {
            Patients = WithTestPatientsAsTrained(CountPatients(job, trainedModel.Design), job, model.Result),
            WithoutNoise = baselines.WithoutNoise,
            ModelSha256 = model.Result.ModelSha256!,
            Threshold = job.Model.Metadata.Outcome == OutcomeKind.Binary ? threshold : null,
            AtSpecificity = federated.Auroc >= 0
                ? ComputeSensitivity(testPredictions.All, job.Model.Specificity)
                : null,
        };
    }

    /// <param name="chargedReleases">The releases charged by all attempts up to this round. For a hospital that missed
    /// some of them, the line's epsilon is an upper bound.</param>
    public static RoundLine CreateRoundLine(SimulatedTraining job, RoundRecord record, long chargedReleases)
    {
        var metrics = HeldOutEvaluation.FindMetrics(record);
        var dropped = record.Dropped.Select(drop =>
            new RoundDropout($"{drop.Hospital}", EnumNames.Of(drop.Phase), $"{drop.Reason}: {drop.Detail}"));
        return new RoundLine(
            record.Id.Round, record.Id.Attempt, [.. record.Included.Select(hospital => $"{hospital}")], [.. dropped],
            record.Loss, metrics?.Auroc ?? double.NaN, record.BytesUp, record.BytesDown,
            record.Duration.TotalMilliseconds, $"{record.Model}",
            job.Run.Budget?.ComputeEpsilon(chargedReleases) ?? 0, metrics?.LogLoss ?? double.NaN)
        {
            MacroAuroc = metrics?.MacroAuroc,
            Rmse = metrics?.Rmse,
            RSquared = metrics?.RSquared,
            CIndex = metrics?.CIndex,
            Shortened = record.Shortened,
            Failed = record.Failed,
        };
    }

    public static string GetPrimaryMetricName(TrainableModel model) =>
        MetricInfo.Of(model.Weights.ListMetrics()[0]).Name;

    private static ImmutableArray<string> ListCaveats(SimulatedTraining job)
    {
        if (!job.Run.Context.HasNoise || job.Run.Context.Terms.StartFrom is not { } sourceJob)
            return [];
        return [$"Epsilon does not cover the model of '{sourceJob}', from which this job started. For "
            + "patients of both jobs, the two epsilons add up. If that job had no noise, there is no bound for them."];
    }

    private static ComparedMetrics ComputeMetrics(FederatedData data, TestPredictions testPredictions, double threshold)
    {
        if (ComparedMetrics.Evaluate(testPredictions.All, threshold) is not { } all)
            return ComparedMetrics.CreateFailed(data.Test.Rows, NoEvaluationMessage) with { ByHospital = [] };
        var byHospital = new List<ComparedMetrics>();
        foreach (var (index, one) in data.Hospitals.Index().Where(item => item.Item.Test.Rows > 0))
        {
            if (ComparedMetrics.Evaluate(testPredictions.AtHospital(index), threshold) is { } federated)
                byHospital.Add(federated with { Hospital = $"{one.Hospital}" });
        }
        return all with { ByHospital = byHospital };
    }

    // If the final model was trained on all patients, count the test patients as trained, not as held out.
    private static PatientsSummary WithTestPatientsAsTrained(
        PatientsSummary patients, SimulatedTraining job, JobResult result)
    {
        var cohort = job.Cohort;
        var design = result.ModelMetadata!.Design;
        var testPatients =
            cohort.CountPatients([.. cohort.Hospitals.Select(records => records.Test.KeepUsable(design))]);
        if (!result.AllHaveTrained || testPatients == 0)
            return patients;
        return patients with { Trained = patients.Trained + testPatients, HeldOut = 0 };
    }

    private static PatientsSummary CountPatients(SimulatedTraining job, ModelDesign design)
    {
        var cohort = job.Cohort;
        return new PatientsSummary(
            cohort.Patients, cohort.Table.Rows,
            cohort.CountPatients([.. cohort.Hospitals.Select(records => records.Train.KeepUsable(design))]),
            cohort.CountPatients([cohort.UnassignedRecords.KeepUsable(design),
                .. cohort.Hospitals.Select(records => records.Test.KeepUsable(design))]),
            [.. job.Data.LeftOut.GroupBy(patientsLeftOut => (patientsLeftOut.Hospital, patientsLeftOut.Reason))
                .Select(group =>
                new PatientsLeftOut(
                    group.Key.Hospital, group.Sum(patientsLeftOut => patientsLeftOut.Patients), group.Key.Reason))])
        {
            Validation =
                cohort.CountPatients([.. cohort.Hospitals.Select(records => records.Validation.KeepUsable(design))]),
        };
    }

    private static SensitivityAt ComputeSensitivity(Predictions predictions, double specificity)
    {
        var point = RocCurve.Compute(predictions.Values.Span, predictions.Truth.Labels).FindAtSpecificity(specificity);
        return new SensitivityAt(point.Specificity, point.Sensitivity, point.Threshold);
    }

    private static double GetPeakMemoryMb()
    {
        using var process = System.Diagnostics.Process.GetCurrentProcess();
        return Math.Round(process.PeakWorkingSet64 / 1e6, 1);
    }

    private static ParticipationSummary SummariseParticipation(
        HospitalId[] hospitals, ImmutableArray<RoundRecord> records) =>
        new(hospitals.Count(hospital => records.Any(record =>
                record.Included.Contains(hospital) || record.Dropped.Any(drop => drop.Hospital == hospital))),
            hospitals.Count(hospital => records.All(record => record.Included.Contains(hospital))),
            records.Sum(record => record.Dropped.Length));

    private static PrivacySummary SummarisePrivacy(
        SimulatedTraining job, JobResult result, HospitalId[] hospitals, SimulatedPrivacy privacy)
    {
        if (job.Model.Noise is not { } noise)
            return PrivacySummary.None(hospitals.Select(hospital => $"{hospital}"));
        var mode = noise.Privacy.Mode;
        var cost = job.Run.ComputePrivacyCost();
        var spent = privacy.Spent.Select(item =>
            new HospitalPrivacy($"{item.Hospital}", item.Spent.Epsilon, item.Spent.Delta, item.Limit.Epsilon)
            {
                Remaining = privacy.DescribeBudget(item.Hospital),
            });
        var multiplier = result.Privacy.NoiseMultiplier ?? noise.Multiplier;
        return new PrivacySummary(EnumNames.Of(mode), cost.Epsilon, cost.Delta, multiplier, [.. spent])
        {
            Releases = noise.Budget.Releases,
            Shares = noise.ChooseGrid(job.Invited).Shares,
        };
    }
}
