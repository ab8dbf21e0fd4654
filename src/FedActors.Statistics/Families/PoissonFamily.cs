using FedActors.Core.Numerics;
using FedActors.Protocol.Text;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.NoisyFits;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;
using MathNet.Numerics;

namespace FedActors.Statistics.Families;

/// <summary><c>family = poisson</c>.</summary>
internal sealed class PoissonFamily : GlmFamily, IProvenWithNoise
{
    // Pearson's chi-square for each degree of freedom. Above it, the errors are a tenth too small.
    private const double MaxDispersion = 1.25;

    public override string Name => "poisson";
    public override string Title => "a Poisson regression with a log link";
    public override Distribution Distribution { get; } = new PoissonDistribution();
    public override OutcomeRule Outcomes => OutcomeRule.Counts;
    public override string Ratio => "rate ratio";
    public override string InverseLink => "exp";

    public override ModelSpec Bind(Formula formula, FamilyKeys keys)
    {
        if (formula.HasRandomIntercept)
            return new QuadratureSpec(this, formula, keys, varianceSlope: _ => 1) { Concern = WarnOfMixedModel };
        return new Spec(this, formula);
    }

    public INoisyFamily CreateNoisy(FormulaModel model)
    {
        var range = NoisyCohort.RequireRange(model.Outcome, "formula");
        if (range.Low < 0)
            throw model.Formula.Refuse($"The outcome '{model.Outcome.Name}' can be below 0, so it is not a count.",
                "Declare its minimum as 0, or choose another family.");
        return new NoisyGlm.Counts(range);
    }

    public string AdviseOnNoise(FormulaModel model) => model.Formula.Offsets.IsEmpty
        ? "If the outcome has a long tail, cap it with pmin()."
        : "If a row has at most one event, write family = piecewise-exponential instead of an offset.";

    // Null unless the counts vary too much.
    private static string? DescribeDispersion(FinishedFit finished, double degreesOfFreedom)
    {
        var unit = finished.Method.Weights == WeightKind.Frequency ? 1 : finished.Fit.Moments!.MeanWeight;
        var dispersion = GlmTotals.Read(finished.Fit.Final!).Pearson / unit / degreesOfFreedom;
        return dispersion > MaxDispersion
            ? $"The counts vary {NumberText.Of(dispersion, 3)} times as much as Poisson counts, so the standard errors "
                + "are too small."
            : null;
    }

    private static string? WarnOfMixedModel(FinishedFit finished)
    {
        var degreesOfFreedom = finished.Estimates.ResidualDf - finished.Estimates.HospitalDf;
        return DescribeDispersion(finished, degreesOfFreedom) is { } concern
            ? $"{concern} A random intercept does not allow for that. For a term that varies within hospitals, a "
                + "negative binomial model with an intercept for each hospital does."
            : null;
    }

    private sealed class Spec(GlmFamily family, Formula formula) : GlmSpec(family, formula)
    {
        public override IEnumerable<string> ListConcerns(FinishedFit finished)
        {
            if (finished.Method.Errors != StandardErrors.Model)
                yield break;
            if (DescribeDispersion(finished, finished.Estimates.ResidualDf) is { } concern)
                yield return concern + finished.Advise(("errors", "hc0"), ("family", "negative-binomial"));
        }
    }
}

/// <summary>Counts, with the logarithm as link.</summary>
internal class PoissonDistribution : Distribution
{
    public override bool NeedsPearson => true;
    public override bool RemovesOffsets => true;

    public override double Predict(double linearPredictor) => Math.Exp(linearPredictor);

    public override double GetMeanDerivative(double linearPredictor) => Math.Exp(linearPredictor);

    public override double Link(double mean) => PortableMath.Log(mean);

    public override RowLoss Evaluate(double outcome, double linearPredictor)
    {
        var mean = Math.Exp(linearPredictor);
        return new RowLoss(Compare(outcome, linearPredictor) - outcome + mean, mean - outcome, mean);
    }

    public override double GetSaturatedLogLikelihood(double outcome) =>
        Compare(outcome, 0) - outcome - SpecialFunctions.GammaLn(outcome + 1);

    public override NullModelTerm GetNullModelTerm(double outcome, double offset) => new(outcome, Math.Exp(offset));

    /// <summary>y log(y / mean).</summary>
    protected static double Compare(double outcome, double linearPredictor) =>
        outcome == 0 ? 0 : outcome * (Math.Log(outcome) - linearPredictor);
}
