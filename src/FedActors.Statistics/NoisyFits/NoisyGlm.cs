using FedActors.Core.Numerics;
using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>A generalised linear model with one intercept and its canonical link.</summary>
internal abstract class NoisyGlm : INoisyFamily
{
    // Beyond this, a risk is 0 or 1 and a rate could overflow.
    private const double MaxPredictor = 30;

    public int Intercepts => 1;
    public virtual int HistogramBins => 1;
    public virtual bool IsLinear => false;
    public abstract ValueRange? OutcomeRange { get; }

    public virtual int GetBin(PatientRow row) => 0;

    public abstract NullModelEstimate EstimateNullModel(double[] cells, double noise, ColumnScale outcome);

    public ScoreContribution Evaluate(PatientRow row, int intercept, double predictor)
    {
        var mean = Predict(predictor);
        return new ScoreContribution(row.Outcome - mean, ComputeVariance(mean));
    }

    protected abstract double Predict(double score);

    protected abstract double ComputeVariance(double mean);

    private static double ClampPredictor(double score) => Math.Clamp(score, -MaxPredictor, MaxPredictor);

    /// <summary>A logistic regression.</summary>
    public sealed class Logistic : NoisyGlm
    {
        public override int HistogramBins => 2;
        public override ValueRange? OutcomeRange => null;

        public override int GetBin(PatientRow row) => row.Outcome == 1 ? 1 : 0;

        public override NullModelEstimate EstimateNullModel(double[] cells, double noise, ColumnScale outcome)
        {
            var counts = Array.ConvertAll(cells, count => Math.Max(count, noise));
            var patients = counts.Sum();
            var intercept = PortableMath.Log(counts[1] / counts[0]);
            return new NullModelEstimate(patients, cells[1], [intercept], [ComputeVariance(counts[1] / patients)]);
        }

        protected override double Predict(double score) => 1 / (1 + Math.Exp(-ClampPredictor(score)));

        protected override double ComputeVariance(double mean) => mean * (1 - mean);
    }

    /// <summary>A linear regression.</summary>
    /// <param name="step">The least difference of two outcomes; 0 if there is none.</param>
    public sealed class Linear(ValueRange outcomes, double step) : NoisyGlm
    {
        private readonly ValueRange _outcomes = outcomes;
        private readonly double _step = step;

        public override bool IsLinear => true;
        public override ValueRange? OutcomeRange => _outcomes;

        public override NullModelEstimate EstimateNullModel(double[] cells, double noise, ColumnScale outcome) =>
            new(Math.Max(cells[0], noise), Events: null, [outcome.Centre], Variances: [1])
            {
                Deviation = outcome.Scale,
                OutcomeStep = Math.Min(_step, _outcomes.Width),
            };

        protected override double Predict(double score) => score;

        protected override double ComputeVariance(double mean) => 1;
    }

    /// <summary>A Poisson regression.</summary>
    public sealed class Counts(ValueRange outcomes) : NoisyGlm
    {
        private readonly ValueRange _outcomes = outcomes;

        public override ValueRange? OutcomeRange => _outcomes;

        public override NullModelEstimate EstimateNullModel(double[] cells, double noise, ColumnScale outcome) =>
            new(Math.Max(cells[0], noise), Events: null, [PortableMath.Log(outcome.Centre)], [outcome.Centre])
            {
                Deviation = outcome.Scale / Math.Sqrt(outcome.Centre),
                OutcomeStep = Math.Min(1, _outcomes.Width),
            };

        protected override double Predict(double score) => Math.Exp(ClampPredictor(score));

        protected override double ComputeVariance(double mean) => mean;
    }
}
