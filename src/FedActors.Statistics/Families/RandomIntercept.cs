using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Families;

/// <summary>The term <c>(1 | hospital)</c>. See Mixed.md.</summary>
internal abstract class RandomIntercept : GlmSpec
{
    // In the unit of the linear predictor, or of the errors.
    private const double Boundary = 1e-4;

    /// <exception cref="FaultException">FA-1070: the formula does not suit.</exception>
    protected RandomIntercept(GlmFamily family, Formula formula)
        : base(family, formula)
    {
        if (formula.HasHospitalStrata)
            throw formula.Refuse("The hospital has a fixed and a random intercept.", "Remove one of them.");
    }

    public override string? InverseLink => null;
    public override bool NeedsSingleRows => true;

    public override ModelOptions Options =>
        ModelOptions.RandomIntercept | ModelOptions.Offsets | ModelOptions.ModelErrors | FamilyOptions;

    public override IEnumerable<IAnalysis> ListStagesBeforeFit(FormulaFit main)
    {
        var limits = new AnalysisLimits(MaxRounds: 0)
        {
            Work = ["estimates how the hospitals differ, which can reveal each one's means"],
            ShowsHospitals = true,
        };
        return [new PublicationStage(limits, (_, result) => result)];
    }

    public override IEnumerable<string> Describe(Design design) =>
        ["Each hospital has a random intercept from a normal distribution."];

    public override JobResult AddStatistics(JobResult result, FinishedFit finished)
    {
        if (!finished.Estimates.IsConverged)
            return result;
        result = base.AddStatistics(result, finished);
        if (EstimateInterceptSd(finished) >= Boundary * Math.Sqrt(finished.Estimates.Dispersion))
            return result;
        return result.Warn(AnalysisFaults.AssumptionDoubtful,
            "The variance between hospitals is estimated as 0, so the result is that of a model without a random "
            + "intercept. With few hospitals, this does not show that they are alike.");
    }

    /// <summary>The standard deviation of the intercepts.</summary>
    protected abstract double EstimateInterceptSd(FinishedFit finished);
}

/// <summary>A linear model with a random intercept. <see cref="VarianceSearch"/> follows its plain fit.</summary>
/// <param name="isRestricted">Whether it uses REML.</param>
internal sealed class LinearMixedSpec(GlmFamily family, Formula formula, bool isRestricted)
    : RandomIntercept(family, formula)
{
    public override string Criterion => "generalised least squares";

    protected override ModelOptions FamilyOptions => ModelOptions.Reml;

    public override Likelihood CreateLikelihood(Design design) => new LeastSquares(design.Columns.Length, Intercept);

    public override IEnumerable<IAnalysis> ListStagesAfterFit(FormulaFit main) =>
        [new VarianceSearch(main, isRestricted)];

    public override IEnumerable<string> Describe(Design design) =>
    [
        .. base.Describe(design),
        $"The variances were estimated by {(isRestricted ? "restricted " : "")}maximum likelihood. The degrees of "
            + "freedom count hospitals for a term that varies within none, and patients otherwise (between-within).",
    ];

    protected override double EstimateInterceptSd(FinishedFit finished) =>
        Math.Sqrt(finished.Estimates.Dispersion * VarianceSearch.Read(finished.State)!.Ratio);

    protected override IEnumerable<StatisticRow> ListStatistics(FinishedFit finished)
    {
        const int Variances = 2;
        var likelihood = VarianceSearch.Read(finished.State)!.LogLikelihood;
        yield return new StatisticRow(StatisticRow.HospitalSd, EstimateInterceptSd(finished));
        yield return new StatisticRow("residualSd", Math.Sqrt(finished.Estimates.Dispersion));
        yield return new StatisticRow("logLikelihood", likelihood);
        yield return new StatisticRow("aic", 2 * (finished.Estimates.Rank + Variances - likelihood));
    }
}

/// <summary>A model with a canonical link and a random intercept. Its likelihood is a <see cref="Quadrature"/>.
/// </summary>
/// <param name="varianceSlope">The derivative of the variance by the mean.</param>
internal sealed class QuadratureSpec(
    GlmFamily family, Formula formula, FamilyKeys keys, Func<double, double> varianceSlope)
    : RandomIntercept(family, formula)
{
    /// <summary>The family's own check of a fit. It gives a sentence, or null.</summary>
    public Func<FinishedFit, string?> Concern { get; init; } = _ => null;

    protected override ModelOptions FamilyOptions => ModelOptions.Quadrature;

    private int Points => keys.Nagq;

    public override IEnumerable<string> ListConcerns(FinishedFit finished) =>
        Concern(finished) is { } concern ? [concern] : [];

    public override Likelihood CreateLikelihood(Design design) =>
        new Quadrature(new GlmLikelihood(Distribution, design.Columns.Length, Intercept), varianceSlope, Points);

    public override IEnumerable<string> Describe(Design design) =>
    [
        .. base.Describe(design),
        $"The likelihood was integrated by adaptive Gauss-Hermite quadrature with nAGQ = {Points}. A ratio compares "
            + "patients at the same hospital.",
    ];

    protected override double EstimateInterceptSd(FinishedFit finished) =>
        Math.Abs(finished.Estimates.Search.Point[^1]);

    protected override IEnumerable<StatisticRow> ListStatistics(FinishedFit finished) =>
        [new(StatisticRow.HospitalSd, EstimateInterceptSd(finished)),
            .. ListLikelihood(finished, furtherParameters: 0)];
}
