using System.IO.Pipes;

namespace FedActors.TestKit;

/// <summary>
/// The live heap of another process: the bytes that survive a full garbage collection. Resident memory would also count
/// compiled code, mapped files and the collector's reserve. A startup hook lets the process answer.
/// </summary>
public static class LiveHeap
{
    /// <summary>A process answers only if this environment variable is set.</summary>
    public const string Variable = "FEDACTORS_LIVE_HEAP";

    private const int MillisecondsToConnect = 3_000;

    /// <summary>Lets this process answer <see cref="Measure"/>, if the variable asks for that.</summary>
    public static void Offer()
    {
        if (Environment.GetEnvironmentVariable(Variable) is not null)
            new Thread(Answer) { IsBackground = true }.Start();
    }

    /// <returns>Bytes.</returns>
    /// <exception cref="IOException">The process has ended.</exception>
    /// <exception cref="TimeoutException">The process does not answer.</exception>
    public static long Measure(int process)
    {
        using var pipe = new NamedPipeClientStream(".", NamePipe(process), PipeDirection.In);
        pipe.Connect(MillisecondsToConnect);
        using var reader = new BinaryReader(pipe);
        return reader.ReadInt64();
    }

    private static string NamePipe(int process) => $"fedactors-heap-{process}";

    private static void Answer()
    {
        using var pipe = new NamedPipeServerStream(NamePipe(Environment.ProcessId), PipeDirection.Out);
        while (true)
        {
            pipe.WaitForConnection();
            pipe.Write(BitConverter.GetBytes(GC.GetTotalMemory(forceFullCollection: true)));
            pipe.Disconnect();
        }
    }
}
