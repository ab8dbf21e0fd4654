namespace FedActors.Statistics.NoisyFits;

/// <summary>How much noise each part of a sum may have.</summary>
/// <param name="ScoreShare">The squared length that a score takes at its limit.</param>
/// <param name="InformationNoise">As a share of the information.</param>
/// <param name="CellNoise">In a cell's level, and in standard deviations of its centre.</param>
internal sealed record SumPhase(double ScoreShare, double InformationNoise, double CellNoise, bool HasMeat)
{
    /// <summary>Whether the score is shortened as much as the information. That moves the target, but a step of
    /// Newton's method then does not overshoot because the information was cut.</summary>
    public bool UsesCommonClipFactor { get; init; }
}

/// <summary>The size at which one part of a patient's vector would fill the whole vector. A higher limit cuts fewer
/// patients, but adds noise.</summary>
/// <param name="Score">The clipping norm of the weighted score, which takes only its phase's share.</param>
/// <param name="Cross">For the derivative by the propensity model.</param>
internal sealed record RowLimits(
    double Score, double Information, double Meat, double Cross, CellScales Times, CellScales Hospitals)
{
    // The least limits, as multiples of a typical patient's part.
    private const double InformationRoom = 3.5, MeatRoom = 9, CrossRoom = 4, PointNoiseRoom = 2;
    private const double WeightRoom = 7, ResidualRoom = 5, DriftRoom = 5;

    // As a share of the meat of a score at its limit.
    private const double TailMeatShare = 0.5;

    // A piecewise-exponential model reports its levels, so they get less noise.
    private const double ReportedLevelPrecision = 3;

    // As a multiple of the needed limit.
    private const double AmpleRoom = 5;

    /// <summary>A limit of at least <paramref name="needed"/>. It grows to <paramref name="affordable"/>, whose noise
    /// does little harm. Far beyond the need it grows more slowly, so that the noise vanishes as epsilon grows.
    /// </summary>
    public static double Widen(double needed, double affordable) =>
        Math.Max(needed, Math.Min(affordable, Math.Sqrt(AmpleRoom * needed * affordable)));

    /// <param name="noise">The standard deviation of each number, in the mean of the sums with these limits.</param>
    public static RowLimits Choose(CurrentFit fit, SumPhase phase, double score, double noise)
    {
        var size = fit.Model.Size;
        var heavy = fit.HeavyWeight;

        // Weights raise the deviation, and a heavy patient's residual lies above it by as much again. If the residuals
        // are tiny, the noise in the point decides their size.
        var ofPoint = Math.Sqrt(size) * score * fit.Count.ComputeNoise(fit.Progress.WarmUpParts) / fit.Patients;
        var residual = Math.Max(fit.Progress.Deviation * Math.Sqrt(heavy), PointNoiseRoom * ofPoint);
        var levelPrecision = fit.Model.Family is NoisyHazards { EndsFollowUp: true } ? ReportedLevelPrecision : 1;
        var information = InformationRoom * size * heavy;
        var room = Widen(1, phase.InformationNoise * fit.Patients / (noise * information * Math.Sqrt(2 * size)));
        var cross = Math.Sqrt(room * size * fit.Progress.Correction.Length) * CrossRoom * residual;

        // The limit of the score spares an outcome's long tail, so its meat must count too.
        var ofTail = fit.HasLopsidedOutcome ? TailMeatShare * score * score : 0;
        var meat = Math.Max(room * MeatRoom * size * residual * residual, ofTail);
        return new RowLimits(score, room * information, meat, cross,
            ChooseForCells(fit.Progress.Times.Count), ChooseForCells(fit.Progress.Hospitals.Count));

        CellScales ChooseForCells(int cells)
        {
            var affordable = phase.CellNoise * fit.Patients * fit.Variance / Math.Max(1, cells) / noise;
            var root = Math.Sqrt(fit.Variance);

            // The levels of a propensity model decide weights, so they must be as precise as its slopes.
            var ofResidual = fit.Model.PredictsTreatment
                ? score * root / Math.Sqrt(Math.Max(1, cells))
                : fit.Progress.Deviation * affordable / levelPrecision;
            return new CellScales(
                Widen(WeightRoom * heavy * fit.Variance, 2 * affordable),
                Widen(ResidualRoom * residual * root, ofResidual),
                Widen(DriftRoom * heavy * root * Math.Sqrt(size), affordable / root));
        }
    }
}
