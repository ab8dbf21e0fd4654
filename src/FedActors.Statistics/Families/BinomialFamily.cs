using FedActors.Core.Numerics;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.NoisyFits;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Families;

/// <summary><c>family = binomial</c>.</summary>
public sealed class BinomialFamily : GlmFamily, IProvenWithNoise
{
    public override string Name => "binomial";
    public override string Title => "a logistic regression";
    public override Distribution Distribution { get; } = new BinomialDistribution();
    public override OutcomeRule Outcomes => OutcomeRule.Binary;
    public override string Ratio => "odds ratio";
    public override string InverseLink => "plogis";

    public override ModelSpec Bind(Formula formula, FamilyKeys keys)
    {
        if (formula.HasRandomIntercept)
            return new QuadratureSpec(this, formula, keys, varianceSlope: mean => 1 - 2 * mean);
        return keys.Firth ? new FirthSpec(this, formula) : new Spec(this, formula);
    }

    // The outcome needs no rule, because its range is public.
    public void SelectOutcome(FormulaModel model, Selection selection)
    {
        if (!model.Outcome.Range.IsWithin(ValueRange.YesOrNo))
            throw model.Formula.Refuse(
                $"The outcome '{model.Outcome.Name}' can have values other than 0 and 1.", Outcomes.Fix);
        selection.Require(model.Formula.Key, model.Outcome);
        selection.Event = model.Outcome;
    }

    public INoisyFamily CreateNoisy(FormulaModel model) => new NoisyGlm.Logistic();

    public string? AdviseOnNoise(FormulaModel model) => null;

    private sealed class Spec(GlmFamily family, Formula formula) : GlmSpec(family, formula)
    {
        protected override ModelOptions FamilyOptions =>
            ModelOptions.Means | ModelOptions.LeaveOneHospitalOut | ModelOptions.Firth;
    }

    private sealed class FirthSpec(GlmFamily family, Formula formula) : GlmSpec(family, formula)
    {
        public override string Criterion => "Firth's penalised likelihood";

        protected override ModelOptions FamilyOptions => ModelOptions.Firth;
        protected override bool HasMaxLogLikelihood => false;

        public override Likelihood CreateLikelihood(Design design) =>
            new FirthLikelihood(design.Columns.Length, Intercept);
    }
}

/// <summary>0 or 1, with the logit as link.</summary>
public sealed class BinomialDistribution : Distribution
{
    public override double Predict(double linearPredictor) => 1 / (1 + Math.Exp(-linearPredictor));

    public override double GetMeanDerivative(double linearPredictor) => Evaluate(outcome: 0, linearPredictor).Curvature;

    public override double Link(double mean) => PortableMath.Log(mean / (1 - mean));

    // The chance of the other outcome is computed directly, because 1 - p would lose it near separation.
    public override RowLoss Evaluate(double outcome, double linearPredictor)
    {
        var sign = outcome == 1 ? -1 : 1;
        var odds = Math.Exp(-Math.Abs(linearPredictor));
        var larger = 1 / (1 + odds);
        var wrong = sign * linearPredictor >= 0 ? larger : odds * larger;
        var loss = Math.Max(sign * linearPredictor, 0) + StableMath.Log1p(odds);
        return new RowLoss(loss, sign * wrong, odds * larger * larger);
    }
}
