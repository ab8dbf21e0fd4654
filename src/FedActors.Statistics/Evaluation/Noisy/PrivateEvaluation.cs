//  A test with differential privacy, for all patients and in each subgroup
//      A row adds its contribution once to the test of all patients, and once to its own level of each variable. The
//      squares of these weights add up to 1. All patients together get half of that.
//  Levels:   each has the coarsest form of the test, because its patients are few and not counted beforehand.

using System.Numerics.Tensors;
using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Evaluation.Noisy;

/// <summary>The one question of a test with differential privacy. It depends only on the job and on earlier noisy
/// sums.</summary>
public sealed class PrivateEvaluation
{
    private const string PooledAurocCaveat =
        "The AUROC also compares patients from different hospitals, so it can reward differences between hospitals, "
        + "such as their case mix or scanners, and can be lower at each individual hospital. An evaluation by hospital "
        + "shows this.";

    private readonly EvaluationSubgroups _subgroups;
    private readonly NoisyEvaluation _overall;
    private readonly NoisyEvaluation _byLevel;
    private readonly double _overallWeight;
    private readonly double _levelWeight;

    /// <exception cref="NotSupportedException">No proof covers this outcome.</exception>
    public PrivateEvaluation(EvaluationGoal goal, NoisyOutcome outcome, EvaluationSubgroups subgroups)
    {
        _subgroups = subgroups;
        _overallWeight = subgroups.Variables.IsEmpty ? 1 : Math.Sqrt(0.5);
        _levelWeight = Math.Sqrt(0.5 / Math.Max(1, subgroups.Variables.Length));
        _overall = CreateEvaluation(goal, outcome with { Noise = outcome.Noise / _overallWeight });
        _byLevel = CreateEvaluation(goal, outcome with { Noise = double.PositiveInfinity });
        RequiredPatients = _overall.PatientsPerNoise * outcome.Noise / _overallWeight;
    }

    /// <summary>The numbers in the sum.</summary>
    public int Length => _overall.Length + _subgroups.Levels * _byLevel.Length;

    /// <inheritdoc cref="NoisyEvaluation.Patients"/>
    public double Patients => _overall.Patients;

    /// <summary>The test needs so many such <see cref="Patients"/>.</summary>
    public double RequiredPatients { get; }

    /// <inheritdoc cref="NoisyEvaluation.PatientsLabel"/>
    public string PatientsLabel => _overall.PatientsLabel;

    /// <summary>The largest <see cref="Length"/>, whatever the earlier sums are.</summary>
    public static long GetMaxLengths(EvaluationGoal goal, EvaluationSubgroups subgroups)
    {
        double[] many = [.. Enumerable.Repeat(1e12, NoisyOutcome.CountOutcomes(goal.Target))];
        var finest = new PrivateEvaluation(goal, new NoisyOutcome(many, Noise: 1).Within(0, 1), subgroups);
        return finest._overall.Length + (long)subgroups.Levels * finest._byLevel.Length;
    }

    /// <summary>An upper limit for the noise of the number of tested patients.</summary>
    /// <param name="noise">The standard deviation of each total.</param>
    public double BoundCountNoise(double noise) => 2 * noise / _overallWeight * Math.Sqrt(_overall.Length);

    /// <summary>What each patient contributes. Their rows begin with the values of
    /// <see cref="EvaluationSubgroups.BindLevelIndices"/>.</summary>
    public EvaluationQuery CreateQuery(IRowPredictor predictor)
    {
        var levels = _subgroups.Variables.Select(variable => variable.Levels.Length);
        return new EvaluationQuery(predictor, _overall, _overallWeight, _byLevel, _levelWeight, [.. levels]);
    }

    /// <summary>Adds the metrics and the table <c>performance</c>, and warns of a useless model.</summary>
    /// <param name="noise">The standard deviation of each total.</param>
    public JobResult Publish(double[] totals, double noise, JobResult result)
    {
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
        if (result.Metrics is { Rmse: null, Own.IsEmpty: true })
            result = result.Explain(PooledAurocCaveat);
        return result.Add(PerformanceRow.Table.Write(rows));
    }

    private static NoisyEvaluation CreateEvaluation(EvaluationGoal goal, NoisyOutcome outcome) =>
        goal.Target.Kind == OutcomeKind.Nothing
            ? new NoisyDiceEvaluation(goal.MaskClasses, outcome.Patients[0])
            : Evaluator.Create(goal).CreateNoisyEvaluation(outcome);

    private static double[] Unweight(double[] totals, double weight)
    {
        TensorPrimitives.Divide(totals, weight, totals);
        return totals;
    }

    private int GetLevelOffset(int level) => _overall.Length + level * _byLevel.Length;
}
