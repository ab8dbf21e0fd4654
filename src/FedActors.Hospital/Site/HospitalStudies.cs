using System.Collections.Immutable;
using FedActors.Core.Studies;
using FedActors.Hospital.Approvals;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Site;

/// <summary>Gives access to a hospital's studies. It is present on every real node.</summary>
/// <param name="Clock">Decides when a study has ended.</param>
public sealed record HospitalStudies(IStoredStudyLog StudyLog, StudyReader Reader, TimeProvider Clock)
{
    /// <summary>The datasets that the hospital offers now. It may read files.</summary>
    public Func<ImmutableArray<OfferedDataset>> ListDatasets { get; init; } = () => [];

    /// <summary>Names today's list of opt-outs. It may read a file.</summary>
    public Func<Digest> HashOptOuts { get; init; } = () => default;

    /// <summary>As <see cref="HospitalFacts.LacksPatientIds"/>. It may read files.</summary>
    public Func<StudyEntry, bool> LacksPatientIds { get; init; } = _ => false;

    /// <summary>Tries each request before the hospital keeps it. Null in a simulation, which has no strangers.
    /// </summary>
    public IRequestCostCheck? Trial { get; init; }

    /// <summary>Hears the jobs of a valid request, before the study log has it.</summary>
    public Action<ImmutableArray<CompiledJob>> OnAdmitted { get; init; } = _ => { };

    /// <summary>Hears that a new version or a restore has ended an approval, so that its snapshot can go.</summary>
    public Action OnEnded { get; init; } = () => { };

    /// <summary>Hears the hashes of the studies and unfinished jobs that the hub asks about.</summary>
    public Action<ImmutableArray<Digest>> OnAsked { get; init; } = _ => { };

    /// <summary>Why the node cannot run a job with files now; null if it can. It answers at once, and from no patient.
    /// </summary>
    public Func<CompiledJob, Fault?> FindObstacle { get; init; } = _ => null;
}
