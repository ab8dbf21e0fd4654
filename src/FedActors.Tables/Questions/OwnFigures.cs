using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Identity;

namespace FedActors.Tables.Questions;

/// <summary>Each hospital writes its figures into its own place. The sum then makes them public, so the job must have
/// <see cref="Disclosure.ShowsHospitals"/>. <see cref="WideNumbers.Read"/> gives the figures.</summary>
/// <param name="Width">The numbers of one hospital.</param>
/// <param name="Measure">Gives null if the hospital withholds. Its numbers are then 0.</param>
public sealed record OwnFigures(
    ImmutableArray<HospitalId> Hospitals, int Width, Func<JobPatients, double[]?> Measure)
    : ITableQuestion
{
    public int Length => WideNumbers.Measure(Hospitals.Length * Width);

    private int Place { get; init; } = -1;

    public IQuestion For(HospitalId hospital) => this with { Place = Hospitals.IndexOf(hospital) };

    public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop)
    {
        var numbers = new double[Hospitals.Length * Width];
        Measure(patients)?.CopyTo(numbers, Place * Width);
        WideNumbers.Write(numbers, answer.Span);
        return ValueTask.CompletedTask;
    }
}
