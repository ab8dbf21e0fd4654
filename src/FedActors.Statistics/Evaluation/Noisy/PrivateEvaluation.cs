//  A test with differential privacy, for all patients and in each subgroup
//      A row adds its contribution once to the test of all patients, and once to its own level of each variable. The
//      squares of these weights add up to 1. All patients together get half of that.
//  Second:   a prediction that the model is compared with takes a share of these squares first.
//  Levels:   each has the coarsest form of the test, because its patients are few and not counted beforehand.

using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.Comparison;
using FedActors.Statistics.Evaluation.NoisyRanks;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Evaluation.Noisy;

/// <summary>The questions of a test with differential privacy. They depend only on the job and on earlier noisy
/// sums.</summary>
public sealed class PrivateEvaluation
{
    private const double ShareOfSecond = 0.4;

    private readonly EvaluationGoal _goal;
    private readonly NoisyOutcome _outcome;
    private readonly EvaluationSubgroups _subgroups;
    private readonly EvaluationProgress _progress;
    private readonly NoisyEvaluation _overall;
    private readonly NoisyEvaluation _byLevel;
    private readonly NoisyRankEvaluation? _second;
    private readonly double _overallWeight;
    private readonly double _levelWeight;

    /// <exception cref="NotSupportedException">No proof covers this outcome.</exception>
    public PrivateEvaluation(
        EvaluationGoal goal, NoisyOutcome outcome, EvaluationSubgroups subgroups, EvaluationProgress progress)
    {
        _goal = goal;
        _subgroups = subgroups;
        _progress = progress;
        _outcome = outcome with { Scales = progress.Scales.IsEmpty ? GuessScales(goal, outcome) : progress.Scales };
        var rankOnly = goal with { Baseline = null };
        if (Predictions > 1 && !Scales.IsEmpty)
            _second = (NoisyRankEvaluation)CreateEvaluation(rankOnly, _outcome with { Scales = Scales[1..] });
        var share = _second is null ? 1 : 1 - ShareOfSecond;
        _overallWeight = Math.Sqrt(subgroups.Variables.IsEmpty ? share : share / 2);
        _levelWeight = Math.Sqrt(share / 2 / Math.Max(1, subgroups.Variables.Length));
        // Two compared predictions need equally fine bins.
        var noise = _second is null ? outcome.Noise / _overallWeight : outcome.Noise;
        NoisyEstimate? influences = progress.Influences is var (sums, own) ? new(sums[0], 0, own * own) : null;
        if (goal.Target.Kind == OutcomeKind.Binary && Predictions == 1)
            ByPatient = new NoisyPatientAuroc(_outcome, progress);
        _overall = CreateEvaluation(
            goal, _outcome with { Noise = noise, Influences = influences, PatientAuroc = ByPatient?.Estimate() });
        _byLevel = CreateEvaluation(rankOnly, _outcome with { Noise = double.PositiveInfinity });
        RequiredPatients = _overall.PatientsPerNoise * outcome.Noise / _overallWeight;
    }

    /// <inheritdoc cref="NoisyEvaluation.Patients"/>
    public double Patients => _overall.Patients;

    /// <summary>The test needs so many such <see cref="Patients"/>.</summary>
    public double RequiredPatients { get; }

    /// <inheritdoc cref="NoisyEvaluation.PatientsLabel"/>
    public string PatientsLabel => _overall.PatientsLabel;

    /// <inheritdoc cref="NoisyOutcome.Scales"/>
    internal ImmutableArray<RankScale> Scales => _outcome.Scales;

    /// <summary>Null unless the job evaluates one prediction of yes or no.</summary>
    internal NoisyPatientAuroc? ByPatient { get; }

    /// <summary>2 if the job compares the model with another prediction, and otherwise 1.</summary>
    internal int Predictions => _outcome.TypicalScores.Length;

    /// <summary>Whether the remaining sums serve the AUROC or the C-index alone. They do if its noise exceeds its
    /// sampling error, unless subgroups need them.</summary>
    internal bool NeedsInfluences =>
        _progress.Influences is not null
        || _progress.Metrics is not null && _overall is NoisyRankEvaluation && _subgroups.Variables.IsEmpty
        && EstimateConcordance().Estimate is var found && found.NoiseVariance > found.SamplingVariance;

    private int SecondOffset => GetLevelOffset(_subgroups.Levels);

    /// <summary>The length of the longest sum, whatever the earlier sums are.</summary>
    /// <param name="predictions">As <see cref="Predictions"/>.</param>
    public static long GetMaxLengths(EvaluationGoal goal, EvaluationSubgroups subgroups, int predictions = 1)
    {
        double[] many = [.. Enumerable.Repeat(1e12, NoisyOutcome.CountOutcomes(goal.Target))];
        var finest = new PrivateEvaluation(goal, new NoisyOutcome(many, Noise: 1).Within(0, 1), subgroups, new());
        // The threshold can add a bin to the few of a level.
        var ofLevel = finest._byLevel.Length * (goal.Target.Kind == OutcomeKind.Binary ? 2L : 1L);
        return predictions * finest._overall.MaxLength + subgroups.Levels * ofLevel;
    }

    /// <summary>An upper limit for the noise of the number of tested patients.</summary>
    /// <param name="noise">The standard deviation of each total.</param>
    public double BoundCountNoise(double noise) => 2 * noise / _overallWeight * Math.Sqrt(_overall.Length);

    /// <summary>Adds the metrics, the table <c>performance</c> and any comparison, and warns of a useless model. The
    /// progress must have its <see cref="EvaluationProgress.Metrics"/>.</summary>
    public JobResult Publish(JobResult result)
    {
        var (totals, noise) = _progress.Metrics!;
        var overallTotals = Unweight(totals[.._overall.Length], _overallWeight);
        result = _overall.Publish(overallTotals, noise / _overallWeight, result);
        var all = new PerformanceRow(PerformanceRow.All, Level: "", Class: "", PublishedCount.Hidden);
        List<PerformanceRow> rows = [.. _overall.Summarise(all, overallTotals, noise / _overallWeight)];
        var levels = _subgroups.Variables.SelectMany(
            variable => variable.Levels, (variable, level) => all with { Subgroup = variable.Name, Level = level });
        foreach (var (index, level) in levels.Index())
        {
            var own = Unweight(totals[GetLevelOffset(index)..GetLevelOffset(index + 1)], _levelWeight);
            var found = _byLevel.Summarise(level, own, noise / _levelWeight).ToList();
            // Most variables have no missing values.
            if (level.Level != SubgroupVariable.Missing || found[0].Patients > 0)
                rows.AddRange(found);
        }
        if (rows.Exists(row => double.IsNaN(row.Patients)))
            result = result.Explain("A class or subgroup has no figures if it has too few patients for the noise.");
        if (result.Metrics is { Rmse: null, Own.IsEmpty: true } metrics)
            result = result.Explain(DescribePooling(metrics.CIndex is null ? "AUROC" : "C-index"));
        result = (ByPatient?.Publish(result) ?? result).Add(PerformanceRow.Table.Write(rows));
        return _progress.Differences is { } differences ? PublishComparison(differences, result) : result;
    }

    internal EvaluationRequest RequestQuantiles() => new(
        Scales.Length * RankScale.Cells + (ByPatient is null ? 0 : NoisyPatientAuroc.CountsLength),
        predictor => new QuantileQuery(Extend(predictor), Scales, CountsSeveralRows: ByPatient is not null));

    internal EvaluationRequest RequestMetrics()
    {
        ImmutableArray<int> levels = [.. _subgroups.Variables.Select(variable => variable.Levels.Length)];
        return new EvaluationRequest(SecondOffset + (_second?.Length ?? 0), predictor =>
            new EvaluationQuery(Extend(predictor), _overall, _overallWeight, _byLevel, _levelWeight, levels)
            {
                Second = _second,
                SecondWeight = Math.Sqrt(ShareOfSecond),
            });
    }

    internal EvaluationRequest RequestDifferences() =>
        new(NoisyComparison.Length, predictor => new DifferenceQuery(Extend(predictor), CreateComparison()));

    internal EvaluationRequest RequestInfluences() =>
        new(Length: 1, predictor => new InfluenceQuery(Extend(predictor), EstimateConcordance()));

    private static string DescribePooling(string metric) =>
        $"The {metric} also compares patients from different hospitals, so it can reward differences between "
        + "hospitals, such as their case mix or scanners, and can be lower at each individual hospital. An evaluation "
        + "by hospital shows this.";

    private static ImmutableArray<RankScale> GuessScales(EvaluationGoal goal, NoisyOutcome outcome) =>
        goal.Target.Kind switch
        {
            OutcomeKind.Binary => [.. outcome.TypicalScores.Select(_ => RankScale.ForRisks(outcome.Odds))],
            OutcomeKind.Survival => [.. outcome.TypicalScores.Select(RankScale.ForScores), RankScale.ForTimes],
            _ => [],
        };

    private static NoisyEvaluation CreateEvaluation(EvaluationGoal goal, NoisyOutcome outcome) =>
        goal.Target.Kind == OutcomeKind.Nothing
            ? new NoisyDiceEvaluation(goal.MaskClasses, outcome.Patients[0])
            : Evaluator.Create(goal).CreateNoisyEvaluation(outcome);

    private static double[] Unweight(double[] totals, double weight)
    {
        TensorPrimitives.Divide(totals, weight, totals);
        return totals;
    }

    // A row's values are the levels of its subgroups, any second prediction, and any time, in this order.
    private IRowPredictor Extend(IRowPredictor predictor)
    {
        var further = Math.Max(Predictions, Scales.Length) - 1;
        return further == 0 ? predictor : new ExtendedPrediction(predictor, _subgroups.Variables.Length, further);
    }

    private NoisyConcordance EstimateConcordance()
    {
        var (totals, noise) = _progress.Metrics!;
        var own = Unweight(totals[.._overall.Length], _overallWeight);
        return ((NoisyRankEvaluation)_overall).EstimateConcordance(own, noise / _overallWeight);
    }

    private NoisyComparison CreateComparison()
    {
        var (totals, noise) = _progress.Metrics!;
        if (_second is null)
        {
            var own = Unweight(totals[.._overall.Length], _overallWeight);
            var patients = NoisyNumberEvaluation.CountPatients(own, noise / _overallWeight);
            return new ErrorComparison(_outcome.LargestError, _goal.Target.Scale ?? 1, patients);
        }
        var secondWeight = Math.Sqrt(ShareOfSecond);
        return new RankComparison(EstimateConcordance(),
            _second.EstimateConcordance(Unweight(totals[SecondOffset..], secondWeight), noise / secondWeight));
    }

    private JobResult PublishComparison(NoisyTotals differences, JobResult result)
    {
        if (result.Metrics is null)
            return result;
        var estimate = CreateComparison().Estimate(differences);
        return ComparisonRow.AddTo(result, estimate.Value, estimate.StandardError)
            .Explain("The paired difference comes from a noisy sum. Its interval and p-value account for the noise.");
    }

    private int GetLevelOffset(int level) => _overall.Length + level * _byLevel.Length;
}
