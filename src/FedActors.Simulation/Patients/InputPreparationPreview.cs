using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Federation;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Patients;

/// <summary>
/// Finds out how a job's first sums will prepare its inputs. The comparisons need that before the run, so that they can
/// train at the same time. The federation still adds these sums itself, and reaches the same integers.
/// </summary>
internal static class InputPreparationPreview
{
    /// <summary>Adds the first sums of a job, and returns their last state.</summary>
    /// <param name="job">Has no noise.</param>
    /// <exception cref="FaultException">A sum ends the job.</exception>
    public static AnalysisState Run(IAnalysis firstSums, OpenedJob job)
    {
        var withoutStart = job.Context with
        {
            Terms = job.Context.Terms.WithoutStart() with { StartFrom = null },
            Start = JobStart.None,
        };
        var run = AnalysisRun.Open(withoutStart.Compile(), _ => firstSums);
        var patients = job.Cohort.Hospitals.ToDictionary(records => records.Hospital, Open);
        return InMemoryRun.Run(run, GlobalModel.None, patients, CancellationToken.None);
    }

    private static IJobData Open(HospitalRecords own) => new ModelPatients(own.Train, own.Test, new TabularTrainer(own))
    {
        Validation = own.Validation,
        Excluded = own.Excluded,
    };
}
