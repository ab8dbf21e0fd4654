using System.Collections.Immutable;
using FedActors.Actors.Configuration;
using FedActors.Actors.Site;
using FedActors.Core.Approvals;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Studies;
using FedActors.Data;
using FedActors.Data.Programs;

namespace FedActors.Officer;

/// <summary>The snapshot that a study would get now, and what the officer must know before keeping it.</summary>
/// <param name="OptedOut">The patients of the dataset that were left out, because they have opted out.</param>
/// <param name="SmallDifferences">One warning for each earlier snapshot that differs by only a few patients.</param>
/// <param name="OtherHospitals">One warning for each earlier study of the dataset with other hospitals.</param>
public sealed record SnapshotCandidate(
    Snapshot Snapshot, int OptedOut, ImmutableArray<string> SmallDifferences, ImmutableArray<string> OtherHospitals)
{
    /// <summary>A difference of fewer patients than this is small.</summary>
    public const int Few = 20;

    public IEnumerable<string> Warnings => SmallDifferences.Concat(OtherHospitals);

    /// <summary>Runs the dataset's query. Writes nothing.</summary>
    /// <exception cref="FaultException">The dataset gives no snapshot for this study.</exception>
    internal static SnapshotCandidate Take(NodePlan node, StudyBook book, StudyEntry study, SnapshotStore store)
    {
        var plan = study.Plan;
        var dataset = FindDataset(node, plan.Dataset);
        var dictionary = dataset.ReadDictionary();
        RequireColumns(plan, dictionary);
        var all = DatasetRows.Read(dataset.Source, dictionary);
        var rows = all.LeaveOut(ReadOptOuts(node.Hospital!.OptedOut));
        var snapshot = Snapshot.Take(plan, rows, HospitalPatients.ReadKey(node));
        // Checks the names of all files now, so that no job's refusal depends on the patients that it selects.
        var everybody = snapshot.HoldOut(share: 0);
        _ = new PatientFolder(everybody.Train, everybody.Test, rows.Source);
        var others = book.Studies.Where(other => other.Plan.Dataset == plan.Dataset && ListUsed(other).Any());
        return new SnapshotCandidate(snapshot, CountIds(all) - CountIds(rows),
            [.. book.Studies.SelectMany(other => CompareSnapshots(snapshot, other, store))],
            [.. others.Select(other => CompareHospitals(plan, other.Plan)).OfType<string>()]);
    }

    private static int CountIds(DatasetRows rows) => rows.Table.Find(PatientSource.PatientColumn)?.Words.Length ?? 0;

    private static DatasetPlan FindDataset(NodePlan node, string name)
    {
        var datasets = node.Hospital!.Datasets;
        return datasets.FirstOrDefault(dataset => dataset.Name == name) ?? throw new FaultException(new Fault(
            FaultNumber.DatasetUnavailable, $"This hospital has no dataset '{PeerText.Safe(name)}'.",
            $"{node.File}: node.hospital.datasets", "Describe the dataset there. The node needs no restart for this."));
    }

    private static void RequireColumns(StudyPlan study, DataDictionary dictionary)
    {
        foreach (var column in study.Columns)
        {
            var single = study with { Columns = [column] };
            if (!dictionary.Entries.Any(entry => single.Covers(entry.Name)))
                dictionary.Require(column, $"the dictionary of dataset {PeerText.Safe(study.Dataset)}");
        }
    }

    private static HashSet<string> ReadOptOuts(string? file)
    {
        try
        {
            return file is null ? [] : [.. File.ReadLines(file).Select(line => line.Trim()).Where(id => id.Length > 0)];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(FaultNumber.OptOutsUnusable,
                "The list of patients who have opted out cannot be read.", file!,
                "Write one id on each line. The file may be empty, but it must exist."));
        }
    }

    // The snapshots that a job has read, or can still read.
    private static IEnumerable<Digest> ListUsed(StudyEntry study)
    {
        var read = study.Jobs.Select(job => job.Begun?.Snapshot).OfType<Digest>();
        return read.Union(study.Snapshots);
    }

    private static IEnumerable<string> CompareSnapshots(Snapshot snapshot, StudyEntry other, SnapshotStore store)
    {
        foreach (var hash in ListUsed(other))
        {
            var taken = other.Decisions.OfType<StudyEvent.StudyApproved>().First(approval => approval.Snapshot == hash).At;
            var earlier = $"the snapshot of study {other.Plan.Name} from {taken:yyyy-MM-dd}";
            if (store.FindMarks(hash) is not { } marks)
            {
                yield return $"Today's patients cannot be compared with {earlier}, because a file is missing.";
                continue;
            }
            var moved = snapshot.Marks!.CountJoinedOrLeft(marks);
            // A changed dictionary changes every patient's mark. It must not hide that only a few have left.
            var differing = moved > 0 ? moved : snapshot.Marks.CountChanged(marks);
            if (differing is > 0 and < Few)
                yield return $"Today's patients differ from {earlier} by only {differing}. Two results without noise can "
                    + "reveal the values of these patients.";
        }
    }

    private static string? CompareHospitals(StudyPlan study, StudyPlan other)
    {
        var differing = study.Hospitals.Except(other.Hospitals).Concat(other.Hospitals.Except(study.Hospitals)).Order();
        return differing.Any()
            ? $"Study {other.Name} has the same dataset, but other hospitals. Two results without noise can reveal the "
                + $"totals of {string.Join(", ", differing)}."
            : null;
    }
}
