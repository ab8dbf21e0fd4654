using System.Collections.Immutable;
using FedActors.Analyses.Evaluation;
using FedActors.Analyses.Export;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Core.Settings;
using FedActors.Hub.Jobs;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Reports.Comparisons;
using FedActors.Runtime.Hocon;

namespace FedActors.Simulation.Runs;

/// <summary>Turns the records and models of a simulation into the figures of its result files.</summary>
internal static class RunMetrics
{
    private const string Untested =
        "The program sent no predictions and no declared metric, so nobody knows how good the model is. "
            + "docs/trainers.md shows how to send them.";

    /// <summary>The content of <c>summary.json</c>, without warnings.</summary>
    /// <param name="trial">The federated model on the test patients.</param>
    public static RunSummary SummaryOf(
        SimulatedJob job, TrainedModel file, Trial trial, double threshold,
        ImmutableArray<RoundRecord> records,
        JobProtocol.JobFinished model, Baselines baselines, SimulatedPrivacy privacy)
    {
        var (plan, data) = (job.Plan, job.Data);
        var federated = MetricsOf(data, trial, baselines, threshold);
        var truth = trial.All.Truth.Rows > 0 ? trial.All.Truth : data.Test.Outcomes;
        var difference = baselines.Pooled is null
            ? double.NaN
            : file.Parameters.Zip(baselines.PooledParameters, (a, b) => Math.Abs(a - b)).Max();
        var hospitals = data.Hospitals.Select(hospital => hospital.Hospital).ToArray();
        var alone = baselines.Alone.Select(one => ComparedMetrics.Of(one.Metrics, federated.N, one.Failed) with
        {
            Hospital = $"{one.Hospital}",
            TrainedOn = one.TrainedOn,
        });
        // The record of a round holds the hospitals' evaluation of the previous model.
        var evaluated = records.LastOrDefault(record =>
            record.ByHospitals is not null && record.Id.Round <= (model.Result.KeptRound ?? records.Length) + 1);
        return new RunSummary(
            plan.Name, plan.Seed, Names.Of(plan.Training.Algorithm), hospitals.Length, records.Length,
            file.Weights.Length,
            records.Sum(record => record.Duration.TotalSeconds),
            federated,
            ComparedMetrics.Of(baselines.Pooled, federated.N, baselines.PooledFailed) with
            {
                MaxWeightDifference = difference,
            },
            AloneSummary.Of([.. alone]),
            ComparedMetrics.Of(baselines.Ensemble, federated.N, baselines.EnsembleFailed),
            model.Result.SecureAggregation!,
            PrivacyOf(plan, hospitals, privacy) with { Caveat = DescribeCaveat(plan) },
            new TrafficSummary(records.Sum(record => record.BytesUp), records.Sum(record => record.BytesDown)),
            ParticipationOf(hospitals, records),
            model.Model.ToString(),
            new TestSummary(truth.Rows, truth.Labels.Count(1.0)),
            PeakMemoryMb(),
            (model.Result.KeptRound ?? records.Length),
            StoppedEarly: !plan.IsExactFit && records.Length < plan.LastRound,
            evaluated is null ? null : new HospitalsEvaluation(evaluated.Id.Round - 1, evaluated.ByHospitals!))
        {
            Patients = PatientsOf(job, file.Preparation),
            ModelSha256 = model.Result.ModelSha256!,
            Threshold = plan.Model.Outcome == OutcomeKind.Binary ? threshold : null,
            AtSpecificity = federated.Auroc >= 0
                ? AtSpecificity(trial.All, plan.Evaluation.Specificity)
                : null,
        };
    }

    /// <param name="releases">All attempts up to this round. For a hospital that missed some, the line's epsilon is an
    /// upper bound.</param>
    public static RoundLine LineOf(JobPlan plan, int hospitals, RoundRecord record, long releases) => new(
        record.Id.Round, record.Id.Attempt,
        [.. record.Included.Select(hospital => hospital.ToString())],
        [.. record.Dropped.Select(drop =>
            new DroppedHospital(drop.Hospital.ToString(), Names.Of(drop.Phase), $"{drop.Reason}: {drop.Detail}"))],
        record.Loss, record.Metrics?.Auroc ?? double.NaN, record.BytesUp, record.BytesDown,
        record.Duration.TotalMilliseconds, record.Model.ToString(),
        plan.Privacy.Mode == PrivacyMode.Off
            ? 0
            : JobPrivacy.EpsilonAfter(plan, FederationState.CohortSize(hospitals, plan.CohortRules), releases),
        record.Metrics?.LogLoss ?? double.NaN,
        record.ByHospitals)
    {
        MacroAuroc = record.Metrics?.MacroAuroc,
        Rmse = record.Metrics?.Rmse,
        RSquared = record.Metrics?.RSquared,
        CIndex = record.Metrics?.CIndex,
        Shortened = record.Shortened,
        Failed = record.Failed,
    };

    private static string DescribeCaveat(JobPlan plan)
    {
        if (plan.Privacy.Mode == PrivacyMode.Off || plan.StartFrom is not { } earlier)
            return "";
        return $"Epsilon does not cover the model of '{earlier}', from which this job started. For patients "
            + "of both jobs, the two epsilons add up. If that job had no noise, there is no bound for them.";
    }

    private static ComparedMetrics MetricsOf(FederatedData data, Trial trial, Baselines baselines, double threshold)
    {
        if (ComparedMetrics.Of(trial.All, threshold) is not { } all)
            return ComparedMetrics.Of(null, data.Test.Rows, Untested) with { ByHospital = [] };
        var byHospital = new List<ComparedMetrics>();
        foreach (var (at, one) in data.Hospitals.Index().Where(one => one.Item.Test.Rows > 0))
        {
            if (ComparedMetrics.Of(trial.AtHospital(at), threshold) is not { } federated)
                continue;
            var alone = baselines.Alone[at].Trial?.AtHospital(at);
            byHospital.Add(federated with
            {
                Hospital = $"{one.Hospital}",
                OwnModel = alone is null ? null : ComparedMetrics.Of(alone, threshold),
            });
        }
        return all with { ByHospital = byHospital };
    }

    private static PatientsSummary PatientsOf(SimulatedJob job, Preparation preparation)
    {
        var cohort = job.Cohort;
        return new PatientsSummary(
            cohort.Patients, cohort.Table.Rows,
            cohort.PatientsOf([.. cohort.Hospitals.Select(one => one.Train.Usable(preparation))]),
            cohort.PatientsOf([cohort.OfNoHospital.Usable(preparation),
                .. cohort.Hospitals.Select(one => one.Test.Usable(preparation))]),
            [.. job.Data.LeftOut.GroupBy(one => (one.Hospital, one.Reason)).Select(group =>
                new PatientsLeftOut(group.Key.Hospital, group.Sum(one => one.Patients), group.Key.Reason))]);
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

    private static PrivacySummary PrivacyOf(JobPlan plan, HospitalId[] hospitals, SimulatedPrivacy privacy)
    {
        if (plan.Privacy.Mode == PrivacyMode.Off)
            return PrivacySummary.None(hospitals.Select(hospital => hospital.ToString()));
        var cohort = FederationState.CohortSize(hospitals.Length, plan.CohortRules);
        var terms = JobPrivacy.Terms(plan, cohort);
        var cost = JobPrivacy.AddUpCost(plan, terms);
        return new PrivacySummary(
            Names.Of(plan.Privacy.Mode), cost.Epsilon, cost.Delta, JobPrivacy.NoiseMultiplier(plan),
            [.. privacy.Spent.Select(one =>
                new HospitalPrivacy(one.Hospital.ToString(), one.Spent.Epsilon, one.Spent.Delta, one.Limit.Epsilon))])
        {
            Unit = plan.Privacy.Mode == PrivacyMode.Hospital ? "hospital" : "patient",
            EpsilonPld = JobPrivacy.EpsilonShown(plan),
            Releases = terms.Releases,
            Shares = JobPrivacy.GridOf(plan, cohort).Shares,
        };
    }
}
