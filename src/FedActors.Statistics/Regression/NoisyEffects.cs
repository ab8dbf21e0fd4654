using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.Effects;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.NoisyFits;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Regression;

/// <summary>The key <c>effects</c> of a generalised linear model with differential privacy. Each arm's mean outcome is
/// compared with the first one's.</summary>
internal sealed class NoisyEffects
{
    private const string Key = "effects";
    private const int MaxArms = 50;

    // A mean, a difference and a ratio, each with its error, two ends and a p-value.
    private const int CellsOfArm = 15;

    private readonly FormulaModel _model;
    private readonly Treatment _treatment;
    private readonly NoisyModel _fit;
    private readonly int[] _parameters;
    private readonly ImmutableArray<int> _arms;
    private readonly MeanPredictionStage _means;

    /// <param name="slopes">The columns of the fit's free parameters.</param>
    /// <exception cref="Protocol.Faults.FaultException">The treatment is in an interaction.</exception>
    public NoisyEffects(
        FormulaModel model, Treatment treatment, NoisyModel fit, ImmutableArray<DesignColumn> slopes,
        NoisyDesign design, FitBudget budget)
    {
        var own = slopes.Index().Where(column => column.Item.Term!.Variables.Contains(treatment.Variable)).ToList();
        if (own.Exists(column => column.Item.Factors.Length > 1))
            throw NoiseFaults.RefuseUnproven(Key, "the mean effect of a treatment in an interaction",
                "Remove the interaction and list its other variable in subgroups, or remove effects.");
        _model = model;
        _treatment = treatment;
        _fit = fit;
        _parameters = [.. own.Select(column => column.Index + 1)];
        _arms = design.ListLevels(treatment.Arms);
        if (_arms.Length > MaxArms)
            throw NoiseFaults.RefuseUnproven(Key, $"more than {MaxArms} arms", "Merge them with cut().");
        double[][] values =
            [.. _arms.Select(arm => own.Select(column => Assign(column.Item.Factors[0], arm)).ToArray())];
        _means = new MeanPredictionStage(fit, _parameters, values);
        budget.Reserve(MeanPredictionStage.Parts);
    }

    public long MaxCells => CellsOfArm * _arms.Length;

    private IEnumerable<string> Names => _arms.Select(arm => _treatment.Arms.Value.Levels[arm]);

    /// <summary>The sums that follow the fit.</summary>
    public IEnumerable<IAnalysis> ListStages() => [_means];

    /// <summary>Null unless counts of the patients by arm and outcome say all that the model does.</summary>
    public NoisyArmCounts? CreateCounts(Design design)
    {
        var isCrude = _fit is { Family: NoisyGlm.Logistic, Propensity: null, Hospitals: not HospitalRule.Within }
            && _model.Formula is { Terms.Length: 1, Offsets: [] } && _treatment.Variable.Value.Kind != ValueKind.Number;
        return isCrude ? new NoisyArmCounts(_model, _treatment, _fit, [.. Names], design) : null;
    }

    /// <param name="coefficients">Null if the noise hides them all.</param>
    public JobResult AddTo(JobResult result, AnalysisState state, NoisyCoefficients? coefficients)
    {
        var names = Names.ToList();
        result = _treatment.WithLabels(result).Explain($"For each value of {Labels.Quote(_treatment.Variable.Value)}, "
            + "we averaged the model's predictions as if all patients had that value (standardisation). The intervals "
            + "of means, differences and ratios come from the delta method, and account for the noise.");
        var isShown = coefficients is not null
            && Array.TrueForAll(_parameters, parameter => coefficients.IsShown(coefficients.GetSlope(parameter)));
        var (means, combine) = isShown ? _means.Read(state, coefficients!) : (new double[names.Count], null!);
        var arms = Enumerable.Range(0, names.Count).ToList();
        IEnumerable<JobResult.Term> effects =
        [
            .. arms.Select(arm => BoundMean(Publish($"mean:{names[arm]}", means[arm], arm, 1, 0))),
            .. arms.Skip(1).Select(arm => Publish($"difference:{names[arm]}", means[arm] - means[0], arm, 1, -1)),
            .. arms.Skip(1).Select(arm => Publish($"logRatio:{names[arm]}",
                Math.Log(means[arm]) - Math.Log(means[0]), arm, 1 / means[arm], -1 / means[0])),
        ];
        return effects.Aggregate(result, (added, effect) => added.AddEffect(effect));

        JobResult.Term Publish(string name, double value, int arm, double slope, double referenceSlope)
        {
            if (!isShown || !double.IsFinite(value))
                return JobResult.Term.Hide(name);
            var factors = new double[names.Count];
            factors[0] = referenceSlope;
            factors[arm] += slope;
            return (combine(factors) with { Value = value }).Publish(name);
        }
    }

    private JobResult.Term BoundMean(JobResult.Term mean)
    {
        if (!_model.Spec.PredictsRisks || mean is not { Low: { } low, High: { } high })
            return mean with { P = null };
        return mean with { Low = Math.Max(0, low), High = Math.Min(1, high), P = null };
    }

    private double Assign(DesignFactor factor, int arm)
    {
        var value = _treatment.Assign(arm).Value;
        if (!factor.Variable.HasLevels)
            return value;
        return value == factor.Index ? 1 : 0;
    }
}
