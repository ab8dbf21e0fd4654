using System.Net;
using System.Net.Sockets;

namespace FedActors.EndToEnd.Tests.Samples;

/// <summary>A proxy for HTTPS that counts its connections to a port of this machine.</summary>
internal sealed class CountingProxy : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly string _restartFile;
    private int _connections;

    /// <param name="restartFile">If this file appears, the next request finds its connection dead. So it goes after a
    /// restart of the hub's machine, which tells no client.</param>
    public CountingProxy(string restartFile)
    {
        _restartFile = restartFile;
        _listener.Start();
        _ = AcceptAsync();
    }

    public string Address => $"http://{_listener.LocalEndpoint}";

    /// <summary>All connections until the restart; null if no request has met a restart.</summary>
    public int? ConnectionsBeforeRestart { get; private set; }

    public void Dispose() => _listener.Dispose();

    private async Task AcceptAsync()
    {
        while (true)
            _ = ServeAsync(await _listener.AcceptTcpClientAsync());
    }

    private async Task ServeAsync(TcpClient accepted)
    {
        Interlocked.Increment(ref _connections);
        using var client = accepted;
        var near = client.GetStream();
        using var head = new StreamReader(near);
        var target = IPEndPoint.Parse((await head.ReadLineAsync())!.Split(' ')[1]);
        while (await head.ReadLineAsync() is { Length: > 0 })
        {
            // The headers say nothing that this proxy needs.
        }
        using var hub = new TcpClient();
        await hub.ConnectAsync(target);
        await near.WriteAsync("HTTP/1.1 200 OK\r\n\r\n"u8.ToArray());
        await Task.WhenAny(hub.GetStream().CopyToAsync(near), ForwardAsync(near, hub.GetStream()));
    }

    private async Task ForwardAsync(NetworkStream client, NetworkStream hub)
    {
        var bytes = new byte[1 << 14];
        while (await client.ReadAsync(bytes) is > 0 and var length)
        {
            if (File.Exists(_restartFile))
            {
                File.Delete(_restartFile);
                ConnectionsBeforeRestart = _connections;
                return;
            }
            await hub.WriteAsync(bytes.AsMemory(0, length));
        }
    }
}
