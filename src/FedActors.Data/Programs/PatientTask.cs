using System.Text.Json;
using FedActors.Core.Identity;

namespace FedActors.Data.Programs;

/// <summary>What a program does with some patients, instead of training on all.</summary>
/// <param name="Rows">For each patient, the rows in patients.csv.</param>
/// <param name="Clip">Add the gradients, each with at most this norm. Null: show the images, or draw pictures.</param>
internal sealed record PatientTask(int[][] Rows, double? Clip)
{
    /// <summary>Identifies patients and clip.</summary>
    public override string ToString() => $"{Clip:R} {Digest.Of(JsonSerializer.SerializeToUtf8Bytes(Rows))}";
}
