using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;

namespace FedActors.Hub.Coordinators;

/// <summary>
/// The revision of a running job's analysis, and those that its hospitals have announced. Masks cancel only within one
/// revision, and only hospitals with the same revision write the same result.
/// </summary>
/// <param name="revision">As <see cref="FederationState.Revision"/>.</param>
internal sealed class JobRevisions(int? revision)
{
    private readonly Dictionary<HospitalId, int?> _announced = [];

    /// <inheritdoc cref="FederationState.Revision"/>
    public int? Current => revision;

    /// <summary>The hospitals that have a newer revision than the job's rounds.</summary>
    public IEnumerable<HospitalId> Updated =>
        _announced.Keys.Where(hospital => Nullable.Compare(_announced[hospital], revision) > 0).Order();

    public void Remember(KeyProtocol.AnnouncementSent sent) => _announced[sent.Hospital] = sent.Revision;

    /// <summary>Why a hospital that has announced its key cannot answer the rounds; null if it can.</summary>
    public Dropout? Check(KeyProtocol.AnnouncementSent sent)
    {
        if (sent.Revision == revision)
            return null;
        var number = StudyFaults.OtherRevision;
        var detail = $"{number.Code()}: It has another revision of the analysis than the job's other hospitals.";
        return new Dropout(sent.Hospital, RoundPhase.Keys, DropReason.ApprovalPending, detail) { Number = number };
    }

    /// <summary>Leaves out the hospitals that would dispute the result only because of their revision. The oldest
    /// revision with enough hospitals signs, because a newer one may be unable to derive the model.</summary>
    public ImmutableArray<HospitalId> ChooseSigners(ImmutableArray<HospitalId> hospitals, int threshold)
    {
        var groups = hospitals.Where(_announced.ContainsKey).GroupBy(hospital => _announced[hospital]);
        var large = groups.Where(group => group.Count() >= threshold).Select(group => group.Key);
        var chosen = large.Order().FirstOrDefault(revision);
        return hospitals.RemoveAll(hospital => _announced.GetValueOrDefault(hospital, chosen) != chosen);
    }
}
