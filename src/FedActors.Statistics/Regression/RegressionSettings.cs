using System.Collections.Immutable;
using FedActors.Protocol.Settings;
using FedActors.Statistics.Effects;
using FedActors.Statistics.Families;
using FedActors.Statistics.Fits;
using FedActors.Statistics.Imputation;

namespace FedActors.Statistics.Regression;

/// <summary>What the weights of a regression mean.</summary>
public enum WeightMeaning { Frequency = 1, Sampling = 2, Precision = 3 }

/// <summary>The standard errors that a job can ask for.</summary>
public enum ErrorMethod
{
    [Caption("model-based")] Model = 1,
    [Caption("robust")] Hc0 = 2,
    [Caption("clustered by patient")] Cluster = 3,
}

/// <summary>How a regression tests its terms: by Wald's test, or by the likelihood ratio.</summary>
public enum TestMethod
{
    [Caption("Wald")] Wald = 1,
    [Caption("likelihood ratio")] Lrt = 2,
}

/// <summary>How a Cox model treats tied times.</summary>
public enum TieMethod { Efron = 1, Breslow = 2 }

/// <summary>The patients for whom propensity weights estimate an effect: all, the treated, or the overlap.</summary>
public enum Estimand
{
    [Caption("all patients")] Ate = 1,
    [Caption("the treated")] Att = 2,
    [Caption("patients who could get either treatment")] Overlap = 3,
}

/// <summary>The keys of <c>analysis = regression</c>. docs/research/statistics.md explains them.</summary>
public sealed record RegressionSettings(
    [Setting("The kind of regression. Required.", Example = "binomial")]
    [Caption(CaptionAttribute.Elsewhere)]
    string Family,
    [Setting("The model, as R writes it. Required.", Example = "\"died ~ arm + age\"")]
    [Caption("Model", SettingText.Formula)]
    string Formula)
{
    [Setting("cox: the model predicts the risk of the event by each of these times. piecewise-exponential: the "
        + "ends of the intervals with a hazard of their own. Follow-up ends at the last one. The smallest time comes "
        + "first, and each is a multiple of the column's step.", Example = "[7, 30, 90]")]
    [Caption("Times")]
    public ImmutableArray<double> Times { get; init; } = [];

    [Setting("The term of the treatment. The result then has each arm's mean outcome, and its difference and ratio to "
        + "the first arm. With differential privacy, it must not be in an interaction.", Example = "arm")]
    [Caption("Estimates the effect of", SettingText.Expression)]
    public string? Effects { get; init; }

    [Setting("Categories or conditions. The result has the effect of the treatment in each of their levels, and tests "
        + "whether these differ. It needs effects.", Example = "[sex, \"age >= 75\"]")]
    [Caption("Subgroups", SettingText.Expression)]
    public ImmutableArray<string> Subgroups { get; init; } = [];

    [Setting("Sums of coefficients, each with a name.", Example = "{ men = \"armB + armB:sexM\" }")]
    [Caption("Contrasts")]
    public ImmutableArray<NamedContrast> Contrasts { get; init; } = [];

    [Setting("The tests of terms and interactions: wald, or lrt for likelihood ratios.")]
    [Caption("Test of each term")]
    public TestMethod Test { get; init; } = TestMethod.Wald;

    [Setting("fine-gray: the cause whose incidence the model describes.", Example = "relapse")]
    [Caption("Event of interest")]
    public string? Etype { get; init; }

    [Setting("binomial or poisson with (1 | hospital): the points of the quadrature.", Key = "nAGQ", Minimum = 1,
        Maximum = 25)]
    [Caption("Quadrature points")]
    public int Nagq { get; init; } = FamilyKeys.DefaultPoints;

    [Setting("gaussian with (1 | hospital): restricted maximum likelihood.", Key = "REML")]
    [Caption("Restricted maximum likelihood")]
    public bool Reml { get; init; } = true;

    [Setting("A column or an expression that weights each row. It needs weights-are.", Example = "weight")]
    [Caption("Rows are weighted by", SettingText.Expression)]
    public string? Weights { get; init; }

    [Setting("What the weights mean. frequency: a row stands for several equal observations. sampling: it was drawn "
        + "with a known probability. precision: its outcome is measured more or less exactly.", Example = "sampling")]
    [Caption("Kind of weights")]
    public WeightMeaning? WeightsAre { get; init; }

    [Setting("The standard errors: model, hc0, or cluster by the dataset's column patient. auto: cluster if patients "
        + "have several rows. Otherwise hc0 for poisson and fine-gray, with propensity, with sampling weights, and "
        + "with precision weights outside gaussian, and model for all else.",
        IsAutomatic = true)]
    [Caption("Standard errors")]
    public ErrorMethod? Errors { get; init; }

    [Setting("cox, fine-gray: the method for tied times, efron or breslow.")]
    [Caption("Method for tied times")]
    public TieMethod Ties { get; init; } = TieMethod.Efron;

    [Setting("binomial: Firth's correction.")]
    [Caption("Firth's correction")]
    public bool Firth { get; init; }

    [Setting("The strength of a ridge penalty, like training.l2 in a training job: l2 / 2 times the sum of the squared "
        + "coefficients. It takes numbers in standard deviations, and columns of 0 and 1 as they are. The intercept "
        + "has none. A result with a penalty has no p-values for its terms.", Key = "l2", Maximum = 1e12)]
    [Caption("Ridge penalty")]
    public double L2 { get; init; }

    [Setting("States that patients of different hospitals can be compared directly. The model then pools them, cox "
        + "has one baseline hazard for all hospitals, and propensity compares across hospitals.")]
    [Caption("Compares patients across hospitals")]
    public bool HospitalsAlike { get; init; }

    [Setting("Also publishes each hospital's own estimates under its name, with a forest plot.")]
    [Caption("Estimates by hospital")]
    public bool ByHospital { get; init; }

    [Setting("gaussian, binomial: evaluates how well the model predicts at a hospital that was left out.")]
    [Caption("Leave-one-hospital-out evaluation")]
    public bool LeaveOneHospitalOut { get; init; }

    [Setting("The job stops unless all hospitals together have this many patients for each coefficient. A hospital "
        + "refuses a number below the patients-per-coefficient of its policy.", Minimum = 1, Maximum = 1_000_000)]
    [Caption("Minimum patients per coefficient")]
    public int PatientsPerCoefficient { get; init; } = EventsPerVariableRule.DefaultPatients;

    /// <summary>Null without propensity weights.</summary>
    public PropensitySettings? Propensity { get; init; }

    /// <summary>Null if the job uses complete cases.</summary>
    public MiceSettings? Mice { get; init; }

    /// <summary>Whether model-based errors would be wrong for any patients.</summary>
    internal bool NeedsRobustErrors(RegressionFamily family)
    {
        // The errors of the model take weights for numbers of patients. Only a dispersion frees them of their unit.
        var hasOtherWeights = Propensity is not null || WeightsAre == WeightMeaning.Sampling
            || WeightsAre == WeightMeaning.Precision && !family.HasDispersion;
        return hasOtherWeights || family.NeedsRobustErrors;
    }
}

/// <summary>The section <c>propensity</c> of a regression, or of survival curves.</summary>
public sealed record PropensitySettings(
    [Setting("The logistic regression of the treatment. Its fit gives each row a weight.",
        Example = "\"arm ~ age + sex\"")]
    [Caption("Propensity model", SettingText.Formula)]
    string Formula)
{
    [Setting("The effect to estimate. ate: among all patients. att: among the treated. overlap: overlap weights.")]
    [Caption("Effect among")]
    public Estimand Estimand { get; init; } = Estimand.Ate;
}
