namespace FedActors.Benchmarks;

/// <summary>A benchmark alternates its floor and the product. Both then meet the same load of the machine.</summary>
internal static class Repeats
{
    /// <summary>The repetition with the median ratio. All its figures belong together.</summary>
    public static async Task<T> TakeMedianAsync<T>(int count, Func<Task<T>> measure, Func<T, double> ratio)
    {
        var all = new List<T>();
        while (all.Count < count)
            all.Add(await measure());
        return all.OrderBy(ratio).ElementAt(count / 2);
    }
}
