using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Client.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Storage;

namespace FedActors.Client.Verification;

/// <summary>
/// What a person's machine remembers of her studies: the versions that it has seen, and the jobs that she has
/// submitted. A signature shows who has said something, but not that it is the newest word. So only this memory exposes
/// a replay. Each fact has a file of its own, because several programs may share the folder. Thread-safe.
/// </summary>
/// <param name="folder">Within the identity folder.</param>
/// <param name="warn">Is told if a fact cannot be stored. It then lasts until the program ends.</param>
internal sealed class LocalStudyStore(string folder, Action<string> warn)
{
    /// <summary>Ends the name of a file with a signed version of a study.</summary>
    public const string SignedEnding = ".signed";

    private const string VersionFile = "versions";
    private const string DictionaryFile = "dictionary";
    private const string JobEnding = ".job";

    private readonly ConcurrentDictionary<string, object> _unstored = [];

    /// <summary>The copy of a version, which its author can send again if the hub loses it.</summary>
    /// <param name="index">Among all versions, from 0.</param>
    public string LocateVersion(string study, int index) =>
        Path.Combine(Locate(study), $"version-{index + 1}{SignedEnding}");

    /// <param name="name">STUDY.JOB.</param>
    public string LocateJob(string name) => Path.Combine(Locate(name.Split('.')[0]), name + JobEnding);

    /// <summary>Null if this machine has not seen the study.</summary>
    /// <exception cref="FaultException">FA-8216: the file is damaged.</exception>
    public KnownStudyVersions? FindStudy(string study) =>
        StudyRules.IsName(study) ? Read<KnownStudyVersions>(Path.Combine(Locate(study), VersionFile)) : null;

    /// <summary>Null if the person has submitted no such job from this machine.</summary>
    /// <param name="name">STUDY.JOB.</param>
    /// <inheritdoc cref="FindStudy" path="/exception"/>
    public JobHeader? FindJob(string name) => HospitalId.IsPlain(name) ? Read<JobHeader>(LocateJob(name)) : null;

    /// <summary>The jobs that the person has submitted to a study from this machine.</summary>
    /// <inheritdoc cref="FindStudy" path="/exception"/>
    public IEnumerable<JobHeader> ListJobs(string study)
    {
        string[] files = Directory.Exists(Locate(study)) ? Directory.GetFiles(Locate(study), $"*{JobEnding}") : [];
        return files.Order(StringComparer.Ordinal).Select(Read<JobHeader>).OfType<JobHeader>();
    }

    /// <summary>The names of the studies that this machine has seen.</summary>
    public IEnumerable<string> ListStudies() =>
        ListFolders().Where(study => File.Exists(Path.Combine(Locate(study), VersionFile)));

    /// <summary>The full names of those of her jobs that have this name within their study.</summary>
    public List<string> Complete(string job)
    {
        var names = ListFolders().Select(study => $"{study}.{job}");
        return [.. names.Where(name => FindJob(name) is not null)];
    }

    public void Remember(VerifiedStudy study)
    {
        var seen = study.Summarise();
        var name = study.Plan.Name;
        var known = FindStudy(name)?.Versions.Length ?? 0;
        if (known >= seen.Versions.Length)
            return;
        foreach (var (index, version) in study.Versions.Index().Skip(known))
            Write(LocateVersion(name, index), version);
        Write(Path.Combine(Locate(name), VersionFile), seen);
    }

    /// <param name="job">The hub has accepted it.</param>
    public void Remember(JobHeader job)
    {
        if (FindJob(job.Terms.FullName)?.IsSameAs(job) != true)
            Write(LocateJob(job.Terms.FullName), job);
    }

    /// <summary>The same columns, with the labels and in the order that they first had in this study. A notebook names
    /// a job by its content. With other labels, the same question would be a new job, and spend its budget again.
    /// </summary>
    public ImmutableArray<DeclaredColumn> KeepLabels(string study, ImmutableArray<DeclaredColumn> columns)
    {
        if (!StudyRules.IsName(study))
            return columns;
        var file = Path.Combine(Locate(study), DictionaryFile);
        var known = Read<DeclaredColumn[]>(file) ?? [];

        // A column's text is its declaration without the labels.
        var added = columns.ExceptBy(known.Select(column => $"{column}"), column => $"{column}").ToArray();
        DeclaredColumn[] all = [.. known, .. added];
        if (added.Length > 0)
            Write(file, all);
        return [.. all.IntersectBy(columns.Select(column => $"{column}"), column => $"{column}")];
    }

    private IEnumerable<string> ListFolders() =>
        Directory.Exists(folder) ? Directory.GetDirectories(folder).Select(study => Path.GetFileName(study)) : [];

    private string Locate(string study) => Path.Combine(folder, study);

    private T? Read<T>(string file) where T : class
    {
        if (_unstored.TryGetValue(file, out var known))
            return (T)known;
        try
        {
            return File.Exists(file) ? JsonSerializer.Deserialize<T>(File.ReadAllBytes(file), StudyJson.Options) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            throw new FaultException(new Fault(ClientFaults.StudyGoesBack,
                "This machine's memory of the study is damaged, or cannot be read.", file,
                "Let this user read the file, or delete it."));
        }
    }

    private void Write<T>(string file, T fact) where T : class
    {
        try
        {
            PrivateFile.MakeFolder(Path.GetDirectoryName(file)!);
            PrivateFile.ReplaceShared(file, JsonSerializer.SerializeToUtf8Bytes(fact, StudyJson.Options));
            _unstored.TryRemove(file, out _);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _unstored[file] = fact;
            warn($"{FileFaults.OutputUnwritable.Code()}: {file} cannot be written. So a later command would not notice "
                + "if the hub went back to an older version or job. Let this user write the identity folder.");
        }
    }
}
