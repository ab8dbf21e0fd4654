using FedActors.Core.Studies;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Policy;
using FedActors.Protocol.Faults;

namespace FedActors.Simulation.Patients;

/// <summary>Applies the default policy's disclosure control, so that no job first fails at the hospitals.</summary>
internal static class DefaultLimits
{
    /// <param name="job">With its columns declared.</param>
    /// <param name="notes">Receives a warning for each rule that the job breaks, and that a policy may relax.</param>
    /// <exception cref="FaultException">FA-4100: the job publishes too large a table.</exception>
    public static void Check(OpenedJob job, List<string> notes)
    {
        var limits = PolicyFile.DefaultUpdates;
        if (job.Access.Level == AccessLevel.Trusted)
            notes.Add(job.Access.DescribeForResearcher());
        var analysis = job.Run.Limits;
        if (analysis.PatientsPerCoefficient < limits.PatientsPerCoefficient)
            notes.Add($"The job has patients-per-coefficient = {analysis.PatientsPerCoefficient}. A hospital with the "
                + $"default policy refuses less than {limits.PatientsPerCoefficient}.");
        var cells = PolicyRules.CheckSize(limits, analysis with { PatientsPerCoefficient = null });
        if (cells.Refusal is not null)
            throw new FaultException(new Fault(JobFaults.TableTooLarge,
                $"The job publishes {cells.Asked}. A hospital with the default policy allows {cells.Allowed}.",
                $"{job.File.Path}: job.inputs",
                "List fewer inputs or times, or leave out categories with many values."));
    }
}
