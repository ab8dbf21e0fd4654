using FedActors.Protocol.Identity;
using FedActors.Protocol.Text;

namespace FedActors.Protocol.Studies;

/// <summary>
/// What the hub needs to know about a job's analysis to schedule it and describe it to operators. The client derives it
/// from the job alone and signs it, and each hospital derives it again to compare.
/// </summary>
/// <param name="Method">The method in a few words.</param>
/// <param name="Privacy">The privacy mode as job files write it.</param>
public sealed record JobOutline(string Method, string Privacy)
{
    /// <summary>The guarantee of the whole job for people, rounded up; empty without noise.</summary>
    public string Guarantee { get; init; } = "";

    /// <summary>Null unless the hospitals share the noise.</summary>
    public SharedNoise? SharedNoise { get; init; }

    /// <summary>The failed attempts that the privacy budget pays for.</summary>
    public long SpareReleases { get; init; }

    /// <summary>Whether the hub must add the hospitals' public numbers of patients.</summary>
    public bool NeedsNominalPatients { get; init; }

    /// <summary>Whether every sum must hold the hospitals of the first one.</summary>
    public bool IsExact { get; init; }

    /// <summary>Whether a hospital may have to wait until a program of another job has ended.</summary>
    public bool MayQueue { get; init; }

    /// <summary>The most rounds that improve the job's model; 0 if it has none.</summary>
    public int Rounds { get; init; }

    /// <summary>The size of the model, as far as the job says; 0 if it has none.</summary>
    public long ModelBytes { get; init; }

    public bool HasNoise => Guarantee.Length > 0;

    /// <summary>Whether the hub can compute with these values, and can show the texts.</summary>
    public bool IsValid() =>
        Method == UntrustedText.Sanitize(Method) && Privacy == UntrustedText.Sanitize(Privacy)
            && Guarantee == UntrustedText.Sanitize(Guarantee)
        && Rounds >= 0 && ModelBytes >= 0 && ModelBytes <= Array.MaxLength
        && SharedNoise is null or { Survivors: >= 0, SurvivorShare: >= 0 and <= 1, Colluders: >= 0 };

    /// <summary>Whether both outlines promise the same privacy and need the same hospitals. The rest only describes the
    /// job, and can change with the revision of its analysis.</summary>
    public bool HasSameRules(JobOutline other) => Privacy == other.Privacy && Guarantee == other.Guarantee
        && SharedNoise == other.SharedNoise && NeedsNominalPatients == other.NeedsNominalPatients
        && IsExact == other.IsExact;

    public CanonicalWriter WriteTo(CanonicalWriter writer)
    {
        writer.Text(Method).Text(Privacy).Text(Guarantee).Flag(SharedNoise is not null);
        if (SharedNoise is { } noise)
            writer.Int32(noise.Survivors).Double(noise.SurvivorShare).Int32(noise.Colluders);
        writer.Int64(SpareReleases).Flag(NeedsNominalPatients).Flag(IsExact).Flag(MayQueue);
        return writer.Int32(Rounds).Int64(ModelBytes);
    }
}
