//  How the arms differ by hospital
//      The standardised mean difference (SMD) of the hospital is the SMD of a covariate that holds, for each patient,
//      the proportion treated at that patient's hospital. It follows from Pearson's chi-square of arm by hospital,
//      so the summed vector needs no entry for a single hospital.

using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits.Hospitals;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Regression;

/// <summary>Measures how well the treatment arms are balanced across hospitals, before and after propensity
/// weighting.</summary>
/// <param name="totals">The total of <see cref="Sum"/>.</param>
internal sealed class HospitalBalance(double[] totals)
{
    /// <summary>The length of <see cref="Sum"/>.</summary>
    public const int Length = WeightedOffset + SumsOfArms;

    private const int HospitalsOffset = 0, OneArmOffset = 1, WeightlessOffset = 2, UnweightedOffset = 3,
    WeightedOffset = UnweightedOffset + SumsOfArms;

    // Offsets within the unweighted and the weighted block. The total weight comes first. The last entry is
    // (treated weight)² / (total weight).
    private const int SquaresOffset = 1, TreatedOffset = 2, TreatedSquareOffset = 3, SumsOfArms = 4;

    // A smaller share of the arm's variance within hospitals is a rounding error.
    private const double MinWithinShare = 1e-9;

    /// <summary>Whether no hospital has patients in both arms.</summary>
    public bool AreArmsHospitals => totals[OneArmOffset] + totals[WeightlessOffset] == totals[HospitalsOffset];

    /// <param name="rows">Their labels are the arms.</param>
    public static bool HasOneArm(PatientTable rows) =>
        rows.Rows > 0 && rows.Labels.IndexOfAnyExcept(rows.Labels[0]) < 0;

    /// <summary>One hospital's part.</summary>
    /// <param name="rows">Their labels are the arms, and their weights are the propensity weights.</param>
    public static double[] Sum(PatientTable rows)
    {
        var weighted = SumArms(rows, rows.GetWeight);
        var countsWithOneArm = HasOneArm(rows) && weighted[0] > 0;
        var isWeightless = rows.Rows > 0 && weighted[0] == 0;
        return
        [
            Math.Min(1, rows.Rows), countsWithOneArm ? 1 : 0, isWeightless ? 1 : 0,
            .. SumArms(rows, _ => 1), .. weighted,
        ];
    }

    /// <summary>The hospitals whose patients have a weight; null if that is true of all hospitals with patients.
    /// </summary>
    public RemainingHospitals? FindRemaining() => totals[WeightlessOffset] == 0 ? null : new RemainingHospitals(
        (int)Math.Round(totals[HospitalsOffset] - totals[WeightlessOffset]),
        "At the others, all patients are in one arm, so the propensity weights are 0.");

    /// <summary>The hospital's row in the table of balance. It has no means.</summary>
    public BalanceRow ToBalanceRow() =>
        BalanceRow.Hide("hospital") with
        {
            SmdBefore =
            ComputeSmd(UnweightedOffset),
            SmdAfter = ComputeSmd(WeightedOffset)
        };

    /// <summary>Whether the weighted arms differ by hospital, by more than this and by more than chance.</summary>
    public bool IsUnbalanced(double maxBalancedSmd) => ComputeSmd(WeightedOffset) > maxBalancedSmd
        && Chance.IsRuledOut(ComputeChiSquare(), totals[HospitalsOffset] - 1);

    /// <param name="maxBalancedSmd">The largest standardised difference that needs no warning.</param>
    /// <param name="hasStrata">Whether the propensity model has <c>strata(hospital)</c>.</param>
    public JobResult AddTo(JobResult result, double maxBalancedSmd, bool hasStrata)
    {
        if (hasStrata)
            result = result.Explain("In the propensity model, each hospital has its own fixed intercept.");
        if (hasStrata && totals[OneArmOffset] > 0)
            return result.Warn(RegressionFaults.HospitalConfounds, "At some hospitals, all patients are in one arm. No "
                + "weight can balance these hospitals. Set estimand = overlap, which gives their patients no weight.");
        if (hasStrata || !IsUnbalanced(maxBalancedSmd))
            return result;
        return result.Warn(RegressionFaults.HospitalConfounds,
            "After weighting, the arms still differ by hospital, so the "
            + "hospital may be a confounder. Add strata(hospital) to job.propensity.formula.");
    }

    private static double[] SumArms(PatientTable rows, Func<int, double> getWeight)
    {
        var weights = Enumerable.Range(0, rows.Rows).Select(getWeight).ToList();
        var total = weights.Sum();
        var treated = weights.Where((_, row) => rows.Labels[row] == 1).Sum();
        return [total, weights.Sum(weight => weight * weight), treated, total > 0 ? treated * treated / total : 0];
    }

    // The share of the arm's variance that lies between the hospitals: chi-square divided by the rows.
    private double ComputeBetweenHospitalFraction(int block)
    {
        var pTreated = totals[block + TreatedOffset] / totals[block];
        var betweenVariance = totals[block + TreatedSquareOffset] / totals[block] - pTreated * pTreated;
        return Math.Clamp(betweenVariance / (pTreated * (1 - pTreated)), 0, 1);
    }

    private double ComputeSmd(int block)
    {
        var pTreated = totals[block + TreatedOffset] / totals[block];
        var between = ComputeBetweenHospitalFraction(block);
        if (1 - between < MinWithinShare)
            return double.NaN;
        return Math.Sqrt(between / (1 - between) / (pTreated * (1 - pTreated)));
    }

    private double ComputeChiSquare()
    {
        var effectiveSize = totals[WeightedOffset] * totals[WeightedOffset] / totals[WeightedOffset + SquaresOffset];
        return effectiveSize * ComputeBetweenHospitalFraction(WeightedOffset);
    }
}
