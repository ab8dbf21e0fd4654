using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Datasets;
using FedActors.Datasets.Faults;
using FedActors.Datasets.Queries;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Approvals;
using FedActors.Infrastructure.Monitoring;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Runners.Scripts.Folders;
using FedActors.Tables.Formulas;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>The snapshot that a study would get now, and what the officer must know before keeping it.</summary>
/// <param name="OptedOut">The patients of the dataset that were left out, because they have opted out.</param>
/// <param name="Refusals">One warning for each earlier snapshot since which only a few patients have joined, left
/// or changed, and one if most patients are gone. The officer must accept these.</param>
/// <param name="OtherHospitals">One warning for each earlier study of the dataset with other hospitals.</param>
public sealed record SnapshotCandidate(
    Snapshot Snapshot, OptOutList OptOuts, int OptedOut, ImmutableArray<string> Refusals,
    ImmutableArray<string> OtherHospitals)
{
    /// <summary>A difference of fewer patients than this is small.</summary>
    public const int SmallGroupSize = 20;

    /// <summary>Whether the study has had a snapshot, and a job could give another result on this one.</summary>
    public bool IsRenewal { get; private init; }

    public IEnumerable<string> Warnings => Refusals.Concat(OtherHospitals).Concat(WarnOfUnknownIds());

    /// <summary>Runs the dataset's query. Writes nothing.</summary>
    /// <exception cref="FaultException">The dataset gives no snapshot for this study.</exception>
    /// <param name="plan">The version whose columns the snapshot gets.</param>
    internal static SnapshotCandidate Take(
        HospitalNode node, StudyLog studyLog, StudyEntry study, StudyPlan plan, SnapshotStore store)
    {
        var dictionary = RequireColumns(node, plan);
        var allRows = DatasetRows.Read(FindDataset(node, plan.Dataset).Source, dictionary);
        var optOuts = OptOutList.Read(node);
        var rows = LeaveOut(allRows, optOuts, node);
        var key = HospitalPatients.ReadKey(node);
        var snapshot = Snapshot.Take(plan, rows, key);
        // Checks the names of all files now, so that no job's refusal depends on the patients that it selects.
        var everybody = snapshot.HoldOut(share: 0);
        _ = new PatientFolder(everybody.Train, everybody.Test, rows.Source);
        // Two studies that both wait must warn of each other.
        var others = studyLog.Studies.Where(other => other != study && other.Plan.Dataset == plan.Dataset)
            .Where(IsWaitingOrHasSnapshot);
        var differences = studyLog.Studies.SelectMany(other => CompareSnapshots(
            snapshot, other, store, hashToday: () => SnapshotStore.ComputeHash(Snapshot.Take(other.Plan, rows, key))));
        return new SnapshotCandidate(snapshot, optOuts, CountPatients(allRows) - CountPatients(rows),
            [.. differences, .. WarnOfPatientLoss(snapshot, study)],
            [.. others.Select(other => CompareHospitals(plan, other.Plan)).OfType<string>()])
        {
            IsRenewal = study.Approvals.LastOrDefault() is { } last
                && !HasSameData(snapshot, last.Snapshot, study, store),
        };
    }

    /// <summary>The dictionary of the study's dataset.</summary>
    /// <exception cref="FaultException">It does not serve this version of the study.</exception>
    internal static DataDictionary RequireColumns(HospitalNode node, StudyPlan plan)
    {
        var dictionary = FindDataset(node, plan.Dataset).ReadDictionary();
        new ParsingBudget(ThreadClock.Limit).Run(() => StudyColumns.Require(plan, dictionary));
        return dictionary;
    }

    /// <summary>The rows of the patients who have not opted out.</summary>
    /// <exception cref="FaultException">FA-8115: the opt-outs cannot be applied with certainty.</exception>
    internal static DatasetRows LeaveOut(DatasetRows allRows, OptOutList optOuts, HospitalNode node)
    {
        var rows = allRows.LeaveOut(optOuts.Ids);
        RequireSameSpelling(optOuts, rows, node);
        return rows;
    }

    /// <summary>Whether so many patients are gone that the dataset is probably incomplete today.</summary>
    internal static bool HasLostMost(Snapshot today, int before) => today.Patients < before / 2;

    private static bool IsWaitingOrHasSnapshot(StudyEntry study) =>
        (study.Decisions.IsEmpty && !study.Plan.IsRetracted) || ListUsedSnapshots(study).Any();

    private static bool HasSameData(Snapshot today, Digest earlier, StudyEntry study, SnapshotStore store)
    {
        if (!store.Contains(earlier))
            return SnapshotStore.ComputeHash(today) == earlier;
        try
        {
            var storedSnapshot = store.Open(earlier);
            var hasModels = study.Jobs.Exists(job => job.Begun is not null && job.Signed.Outline.Rounds > 0);
            return today.HasSameRows(storedSnapshot) && (!hasModels || today.HasSameHoldout(storedSnapshot));
        }
        // A renewal must be able to replace a damaged file.
        catch (FaultException)
        {
            return SnapshotStore.ComputeHash(today) == earlier;
        }
    }

    private IEnumerable<string> WarnOfUnknownIds()
    {
        if (OptOuts.Ids.Count > OptedOut)
            yield return Invariant(
                $"{OptOuts.Ids.Count - OptedOut:#,0} of the {OptOuts.Ids.Count:#,0} ids in the ")
                + "opt-out list match no patient in this dataset. Check that each line is exactly one id, as in the "
                + "patient column.";
    }

    // An opt-out that matches one patient exactly can still miss other rows of the same patient.
    private static void RequireSameSpelling(OptOutList optOuts, DatasetRows includedRows, HospitalNode node)
    {
        if (optOuts.Ids.Count == 0)
            return;
        var ids = includedRows.Table.Find(PatientSource.PatientColumn)!;
        var spellings = Enumerable.Range(0, includedRows.Table.Rows).Select(ids.Text).OfType<string>();
        var patients = new SimilarIds(spellings.Distinct());
        var lines = optOuts.Lines.Index().Where(line => patients.Resembles(line.Item)).ToList();
        if (lines.Count == 0)
            return;
        throw new FaultException(new Fault(DataFaults.OptOutsUnusable,
            "An opt-out differs from a patient's id only in leading zeros, case, spaces or punctuation. The snapshot "
                + Invariant($"would keep this patient. Lines with such an opt-out: {lines.Count:#,0}."),
            $"{node.Settings.OptedOut}, line {lines[0].Index + 1}",
            "Write these ids exactly as in the patient column, in each spelling that occurs there. If they belong to "
                + "other patients, give those clearly different ids in the query."));
    }

    private static IEnumerable<string> WarnOfPatientLoss(Snapshot snapshot, StudyEntry study)
    {
        if (study.Approval is { Patients: var before } && HasLostMost(snapshot, before))
            yield return Invariant($"Today the dataset has only {snapshot.Patients:#,0} patients. ")
                + Invariant($"The study's snapshot has {before:#,0}.");
    }

    private static int CountPatients(DatasetRows rows) =>
        rows.Table.Find(PatientSource.PatientColumn)?.DistinctValues.Length ?? 0;

    internal static DatasetOptions FindDataset(HospitalNode node, string name)
    {
        var datasets = node.Settings.Datasets;
        return datasets.FirstOrDefault(dataset => dataset.Name == name) ?? throw new FaultException(new Fault(
            JobFaults.DatasetUnavailable, $"This hospital has no dataset '{UntrustedText.Sanitize(name)}'.",
            $"{node.File}: node.hospital.datasets", "Describe the dataset there. The node does not need a restart."));
    }

    // The snapshots that a job has read, or can still read.
    private static IEnumerable<Digest> ListUsedSnapshots(StudyEntry study)
    {
        var read = study.Jobs.Select(job => job.Begun?.Snapshot).OfType<Digest>();
        return read.Union(study.Snapshots);
    }

    // hashToday names the snapshot that the other study would get from today's rows.
    private static IEnumerable<string> CompareSnapshots(
        Snapshot snapshot, StudyEntry other, SnapshotStore store, Func<Digest> hashToday)
    {
        foreach (var hash in ListUsedSnapshots(other))
        {
            var takenAt = other.Approvals.First(approval => approval.Snapshot == hash).At;
            var earlier = Invariant($"the snapshot of study {other.Plan.Name} from {takenAt:yyyy-MM-dd}");
            if (store.FindFingerprints(hash) is not { } fingerprints)
            {
                // Backups hold no patient fingerprints. But the same rows have the same hash.
                if (hashToday() != hash)
                    yield return $"Today's patients may differ from {earlier}. They cannot be compared, because a "
                        + "file is missing, as after a restore. If only a few differ, two results can reveal them.";
                continue;
            }
            if (string.Join(
                ", ", ListSmallDifferences(snapshot.Fingerprints!, fingerprints)) is { Length: > 0 } groups)
                yield return $"Today's patients differ from {earlier} by only a small group ({groups}). Two results "
                    + "without differential privacy can reveal these patients' data.";
        }
    }

    // A filter can remove all who joined. So a large group must not hide a small one.
    private static IEnumerable<string> ListSmallDifferences(PatientFingerprints today, PatientFingerprints earlier)
    {
        if (today.CountMissingIn(earlier) is > 0 and < SmallGroupSize and var joined)
            yield return $"{joined} joined";
        if (earlier.CountMissingIn(today) is > 0 and < SmallGroupSize and var left)
            yield return $"{left} left";
        if (today.CountChanged(earlier) is > 0 and < SmallGroupSize and var changed)
            yield return $"{changed} changed";
    }

    private static string? CompareHospitals(StudyPlan study, StudyPlan other)
    {
        var differing = study.Hospitals.Except(other.Hospitals).Concat(other.Hospitals.Except(study.Hospitals)).Order();
        return differing.Any()
            ? $"Study {other.Name} has the same dataset, but different hospitals. Two results without differential "
                + $"privacy can reveal the totals of {string.Join(", ", differing)}."
            : null;
    }
}
