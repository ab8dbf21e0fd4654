using FedActors.Analyses.Faults;
using FedActors.Core.Steps;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Policy;
using FedActors.Protocol.Faults;

namespace FedActors.Simulation.Patients;

/// <summary>Applies the default policy's disclosure control, so that no job first fails at the hospitals.</summary>
internal static class DefaultLimits
{
    /// <param name="job">With its columns declared.</param>
    /// <param name="notes">Receives a warning for each rule that the job breaks, and that a policy may relax.</param>
    /// <exception cref="FaultException">FA-4100: the job publishes too large a table.</exception>
    public static void Check(AnalysisRun job, string file, List<string> notes)
    {
        var limits = PolicyFile.DefaultUpdates;
        if (job.Job.MinimumCount < limits.MinimumCount)
            notes.Add($"The job has minimum-count = {job.Job.MinimumCount}. A hospital with the default policy refuses "
                + $"less than {limits.MinimumCount} ({HospitalFaults.CountBelowPolicy.Code()}).");
        if (PolicyRules.CheckRows(limits, job.Limits).Refusal is { } refusal)
            notes.Add("The job trains by gradient steps without noise. A hospital with a new policy would refuse it "
                + $"({refusal.Number.Code()}).");
        var analysis = job.Limits;
        if (analysis.PatientsPerCoefficient < limits.PatientsPerCoefficient)
            notes.Add($"The job has patients-per-coefficient = {analysis.PatientsPerCoefficient}. A hospital with the "
                + $"default policy refuses less than {limits.PatientsPerCoefficient}.");
        var cells = PolicyRules.CheckSize(limits, analysis with { PatientsPerCoefficient = null });
        if (cells.Refusal is not null)
            throw new FaultException(new Fault(AnalysisFaults.TableTooLarge,
                $"The job publishes {cells.Asked}. A hospital with the default policy allows {cells.Allowed}.",
                $"{file}: job.inputs", "List fewer inputs or times, or leave out categories with many values."));
    }
}
