using FedActors.Statistics.Fits;

namespace FedActors.Statistics.FormulaFits;

/// <summary>What a model can do beside its plain fit. A job that asks for anything else is refused.</summary>
[Flags]
public enum ModelOptions
{
    None = 0,

    /// <summary><c>offset()</c> in the formula.</summary>
    Offsets = 1 << 0,

    /// <summary><c>strata()</c> of a column.</summary>
    Strata = 1 << 1,
    HospitalStrata = 1 << 2,
    RandomIntercept = 1 << 3,

    /// <summary>The keys <c>weights</c> and <c>propensity</c>.</summary>
    Weights = 1 << 4,
    ModelErrors = 1 << 5,

    /// <summary>It needs <see cref="Likelihood.ListScores"/>.</summary>
    RobustErrors = 1 << 6,
    Subgroups = 1 << 7,

    /// <summary>Each arm's mean outcome. It needs a <see cref="GlmLikelihood"/>.</summary>
    Means = 1 << 8,
    LikelihoodRatios = 1 << 9,

    /// <summary>It needs one coefficient for each column. So does <see cref="ByHospital"/>.</summary>
    Imputation = 1 << 10,
    ByHospital = 1 << 11,

    /// <summary>It needs least squares, or a <see cref="GlmLikelihood"/> of yes and no.</summary>
    LeaveOneHospitalOut = 1 << 12,
    Penalty = 1 << 13,
    Firth = 1 << 14,
    Times = 1 << 15,
    Cause = 1 << 16,
    Ties = 1 << 17,
    Quadrature = 1 << 18,
    Reml = 1 << 19,

    /// <summary>A C-index, and risks at the job's times. It needs one row of a Cox model for each record.</summary>
    Prognosis = 1 << 20,

    /// <summary>What any <see cref="RowLikelihood"/> can do, if it heeds the weights and offsets of its rows.</summary>
    Usual = Offsets | Weights | ModelErrors | RobustErrors | Subgroups | LikelihoodRatios,
}
