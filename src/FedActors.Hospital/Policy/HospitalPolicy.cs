using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Noise;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Settings;
using FedActors.Core.Studies;
using FedActors.Hospital.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Text;

namespace FedActors.Hospital.Policy;

/// <summary>
/// The rules set by a hospital's data officer. The policy is a local file that no message can change, and the hospital
/// declines any job that breaks a rule.
/// </summary>
/// <param name="Scope">The name of the patient group that shares one budget. The ledger has the same scope.</param>
/// <param name="Modes">The modes with noise that a job may have.</param>
/// <param name="Lifetime">The budget for all jobs together.</param>
/// <param name="PerJob">The budget for one job.</param>
/// <param name="Rule">How the costs of several jobs add up.</param>
/// <param name="NominalPatients">A public, rounded number of patients. The true number never leaves the
/// hospital.</param>
/// <param name="MinimumHospitals">The least number of hospitals in a committed round.</param>
/// <param name="MinimumPatients">The least number of training patients over all hospitals.</param>
/// <param name="MinimumNoiseMultiplier">The least noise, even if epsilon would allow less.</param>
/// <param name="MaximumSamplingRate">Largest share of the patients in one step.</param>
/// <param name="MaximumRounds">The most releases of one job.</param>
/// <param name="MinimumSurvivors">If hospitals share the noise: the least number of hospitals in a sum. With fewer,
/// this hospital releases no unmask share.</param>
/// <param name="AssumedColluders">If hospitals share the noise: the least number of hospitals whose share the bound
/// must not rely on.</param>
public sealed record HospitalPolicy(
    string Scope,
    ImmutableArray<PrivacyMode> Modes,
    PrivacyBudget Lifetime,
    PrivacyBudget PerJob,
    CompositionRule Rule,
    long NominalPatients,
    int MinimumHospitals,
    long MinimumPatients,
    double MinimumNoiseMultiplier,
    double MaximumSamplingRate,
    long MaximumRounds,
    int MinimumSurvivors,
    int AssumedColluders)
{
    /// <summary>Limits on the settings that shape an update; null in a simulation, which has no limits.</summary>
    public UpdateLimits? Updates { get; init; }

    /// <summary>Whether the hospital holds its signature of each result until its officer has seen that result.
    /// </summary>
    public bool ReviewsResults { get; init; }

    /// <summary>
    /// The public number of patients may differ from the true number by at most this factor. If it is smaller,
    /// the privacy bound does not cover rounding errors, so no study with differential privacy is approved. If it is
    /// larger, the noise drowns the patients, and the officer gets a warning.
    /// </summary>
    public const int MaxPatientsPerNominal = StepNoise.MaxPatientsPerNominal;

    /// <summary>
    /// Why <see cref="NominalPatients"/> is too far from the true number; null if it is not. This depends on the
    /// patients, so it is shown only at the hospital and never sent.
    /// </summary>
    /// <param name="patients">The true number of patients that the hospital trains on.</param>
    public Fault? CheckNominalPatients(long patients)
    {
        if (NominalPatients <= MaxPatientsPerNominal * patients)
            return Understates(patients);
        return DescribeMisjudgement(patients, "The noise will hide this hospital's patients completely.");
    }

    /// <summary>As <see cref="CheckNominalPatients"/>, but only if the public number is too small.</summary>
    public Fault? Understates(long patients)
    {
        if (patients <= MaxPatientsPerNominal * NominalPatients)
            return null;
        return DescribeMisjudgement(patients, "No study with differential privacy can be approved.");
    }

    private Fault DescribeMisjudgement(long patients, string consequence) => new(HospitalFaults.NominalPatientsFarOff,
        Invariant(
            $"The policy says nominal-patients = {NominalPatients}, but the data have {patients:#,0} patients. These ")
            + $"numbers differ by a factor of more than {MaxPatientsPerNominal}. {consequence}",
        "nominal-patients", "Write a rounded number that is closer to the real one. This number is public.");

    /// <summary>The contradictions in the policy. Each fault names a key of the policy.</summary>
    public IEnumerable<Fault> FindFaults()
    {
        if (PerJob.Epsilon > Lifetime.Epsilon)
            yield return Contradiction(
                "epsilon-per-job", "A job may spend more than all jobs together.", "epsilon-lifetime");
        if (PerJob.Delta > Lifetime.Delta)
            yield return Contradiction(
                "delta-per-job", "A job may spend more than all jobs together.", "delta-lifetime");
        if (Lifetime.Delta * NominalPatients > 0.1)
            yield return new Fault(PrivacyFaults.DeltaOutOfRange,
                $"delta-lifetime = {NumberText.Of(Lifetime.Delta)} is too high for {NominalPatients} patients: one "
                    + "patient's entire record could be published.",
                "delta-lifetime",
                $"Use at most 0.1 / nominal-patients: {NumberText.Of(0.1 / NominalPatients)}.");
        if (Modes.Contains(PrivacyMode.PatientDistributed) && AssumedColluders >= MinimumSurvivors)
            yield return Contradiction(
                "assumed-colluders", "That many colluders could remove all the noise.", "minimum-survivors - 1");
        if (Updates?.MaximumAccess == AccessLevel.Private && Modes.IsEmpty)
            yield return new Fault(HospitalFaults.PolicyContradicts,
                "The access level private needs noise, but no mode with differential privacy is allowed, so every job "
                    + "is refused.",
                "modes", "Allow a mode, for example [patient-local].");
    }

    private static Fault Contradiction(string key, string what, string limit) =>
        new(HospitalFaults.PolicyContradicts, what, key, $"Set {key} to at most {limit}.");
}
