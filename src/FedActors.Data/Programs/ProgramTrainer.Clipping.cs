//  Networks that a job declares
//      FedActors' own program for networks clips each patient. So such a job needs no groups: the hospital draws the
//      patients, the program returns the sum of their clipped gradients, and the hospital adds the noise.
//  Trust:    the hospital installed the program. The node cannot check a sum.

using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Core.Evaluation;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;

namespace FedActors.Data.Programs;

/// <summary>What a program does with some patients, instead of training on all.</summary>
/// <param name="Rows">For each patient, the rows in patients.csv.</param>
/// <param name="Clip">Add the gradients, each with at most this norm. Null: show the images, or draw pictures.</param>
internal sealed record PatientTask(int[][] Rows, double? Clip)
{
    /// <summary>Identifies patients and clip.</summary>
    public override string ToString() => $"{Clip:R} {Digest.Of(JsonSerializer.SerializeToUtf8Bytes(Rows))}";
}

/// <summary>An image as a network sees it. Only its hospital, or a simulation, may have it.</summary>
/// <param name="Image">A PNG file.</param>
/// <param name="Marked">The same image with the parts in colour that speak for the outcome; a PNG file.</param>
public sealed record SeenImage(byte[] Image, byte[] Marked)
{
    /// <summary>What a hospital's own program says about its picture. Such a picture has no marked twin.</summary>
    public string Caption { get; init; } = "";
}

public sealed partial class ProgramTrainer : IClipsPatients
{
    /// <inheritdoc cref="TrainerProgram.TrainsNetworks"/>
    internal bool TrainsNetworks => _program.TrainsNetworks;

    /// <inheritdoc />
    public int Patients => _patients.Trained;

    /// <inheritdoc />
    public async ValueTask ClippedSumAsync(
        ReadOnlyMemory<double> model, ReadOnlyMemory<int> patients, double clip, Memory<double> sum,
        CancellationToken stop)
    {
        var job = _job is { Model.IsUnknownProgram: false } known
            ? known
            : throw new InvalidOperationException("Nobody knows whether this program clips patients.");
        var weights = new byte[job.Model.Element.Size() * model.Length];
        job.Model.Element.Write(model.Span, weights);
        var only = new PatientTask(_patients.RowsOf(patients.Span), clip);
        await RunAsync(new TrainingTask(job, 0, weights, 0), only,
            files => files.ReadSum(job.Model.Layout, sum.Span), stop);
    }

    /// <summary>What the network sees in some images, for people at the hospital or in a simulation.</summary>
    /// <param name="heldOut">Numbers of held-out rows, from 0.</param>
    public async Task<IReadOnlyList<SeenImage>> ShowAsync(
        ReadOnlyMemory<byte> model, IEnumerable<int> heldOut, CancellationToken stop)
    {
        var only = new PatientTask([.. heldOut.Select(row => new[] { _patients.TrainedRows + row })], Clip: null);
        return await RunAsync(new TrainingTask(_job!, 0, model, 0), only, files => files.ReadImages(), stop);
    }

    /// <summary>Tests a model, and asks the program for pictures of held-out patients. Only a simulation calls this.
    /// </summary>
    public Task<(Predictions Predictions, IReadOnlyList<SeenImage> Pictures)> TestAndDrawAsync(
        ReadOnlyMemory<byte> model, CancellationToken stop) => RunAsync(
        new TrainingTask(_job!, 0, model, 0), new PatientTask([], Clip: null),
        files => (files.ReadPredictions(_job!, _patients), files.ReadImages()), stop);

    // What the program must know of a job that declares its network; null for a program that knows it itself.
    private static object? PlanOf(JobPlan job) => job.Model.Network.Length == 0 ? null : new
    {
        network = JsonNode.Parse(job.Model.Network),
        target = Preparation.Of(job.Model).Target.Column,
        rounds = job.Training.Rounds,
        steps = job.Training.LocalSteps,
        batch = job.Training.BatchSize,
        rate = job.Training.LearningRate,
        decay = job.Training.L2 / job.Patients,
    };
}
