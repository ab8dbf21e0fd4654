using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using FedActors.Simulation.Rehearsals;

namespace FedActors.TestKit;

/// <summary>
/// A TCP proxy in front of a node, which a test can cut or slow down. Callers connect to 127.0.0.1. The node listens on
/// the same port at <see cref="Behind"/>.
/// </summary>
public sealed class Link : IDisposable
{
    /// <summary>Where the node listens.</summary>
    public const string Behind = "127.0.0.2";

    private const int PieceBytes = 4096;

    private readonly Lazy<TcpListener> _listener;
    private readonly ConcurrentDictionary<TcpClient, bool> _open = new();
    private readonly CancellationTokenSource _ended = new();
    private long _carried;

    public Link() => _listener = new Lazy<TcpListener>(() => new TcpListener(IPAddress.Loopback, Port));

    public int Port { get; init; } = FreePorts.Reserve();

    public string Address => $"127.0.0.1:{Port}";

    /// <summary>The speed limit for each connection and direction; 0 for no limit.</summary>
    public int BytesPerSecond { get; set; }

    /// <summary>The number of bytes forwarded in both directions.</summary>
    public long Carried => Interlocked.Read(ref _carried);

    /// <summary>The link cuts its connections once, after this many bytes.</summary>
    public long CutAt { get; init; } = long.MaxValue;

    /// <summary>Starts accepting connections.</summary>
    public void Listen()
    {
        _listener.Value.Start();
        _ = AcceptAsync();
    }

    /// <summary>Completes when the link carries at least this many connections.</summary>
    public async Task WhenCarryingAsync(int connections)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        using var polls = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        // Each connection has two sockets.
        while (_open.Count < 2 * connections)
            await polls.WaitForNextTickAsync(timeout.Token);
    }

    /// <summary>Stops accepting connections. Existing connections stay open.</summary>
    public void Refuse() => _listener.Value.Stop();

    /// <summary>Closes all open connections.</summary>
    public void Cut()
    {
        foreach (var client in _open.Keys)
            client.Dispose();
    }

    public void Dispose()
    {
        _ended.Cancel();
        _listener.Value.Dispose();
        Cut();
        _ended.Dispose();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
                _ = JoinAsync(await _listener.Value.AcceptTcpClientAsync(_ended.Token));
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException or ObjectDisposedException
            or InvalidOperationException)
        {
            // The listener has stopped.
        }
    }

    private async Task JoinAsync(TcpClient caller)
    {
        using var node = new TcpClient();
        (_open[caller], _open[node]) = (true, true);
        try
        {
            await node.ConnectAsync(Behind, Port, _ended.Token);
            await Task.WhenAny(ForwardAsync(caller, node), ForwardAsync(node, caller));
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException or ObjectDisposedException)
        {
            // The node is not listening, or the test is over. The caller's connection is closed.
        }
        finally
        {
            caller.Dispose();
            _open.TryRemove(caller, out _);
            _open.TryRemove(node, out _);
        }
    }

    private async Task ForwardAsync(TcpClient from, TcpClient to)
    {
        var piece = new byte[PieceBytes];
        try
        {
            var (source, sink) = (from.GetStream(), to.GetStream());
            while (await source.ReadAsync(piece, _ended.Token) is > 0 and var length)
            {
                await sink.WriteAsync(piece.AsMemory(0, length), _ended.Token);
                // This delay simulates a slow link. It is not a wait for some event.
                if (BytesPerSecond is > 0 and var rate)
                    await Task.Delay(TimeSpan.FromSeconds((double)length / rate), _ended.Token);
                if (Interlocked.Add(ref _carried, length) is var carried && carried >= CutAt
                    && carried - length < CutAt)
                    Cut();
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException
            or InvalidOperationException)
        {
            // One side or the test closed the connection.
        }
    }
}
