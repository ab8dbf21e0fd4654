using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Learning.Trainers;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Patients;
using FedActors.Statistics.NoisySums;

namespace FedActors.Simulation.Runs;

/// <summary>How wide one 95% interval of a differentially private job will be.</summary>
/// <param name="Margin">Half its width, on the scale of the result's standard errors.</param>
/// <param name="Widening">Its width as a multiple of the width without noise.</param>
/// <param name="Shown">The share of the trial runs that showed it.</param>
public sealed record WidthForecast(string Figure, double Margin, double Widening, double Shown)
{
    private const int Runs = 5;
    private const double Z975 = 1.96;

    /// <summary>Tries the job on its own data in this process, each time with new noise, and takes the medians. No
    /// ledger is charged. The list lacks the figures that no run has shown.</summary>
    /// <exception cref="Protocol.Faults.FaultException">These patients would end the job.</exception>
    public static List<WidthForecast> Measure(OpenedJob job, CancellationToken cancellationToken)
    {
        var hospitals = job.Cohort.Hospitals.ToDictionary(own => own.Hospital, own =>
            new ModelPatients(own.Train, own.Test, new TabularTrainer(own.Train, own.Test)).Restrict(PatientSets.All));
        var rows = Enumerable.Range(0, Runs).SelectMany(_ => NoiseRow.Table.Read(RunOnce())).ToList();
        return
        [
            .. rows.GroupBy(row => row.Figure).Select(runs => new WidthForecast(
                runs.Key, Z975 * FindMedian(runs.Select(row => row.StandardError)),
                1 / (1 - FindMedian(runs.Select(row => row.NoiseShare))), (double)runs.Count() / Runs)),
        ];

        JobResult RunOnce()
        {
            var rounds = new List<RoundRecord>();
            var state = InMemoryRun.Run(job.Run, job.Start ?? GlobalModel.None, hospitals, cancellationToken, rounds);
            return job.Run.Finish(state, rounds, job.Roster);
        }
    }

    private static double FindMedian(IEnumerable<double> values)
    {
        var sorted = values.Order().ToList();
        return sorted[sorted.Count / 2];
    }
}
