using System.Collections.Immutable;
using FedActors.Hospital.Approvals;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Cryptography;

namespace FedActors.Hospital.Records;

/// <summary>
/// Lists the jobs that the hub no longer reports as unfinished, so that the data officer is not asked about them. This
/// information is unverified, so it is kept out of the study log and no approval or release depends on it. A lying hub
/// can only hide a request that it need not have relayed in the first place.
/// </summary>
/// <param name="data">The node's data folder.</param>
public sealed class EndedJobsFile(string data)
{
    private readonly string _path = Path.Combine(data, "ended-jobs.txt");

    /// <summary>The names, as STUDY.JOB. Empty if the file is missing or unreadable.</summary>
    public ImmutableHashSet<string> Read()
    {
        try
        {
            return File.Exists(_path) ? [.. File.ReadLines(_path)] : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    /// <summary>Follows a question of the hub. A job that is submitted again leaves the file.</summary>
    /// <param name="requests">The hashes of the studies and unfinished jobs that the hub has asked about.</param>
    public void Update(StudyLog studyLog, ImmutableArray<Digest> requests)
    {
        var unfinished = requests.ToHashSet();
        var jobs = studyLog.Studies.SelectMany(study => study.Jobs);
        var ended = jobs.Where(job => !unfinished.Contains(job.Hash)).Select(job => job.Name).ToList();
        if (Read().SetEquals(ended))
            return;
        try
        {
            PrivateFile.WriteAllText(_path, string.Join('\n', ended));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The hub's next question tries again, and the node's health check reports a full disk.
        }
    }
}
