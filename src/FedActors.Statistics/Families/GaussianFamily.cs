using FedActors.Core.Numerics;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.NoisyFits;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Families;

/// <summary><c>family = gaussian</c>.</summary>
public sealed class GaussianFamily : GlmFamily, IProvenWithNoise
{
    public override string Name => "gaussian";
    public override string Title => "a linear regression";
    public override Distribution Distribution { get; } = new GaussianDistribution();
    public override string InverseLink => "";

    public override ModelSpec Bind(Formula formula, FamilyKeys keys)
    {
        if (formula.HasRandomIntercept)
            return new LinearMixedSpec(this, formula, isRestricted: keys.Reml);
        return new Spec(this, formula);
    }

    public INoisyFamily CreateNoisy(FormulaModel model)
    {
        var outcome = model.Outcome;
        var step = outcome.Kind == ValueKind.Number ? (double)(outcome.Column?.Step ?? 0) : 1;
        return new NoisyGlm.Linear(NoisyCohort.RequireRange(outcome, "formula"), step);
    }

    private sealed class Spec(GlmFamily family, Formula formula) : GlmSpec(family, formula)
    {
        public override string Criterion => "least squares";

        protected override ModelOptions FamilyOptions => ModelOptions.Means | ModelOptions.LeaveOneHospitalOut;
        protected override bool HasMaxLogLikelihood => true;
        protected override int NuisanceParameters => 1;

        public override Likelihood CreateLikelihood(Design design) =>
            new LeastSquares(design.Columns.Length, Intercept);
    }
}

/// <summary>Any number, with the identity as link.</summary>
public sealed class GaussianDistribution : Distribution
{
    public override bool HasDispersion => true;

    // It equals the deviance.
    public override bool NeedsPearson => false;

    public override bool RemovesOffsets => true;

    public override double Predict(double linearPredictor) => linearPredictor;

    public override double GetMeanDerivative(double linearPredictor) => 1;

    public override double Link(double mean) => mean;

    public override RowLoss Evaluate(double outcome, double linearPredictor) =>
        new((linearPredictor - outcome) * (linearPredictor - outcome) / 2, linearPredictor - outcome, 1);

    public override NullModelTerm GetNullModelTerm(double outcome, double offset) => new(outcome - offset, Exposure: 1);
}

/// <summary>The likelihood of a linear regression.</summary>
public sealed record LeastSquares(int Columns, InterceptKind Intercept)
    : GlmLikelihood(new GaussianDistribution(), Columns, Intercept)
{
    public override LossShape Shape => LossShape.Quadratic;

    // Each row has the same curvature at every point, so no point can select one.
    public override void CheckForManipulation(PatientTable rows, double[] point)
    {
    }

    public override double EstimateDispersion(FinalSums final, double residualDf) =>
        2 * final.Derivatives.Loss / Math.Max(1, residualDf);

    // With precision weights, it lacks a constant. A test subtracts two maxima, which magnifies their last bits.
    public override double ComputeMaxLogLikelihood(FinalSums final, double observations) =>
        -observations / 2 * (PortableMath.Log(4 * Math.PI * final.Derivatives.Loss / observations) + 1);
}
