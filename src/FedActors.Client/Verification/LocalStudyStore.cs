using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Client.Faults;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Client.Verification;

/// <summary>Stores, on the user's machine, the study versions that the client has seen and the jobs that the user has
/// submitted. A signature proves who wrote a message, but not that the message is the newest. The client compares
/// replies with this store to detect replay and rollback. Each record has its own file, because several processes may
/// share the folder. Thread-safe.</summary>
/// <param name="folder">Within the identity folder.</param>
/// <param name="warn">Called if a record cannot be written. The record is then held in memory until the process
/// ends.</param>
internal sealed class LocalStudyStore(string folder, Action<string> warn)
{
    /// <summary>The extension of a file that holds a signed study version.</summary>
    public const string SignedExtension = ".signed";

    private const string VersionFile = "versions";
    private const string DictionaryFile = "dictionary";
    private const string JobExtension = ".job";

    private readonly ConcurrentDictionary<string, object> _unsavedRecords = [];

    /// <summary>Returns the path of a version's local copy, which the author can resend if the hub loses it.</summary>
    /// <param name="index">The zero-based index in the study's list of versions.</param>
    public string GetVersionPath(string study, int index) =>
        Path.Combine(GetStudyFolder(study), $"version-{index + 1}{SignedExtension}");

    /// <param name="name">STUDY.JOB.</param>
    public string GetJobPath(string name) => Path.Combine(GetStudyFolder(name.Split('.')[0]), name + JobExtension);

    /// <summary>Null if this machine has not seen the study.</summary>
    /// <exception cref="FaultException">FA-8216: the file is damaged.</exception>
    public KnownStudyVersions? FindStudy(string study) =>
        StudyRules.IsName(study) ? Read<KnownStudyVersions>(Path.Combine(GetStudyFolder(study), VersionFile)) : null;

    /// <inheritdoc cref="FindStudy"/>
    public SignedStudy? FindFirstVersion(string study) =>
        StudyRules.IsName(study) ? Read<SignedStudy>(GetVersionPath(study, index: 0)) : null;

    /// <summary>Null if the person has submitted no such job from this machine.</summary>
    /// <param name="name">STUDY.JOB.</param>
    /// <inheritdoc cref="FindStudy" path="/exception"/>
    public JobHeader? FindJob(string name) => HospitalId.IsPlain(name) ? Read<JobHeader>(GetJobPath(name)) : null;

    /// <summary>The jobs that the person has submitted to a study from this machine.</summary>
    /// <inheritdoc cref="FindStudy" path="/exception"/>
    public IEnumerable<JobHeader> ListJobs(string study)
    {
        string[] files = Directory.Exists(GetStudyFolder(study))
            ? Directory.GetFiles(GetStudyFolder(study), $"*{JobExtension}")
            : [];
        return files.Order(StringComparer.Ordinal).Select(Read<JobHeader>).OfType<JobHeader>();
    }

    /// <summary>The names of the studies that this machine has seen.</summary>
    public IEnumerable<string> ListStudies() =>
        ListFolders().Where(study => File.Exists(Path.Combine(GetStudyFolder(study), VersionFile)));

    /// <summary>Returns the full names (STUDY.JOB) of the user's jobs that have this short name.</summary>
    public List<string> FindFullJobNames(string job)
    {
        var names = ListFolders().Select(study => $"{study}.{job}");
        return [.. names.Where(name => FindJob(name) is not null)];
    }

    public void Save(VerifiedStudy study)
    {
        var summary = study.Summarise();
        var name = study.Plan.Name;
        var storedCount = FindStudy(name)?.Versions.Length ?? 0;
        if (storedCount >= summary.Versions.Length)
            return;
        foreach (var (index, version) in study.Versions.Index().Skip(storedCount))
            Write(GetVersionPath(name, index), version);
        Write(Path.Combine(GetStudyFolder(name), VersionFile), summary);
    }

    /// <param name="job">A job that the hub has accepted.</param>
    public void Remember(JobHeader job)
    {
        if (FindJob(job.Terms.FullName)?.IsSameIgnoringAuthor(job) != true)
            Write(GetJobPath(job.Terms.FullName), job);
    }

    /// <summary>Returns the columns with the labels and order that were first stored for this study, and stores any new
    /// columns. A notebook derives a job's name from its content, so changed labels would turn the same query into a
    /// new job that spends privacy budget again.</summary>
    public ImmutableArray<DeclaredColumn> GetOrStoreLabels(string study, ImmutableArray<DeclaredColumn> columns)
    {
        if (!StudyRules.IsName(study))
            return columns;
        var file = Path.Combine(GetStudyFolder(study), DictionaryFile);
        var stored = Read<DeclaredColumn[]>(file) ?? [];

        // A column's text is its declaration without the labels.
        var newColumns = columns.ExceptBy(stored.Select(column => $"{column}"), column => $"{column}").ToArray();
        DeclaredColumn[] allColumns = [.. stored, .. newColumns];
        if (newColumns.Length > 0)
            Write(file, allColumns);
        return [.. allColumns.IntersectBy(columns.Select(column => $"{column}"), column => $"{column}")];
    }

    private IEnumerable<string> ListFolders() =>
        Directory.Exists(folder) ? Directory.GetDirectories(folder).Select(study => Path.GetFileName(study)) : [];

    private string GetStudyFolder(string study) => Path.Combine(folder, study);

    private T? Read<T>(string file) where T : class
    {
        if (_unsavedRecords.TryGetValue(file, out var stored))
            return (T)stored;
        try
        {
            return File.Exists(file) ? JsonSerializer.Deserialize<T>(File.ReadAllBytes(file), StudyJson.Options) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            throw new FaultException(new Fault(ClientFaults.StudyGoesBack,
                "This machine's record of the study is damaged, or cannot be read.", file,
                "Give this user read access to the file, or delete it."));
        }
    }

    private void Write<T>(string file, T value) where T : class
    {
        try
        {
            PrivateFile.EnsureFolder(Path.GetDirectoryName(file)!);
            PrivateFile.ReplaceShared(file, JsonSerializer.SerializeToUtf8Bytes(value, StudyJson.Options));
            _unsavedRecords.TryRemove(file, out _);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _unsavedRecords[file] = value;
            warn($"{FileFaults.OutputUnwritable.Code()}: {file} cannot be written, so a later command would not notice "
                + "if the hub reverted to an older version or job. Give this user write access to the identity "
                + "folder.");
        }
    }
}
