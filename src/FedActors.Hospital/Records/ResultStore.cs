using System.Text;
using FedActors.Core.Results;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Records;

/// <summary>
/// Stores the results that a hospital has signed or is holding, for its own staff, as <c>results/STUDY.JOB.json</c>. If
/// a sum ended a job, a text file explains why.
/// </summary>
/// <param name="data">The node's data folder.</param>
public sealed class ResultStore(string data)
{
    private readonly string _folder = Path.Combine(data, "results");

    /// <param name="job">The name of an approved job, so it is a plain name.</param>
    /// <exception cref="IOException">The folder cannot be written.</exception>
    public void Save(string job, JobOutcome outcome)
    {
        PrivateFile.EnsureFolder(_folder);
        if (outcome.Fault is { } fault)
            PrivateFile.WriteAllBytes(NameFailure(job), Encoding.UTF8.GetBytes($"{fault}"), isFlushed: true);
        if (outcome.Result is { } result)
            PrivateFile.WriteAllBytes(Locate(job), result, isFlushed: true);
    }

    /// <summary>Why a sum has ended the job; null if none has.</summary>
    public string? FindFailure(string job) => File.Exists(NameFailure(job)) ? File.ReadAllText(NameFailure(job)) : null;

    /// <summary>Names what an officer sees of the job, as <see cref="ResultClaim.Result"/> does; null if there is
    /// nothing.</summary>
    public Digest? ComputeHash(string job) => ((string[])[Locate(job), NameFailure(job)]).Where(File.Exists)
        .Select(Digest? (file) => Digest.Of(File.ReadAllBytes(file))).FirstOrDefault();

    public bool Holds(string job) => File.Exists(Locate(job));

    /// <summary>Null if the job has no result here.</summary>
    /// <exception cref="FaultException">FA-3020: the file cannot be read.</exception>
    public JobResult? Find(string job) =>
        StoredRecord.Read(Locate(job), Read, "The job's researcher can export the result again for you.");

    /// <summary>The path of the result.</summary>
    public string Locate(string job) => Path.Combine(_folder, $"{job}.json");

    private static JobResult? Read(string file) =>
        JobResult.Parse(File.ReadAllBytes(file)) is { Job: not null } result ? result : null;

    private string NameFailure(string job) => Path.Combine(_folder, $"{job}.txt");
}
