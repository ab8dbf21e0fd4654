using FedActors.Analyses.Formulas;
using FedActors.Analyses.Models;
using FedActors.Analyses.Training;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Regression;

/// <summary>The keys of <c>analysis = regression</c>. docs/analyses.md explains them.</summary>
internal sealed record RegressionSettings(string FamilyName, FormulaModel Model)
{
    public Expression? Weights { get; private init; }

    /// <summary>The model of the treatment; null without propensity weights.</summary>
    public FormulaModel? Propensity { get; private init; }

    /// <summary>ate, att or overlap.</summary>
    public string Estimand { get; private init; } = "";

    public bool IsByHospital { get; private init; }

    public bool LeavesOneHospitalOut { get; private init; }

    /// <exception cref="FaultException">A key is unknown or wrong, or does not fit another.</exception>
    public static RegressionSettings Read(JobPlan job)
    {
        var keys = new AnalysisSettings(job, "family", "formula", "weights", "weights-are", "errors", "ties", "firth",
            "propensity", "by-hospital", "leave-one-hospital-out");
        var family = keys.ReadChoice("family", null, "gaussian", "binomial", "poisson", "negative-binomial", "cox");
        var propensity = keys.ReadSection("propensity", "formula", "estimand");
        var method = ReadMethod(keys, family);
        var settings = new RegressionSettings(family, new FormulaModel(keys.ReadFormula("formula"), method))
        {
            Weights = keys.Has("weights") ? keys.ReadExpression("weights") : null,
            Propensity = propensity is null ? null : ReadPropensity(propensity.ReadFormula("formula")),
            Estimand = propensity?.ReadChoice("estimand", "ate", "ate", "att", "overlap") ?? "",
            IsByHospital = keys.ReadSwitch("by-hospital"),
            LeavesOneHospitalOut = keys.ReadSwitch("leave-one-hospital-out"),
        };
        settings.CheckCombination(keys, method);
        return settings;
    }

    private static FitMethod ReadMethod(AnalysisSettings keys, string name)
    {
        Family? family = name switch
        {
            "gaussian" => new Family.Gaussian(),
            "binomial" => new Family.Binomial(),
            "cox" => null,
            _ => new Family.Poisson(),
        };
        var weights = ReadWeightKind(keys);
        // The errors of the model take weights for numbers of patients. Only a linear model is free of their unit.
        var isRobust = keys.Has("propensity") || weights == WeightKind.Sampling
            || (weights == WeightKind.Precision && family is not Family.Gaussian);
        var errors = keys.ReadChoice("errors", isRobust ? "hc0" : "model", "model", "hc0", "cluster");
        return new FitMethod(family, Columns: 0)
        {
            IsNegativeBinomial = name == "negative-binomial",
            IsFirth = keys.ReadSwitch("firth"),
            IsBreslow = keys.ReadChoice("ties", "efron", "efron", "breslow") == "breslow",
            Errors = Enum.Parse<StandardErrors>(errors, ignoreCase: true),
            Weights = weights,
        };
    }

    private static WeightKind ReadWeightKind(AnalysisSettings keys)
    {
        if (!keys.Has("weights"))
        {
            keys.Forbid("weights-are", "the job has no weights");
            return WeightKind.None;
        }
        if (!keys.Has("weights-are"))
            throw keys.Refuse(InputFaults.MissingKey, "weights-are",
                "The job does not say what its weights mean, and the standard errors depend on that.",
                "Write weights-are = frequency if a row stands for several equal observations, sampling if it was "
                + "drawn with a known probability, or precision if its outcome is measured more or less exactly.");
        var kind = keys.ReadChoice("weights-are", null, "frequency", "sampling", "precision");
        return Enum.Parse<WeightKind>(kind, ignoreCase: true);
    }

    private static FormulaModel ReadPropensity(Formula formula) =>
        new(formula, new FitMethod(new Family.Binomial(), Columns: 0));

    private void CheckCombination(AnalysisSettings keys, FitMethod method)
    {
        var hasStrata = Model.Formula.HasHospitalStrata;
        if (Weights is { Kind: ValueKind.Category })
            keys.Forbid("weights", $"'{Weights.Name}' is a category");
        if (!method.IsCox)
            keys.Forbid("ties", "only a Cox model has tied times");
        if (method.IsFirth && (FamilyName != "binomial" || hasStrata))
            keys.Forbid("firth", "it needs family = binomial, and no strata(hospital)");
        if (method is { IsFirth: true, Errors: StandardErrors.Hc0 or StandardErrors.Cluster })
            keys.Forbid("firth", "it has no robust errors, and all weights but frequencies need those");
        if (Propensity is not null)
            keys.Forbid("weights", "the propensity model gives the weights");
        if (Propensity is not null && method.Errors == StandardErrors.Model)
            keys.Forbid("errors", "propensity weights need robust errors, so write hc0 or cluster");
        if (method is { Weights: WeightKind.Sampling, Errors: StandardErrors.Model })
            keys.Forbid("errors", "sampling weights need robust errors, so write hc0 or cluster");
        if (method is { IsCox: true, Weights: WeightKind.Frequency, Errors: StandardErrors.Hc0 })
            keys.Forbid("errors", "a Cox model would take each row for one patient, whatever its frequency");
        var predictsElsewhere = FamilyName is "binomial" or "gaussian" && !hasStrata && !method.IsFirth;
        if (LeavesOneHospitalOut && (!predictsElsewhere || Propensity is not null))
            keys.Forbid("leave-one-hospital-out",
                "it needs family = binomial or gaussian, without strata(hospital), firth and propensity");
    }
}
