using System.Collections.Immutable;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Protocol.Identity;

namespace FedActors.Tables.Questions;

/// <summary>Each hospital writes its figures into its own place. The sum then makes them public, so the job must have
/// <see cref="AnalysisLimits.ShowsHospitals"/>. <see cref="MultiWordEncoding.Read"/> gives the figures.</summary>
/// <param name="Width">The numbers of one hospital.</param>
/// <param name="Measure">Gives null if the hospital withholds. Its numbers are then 0.</param>
public sealed record PerHospitalValues(
    ImmutableArray<HospitalId> Hospitals, int Width, Func<JobPatients, double[]?> Measure)
    : ITableQuestion
{
    public int Length => MultiWordEncoding.GetLength(Hospitals.Length * Width);

    private int Index { get; init; } = -1;

    public IQuestion For(HospitalId hospital) => this with { Index = Hospitals.IndexOf(hospital) };

    public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken cancellationToken)
    {
        var numbers = new double[Hospitals.Length * Width];
        Measure(patients)?.CopyTo(numbers, Index * Width);
        MultiWordEncoding.Write(numbers, answer.Span);
        return ValueTask.CompletedTask;
    }
}
