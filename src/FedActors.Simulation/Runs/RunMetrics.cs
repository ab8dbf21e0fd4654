using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Learning.Export;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Protocol.Identity;
using FedActors.Reports.Comparisons;
using FedActors.Runtime.Hocon;
using FedActors.Simulation.Comparisons;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Patients;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Classification;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Designs;
using FedActors.Tables.Inputs;

namespace FedActors.Simulation.Runs;

/// <summary>Turns the records and models of a simulation into the figures of its result files.</summary>
internal static class RunMetrics
{
    private const string Untested =
        "The script sent no predictions and no declared metric, so nobody knows how good the model is. "
            + "docs/research/scripts.md shows how to send them.";

    /// <summary>The content of <c>summary.json</c>, without warnings.</summary>
    /// <param name="trial">The federated model on the test patients.</param>
    public static RunSummary SummaryOf(
        SimulatedTraining job, TrainedModel file, TestPredictions trial, double threshold, FinishedJob model,
        Baselines baselines, SimulatedPrivacy privacy)
    {
        var schedule = job.Model.Schedule;
        var data = job.Data;
        var records = RoundRecord.ListIterations(model.Rounds);
        var federated = MetricsOf(data, trial, threshold);
        var truth = trial.All.Truth.Rows > 0 ? trial.All.Truth : data.Test.Outcomes;
        var difference = baselines.PooledParameters.IsEmpty
            ? double.NaN
            : file.Parameters.Zip(baselines.PooledParameters, (a, b) => Math.Abs(a - b)).Max();
        var hospitals = data.Hospitals.Select(hospital => hospital.Hospital).ToArray();
        var modelRound = model.Result.KeptRound ?? records.Length;
        var tests = model.Rounds.ListEvaluations().Select(test => new HospitalsEvaluation(test.Key, test.Value));
        return new RunSummary(
            job.Run.Job.ShortName, job.Run.Job.Terms.Seed, schedule.Algorithm, hospitals.Length,
            records.Length, file.Weights.Length,
            records.Sum(record => record.Duration.TotalSeconds),
            federated,
            baselines.Pooled with { MaxWeightDifference = difference },
            baselines.Alone,
            baselines.Ensemble,
            model.Result.SecureAggregation!,
            PrivacyOf(job, model.Result, hospitals, privacy) with { Caveat = string.Join(' ', ListCaveats(job)) },
            new TrafficSummary(records.Sum(record => record.BytesUp), records.Sum(record => record.BytesDown)),
            ParticipationOf(hospitals, records),
            $"{model.Weights.Hash}",
            new HeldOutSummary(truth.Rows, truth.Labels.Count(1.0)),
            PeakMemoryMb(),
            modelRound,
            StoppedEarly: schedule.OpenEnd is null && records.Length < schedule.LastRound,
            tests.Where(test => test.Round <= modelRound).MaxBy(test => test.Round))
        {
            Patients = CountAsTrained(PatientsOf(job, file.Design), job, model.Result),
            WithoutNoise = baselines.WithoutNoise,
            ModelSha256 = model.Result.ModelSha256!,
            Threshold = job.Model.Facts.Outcome == OutcomeKind.Binary ? threshold : null,
            AtSpecificity = federated.Auroc >= 0
                ? AtSpecificity(trial.All, job.Model.Specificity)
                : null,
        };
    }

    /// <param name="parts">The budget of all attempts up to this round. For a hospital that missed some, the line's
    /// epsilon is an upper bound.</param>
    public static RoundLine LineOf(SimulatedTraining job, RoundRecord record, long parts)
    {
        var metrics = HeldOutEvaluation.FindMetrics(record);
        var dropped = record.Dropped.Select(drop =>
            new RoundDropout($"{drop.Hospital}", EnumNames.Of(drop.Phase), $"{drop.Reason}: {drop.Detail}"));
        return new RoundLine(
            record.Id.Round, record.Id.Attempt, [.. record.Included.Select(hospital => $"{hospital}")], [.. dropped],
            record.Loss, metrics?.Auroc ?? double.NaN, record.BytesUp, record.BytesDown,
            record.Duration.TotalMilliseconds, $"{record.Model}",
            job.Run.Budget?.ComputeEpsilon(parts) ?? 0, metrics?.LogLoss ?? double.NaN)
        {
            MacroAuroc = metrics?.MacroAuroc,
            Rmse = metrics?.Rmse,
            RSquared = metrics?.RSquared,
            CIndex = metrics?.CIndex,
            Shortened = record.Shortened,
            Failed = record.Failed,
        };
    }

    public static string NameMainMetric(TrainableModel model) => MetricInfo.Of(model.Weights.ListMetrics()[0]).Name;

    private static ImmutableArray<string> ListCaveats(SimulatedTraining job)
    {
        if (!job.Run.Job.HasNoise || job.Run.Job.Terms.StartFrom is not { } earlier)
            return [];
        return [$"Epsilon does not cover the model of '{earlier}', from which this job started. For "
            + "patients of both jobs, the two epsilons add up. If that job had no noise, there is no bound for them."];
    }

    private static ComparedMetrics MetricsOf(FederatedData data, TestPredictions trial, double threshold)
    {
        if (ComparedMetrics.Of(trial.All, threshold) is not { } all)
            return ComparedMetrics.Fail(data.Test.Rows, Untested) with { ByHospital = [] };
        var byHospital = new List<ComparedMetrics>();
        foreach (var (at, one) in data.Hospitals.Index().Where(one => one.Item.Test.Rows > 0))
        {
            if (ComparedMetrics.Of(trial.AtHospital(at), threshold) is { } federated)
                byHospital.Add(federated with { Hospital = $"{one.Hospital}" });
        }
        return all with { ByHospital = byHospital };
    }

    // If the hospitals' test patients have trained, no text may call the test patients held out.
    private static PatientsSummary CountAsTrained(PatientsSummary patients, SimulatedTraining job, JobResult result)
    {
        var cohort = job.Cohort;
        var design = result.ModelFacts!.Design;
        var tested = cohort.PatientsOf([.. cohort.Hospitals.Select(one => one.Test.Usable(design))]);
        if (!result.AllHaveTrained || tested == 0)
            return patients;
        return patients with { Trained = patients.Trained + tested, HeldOut = 0 };
    }

    private static PatientsSummary PatientsOf(SimulatedTraining job, ModelDesign design)
    {
        var cohort = job.Cohort;
        return new PatientsSummary(
            cohort.Patients, cohort.Table.Rows,
            cohort.PatientsOf([.. cohort.Hospitals.Select(one => one.Train.Usable(design))]),
            cohort.PatientsOf([cohort.OfNoHospital.Usable(design),
                .. cohort.Hospitals.Select(one => one.Test.Usable(design))]),
            [.. job.Data.LeftOut.GroupBy(one => (one.Hospital, one.Reason)).Select(group =>
                new PatientsLeftOut(group.Key.Hospital, group.Sum(one => one.Patients), group.Key.Reason))])
        {
            Validation = cohort.PatientsOf([.. cohort.Hospitals.Select(one => one.Validation.Usable(design))]),
        };
    }

    private static SensitivityAt AtSpecificity(Predictions answers, double specificity)
    {
        var point = RocCurve.Of(answers.Answers.Span, answers.Truth.Labels).At(specificity);
        return new SensitivityAt(point.Specificity, point.Sensitivity, point.Threshold);
    }

    private static double PeakMemoryMb()
    {
        using var process = System.Diagnostics.Process.GetCurrentProcess();
        return Math.Round(process.PeakWorkingSet64 / 1e6, 1);
    }

    private static ParticipationSummary ParticipationOf(HospitalId[] hospitals, ImmutableArray<RoundRecord> records) =>
        new(hospitals.Count(hospital => records.Any(record =>
                record.Included.Contains(hospital) || record.Dropped.Any(drop => drop.Hospital == hospital))),
            hospitals.Count(hospital => records.All(record => record.Included.Contains(hospital))),
            records.Sum(record => record.Dropped.Length));

    private static PrivacySummary PrivacyOf(
        SimulatedTraining job, JobResult result, HospitalId[] hospitals, SimulatedPrivacy privacy)
    {
        if (job.Model.Noise is not { } noise)
            return PrivacySummary.None(hospitals.Select(hospital => $"{hospital}"));
        var mode = noise.Privacy.Mode;
        var cost = job.Run.Price();
        var spent = privacy.Spent.Select(one =>
            new HospitalPrivacy($"{one.Hospital}", one.Spent.Epsilon, one.Spent.Delta, one.Limit.Epsilon));
        var multiplier = result.Privacy.NoiseMultiplier ?? noise.Multiplier;
        return new PrivacySummary(EnumNames.Of(mode), cost.Epsilon, cost.Delta, multiplier, [.. spent])
        {
            Releases = noise.Budget.Releases,
            Shares = noise.ChooseGrid(job.Invited).Shares,
        };
    }
}
