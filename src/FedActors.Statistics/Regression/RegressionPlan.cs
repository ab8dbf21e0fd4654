using FedActors.Core.Dictionaries;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Families;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.FormulaFits.Hospitals;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Regression;

/// <summary>The <see cref="RegressionSettings"/> with their formulas bound to the job's dictionary.</summary>
internal sealed class RegressionPlan
{
    // A coefficient has an estimate, an error, two ends, a p-value, and a ratio with two ends.
    private const int CellsOfCoefficient = 8;

    private readonly RegressionSettings _settings;

    /// <exception cref="FaultException">A formula is wrong, or a key does not fit another.</exception>
    public RegressionPlan(
        RegressionSettings settings, RegressionFamily family, DataDictionary dictionary, ModelChanges changes)
    {
        _settings = settings;
        var weights = ReadWeightKind();
        var formula = Formula.Parse(settings.Formula, "formula", dictionary).Change(changes);
        if (settings.HospitalsAlike)
            ComparisonFaults.RequirePooled(formula);
        var spec = family.Bind(formula, ReadFamilyKeys());
        var isAutomatic = settings.Errors is null && OptionRules.AllowsRobustErrors(settings, formula, spec);
        Model = new FormulaModel(formula, spec)
        {
            Errors = ChooseErrors(family, spec, isAutomatic),
            HasAutomaticErrors = isAutomatic,
            Weights = weights,
            L2 = settings.L2,
            HospitalsAlike = settings.HospitalsAlike,
        };
        if (settings.Weights is { } text)
            Weights = ExpressionText.Read(text, "weights", dictionary);
        if (settings.Propensity is { } propensity)
            Propensity = PropensityWeights.Bind(propensity, dictionary, changes, settings.HospitalsAlike);
        CheckWeights();
        if (!settings.Subgroups.IsEmpty && settings.Effects is null)
            throw SettingFault.Refuse(
                InputFaults.MissingKey, "effects", "The subgroups need a treatment.",
                $"Write effects = {formula.Variables.FirstOrDefault()?.Name ?? "arm"}.");
        OptionRules.Check(settings, Model);
    }

    public FormulaModel Model { get; }

    public Expression? Weights { get; }

    /// <summary>The model of the treatment; null without propensity weights.</summary>
    public FormulaModel? Propensity { get; }

    /// <summary>The coefficients of the model if every declared level occurs.</summary>
    public List<Coefficient> WidestCoefficients => Model.ListCoefficients(Model.WidestDesign);

    /// <summary>False if small groups have left nothing to fit.</summary>
    public bool HasCoefficients
    {
        get
        {
            var design = Model.Spec.CreateDesign(
                Model.Formula, variable => IsConstant(variable) ? [0] : FormulaModel.ListAllLevels(variable));
            return Model.ListCoefficients(design).Count > 0;
        }
    }

    /// <summary>Whether the job has said how it treats hospitals.</summary>
    public bool ChoosesHospitals => _settings.HospitalsAlike || AdjustsForHospital(Model.Formula);

    /// <summary>Whether a formula has the hospital as strata, as a random intercept or as a term.</summary>
    public static bool AdjustsForHospital(Formula formula) => formula.HasHospitalStrata || formula.HasRandomIntercept
        || formula.Terms.Any(term => term is { HasHospital: true, Variables.Length: 1 });

    /// <inheritdoc cref="ModelChanges.IsConstant"/>
    public bool IsConstant(Variable variable) => Model.Formula.Changes.IsConstant(variable.Name);

    /// <summary>What officers must know of the models.</summary>
    /// <param name="extraCells">The number of published values other than the coefficients.</param>
    public AnalysisLimits DescribeLimits(long extraCells = 0)
    {
        var work = $"fits a regression ({_settings.Family})";
        var widest = Math.Max(WidestCoefficients.Count, Propensity?.WidestDesign.Columns.Length ?? 0);
        return new AnalysisLimits(MaxRounds: 0) { Work = [work], MaxCells = CellsOfCoefficient * widest + extraCells };
    }

    private FamilyKeys ReadFamilyKeys() => new()
    {
        Times = _settings.Times,
        Etype = _settings.Etype,
        IsBreslow = _settings.Ties == TieMethod.Breslow,
        Firth = _settings.Firth,
        Nagq = _settings.Nagq,
        Reml = _settings.Reml,
        HospitalsAlike = _settings.HospitalsAlike,
    };

    private StandardErrors ChooseErrors(RegressionFamily family, ModelSpec spec, bool isAutomatic) =>
        _settings.Errors switch
        {
            ErrorMethod.Hc0 => spec.RobustErrors,
            ErrorMethod.Cluster => StandardErrors.Cluster,
            null when _settings.NeedsRobustErrors(family) || isAutomatic && spec.PrefersRobustErrors =>
                spec.RobustErrors,
            _ => StandardErrors.Model,
        };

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

    private void CheckWeights()
    {
        if (Weights is { Kind: ValueKind.Category })
            throw SettingFault.Forbid("weights", $"'{Weights.Name}' is a category");
        if (Propensity is not null && Weights is not null)
            throw SettingFault.Forbid("weights", "the propensity model gives the weights");
        if (Propensity is not null && Model.Errors == StandardErrors.Model)
            throw SettingFault.Forbid("errors", "propensity weights need robust errors, so write hc0 or cluster");
        if (Model is { Weights: WeightKind.Sampling, Errors: StandardErrors.Model })
            throw SettingFault.Forbid("errors", "sampling weights need robust errors, so write hc0 or cluster");
        if (Model is { Survival: not null, Weights: WeightKind.Frequency } && Model.Errors == Model.Spec.RobustErrors)
            throw SettingFault.Forbid(
                "errors", "a survival model would treat each row as one patient, whatever its frequency");
    }
}
