using FedActors.Core.Quantization;

namespace FedActors.Core.Steps;

/// <summary>
/// Upper bounds on an analysis's vector lengths that hold whatever the sums are. The hub sees each vector's length,
/// which could otherwise leak data: a histogram's bins depend on a standard deviation, and a rare value has no
/// coefficient. A job therefore pads all its vectors to at most three lengths: one for training rounds, one for the
/// sums about its fit, and one for everything else.
/// </summary>
/// <param name="Numbers">The largest <see cref="Step.Length"/> of a step that improves no model.</param>
public readonly record struct MaxVectorLengths(long Numbers)
{
    /// <summary>Every job has room for so many numbers. An analysis need not declare a shorter answer.</summary>
    public const int Min = 256;

    // The hub takes 256 MiB in a vector of a table.
    private const int Max = 30_000_000;

    /// <summary>The largest length of a step with figures of single hospitals, for each hospital.</summary>
    public long PerHospital { get; init; }

    /// <summary>The largest length of a step that improves the model.</summary>
    public long InTraining { get; init; }

    /// <summary>The largest length of a step that is <see cref="Step.IsAboutFit"/>. It grows with the square of the
    /// coefficients, and would turn each short round of a training into the transfer of a file.</summary>
    public long AboutFit { get; init; }

    /// <summary>The most bytes of the job's weights with the state of their optimiser; 0 if no sum decides them.
    /// </summary>
    public long WeightBytes { get; init; }

    /// <summary>The lengths of an analysis that asks for at most so many <see cref="MultiWordEncoding"/>.</summary>
    public static MaxVectorLengths ForReals(long reals) => new(MultiWordEncoding.GetLongLength(reals));

    /// <summary>The larger of each length.</summary>
    public MaxVectorLengths Join(MaxVectorLengths other) => new(Math.Max(Numbers, other.Numbers))
    {
        PerHospital = Math.Max(PerHospital, other.PerHospital),
        InTraining = Math.Max(InTraining, other.InTraining),
        AboutFit = Math.Max(AboutFit, other.AboutFit),
        WeightBytes = Math.Max(WeightBytes, other.WeightBytes),
    };

    /// <summary>The numbers that the answer to this step is padded to.</summary>
    public long GetPaddedLength(Step step, int hospitals)
    {
        var ofDropped = step.Noise is null ? 0 : 1;
        if (step.Iteration > 0 && InTraining > 0)
            return InTraining + ofDropped;
        var numbers = step.IsAboutFit ? Math.Max(Numbers, AboutFit) : Numbers;
        return Math.Clamp(Math.Max(numbers, hospitals * PerHospital), Min, Max) + ofDropped;
    }
}
