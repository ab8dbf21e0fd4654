//  Propensity weights from a noisy propensity model
//      A weighted score moves with any error of the propensity model, whether it comes from sampling or from noise. So
//      each patient's score loses a multiple of their propensity score, chosen to cancel that movement. The solution
//      is still the usual two-step estimate, and the scores' variance then accounts for the estimated propensity.
//  Privacy:  the propensity model follows from earlier noisy sums, so a weight depends on its own row alone.
//  Source:   Li, Morgan, Zaslavsky, JASA 2018;113:390 (weights). Newey, McFadden, Handb. Econom. 1994;4:2111,
//            section 6 (two-step estimators).

using FedActors.Core.Steps;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>With the propensity e, a treated row has the weight t/e and an untreated one t/(1 - e). The tilting
/// function t is the product of the chosen factors.</summary>
/// <param name="Model">Predicts the treatment.</param>
/// <param name="FavoursTreated">Whether e is a factor.</param>
/// <param name="FavoursUntreated">Whether 1 - e is a factor.</param>
internal sealed record PropensityPlan(NoisyModel Model, bool FavoursTreated, bool FavoursUntreated);

/// <param name="Weight">The mean over all rows is about 1.</param>
/// <param name="Slope">The derivative of the weight's logarithm by the propensity's linear predictor.</param>
/// <param name="Residual">The treatment less the propensity.</param>
/// <param name="Variance">That of the treatment.</param>
internal readonly record struct RowWeight(double Weight, double Slope, double Residual, double Variance);

/// <summary>Weights the rows of one hospital.</summary>
internal sealed class RowWeighting
{
    // Keeps a weight finite.
    private const double MinPropensity = 1e-6;

    // Only overlap weights have a bound. The others vary about this much more.
    private const double UnboundedFactor = 1.5;

    private static readonly NoisyGlm.Logistic Logistic = new();

    private readonly LinearPredictor _predictor;
    private readonly double _treatedPower;
    private readonly double _untreatedPower;
    private readonly double _scale;
    private readonly int _hospital;
    private readonly double _hospitalDirection;

    /// <param name="propensity">The finished fit of the plan's model.</param>
    /// <param name="hospital">Its place among the hospitals.</param>
    public RowWeighting(PropensityPlan plan, CurrentFit propensity, int hospital)
    {
        _predictor = new LinearPredictor(propensity, hospital);
        _treatedPower = plan.FavoursTreated ? 1 : 0;
        _untreatedPower = plan.FavoursUntreated ? 1 : 0;
        _scale = 1 / (2 * EstimateMeanTilting(plan, propensity));
        _hospital = hospital;
        Length = CountDirections(propensity);
        if (propensity.Progress.IsWithinHospitals)
        {
            var weights = DerivativeSum.ReadMean(propensity).Hospitals.Centre().Weights;
            _hospitalDirection = Math.Sqrt(propensity.Patients / weights[hospital]);
        }
    }

    /// <summary>The length of a row's direction.</summary>
    public int Length { get; }

    /// <summary>The weights of a fit's rows; null if it has none.</summary>
    public static RowWeighting? Create(CurrentFit fit, int hospital) =>
        fit.Propensity is { } fitted ? new RowWeighting(fit.Model.Propensity!, fitted, hospital) : null;

    /// <summary>The usual weight of a patient in the smaller arm; 1 for a model without weights.</summary>
    public static double EstimateHeavyWeight(NoisyModel model, AnalysisState state)
    {
        if (model.Propensity is not { } plan)
            return 1;
        var variance = plan.Model.FindProgress(state)!.Shape.Rows[0][0];
        var smallerShare = (1 - Math.Sqrt(Math.Max(0, 1 - 4 * variance))) / 2;
        return (plan.FavoursUntreated ? 1 : UnboundedFactor) / (2 * smallerShare);
    }

    /// <summary>The propensity model's parameters, and any intercepts of hospitals.</summary>
    public static int CountDirections(CurrentFit propensity) =>
        propensity.Model.Size + (propensity.Progress.IsWithinHospitals ? propensity.Progress.Hospitals.Count : 0);

    /// <param name="direction">Is overwritten with the row's direction in the propensity model.</param>
    public RowWeight Evaluate(PatientRow row, Span<double> direction)
    {
        var predicted = Logistic.Predict(_predictor.Evaluate(row, direction[.._predictor.Size]));
        if (Length > _predictor.Size)
        {
            // The hospitals' intercepts take the place of the shared one.
            direction[0] = 0;
            direction[_predictor.Size..].Clear();
            direction[_predictor.Size + _hospital] = _hospitalDirection;
        }
        var treated = Math.Clamp(predicted, MinPropensity, 1 - MinPropensity);
        var untreated = 1 - treated;
        var tilting = (1 - _treatedPower * untreated) * (1 - _untreatedPower * treated);
        var residual = row.Treatment - treated;
        var slope = _treatedPower * untreated - _untreatedPower * treated - residual;
        return new RowWeight(_scale * tilting / (1 - Math.Abs(residual)), slope, residual, treated * untreated);
    }

    // A rough value is enough, because no estimate depends on the unit of the weights.
    private static double EstimateMeanTilting(PropensityPlan plan, CurrentFit propensity)
    {
        if (plan.FavoursUntreated)
            return propensity.Variance;
        var point = propensity.Progress.Point;
        var typical = Logistic.Predict(point[0] + point.Dot(propensity.Coordinates.Means));
        return plan.FavoursTreated ? Math.Max(typical, propensity.Variance) : 1;
    }
}
