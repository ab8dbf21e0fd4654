using System.Collections.Concurrent;

namespace FedActors.Core.Steps;

/// <summary>One <see cref="ModelCache"/> for each job that this process works on. Thread-safe.</summary>
public sealed class ModelCaches
{
    private readonly ConcurrentDictionary<string, ModelCache> _caches = new();

    public ICollection<string> Jobs => _caches.Keys;

    /// <summary>The job's cache. Whoever calls this must also call <see cref="Forget"/>.</summary>
    public ModelCache Open(string job) => _caches.GetOrAdd(job, _ => new ModelCache());

    /// <summary>The job's cache; an empty one if the job has none.</summary>
    public ModelCache Find(string job) => _caches.GetValueOrDefault(job) ?? new ModelCache();

    public void Forget(string job) => _caches.TryRemove(job, out _);
}
