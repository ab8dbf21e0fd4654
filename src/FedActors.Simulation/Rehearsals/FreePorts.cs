using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace FedActors.Simulation.Rehearsals;

/// <summary>Finds ports for nodes that start later on this machine.</summary>
internal static class FreePorts
{
    // The system never gives these ports to outgoing connections, because its own range begins above them.
    private const int First = 12_000;
    private const int Blocks = 5_000;
    private const int PortsInBlock = 4;

    private static readonly ConcurrentBag<FileStream> Reservations = [];

    /// <summary>
    /// Returns the first of four free ports in a row. A locked file keeps other rehearsals away from these ports until
    /// this process ends.
    /// </summary>
    /// <exception cref="IOException">No port is free, or the folder for temporary files cannot be written.</exception>
    public static int Reserve()
    {
        var start = Random.Shared.Next(Blocks);
        for (var i = 0; i < Blocks; i++)
        {
            var port = First + (start + i) % Blocks * PortsInBlock;
            if (TryReserve(port))
                return port;
        }
        throw new IOException($"No free port could be reserved in {Path.GetTempPath()}.");
    }

    private static bool TryReserve(int first)
    {
        FileStream? reservation = null;
        try
        {
            var file = Path.Combine(Path.GetTempPath(), $"fedactors-port-{first}");
            reservation = new FileStream(file, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None,
                bufferSize: 0, FileOptions.DeleteOnClose);
            for (var port = first; port < first + PortsInBlock; port++)
            {
                // The probe does not listen. A child process that starts just now would keep a listener alive.
                using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                probe.Bind(new IPEndPoint(IPAddress.Loopback, port));
            }
            Reservations.Add(reservation);
            AppDomain.CurrentDomain.ProcessExit += (_, _) => reservation.Dispose();
            return true;
        }
        catch (Exception e) when (e is SocketException or IOException or UnauthorizedAccessException)
        {
            reservation?.Dispose();
            return false;
        }
    }
}
