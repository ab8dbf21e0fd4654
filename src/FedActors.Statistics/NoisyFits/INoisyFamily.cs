using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>The likelihood of a regression with differential privacy.</summary>
public interface INoisyFamily
{
    /// <summary>Whether Newton's first step is exact, however long it is.</summary>
    bool IsLinear { get; }

    /// <summary>Whether the mean is the exponential of the linear predictor. An extreme input then has a residual
    /// without a bound.</summary>
    bool IsLogLinear { get; }

    /// <summary>The public range of an outcome whose variance has a free factor, the dispersion. Null if the outcome is
    /// an event.</summary>
    ValueRange? OutcomeRange { get; }

    /// <summary>Whether the first count takes this row for one with an event.</summary>
    bool HasEvent(PatientRow row);

    /// <param name="outcome">What the histograms have found. A family without <see cref="OutcomeRange"/> ignores it.
    /// </param>
    NullModelEstimate EstimateNullModel(double patients, double events, ColumnScale outcome);

    /// <summary>Writes what a row adds in each interval of time: residual times direction to the score, and variance
    /// times the direction's outer product to the information. A family without times has one interval.</summary>
    /// <param name="rates">The baseline of each interval; empty without times.</param>
    void Evaluate(
        PatientRow row, double predictor, ReadOnlySpan<double> rates, Span<double> residuals, Span<double> variances);
}

/// <summary>The intercept-only model, estimated from the initial noisy counts.</summary>
/// <param name="Variance">The information of a typical patient about the intercept.</param>
public sealed record NullModelEstimate(double Intercept, double Variance)
{
    /// <summary>The root of the dispersion.</summary>
    public double Deviation { get; init; } = 1;

    /// <summary>The least difference of two outcomes, such as one event; 0 if there is none.</summary>
    public double OutcomeStep { get; init; } = 1;
}
