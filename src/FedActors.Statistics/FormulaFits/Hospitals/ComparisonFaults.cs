using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.FormulaFits.Hospitals;

/// <summary>Refusals of comparisons between hospitals.</summary>
public static class ComparisonFaults
{
    /// <summary>The treatment of a propensity model depends on the hospital so much that no weight can balance the
    /// arms, as with a new treatment at one hospital and controls at others. Any difference between these hospitals
    /// would pass for its effect, so the job ends.</summary>
    /// <remedy>If the propensity model holds everything in which these hospitals' patients and their care differ, write
    /// <c>hospitals-alike = true</c>, and remove any <c>strata(hospital)</c>. If some hospitals have both arms, you can
    /// instead set <c>propensity.estimand = overlap</c>.</remedy>
    public static readonly FaultNumber ArmsAreHospitals = new(4170, ExitCode.BadInput);

    /// <exception cref="FaultException">FA-1008: the formula contradicts <c>hospitals-alike</c>.</exception>
    internal static void RequirePooled(Formula formula)
    {
        if (!formula.HasHospitalStrata && !formula.HasRandomIntercept)
            return;
        var term = formula.HasHospitalStrata ? "strata(hospital)" : Formula.RandomIntercept;
        throw SettingFault.Refuse(InputFaults.NotAllowedTogether, "hospitals-alike",
            $"hospitals-alike says that hospitals do not differ, but {term} in job.{formula.Key} says that they do.",
            $"Remove either hospitals-alike or {term}.");
    }
}
