using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Protocol.Messages;

/// <summary>All that the hub needs to add the vectors of one round. Each hospital derives the same shape itself.
/// </summary>
/// <param name="Ring">The number and the width of the words, and the room that the sum needs.</param>
/// <param name="Noise">The noise in the vectors.</param>
/// <param name="LeastHospitals">No sum over fewer hospitals may be opened.</param>
/// <param name="MayQueue">Whether a hospital may have to wait until a program of another job has ended.</param>
public sealed record SumShape(RingSpec Ring, NoiseSpec Noise, int LeastHospitals, bool MayQueue)
{
    /// <summary>The secure session of an attempt. It depends only on journaled values, so a restarted hub gets the same
    /// session.</summary>
    /// <param name="state">The hash of the round's state.</param>
    /// <param name="previousSum">SHA-256 of the sum that led to the state; of no bytes in the first round.</param>
    /// <param name="cohort">The invited hospitals, sorted; at least <see cref="LeastHospitals"/>.</param>
    /// <param name="keys">The hash of the keys of the hub and the cohort.</param>
    public RoundSpec PlanSession(
        CompiledJob job, RoundId id, Digest state, Digest previousSum, ImmutableArray<HospitalId> cohort, Digest keys)
    {
        var thresholds = Thresholds.Choose(cohort.Length, LeastHospitals);
        var phase = job.Terms.PhaseDeadline;
        return new RoundSpec(
            job.Hash, id.Round, id.Attempt, keys, state, job.Terms.Settings, previousSum, cohort, Ring, thresholds,
            GraphSpec.For(thresholds), Noise, new PhaseDeadlines(phase, phase, phase, phase));
    }
}
