using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.FormulaFits.Hospitals;
using FedActors.Statistics.NoisyFits;
using FedActors.Tables.Checks;

namespace FedActors.Statistics.Regression;

/// <summary>Says how a fit with differential privacy has treated the hospitals.</summary>
internal static class NoisyHospitalText
{
    private const string Alike =
        "If patients of different hospitals can be compared directly, set hospitals-alike = true";

    /// <param name="fit">Null if the job has only counted.</param>
    public static JobResult AddTo(JobResult result, FormulaModel model, CurrentFit? fit)
    {
        if (model.HospitalsAlike)
            return result.Explain(HospitalResults.Assumption);
        if (fit is null || fit.Model.Hospitals == HospitalRule.Pooled)
            return result;
        if (!fit.Progress.IsWithinHospitals)
            return result.Explain(DescribePooled(fit));
        if (fit.Model.Hospitals == HospitalRule.Within)
            return result.Explain(DescribeStrata(fit));
        return result.MarkWithinHospitals()
            .Explain("Noisy sums showed that the hospitals differ in both the outcome and the terms, so that pooling "
                + "their patients would mislead. Each hospital therefore has its own intercept, and the result gives "
                + "their mean.")
            .Warn(RegressionFaults.HospitalConfounds, "The hospitals differ in both the outcome and the terms, and "
                + "pooling them would distort the estimates. This result therefore compares patients only within "
                + $"their hospital. {Alike}.");
    }

    /// <summary>The result with a warning that these coefficients compare whole hospitals, if there are any.</summary>
    public static JobResult WarnOfExposures(JobResult result, string[] names)
    {
        if (names.Length == 0)
            return result;
        return result.Warn(CheckFaults.ExposureOfHospitals, $"The result hides {TruncatedList.Quote(names)}, which "
            + "varies mostly between hospitals. Any other difference between them would pass for its effect. "
            + $"{Alike}.", names);
    }

    /// <summary>What may help if the noise hides a coefficient; null if the fit is pooled.</summary>
    public static string? AdviseOnNoise(CurrentFit fit) => fit.Progress.IsWithinHospitals
        ? $"The fit compares patients within hospitals, so a term must vary there. {Alike} and write no "
            + "strata(hospital)."
        : null;

    private static string DescribePooled(CurrentFit fit)
    {
        var progress = fit.Progress;
        var sums = progress.Mean is null ? progress.HospitalEvidence : DerivativeSum.ReadMean(fit).Hospitals;
        return sums is { Weights.Length: > 0, IsResolved: true }
            ? "The patients of all hospitals were pooled. Noisy sums showed no sign that this changes an estimate."
            : "The patients of all hospitals were pooled. The hospitals are too many or too small for the noisy sums "
                + "to show whether this changes an estimate.";
    }

    private static string DescribeStrata(CurrentFit fit) => fit switch
    {
        { Progress.HasHospitalBaselines: true } => "Each hospital has its own baseline hazard.",
        { Model.Family: NoisyHazards } => "Patients were compared within hospitals, whose baseline hazards share one "
            + "shape and differ by a factor.",
        _ => "Each hospital has its own fixed intercept.",
    };
}
