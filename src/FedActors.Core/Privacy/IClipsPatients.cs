namespace FedActors.Core.Privacy;

/// <summary>Limits what one patient adds to a sum. Without it, a job can protect whole hospitals only.</summary>
public interface IClipsPatients
{
    /// <summary>The number of training patients. Only the sampling uses this number.</summary>
    int Patients { get; }

    /// <summary>
    /// The sum of the contributions of some patients. Each is shortened to a length of at most <paramref name="clip"/>,
    /// and depends on that patient alone. A contribution that is not finite counts as zero.
    /// </summary>
    /// <param name="model">The parameters.</param>
    /// <param name="patients">Numbers below <see cref="Patients"/>, ascending; may be empty.</param>
    /// <param name="sum">As long as <paramref name="model"/>; overwritten.</param>
    ValueTask ClippedSumAsync(
        ReadOnlyMemory<double> model, ReadOnlyMemory<int> patients, double clip, Memory<double> sum,
        CancellationToken stop);
}
