using FedActors.Core.Numerics;
using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>A generalised linear model with its canonical link.</summary>
internal abstract class NoisyGlm : INoisyFamily
{
    /// <summary>Beyond this linear predictor, a risk is 0 or 1 and a rate could overflow.</summary>
    public const double MaxPredictor = 30;

    public virtual bool IsLinear => false;
    public virtual bool IsLogLinear => false;
    public abstract ValueRange? OutcomeRange { get; }

    public virtual bool HasEvent(PatientRow row) => false;

    public abstract NullModelEstimate EstimateNullModel(double patients, double events, ColumnScale outcome);

    public void Evaluate(
        PatientRow row, double predictor, ReadOnlySpan<double> rates, Span<double> residuals, Span<double> variances)
    {
        var mean = Predict(predictor);
        residuals[0] = row.Outcome - mean;
        variances[0] = ComputeVariance(mean);
    }

    /// <summary>The mean outcome. Every platform gives the same bits.</summary>
    public abstract double Predict(double score);

    /// <summary>The variance of the outcome, which is also the slope of <see cref="Predict"/>.</summary>
    public abstract double ComputeVariance(double mean);

    private static double Exp(double score) => PortableMath.Exp(Math.Clamp(score, -MaxPredictor, MaxPredictor));

    /// <summary>A logistic regression.</summary>
    public sealed class Logistic : NoisyGlm
    {
        public override ValueRange? OutcomeRange => null;

        public override bool HasEvent(PatientRow row) => row.Outcome == 1;

        public override NullModelEstimate EstimateNullModel(double patients, double events, ColumnScale outcome) =>
            new(PortableMath.Log(events / (patients - events)), ComputeVariance(events / patients));

        public override double Predict(double score) => 1 / (1 + Exp(-score));

        public override double ComputeVariance(double mean) => mean * (1 - mean);
    }

    /// <summary>A linear regression.</summary>
    /// <param name="step">The least difference of two outcomes; 0 if there is none.</param>
    public sealed class Linear(ValueRange outcomes, double step) : NoisyGlm
    {
        private readonly ValueRange _outcomes = outcomes;
        private readonly double _step = step;

        public override bool IsLinear => true;
        public override ValueRange? OutcomeRange => _outcomes;

        public override NullModelEstimate EstimateNullModel(double patients, double events, ColumnScale outcome) =>
            new(outcome.Centre, Variance: 1)
            {
                Deviation = outcome.Scale,
                OutcomeStep = Math.Min(_step, _outcomes.Width),
            };

        public override double Predict(double score) => score;

        public override double ComputeVariance(double mean) => 1;
    }

    /// <summary>A Poisson regression.</summary>
    public sealed class Counts(ValueRange outcomes) : NoisyGlm
    {
        private readonly ValueRange _outcomes = outcomes;

        public override bool IsLogLinear => true;
        public override ValueRange? OutcomeRange => _outcomes;

        public override NullModelEstimate EstimateNullModel(double patients, double events, ColumnScale outcome) =>
            new(PortableMath.Log(outcome.Centre), outcome.Centre)
            {
                Deviation = outcome.Scale / Math.Sqrt(outcome.Centre),
                OutcomeStep = Math.Min(1, _outcomes.Width),
            };

        public override double Predict(double score) => Exp(score);

        public override double ComputeVariance(double mean) => mean;
    }
}
