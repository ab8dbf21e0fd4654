using FedActors.Core.Faults;
using FedActors.Core.Jobs;

namespace FedActors.Core.Rounds;

/// <summary>
/// Training needs <see cref="JobPlan.Patients"/>. If the job does not give this number, the job's first sum counts the
/// patients. With noise, an exact count is not allowed, so the hub adds the public numbers of the hospitals' policies.
/// </summary>
public static class PatientTotal
{
    /// <summary>Whether the plan needs the number and lacks it. The job of a program needs it only without noise, for
    /// the scale of its sums.</summary>
    public static bool IsMissing(JobPlan plan) => plan is { Patients: 0, Model.Kind: not ModelKind.None }
        && (!plan.Model.IsProgram || plan.Privacy.Mode == PrivacyMode.Off);

    /// <summary>Whether the hub must complete the plan with <see cref="AddNominal"/> before the job starts.</summary>
    public static bool NeedsNominal(JobPlan plan) => IsMissing(plan) && plan.Privacy.Mode != PrivacyMode.Off;

    /// <summary>Completes the plan with the hospitals' <see cref="HospitalPolicy.NominalPatients"/>.</summary>
    /// <exception cref="FaultException">FA-7028: no hospital gives a number.</exception>
    public static JobPlan AddNominal(JobPlan plan, IEnumerable<long> numbers)
    {
        // A dishonest hospital must not make the total overflow.
        var total = numbers.Sum(number => Math.Clamp(number, 0, int.MaxValue));
        if (total == 0)
            throw new FaultException(new Fault(FaultNumber.JobNotForFederation,
                "The job has noise, but no hospital gives a public number of patients.", $"{plan.Name}: job.patients",
                "Each hospital needs a policy with nominal-patients. Then submit the job again."));
        return plan with { Patients = total };
    }
}
