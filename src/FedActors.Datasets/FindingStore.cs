using System.Collections.Immutable;
using System.Text;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Tables.Questions;

namespace FedActors.Datasets;

/// <summary>A data officer's word that some findings are no faults. It stays at the hospital.</summary>
/// <param name="Texts">The <see cref="LocalFinding.Text"/> of each finding that they have read.</param>
public sealed record FindingDismissal(DateTimeOffset At, string Officer, string Reason, ImmutableArray<string> Texts)
{
    /// <summary>The <see cref="LocalFinding.Key"/> of each of these findings.</summary>
    public ImmutableArray<string> Keys
    {
        get => field.IsDefault ? [.. Texts.Select(LocalFinding.ToKey)] : field;
        init;
    }

    /// <summary>Whether the officer has read this finding, in these or in other words.</summary>
    public bool Covers(LocalFinding finding) => Keys.Contains(finding.Key) || Texts.Contains(finding.Text);
}

/// <summary>All that the jobs have found in one column of one snapshot.</summary>
/// <param name="Subject">The column. Findings without a column have their job's name.</param>
/// <param name="Kinds">The first finding of each kind.</param>
/// <param name="Jobs">Those that have found it, as STUDY.JOB.</param>
public sealed record StoredFinding(string Subject, ImmutableArray<LocalFinding> Kinds, ImmutableArray<string> Jobs)
{
    /// <summary>Null unless an officer has checked each of the <see cref="Kinds"/>.</summary>
    public FindingDismissal? Mark { get; init; }
}

/// <summary>
/// The findings of the checks, once for each snapshot and column. They lie beside the snapshot, and are deleted with
/// it. The node writes the findings, and an officer writes a file for each mark. A mark is no entry in the study log of
/// studies: the hub witnesses that study log, and would see which hospital has a finding. Thread-safe.
/// </summary>
public sealed class FindingStore(SnapshotFolder folder)
{
    private readonly Lock _writing = new();

    /// <summary>Oldest first.</summary>
    /// <exception cref="FaultException">FA-3020: the findings or a mark cannot be read.</exception>
    public ImmutableArray<StoredFinding> List(Digest snapshot) =>
        [.. ReadFindings(snapshot).Select(kept => kept with { Mark = FindMark(snapshot, kept.Subject, kept.Kinds) })];

    /// <summary>As <see cref="List"/>, but an unreadable file is shown as an open finding. An officer's pages stay
    /// usable this way, so that they can still withdraw a study.</summary>
    public ImmutableArray<StoredFinding> ListForOfficer(Digest snapshot)
    {
        try
        {
            return List(snapshot);
        }
        catch (FaultException e)
        {
            var fault = e.Faults[0];
            var finding = new LocalFinding($"{fault.Number.Code()}: {fault.What}", $"{fault.Where}: {fault.Fix}");
            return [new StoredFinding("unreadable findings", [finding], Jobs: [])];
        }
    }

    /// <summary>Whether an officer has checked this kind of finding in its column.</summary>
    /// <exception cref="FaultException">FA-3020: the mark cannot be read.</exception>
    public bool IsChecked(Digest snapshot, LocalFinding finding) =>
        finding.Column is { } column && FindMark(snapshot, column, [finding]) is not null;

    /// <param name="job">As STUDY.JOB.</param>
    /// <returns>Whether no job has found this in the snapshot before.</returns>
    /// <exception cref="IOException">The folder cannot be written.</exception>
    /// <exception cref="FaultException">FA-3020: the earlier findings cannot be read.</exception>
    public bool Keep(Digest snapshot, string job, LocalFinding finding)
    {
        lock (_writing)
        {
            var all = ReadFindings(snapshot);
            var subject = finding.Column ?? job;
            if (!all.Exists(storedFinding => storedFinding.Subject == subject))
                all.Add(new StoredFinding(subject, Kinds: [], Jobs: []));
            var index = all.FindIndex(storedFinding => storedFinding.Subject == subject);
            var kept = all[index];
            var isNew = !kept.Kinds.Any(known => known.Key == finding.Key || known.Text == finding.Text);
            if (!isNew && kept.Jobs.Contains(job))
                return false;
            var kinds = isNew ? kept.Kinds.Add(finding) : kept.Kinds;
            all[index] = new StoredFinding(subject, kinds, [.. kept.Jobs.Union([job])]);
            SnapshotStore.WriteJson(NameFindings(snapshot), all);
            return isNew;
        }
    }

    /// <summary>Replaces the mark of a <see cref="StoredFinding.Subject"/>.</summary>
    /// <param name="mark">Null removes it.</param>
    /// <exception cref="IOException">The folder cannot be written.</exception>
    public void SetMark(Digest snapshot, string subject, FindingDismissal? mark)
    {
        if (mark is null)
            File.Delete(NameMark(snapshot, subject));
        else
            SnapshotStore.WriteJson(NameMark(snapshot, subject), mark);
    }

    /// <summary>Deletes the findings and the marks of a snapshot.</summary>
    /// <exception cref="IOException">A file cannot be deleted.</exception>
    public void Delete(Digest snapshot)
    {
        if (!Directory.Exists(folder.Path))
            return;
        foreach (var file in Directory.GetFiles(folder.Path, $"{snapshot}.*.json"))
            File.Delete(file);
    }

    private static bool IsComplete(StoredFinding? finding) =>
        finding is { Subject: not null, Kinds.IsDefault: false, Jobs.IsDefault: false }
        && finding.Kinds.All(kind => kind?.Text is not null);

    private List<StoredFinding> ReadFindings(Digest snapshot)
    {
        var findings = SnapshotStore.ReadJson<List<StoredFinding>>(
            NameFindings(snapshot), all => all.TrueForAll(IsComplete), "Later jobs then record their findings again.");
        return findings ?? [];
    }

    private FindingDismissal? FindMark(Digest snapshot, string subject, ImmutableArray<LocalFinding> findings)
    {
        var mark = SnapshotStore.ReadJson<FindingDismissal>(
            NameMark(snapshot, subject), stored => !stored.Texts.IsDefault, "Then mark the finding as checked again.");
        return mark is not null && findings.All(mark.Covers) ? mark : null;
    }

    private string NameFindings(Digest snapshot) => Path.Combine(folder.Path, $"{snapshot}.findings.json");

    // The name of a column can hold any character.
    private string NameMark(Digest snapshot, string subject) =>
        Path.Combine(folder.Path, $"{snapshot}.{Digest.Of(Encoding.UTF8.GetBytes(subject)).ToString()[..16]}.json");
}
