//  The socket that a script connects to
//      Linux:  a Unix socket in the workspace, which a sandboxed script cannot change. A socket's address holds
//              only 107 bytes, so the node opens the folder and binds /proc/self/fd/N/socket, at any path length.
//      Others: a loopback port, whose number is in the workspace. These systems have neither /proc nor a
//              sandbox, and Python has no Unix sockets on Windows.

using System.Net;
using System.Net.Sockets;
using FedActors.Runners.Processes;
using Microsoft.Win32.SafeHandles;

namespace FedActors.Runners.Scripts.Tasks;

/// <summary>Accepts connections from the script that works in a folder.</summary>
internal sealed class ScriptListener : IDisposable
{
    private const string SocketFile = "socket";
    private const string PortFile = "port";

    private readonly Socket _socket = OperatingSystem.IsLinux()
        ? new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
        : new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };

    private SafeFileHandle? _folder;

    /// <param name="folder">The workspace. It exists.</param>
    /// <exception cref="IOException">The socket cannot be created.</exception>
    public ScriptListener(string folder)
    {
        try
        {
            if (OperatingSystem.IsLinux())
                BindInFolder(folder);
            else
                BindToLoopback(folder);
            _socket.Listen();
        }
        catch (Exception e) when (e is SocketException or IOException or UnauthorizedAccessException)
        {
            Dispose();
            throw new IOException($"The node cannot create the script's socket there. {e.Message}", e);
        }
    }

    /// <summary>Waits for the next connection.</summary>
    public ValueTask<Socket> AcceptAsync(CancellationToken cancellationToken) => _socket.AcceptAsync(cancellationToken);

    public void Dispose()
    {
        // .NET deletes the socket's file by its address, so the descriptor in that address must still be our folder.
        _socket.Dispose();
        _folder?.Dispose();
    }

    private void BindInFolder(string folder)
    {
        File.Delete(Path.Combine(folder, SocketFile));                          // of a node that crashed
        _folder = UntrustedFiles.OpenHandle(Path.Combine(folder, "."))
            ?? throw new IOException("The folder cannot be opened.");
        _socket.Bind(new UnixDomainSocketEndPoint($"/proc/self/fd/{_folder.DangerousGetHandle()}/{SocketFile}"));
    }

    private void BindToLoopback(string folder)
    {
        _socket.Bind(new IPEndPoint(IPAddress.Loopback, port: 0));
        var address = (IPEndPoint)_socket.LocalEndPoint!;
        File.WriteAllText(Path.Combine(folder, PortFile), $"{address.Port}");
    }
}
