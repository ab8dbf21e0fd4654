using System.Collections.Concurrent;
using System.Text.Json;
using FedActors.Client.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Storage;

namespace FedActors.Client.Sealed;

/// <summary>
/// What a person's machine remembers of her studies: the versions that it has seen, and the jobs that she has
/// submitted. A signature shows who has said something, but not that it is the newest word. So only this memory exposes
/// a replay. Each fact has a file of its own, because several programs may share the folder. Thread-safe.
/// </summary>
/// <param name="folder">Within the identity folder.</param>
/// <param name="warn">Is told if a fact cannot be stored. It then lasts until the program ends.</param>
internal sealed class StudyMemory(string folder, Action<string> warn)
{
    private const string VersionFile = "versions";
    private const string JobEnding = ".job";

    private readonly ConcurrentDictionary<string, object> _unstored = [];

    /// <summary>The folder of one study.</summary>
    public string Locate(string study) => Path.Combine(folder, study);

    /// <summary>Null if this machine has not seen the study.</summary>
    /// <exception cref="FaultException">FA-8216: the file is damaged.</exception>
    public SeenStudy? FindStudy(string study) =>
        StudyRules.IsName(study) ? Read<SeenStudy>(Path.Combine(Locate(study), VersionFile)) : null;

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

    /// <summary>The full names of those of her jobs that have this name within their study.</summary>
    public List<string> Complete(string job)
    {
        string[] studies = Directory.Exists(folder) ? Directory.GetDirectories(folder) : [];
        var names = studies.Select(study => $"{Path.GetFileName(study)}.{job}");
        return [.. names.Where(name => FindJob(name) is not null)];
    }

    public void Remember(CheckedStudy study)
    {
        var seen = study.Summarise();
        if (FindStudy(study.Plan.Name) is not { } known || known.Newest < seen.Newest)
            Write(Path.Combine(Locate(study.Plan.Name), VersionFile), seen);
    }

    /// <param name="job">The hub has accepted it.</param>
    public void Remember(JobHeader job)
    {
        if (FindJob(job.Terms.FullName)?.IsSameAs(job) != true)
            Write(LocateJob(job.Terms.FullName), job);
    }

    private string LocateJob(string name) => Path.Combine(Locate(name.Split('.')[0]), name + JobEnding);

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
            var own = $"{file}.{Guid.NewGuid():N}";
            var bytes = JsonSerializer.SerializeToUtf8Bytes(fact, StudyJson.Options);
            PrivateFile.WriteAllBytes(own, bytes, isFlushed: true);
            File.Move(own, file, overwrite: true);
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
