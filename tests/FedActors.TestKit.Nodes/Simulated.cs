using System.Collections.Immutable;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Reports.Comparisons;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;

namespace FedActors.TestKit;

/// <summary>Short ways to a simulation and its parts.</summary>
internal static class Simulated
{
    extension(SimulatedJob job)
    {
        public TrainingPlan Plan => job.Training!.Model.Plan;

        public FederatedData Data => job.Training!.Data;

        public string LeftOut => job.Training!.LeftOut;
    }

    /// <summary>Runs a job in a folder of its own, and deletes that folder.</summary>
    public static async Task<RunOutcome> RunAsync(
        SimulationOptions options, CancellationToken cancellationToken = default)
    {
        var folder = Directory.CreateTempSubdirectory("fedactors-simulated-");
        try
        {
            var own = options with { OutDirectory = Path.Combine(folder.FullName, "out") };
            return await SimulationRun.RunAsync(own, new Silence(), cancellationToken);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}

/// <summary>Short ways to the comparison of a simulated training.</summary>
internal static class ComparedOutcome
{
    extension(RunOutcome outcome)
    {
        public RunSummary Summary => outcome.Comparison!.Summary;

        public ImmutableArray<RoundLine> Rounds => outcome.Comparison!.Rounds;

        public Fault? Warning => outcome.Comparison!.Warning;
    }
}
