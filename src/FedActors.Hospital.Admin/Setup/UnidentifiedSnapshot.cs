using FedActors.Datasets;
using FedActors.Datasets.Faults;
using FedActors.Hospital.Approvals;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Admin.Setup;

/// <summary>
/// Finds an approved snapshot that has no patient IDs, and that was taken without a declaration of one row per patient.
/// The operator can supply the declaration afterwards, but it vouches only for the query that it stands beside.
/// </summary>
public static class UnidentifiedSnapshot
{
    /// <summary>Why an approved study's new jobs wait; null if they do not.</summary>
    /// <param name="listDatasets">Today's datasets. Only such a snapshot needs them.</param>
    public static Fault? Find(HospitalNode node, StudyEntry study, Func<IEnumerable<DatasetOptions>> listDatasets)
    {
        if (study.Approval is not { HasOneRowPerPatient: false } approval)
            return null;
        var store = new SnapshotStore(HospitalPatients.GetSnapshotFolder(node));
        if (store.FindQueryWithoutIds(approval.Snapshot) is not { } query)
            return null;
        var today = listDatasets().FirstOrDefault(dataset => dataset.Name == study.Plan.Dataset)?.Source;
        var isSameQuery = today?.Query == query;
        if (isSameQuery && today!.HasOneRowPerPatient)
            return null;
        var renew = $"renew the snapshot in the console or with 'study renew {study.Plan.Name}'.";
        return new Fault(DataFaults.PatientsUnidentified,
            "The study's snapshot does not say which rows belong to one patient, so new jobs wait.",
            $"{node.File}: node.hospital.datasets.{study.Plan.Dataset}",
            isSameQuery
                ? $"If each row is a different person, add {PrivacyUnit.Declaration} beside the query. Otherwise, "
                    + $"make the query return the column patient, and {renew}"
                : $"The dataset's query has changed since the approval, so {renew}");
    }
}
