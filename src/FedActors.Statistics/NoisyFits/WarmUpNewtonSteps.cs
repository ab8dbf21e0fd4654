using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.NoisySums;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Six cautious steps of Newton's method approach the estimate. Each one also improves the fit's
/// <see cref="Coordinates"/> and its cells.</summary>
internal sealed class WarmUpNewtonSteps(NoisyModel model) : IAnalysis
{
    private const int Steps = 6;

    // The first steps are long, and must not overshoot. Their sums say little about the final point.
    private const int LongSteps = 2;

    // A long tail hides most of its information until the coordinates have caught up with it.
    private const int LongStepsWithTail = 4;

    // The limit of a score, as a multiple of its typical length.
    private const double ScoreClipFactor = 2.5;

    // The score's noise may add this share to the variance.
    private const double ScoreNoise = 0.35;

    // A step along a long tail needs a score that is this many times its noise.
    private const double TailSignalToNoise = 2;

    // One step lowers the assumed information of a direction to at most this share.
    private const double MaxFall = 0.01;

    // A rare level may lengthen a row's direction to this multiple of the information's limit.
    private const double RoomOfLevel = 0.5;

    // What a long step adds to the variance of the correction for a propensity model.
    private const double CorrectionDisturbance = 0.02;

    private static readonly SumPhase Short =
        new(ScoreShare: 0.6, InformationNoise: 0.2, CellNoise: 0.15, HasMeat: false);
    private static readonly SumPhase Long = Short with { ScoreShare = 0.45, UsesCommonClipFactor = true };

    public AnalysisLimits Limits => field ??= new(Steps)
    {
        Sums = [FinalNewtonSteps.Sums],
        Noise = [model.Cohort.PlanNoise(FinalNewtonSteps.MaxParts, Steps)],
    };

    public MaxVectorLengths MaxVectorLengths => new(DerivativeSum.GetMaxLength(model));

    public IEnumerable<Fault> FindFaults(int hospitals)
    {
        if (model.Hospitals == HospitalRule.Within && hospitals > HospitalSlots.MaxHospitals)
            yield return new Fault(InputFaults.NotAllowedTogether,
                $"With differential privacy, a model compares patients within at most {HospitalSlots.MaxHospitals} "
                + "hospitals. A Cox model does so by default.", "job.hospitals-alike",
                "If patients of different hospitals can be compared directly, set hospitals-alike = true and write no "
                + "strata(hospital).");
    }

    public AnalysisState Start(AnalysisState before) => model.Write(before, FitStart.Create(model, before));

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums >= Steps)
            return null;
        var fit = model.Read(state);
        var sum = Plan(fit, state.Sums);
        return fit.CreateSumStep(
            "approach", sum.Length, fit.Progress.WarmUpParts, hospital => sum.CreateQuery(fit, hospital));
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var fit = model.Read(state);
        var found = Plan(fit, state.Sums).Read([.. sum.Totals], sum.Noise);
        var information = ShrinkInformation(found.Information, fit.Patients);
        var system = NewtonSystem.Create(fit, found) with
        {
            Measured = information,
            Edge = Math.Min(fit.Patients, 2 * found.Information.Edge),
        };
        var step = system.Invert(model.Free).Multiply(ShrinkScore(fit, found));
        var point = fit.TakeStep(fit.Progress.Point, step);
        var shape = information.Transform(fit.Coordinates.UnitSteps).Multiply(1 / fit.Patients);
        var progress = CheckHospitals(fit, system, found.Hospitals, state.Sums - LongSteps);
        return model.Write(state, ImproveCorrection(progress, fit, found) with
        {
            Point = point,
            Shape = LimitRareLevels(shape, found.Information.Noise / sum.Noise),
            Times = progress.Times.Learn(found.Times, fit, point),
            Hospitals = progress.IsWithinHospitals
                ? progress.Hospitals.Learn(found.Hospitals, fit, point)
                : progress.Hospitals,
            LastMove = Math.Min(1, fit.MeasureMove(step) / (model.Family.IsLinear ? Square(progress.Deviation) : 1)),
            IsFar = [.. model.Extensions.Select(wider => NoisyCoefficients.IsClearlyFar(fit, system, wider))],
        });
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    private static double Square(double value) => value * value;

    // Of the gap to the assumed information, only the part beyond the noise counts.
    private static SymmetricMatrix ShrinkInformation(NoisyMatrix found, double patients)
    {
        var size = found.Value.Size;
        var gap = found.Value.AddToDiagonal(-patients);
        var belief = Math.Max(0, 1 - Square(found.Noise) * size * (size + 1) / 2 / gap.SquaredNorm);
        var min = Math.Clamp(belief * found.Edge / 2, MaxFall * patients, patients / 2);
        return gap.Multiply(belief).AddToDiagonal(patients).Apply(value => Math.Max(value, min));
    }

    private static DerivativeSum Plan(CurrentFit fit, int step)
    {
        var phase = step < (fit.LongTails.Length > 0 ? LongStepsWithTail : LongSteps) ? Long : Short;
        var parts = fit.Progress.WarmUpParts;
        var needed = Math.Max(ScoreClipFactor * Math.Sqrt(fit.HeavyWeight) * fit.TypicalScore, fit.MinScoreLimit);
        var affordable = fit.Progress.Deviation * Math.Sqrt(ScoreNoise * fit.Patients * phase.ScoreShare)
            / fit.Count.ComputeNoise(parts);
        return new DerivativeSum(fit, phase, RowLimits.Widen(needed, affordable), parts);
    }

    // The corrected score should not move with the propensity model. As for a cell, a Kalman gain weighs the noise.
    private static FitProgress ImproveCorrection(FitProgress progress, CurrentFit fit, NoisyDerivatives found)
    {
        var variance = progress.CorrectionVariance + CorrectionDisturbance * progress.LastMove;
        var gain = variance / (variance + Square(found.CrossNoise / (progress.Deviation * fit.Patients)));
        var corrections = progress.Correction.Zip(found.Cross, (correction, derivative) =>
            correction.Plus(fit.Coordinates.Restore(derivative), -gain / fit.Patients));
        return progress with { Correction = [.. corrections], CorrectionVariance = (1 - gain) * variance };
    }

    /// <param name="earlierSums">Those that the evidence holds; negative during the long steps.</param>
    private static FitProgress CheckHospitals(CurrentFit fit, NewtonSystem system, CellSums found, int earlierSums)
    {
        var progress = fit.Progress;
        if (progress.IsWithinHospitals || progress.Hospitals.Count == 0)
            return progress;
        var evidence = earlierSums > 0 ? progress.HospitalEvidence!.Add(found, earlierSums) : found;
        return progress with
        {
            HospitalEvidence = evidence,
            HasTermOfHospitals = HospitalCheck.HasTermOfHospitals(fit, system, evidence),
            IsWithinHospitals = earlierSums >= 0 && HospitalCheck.IsConfounded(fit, system, evidence),
        };
    }

    // A step must not follow a score that is mostly noise. Along a long tail, it would take the extreme rows so far
    // that they lose their information.
    private static double[] ShrinkScore(CurrentFit fit, NoisyDerivatives found)
    {
        if (fit.Family.IsLinear)
            return found.Score;
        double[] signals = [.. found.Score.Zip(found.ScoreNoise, (score, noise) => Square(score / noise))];
        var factor = Math.Max(0, 1 - 1 / signals.Average());
        return [.. found.Score.Select((score, k) => score * (fit.LongTails.Contains(k) ? ShrinkTail(k) : factor))];

        double ShrinkTail(int k) => Math.Max(0, 1 - Square(TailSignalToNoise) / signals[k]);
    }

    // Otherwise the rows of a rare level would get ever longer, until the limits clip them all.
    private SymmetricMatrix LimitRareLevels(SymmetricMatrix shape, double informationLimit)
    {
        var min = shape.Rows[0][0] / (RoomOfLevel * informationLimit);
        var inverse = shape.Apply(value => 1 / value);
        var added = new double[model.Size];
        foreach (var k in model.Indicators)
            added[k] = Math.Max(0, min - 1 / inverse.Rows[k][k]);
        return shape.Add(SymmetricMatrix.FromDiagonal(added));
    }
}
