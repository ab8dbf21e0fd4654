namespace FedActors.TestKit;

/// <summary>Records reports at once, whereas <see cref="Progress{T}"/> posts them to the thread pool.</summary>
public sealed class ProgressList<T> : List<T>, IProgress<T>
{
    public void Report(T value) => Add(value);
}
