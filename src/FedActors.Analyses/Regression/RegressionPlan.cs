using FedActors.Analyses.Classes;
using FedActors.Analyses.Faults;
using FedActors.Analyses.FineGray;
using FedActors.Analyses.Fits;
using FedActors.Analyses.FormulaFits;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Mixed;
using FedActors.Analyses.Models;
using FedActors.Core.Dictionaries;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Regression;

/// <summary>The <see cref="RegressionSettings"/> with their formulas bound to the job's dictionary.</summary>
internal sealed class RegressionPlan
{
    // A coefficient has an estimate, an error, two ends, a p-value, and a ratio with two ends.
    private const int CellsOfCoefficient = 8;

    private readonly RegressionSettings _settings;

    /// <exception cref="FaultException">A formula is wrong, or a key does not fit another.</exception>
    public RegressionPlan(RegressionSettings settings, DataDictionary dictionary)
    {
        _settings = settings;
        var method = ChooseMethod();
        if (!IsPiecewise && !settings.Times.IsEmpty)
            throw SettingFault.Forbid("times", "only family = piecewise-exponential has intervals");
        var formula = Formula.Parse(settings.Formula, "formula", dictionary);
        Model = new FormulaModel(formula, method, IsPiecewise ? settings.Times : null, ChooseForm(formula, method));
        if (settings.Weights is { } weights)
            Weights = ExpressionText.Read(weights, "weights", dictionary);
        if (settings.Propensity is { } propensity)
        {
            var treatment = Formula.Parse(propensity.Formula, "propensity.formula", dictionary).RequireFixed();
            Propensity = new FormulaModel(treatment, new FitMethod(new Family.Binomial(), Columns: 0));
        }

        CheckWeights(method);
        CheckOptions(method);
        CheckKeys(method);
        CheckCombinations(method);
    }

    public FormulaModel Model { get; }

    public Expression? Weights { get; }

    /// <summary>The model of the treatment; null without propensity weights.</summary>
    public FormulaModel? Propensity { get; }

    /// <summary>Whether the model predicts one mean outcome for each patient, from public coefficients.</summary>
    public bool PredictsMeans => Model is { Form: null, Survival: null, Formula.HasHospitalStrata: false };

    /// <summary>Whether the public coefficients give each patient a mean, or a relative hazard.</summary>
    public bool HasPredictor => PredictsMeans || _settings.Family == RegressionFamily.Cox;

    /// <summary>The most that the model can have, whatever levels the patients have.</summary>
    public List<Coefficient> WidestCoefficients => Model.ListCoefficients(Model.WidestDesign);

    private bool IsPiecewise => _settings.Family == RegressionFamily.PiecewiseExponential;

    private bool IsFineGray => _settings.Family == RegressionFamily.FineGray;

    /// <summary>What officers must know of the models.</summary>
    /// <param name="further">The published numbers beside the coefficients.</param>
    public Disclosure DescribeLimits(long further = 0)
    {
        var work = $"fits a regression ({EnumText.Of(_settings.Family)})";
        var widest = Math.Max(WidestCoefficients.Count, Propensity?.WidestDesign.Columns.Length ?? 0);
        return new Disclosure(MostRounds: 0) { Work = [work], MostCells = CellsOfCoefficient * widest + further };
    }

    private FitMethod ChooseMethod()
    {
        Family? family = _settings.Family switch
        {
            RegressionFamily.Gaussian => new Family.Gaussian(),
            RegressionFamily.Binomial => new Family.Binomial(),
            RegressionFamily.Poisson or RegressionFamily.NegativeBinomial or RegressionFamily.PiecewiseExponential =>
                new Family.Poisson(),
            _ => null,
        };
        var weights = ReadWeightKind();
        return new FitMethod(family, Columns: 0)
        {
            IsNegativeBinomial = _settings.Family == RegressionFamily.NegativeBinomial,
            HasClasses = _settings.Family is RegressionFamily.Ordinal or RegressionFamily.Multinomial,
            HasThresholds = _settings.Family == RegressionFamily.Ordinal,
            IsFirth = _settings.Firth,
            IsBreslow = _settings.Ties == TieMethod.Breslow,
            Errors = ChooseErrors(weights),
            Weights = weights,
        };
    }

    private ModelForm? ChooseForm(Formula formula, FitMethod method)
    {
        if (_settings.Family
            is not (RegressionFamily.Gaussian or RegressionFamily.Binomial or RegressionFamily.Poisson))
            formula.RequireFixed();
        return _settings.Family switch
        {
            RegressionFamily.Ordinal => new Ordinal(formula),
            RegressionFamily.Multinomial => new Multinomial(formula),
            RegressionFamily.FineGray => new Subdistribution(formula, _settings.Etype),
            _ when formula.HasRandomIntercept =>
                new RandomIntercept(
                    method.Family!, _settings.Nagq ?? RandomIntercept.UsualPoints, _settings.Reml ?? true),
            _ => null,
        };
    }

    // These models split a record into rows that are not independent.
    private StandardErrors Robust => IsPiecewise || IsFineGray ? StandardErrors.Cluster : StandardErrors.Hc0;

    private StandardErrors ChooseErrors(WeightKind weights) => _settings.Errors switch
    {
        ErrorMethod.Model => StandardErrors.Model,
        ErrorMethod.Hc0 => Robust,
        ErrorMethod.Cluster => StandardErrors.Cluster,
        _ => NeedsRobustErrors(weights) ? Robust : StandardErrors.Model,
    };

    // The errors of the model take weights for numbers of patients. Only a linear model is free of their unit.
    private bool NeedsRobustErrors(WeightKind weights)
    {
        if (_settings.Propensity is not null || weights == WeightKind.Sampling || IsFineGray)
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
        if (Model.Survival is not null && method.Weights == WeightKind.Frequency && method.Errors == Robust)
            throw SettingFault.Forbid(
                "errors", "a survival model would take each row for one patient, whatever its frequency");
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

    private void CheckKeys(FitMethod method)
    {
        var isMixed = Model.Formula.HasRandomIntercept;
        if (_settings.Etype is not null && !IsFineGray)
            throw SettingFault.Forbid("etype", "only family = fine-gray has a cause");
        if (_settings.Nagq is not null && (!isMixed || method.IsGaussian))
            throw SettingFault.Forbid("nAGQ", $"it needs {Formula.RandomIntercept}, and family = binomial or poisson");
        if (_settings.Reml is not null && !(isMixed && method.IsGaussian))
            throw SettingFault.Forbid("REML", $"it needs {Formula.RandomIntercept}, and family = gaussian");
        if (isMixed && Model.Formula.HasHospitalStrata)
            throw Model.Formula.Refuse("The hospital has a fixed and a random intercept.", "Remove one of them.");
        if (!_settings.Subgroups.IsEmpty && _settings.Effects is null)
            throw SettingFault.Refuse(
                InputFaults.MissingKey, "effects", "The subgroups need a treatment.", "Write effects = arm.");
        if (_settings.Effects is not null && _settings.Subgroups.IsEmpty && (!PredictsMeans || method.IsFirth))
            throw SettingFault.Forbid("effects", "only a gaussian, binomial or count model predicts each arm's mean, "
                + "and only without firth, strata(hospital) and a random intercept. "
                + "For survival, write rmean in analysis = survival");
    }

    // A key that a method would ignore or get wrong is refused.
    private void CheckCombinations(FitMethod method)
    {
        string[] ofHospitals = ["by-hospital", "leave-one-hospital-out"];
        string[] ofWeights = ["weights", "propensity"];
        var family = $"family = {EnumText.Of(_settings.Family)}";
        if (Model.Formula.HasRandomIntercept)
            Forbid([.. ofHospitals, .. ofWeights, "errors", "firth", "subgroups", "test", "mice"],
                Formula.RandomIntercept);
        if (IsFineGray)
            Forbid([.. ofHospitals, .. ofWeights, "errors", "test", "mice"], family);
        if (method.HasClasses)
            Forbid([.. ofHospitals, "mice"], family);
        if (_settings.Family == RegressionFamily.Multinomial)
            Forbid(["subgroups"], family);
        if (IsPiecewise)
            Forbid(["mice"], family);
        if (_settings.Mice is not null)
            Forbid([.. ofHospitals, .. ofWeights, "effects", "test"], "mice");
        if (method.Errors != StandardErrors.Model || method.IsFirth || method.IsNegativeBinomial)
            Forbid(["test"], "robust errors, firth or a negative binomial model");
    }

    private void Forbid(string[] keys, string method)
    {
        if (ListOptions().Intersect(keys).FirstOrDefault() is { } key)
            throw SettingFault.Forbid(key, $"it does not work with {method}");
    }

    // The keys with which the job asks for more than the family's plain fit.
    private IEnumerable<string> ListOptions() => new Dictionary<string, bool>
    {
        ["by-hospital"] = _settings.ByHospital,
        ["leave-one-hospital-out"] = _settings.LeaveOneHospitalOut,
        ["weights"] = _settings.Weights is not null,
        ["propensity"] = _settings.Propensity is not null,
        ["errors"] = IsFineGray
            ? _settings.Errors == ErrorMethod.Model
            : _settings.Errors is not (null or ErrorMethod.Model),
        ["firth"] = _settings.Firth,
        ["subgroups"] = !_settings.Subgroups.IsEmpty,
        ["effects"] = _settings.Effects is not null,
        ["test"] = _settings.Test == TestMethod.Lrt,
        ["mice"] = _settings.Mice is not null,
    }.Where(option => option.Value).Select(option => option.Key);
}
