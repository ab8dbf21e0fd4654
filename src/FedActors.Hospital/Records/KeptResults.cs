using System.Text.Json;
using FedActors.Core.Results;
using FedActors.Runtime.Storage;

namespace FedActors.Hospital.Records;

/// <summary>The results that a hospital has signed, for its own people: <c>results/STUDY.JOB.json</c>.</summary>
/// <param name="data">The node's data folder.</param>
public sealed class KeptResults(string data)
{
    private readonly string _folder = Path.Combine(data, "results");

    /// <param name="job">The name of an approved job, so it is a plain name.</param>
    /// <exception cref="IOException">The folder cannot be written.</exception>
    public void Keep(string job, ReadOnlySpan<byte> result)
    {
        PrivateFile.MakeFolder(_folder);
        PrivateFile.WriteAllBytes(Name(job), result, isFlushed: false);
    }

    public bool Holds(string job) => File.Exists(Name(job));

    /// <summary>Null if the job has no result here, or if the file cannot be read.</summary>
    public JobResult? Find(string job)
    {
        try
        {
            return JobResult.Parse(File.ReadAllBytes(Name(job)));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            return null;
        }
    }

    private string Name(string job) => Path.Combine(_folder, $"{job}.json");
}
