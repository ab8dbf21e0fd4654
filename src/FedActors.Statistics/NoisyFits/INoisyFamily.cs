using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>The likelihood of a regression with differential privacy. A row contributes once for each
/// intercept.</summary>
public interface INoisyFamily
{
    int Intercepts { get; }

    /// <summary>The number of bins in the initial noisy histogram of the outcome.</summary>
    int HistogramBins { get; }

    /// <summary>Whether Newton's first step is exact, however long it is.</summary>
    bool IsLinear { get; }

    /// <summary>The public range of an outcome whose variance has a free factor, the dispersion. Null if the outcome is
    /// an event.</summary>
    ValueRange? OutcomeRange { get; }

    /// <summary>Returns the bin of that histogram to which a row adds 1.</summary>
    int GetBin(PatientRow row);

    /// <param name="noise">The standard deviation of each count.</param>
    /// <param name="outcome">What the histograms have found. A family without <see cref="OutcomeRange"/> ignores it.
    /// </param>
    NullModelEstimate EstimateNullModel(double[] cells, double noise, ColumnScale outcome);

    /// <summary>Returns the row's contribution for one intercept.</summary>
    /// <param name="intercept">From 0.</param>
    /// <param name="predictor">The linear predictor with that intercept.</param>
    ScoreContribution Evaluate(PatientRow row, int intercept, double predictor);
}

/// <summary>What a row adds for one intercept: residual times direction to the score, and variance times the
/// direction's outer product to the information.</summary>
public readonly record struct ScoreContribution(double Residual, double Variance);

/// <summary>The intercept-only model, estimated from the initial noisy histogram.</summary>
/// <param name="Events">Null unless the outcome is an event.</param>
/// <param name="Variances">The information of a typical patient about each intercept.</param>
public sealed record NullModelEstimate(double Patients, double? Events, double[] Intercepts, double[] Variances)
{
    /// <summary>The root of the dispersion.</summary>
    public double Deviation { get; init; } = 1;

    /// <summary>The least difference of two outcomes, such as one event; 0 if there is none.</summary>
    public double OutcomeStep { get; init; } = 1;

    public double Variance => Variances.Sum();
}
