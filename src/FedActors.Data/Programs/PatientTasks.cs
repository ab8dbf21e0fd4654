//  Tasks with one result for each patient
//      The node names the patients, and gives each a secret seed. The program writes one gradient, or the predictions
//      of one patient, after the other. The node reads them one at a time, so memory does not grow with the patients.
//  Seeds:    a public seed would belong to a patient's place in the table, and that place depends on other patients.
//  Protocol: docs/trainers.md

using System.Runtime.InteropServices;
using System.Security.Cryptography;
using FedActors.Analyses.Tables;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;

namespace FedActors.Data.Programs;

/// <summary>Receives the gradient of one patient. The next patient overwrites it.</summary>
internal delegate void GradientReader(Span<double> gradient);

/// <summary>One patient of a task.</summary>
/// <param name="First">Her first row in the task's table, from 0.</param>
/// <param name="Seed">For everything that the program draws for her.</param>
internal readonly record struct TaskPatient(int First, int Rows, uint Seed)
{
    /// <summary>All patients of a table, each with a new secret seed.</summary>
    public static TaskPatient[] List(Records records)
    {
        var seeds = new uint[records.Count];
        RandomNumberGenerator.Fill(MemoryMarshal.AsBytes(seeds.AsSpan()));
        var patients = records.Patients.Index().GroupBy(row => row.Item, row => row.Index);
        return [.. patients.Select(rows => new TaskPatient(rows.First(), rows.Count(), seeds[rows.Key]))];
    }
}

/// <summary>What a program says about a task with single patients.</summary>
/// <param name="Patients">Those with a result. A program without predictions answers for none.</param>
/// <param name="Failed">Those for whom the script raised an error.</param>
/// <param name="Error">The first such error. It can quote a patient's value.</param>
internal sealed record PatientReport(int Patients = 0, int Failed = 0, string? Error = null)
{
    public PatientReport Add(PatientReport next) =>
        new(Patients + next.Patients, Failed + next.Failed, Error ?? next.Error);
}

/// <summary>Asks a program for the gradients or the predictions of single patients.</summary>
internal sealed class PatientTasks(TaskRunner runner, ProgramJob job)
{
    // The results of one task lie on the disk together.
    private const long MostBytes = 1 << 28;

    /// <param name="patients">Of the training rows.</param>
    /// <exception cref="FaultException">The program has failed as a whole.</exception>
    public async Task<PatientReport> ReadGradientsAsync(
        PatientFolder folder, ReadOnlyMemory<byte> model, TaskPatient[] patients, GradientReader read,
        CancellationToken stop)
    {
        var layout = job.Model.Layout;
        var report = new PatientReport();
        foreach (var some in patients.Chunk((int)Math.Max(1, MostBytes / Math.Max(1, model.Length))))
        {
            var task = Plan(TaskKind.Gradients, model, some);
            report = report.Add(await runner.RunAsync(
                task, folder, files => files.ReadEach(layout.Element, layout.Length, some.Length, read), stop));
        }
        return report;
    }

    /// <param name="patients">Of the held-out rows.</param>
    /// <returns>The numbers of each row, in the order of the patients. None if the program does not predict.</returns>
    /// <exception cref="FaultException">The program has failed as a whole.</exception>
    public Task<double[]> PredictAsync(
        PatientFolder folder, ReadOnlyMemory<byte> model, TaskPatient[] patients, CancellationToken stop)
    {
        var layout = job.Model.Layout;
        var numbers = layout.Outputs * patients.Sum(patient => patient.Rows);
        return runner.RunAsync(Plan(TaskKind.Predictions, model, patients), folder, Read, stop);

        double[] Read(TaskFiles files)
        {
            double[] answers = [];
            if (files.ReadReport().Patients > 0)
                files.ReadEach(layout.Element, numbers, count: 1, all => answers = all.ToArray());
            return answers;
        }
    }

    /// <summary>Weights in the type of the job.</summary>
    public byte[] ToBytes(ReadOnlySpan<double> weights)
    {
        var bytes = new byte[job.Model.Element.Size() * weights.Length];
        job.Model.Element.Write(weights, bytes);
        return bytes;
    }

    private ProgramTask Plan(TaskKind kind, ReadOnlyMemory<byte> model, TaskPatient[] patients) =>
        new(job, kind, Round: 0, Seed: 0, model) { Patients = [.. patients] };
}
