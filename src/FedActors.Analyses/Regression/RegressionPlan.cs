using FedActors.Analyses.Faults;
using FedActors.Analyses.Fits;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Models;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Regression;

/// <summary>The <see cref="RegressionSettings"/> with their formulas bound to the job's dictionary.</summary>
internal sealed class RegressionPlan
{
    private readonly RegressionSettings _settings;

    /// <exception cref="FaultException">A formula is wrong, or a key does not fit another.</exception>
    public RegressionPlan(RegressionSettings settings, DataDictionary dictionary)
    {
        _settings = settings;
        var method = ChooseMethod();
        Model = new FormulaModel(Formula.Parse(settings.Formula, "formula", dictionary), method);
        if (settings.Weights is { } weights)
            Weights = ExpressionText.Read(weights, "weights", dictionary);
        if (settings.Propensity is { } propensity)
        {
            var treatment = Formula.Parse(propensity.Formula, "propensity.formula", dictionary);
            Propensity = new FormulaModel(treatment, new FitMethod(new Family.Binomial(), Columns: 0));
        }

        CheckWeights(method);
        CheckOptions(method);
    }

    public FormulaModel Model { get; }

    public Expression? Weights { get; }

    /// <summary>The model of the treatment; null without propensity weights.</summary>
    public FormulaModel? Propensity { get; }

    private FitMethod ChooseMethod()
    {
        Family? family = _settings.Family switch
        {
            RegressionFamily.Gaussian => new Family.Gaussian(),
            RegressionFamily.Binomial => new Family.Binomial(),
            RegressionFamily.Cox => null,
            _ => new Family.Poisson(),
        };
        var weights = ReadWeightKind();
        return new FitMethod(family, Columns: 0)
        {
            IsNegativeBinomial = _settings.Family == RegressionFamily.NegativeBinomial,
            IsFirth = _settings.Firth,
            IsBreslow = _settings.Ties == TieMethod.Breslow,
            Errors = ChooseErrors(weights),
            Weights = weights,
        };
    }

    private StandardErrors ChooseErrors(WeightKind weights) => _settings.Errors switch
    {
        ErrorMethod.Model => StandardErrors.Model,
        ErrorMethod.Hc0 => StandardErrors.Hc0,
        ErrorMethod.Cluster => StandardErrors.Cluster,
        _ => NeedsRobustErrors(weights) ? StandardErrors.Hc0 : StandardErrors.Model,
    };

    // The errors of the model take weights for numbers of patients. Only a linear model is free of their unit.
    private bool NeedsRobustErrors(WeightKind weights)
    {
        if (_settings.Propensity is not null || weights == WeightKind.Sampling)
            return true;
        return weights == WeightKind.Precision && _settings.Family != RegressionFamily.Gaussian;
    }

    private WeightKind ReadWeightKind()
    {
        if (_settings is { Weights: null, WeightsAre: not null })
            throw SettingFault.Forbid("weights-are", "the job has no weights");
        if (_settings is { Weights: not null, WeightsAre: null })
            throw SettingFault.Refuse(InputFaults.MissingKey, "weights-are",
                "The job does not say what its weights mean, and the standard errors depend on that.",
                "Write weights-are = frequency if a row stands for several equal observations, sampling if it was "
                + "drawn with a known probability, or precision if its outcome is measured more or less exactly.");
        return _settings.WeightsAre switch
        {
            WeightMeaning.Frequency => WeightKind.Frequency,
            WeightMeaning.Sampling => WeightKind.Sampling,
            WeightMeaning.Precision => WeightKind.Precision,
            _ => WeightKind.None,
        };
    }

    private void CheckWeights(FitMethod method)
    {
        if (Weights is { Kind: ValueKind.Category })
            throw SettingFault.Forbid("weights", $"'{Weights.Name}' is a category");
        if (Propensity is not null && Weights is not null)
            throw SettingFault.Forbid("weights", "the propensity model gives the weights");
        if (Propensity is not null && method.Errors == StandardErrors.Model)
            throw SettingFault.Forbid("errors", "propensity weights need robust errors, so write hc0 or cluster");
        if (method is { Weights: WeightKind.Sampling, Errors: StandardErrors.Model })
            throw SettingFault.Forbid("errors", "sampling weights need robust errors, so write hc0 or cluster");
        if (method is { IsCox: true, Weights: WeightKind.Frequency, Errors: StandardErrors.Hc0 })
            throw SettingFault.Forbid(
                "errors", "a Cox model would take each row for one patient, whatever its frequency");
    }

    private void CheckOptions(FitMethod method)
    {
        var hasStrata = Model.Formula.HasHospitalStrata;
        if (_settings.Ties is not null && !method.IsCox)
            throw SettingFault.Forbid("ties", "only a Cox model has tied times");
        if (method.IsFirth && (_settings.Family != RegressionFamily.Binomial || hasStrata))
            throw SettingFault.Forbid("firth", "it needs family = binomial, and no strata(hospital)");
        if (method is { IsFirth: true, Errors: StandardErrors.Hc0 or StandardErrors.Cluster })
            throw SettingFault.Forbid("firth", "it has no robust errors, and all weights but frequencies need those");

        var hasFamily = _settings.Family is RegressionFamily.Binomial or RegressionFamily.Gaussian;
        var predictsElsewhere = hasFamily && !hasStrata && !method.IsFirth && Propensity is null;
        if (_settings.LeaveOneHospitalOut && !predictsElsewhere)
            throw SettingFault.Forbid("leave-one-hospital-out",
                "it needs family = binomial or gaussian, without strata(hospital), firth and propensity");
    }
}
