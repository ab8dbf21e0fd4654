using System.Collections.Immutable;
using FedActors.Protocol.Identity;

namespace FedActors.Hub.Services;

/// <summary>
/// The hub's current view of its hospitals. The default implementations describe hospitals that never go offline.
/// </summary>
public interface IHospitalView
{
    /// <summary>The current hospitals of the federation, sorted.</summary>
    ImmutableArray<HospitalId> Members { get; }

    /// <summary>Why a round cannot invite this hospital now, such as "offline". Null if it can.</summary>
    string? ExplainAbsence(HospitalId hospital) => null;

    /// <summary>
    /// Whether rounds continue without this hospital, because it is suspended, no longer a member, or away for longer
    /// than the hub's patience.
    /// </summary>
    bool IsGone(HospitalId hospital) => false;

    /// <summary>How far the files of a job have come, in both directions. It grows while a transfer makes progress.
    /// </summary>
    long CountBytesMoved(string job) => 0;

    /// <summary>The hospitals that an operator has left out of the rounds.</summary>
    ImmutableHashSet<HospitalId> Suspended => [];

    /// <summary>The hospital's connection, for operators.</summary>
    HospitalView Describe(HospitalId hospital) =>
        new(hospital, ExplainAbsence(hospital) is null, null, null);

    /// <summary>How long an open round waits for an absent hospital.</summary>
    TimeSpan Timeout => TimeSpan.Zero;
}
