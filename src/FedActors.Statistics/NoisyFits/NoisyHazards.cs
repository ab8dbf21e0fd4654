//  Proportional hazards with differential privacy
//      Each interval has its own rate. A row's part in an interval is a Poisson count of 0 or 1, with the time that
//      they spent there as its exposure. A Cox model uses only the interval of an event and not its time, so the shape
//      of the hazard within an interval does not matter. As the intervals shrink, this is the partial likelihood.
//      The last interval is long, and a recent patient's follow-up ends early in it. So there, the time does count.
//  Source:   Holford, Biometrics 1980;36:299. Prentice, Gloeckler, Biometrics 1978;34:57.

using System.Collections.Immutable;
using FedActors.Core.Numerics;
using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <param name="Ends">Of the intervals. A Cox model has none until the noisy sums have found them.</param>
/// <param name="EndsFollowUp">Whether patients are censored at the last end. Otherwise, later events count in the last
/// interval, and later time adds no hazard.</param>
internal sealed record NoisyHazards(ImmutableArray<double> Ends, bool EndsFollowUp) : INoisyFamily
{
    // Below this, rounding spoils the derivatives of an event.
    private const double MinHazard = 1e-6;

    public static NoisyHazards Cox { get; } = new([], EndsFollowUp: false);

    public bool IsLinear => false;

    public bool IsLogLinear => true;

    public ValueRange? OutcomeRange => null;

    public static bool IsCox(INoisyFamily family) => family is NoisyHazards { EndsFollowUp: false };

    public bool HasEvent(PatientRow row) => row.Outcome == 1 && (!EndsFollowUp || row.Time <= Ends[^1]);

    public NullModelEstimate EstimateNullModel(double patients, double events, ColumnScale outcome) =>
        new(Intercept: 0, Variance: events / patients);

    public double GetWidth(int interval) => Ends[interval] - GetStart(interval);

    /// <summary>The share of an interval that lies before a time.</summary>
    public double ComputeExposure(int interval, double time) =>
        Math.Clamp((time - GetStart(interval)) / GetWidth(interval), 0, 1);

    public void Evaluate(
        PatientRow row, double predictor, ReadOnlySpan<double> rates, Span<double> residuals, Span<double> variances)
    {
        var relativeHazard = Math.Exp(Math.Clamp(predictor, -NoisyGlm.MaxPredictor, NoisyGlm.MaxPredictor));
        for (var k = 0; k < rates.Length; k++)
        {
            variances[k] = Subnormals.Flush(relativeHazard * rates[k] * ComputeExposure(k, row.Time));
            residuals[k] = -variances[k];
        }
        var last = Math.Min(TimeGrid.Find(Ends, row.Time), rates.Length - 1);
        var ofEvent = EndsFollowUp || last == rates.Length - 1
            ? (Residual: 1 - variances[last], Variance: variances[last])
            : EvaluateGroupedEvent(relativeHazard * rates[last]);
        if (HasEvent(row))
            (residuals[last], variances[last]) = ofEvent;
    }

    // The derivatives of log(1 - exp(-hazard)) by the logarithm of the interval's cumulative hazard.
    private static (double Residual, double Variance) EvaluateGroupedEvent(double hazard)
    {
        hazard = Math.Clamp(hazard, MinHazard, NoisyGlm.MaxPredictor);
        var residual = hazard / (Math.Exp(hazard) - 1);
        return (residual, residual * (hazard + residual - 1));
    }

    private double GetStart(int interval) => interval == 0 ? 0 : Ends[interval - 1];
}
