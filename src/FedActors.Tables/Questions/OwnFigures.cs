using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Identity;

namespace FedActors.Tables.Questions;

/// <summary>Each hospital writes its figures into its own place. The sum then makes them public, so the job must have
/// <see cref="Disclosure.ShowsHospitals"/>. <see cref="WideNumbers.Read"/> gives the figures.</summary>
/// <param name="Width">The numbers of one hospital.</param>
/// <param name="Measure">Also gets the hospital's place. Gives null if the hospital withholds. Its numbers are then
/// 0.</param>
public sealed record OwnFigures(
    ImmutableArray<HospitalId> Hospitals, int Width, Func<JobPatients, int, double[]?> Measure)
    : ITableQuestion
{
    public int Length => WideNumbers.Measure(Hospitals.Length * Width);

    /// <summary>The place of each hospital, if some share one. Empty: each has its own.</summary>
    public ImmutableArray<int> Places { get; init; } = [];

    private int Place { get; init; } = -1;

    public IQuestion For(HospitalId hospital)
    {
        var own = Hospitals.IndexOf(hospital);
        return this with { Place = Places.IsEmpty ? own : Places[own] };
    }

    public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop)
    {
        var numbers = new double[Hospitals.Length * Width];
        Measure(patients, Place)?.CopyTo(numbers, Place * Width);
        WideNumbers.Write(numbers, answer.Span);
        return ValueTask.CompletedTask;
    }
}
