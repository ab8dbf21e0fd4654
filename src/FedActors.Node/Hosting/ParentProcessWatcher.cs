namespace FedActors.Node.Hosting;

/// <summary>Notices the end of the parent process. The system closes its pipes, even after a kill.</summary>
internal static class ParentProcessWatcher
{
    /// <summary>Discards the standard input. The token is cancelled when the input closes.</summary>
    public static CancellationToken WatchForEnd()
    {
        var ended = new CancellationTokenSource();
        // The read cannot be cancelled. A background thread does not keep the process alive.
        new Thread(() => ReadToEnd(ended)) { IsBackground = true, Name = "standard input" }.Start();
        return ended.Token;
    }

    private static void ReadToEnd(CancellationTokenSource ended)
    {
        try
        {
            using var input = Console.OpenStandardInput();
            input.CopyTo(Stream.Null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // An input that cannot be read counts as closed.
        }
        ended.Cancel();
    }
}
