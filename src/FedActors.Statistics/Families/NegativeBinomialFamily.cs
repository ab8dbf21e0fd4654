using FedActors.Core.Numerics;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

//  The negative binomial fit
//      A Poisson fit comes first. Its residuals give a first theta by the method of moments. If they vary no more than
//      Poisson's, the likelihood is largest at an infinite theta, and the Poisson fit is the result.
//  Source:   Lawless, Can. J. Stat. 1987;15:209.

namespace FedActors.Statistics.Families;

/// <summary><c>family = negative-binomial</c>.</summary>
internal sealed class NegativeBinomialFamily : GlmFamily
{
    public override string Name => "negative-binomial";
    public override string Title => "a negative binomial regression with a log link";
    public override OutcomeRule Outcomes => OutcomeRule.Counts;
    public override string Ratio => "rate ratio";
    public override string InverseLink => "exp";

    // The initial fit is a Poisson regression.
    public override Distribution Distribution { get; } = new PoissonDistribution();

    public override ModelSpec Bind(Formula formula, FamilyKeys keys) => new Spec(this, formula);

    public override FaultException RefuseNoise() => NoiseFaults.RefuseUnproven("family", "a negative binomial model",
        "Write family = poisson. With differential privacy, its errors allow for overdispersion.");

    private sealed class Spec(GlmFamily family, Formula formula) : GlmSpec(family, formula)
    {
        public override ModelOptions Options => base.Options & ~(ModelOptions.LikelihoodRatios | ModelOptions.Penalty);

        protected override int NuisanceParameters => 1;

        public override Likelihood CreateLikelihood(Design design) =>
            new NegativeBinomialLikelihood(design.Columns.Length, Intercept);

        public override string GetFittedModelTitle(FinishedFit finished) =>
            FindTheta(finished) is null ? new PoissonFamily().Title : Title;

        public override IEnumerable<string> ListConcerns(FinishedFit finished)
        {
            if (FindTheta(finished) is null)
                yield return "The counts vary no more than Poisson counts, so theta is infinite. The result is that of "
                    + "a Poisson regression.";
        }

        protected override IEnumerable<StatisticRow> ListDeviances(FinishedFit finished) =>
            base.ListDeviances(finished).Append(new StatisticRow("theta", FindTheta(finished) ?? double.NaN));

        private static double? FindTheta(FinishedFit finished) =>
            ((NegativeBinomialLikelihood)finished.Method.Likelihood).FindTheta(finished.Estimates.Search.Point);
    }
}

/// <summary>A second search adds log(theta) to the point. The errors then treat theta as known.</summary>
internal sealed record NegativeBinomialLikelihood(int Columns, InterceptKind Intercept)
    : GlmLikelihood(new PoissonDistribution(), Columns, Intercept)
{
    /// <summary>With a larger theta, the likelihood equals Poisson's within rounding.</summary>
    public const double MaxTheta = 1e10;

    // The diagnostics end with the sum of (outcome - mean)² - outcome, and with that of mean².
    private const int ExcessOffset = GlmTotals.Length, SquaredMeansOffset = ExcessOffset + 1;

    /// <summary>Null for a point of the Poisson fit. Math.Exp can differ between platforms, so call this only locally
    /// or for the final report.</summary>
    public double? FindTheta(double[] point) => HasTheta(point) ? Math.Exp(point[Columns]) : null;

    public override Distribution FindDistribution(double[] point) =>
        FindTheta(point) is { } theta ? new NegativeBinomialDistribution(theta) : Distribution;

    public override IFitStep PlanSearch(FitMethod method, Fit fit) =>
        HasTheta(fit.Search!.Point) ? new ThetaStep(method, fit) : base.PlanSearch(method, fit);

    public override Fit Continue(Fit finished)
    {
        var search = finished.Search!;
        var totals = finished.Final!.Diagnostics;
        var theta = totals[SquaredMeansOffset] / totals[ExcessOffset];
        if (HasTheta(search.Point) || theta is not (> 0 and < MaxTheta))
            return finished;
        var start = search.Status == FitStatus.Converged ? search.Point : CreateInitialParameters(finished.Moments!);
        var next = MinimiserState.Begin([.. start, PortableMath.Log(theta)]);
        return finished with { Stage = FitStage.Search, Search = next, Final = null };
    }

    public override int CountMaxSums(int maxInSearch) => 2 * base.CountMaxSums(maxInSearch);

    public override int GetSearchVectorLength() =>
        Math.Max(base.GetSearchVectorLength(), ThetaStep.GetVectorLength(Columns));

    public override int GetDiagnosticsLength() => SquaredMeansOffset + 1;

    public override double[] SumDiagnostics(PatientTable rows, PatientTable prepared, Fit fit)
    {
        var excess = 0.0;
        var squaredMeans = 0.0;
        for (var row = 0; row < prepared.Rows; row++)
        {
            var weight = prepared.GetWeight(row);
            if (weight == 0)
                continue;
            var outcome = prepared.Labels[row];
            var mean = Distribution.Predict(prepared.ComputeLinearPredictor(row, fit.Search!.Point.AsSpan(0, Columns)));
            excess += weight * ((outcome - mean) * (outcome - mean) - outcome);
            squaredMeans += weight * mean * mean;
        }
        return [.. base.SumDiagnostics(rows, prepared, fit), excess, squaredMeans];
    }

    public override IEnumerable<string> QualifyErrors(double[] point) =>
        HasTheta(point) ? ["They treat the estimated theta as known."] : [];

    private bool HasTheta(double[] point) => point.Length > Columns;
}
