using FedActors.Analyses.Formulas;
using FedActors.Analyses.Models;
using FedActors.Analyses.Numerics;

namespace FedActors.Analyses.NoisyFits;

/// <summary>A linear, logistic or Poisson regression.</summary>
/// <param name="outcomes">Null for a logistic regression.</param>
/// <param name="outcomeStep">The least difference of two outcomes; 0 if there is none.</param>
internal sealed class NoisyGlm(Family family, ValueRange? outcomes, double outcomeStep) : INoisyFamily
{
    // Beyond this, a risk is 0 or 1 and a rate could overflow.
    private const double LargestPredictor = 30;

    public int Intercepts => 1;

    public int Cells => family is Family.Binomial ? 2 : 1;

    public bool IsLinear => family is Family.Gaussian;

    public ValueRange? Outcomes => outcomes;

    public int FindCell(ModelRow row) => family is Family.Binomial && row.Outcome == 1 ? 1 : 0;

    public Census Read(double[] cells, double noise, ColumnScale outcome)
    {
        var counts = Array.ConvertAll(cells, count => Math.Max(count, noise));
        var patients = counts.Sum();
        if (family is Family.Binomial)
        {
            var risk = counts[1] / patients;
            return new Census(patients, cells[1], [PortableMath.Log(counts[1] / counts[0])], [risk * (1 - risk)]);
        }
        var intercept = IsLinear ? outcome.Centre : PortableMath.Log(outcome.Centre);
        var variance = ComputeVariance(outcome.Centre);
        return new Census(patients, null, [intercept], [variance])
        {
            Deviation = outcome.Scale / Math.Sqrt(variance),
            OutcomeStep = outcomeStep,
        };
    }

    public void Evaluate(ModelRow row, double predictor, ReadOnlySpan<double> intercepts, RowPart[] parts)
    {
        var whole = intercepts[0] + predictor;
        var mean = IsLinear ? whole : family.Predict(Math.Clamp(whole, -LargestPredictor, LargestPredictor));
        parts[0].Residual = row.Outcome - mean;
        parts[0].Variance = ComputeVariance(mean);
    }

    private double ComputeVariance(double mean) => family switch
    {
        Family.Gaussian => 1,
        Family.Binomial => mean * (1 - mean),
        _ => mean,
    };
}
