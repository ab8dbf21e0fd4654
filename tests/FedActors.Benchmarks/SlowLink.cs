using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;

namespace FedActors.Benchmarks;

/// <summary>An HTTP proxy that stands for each hospital's line to the hub. In each direction, a connection carries so
/// many megabits a second, and each byte takes 20 ms.</summary>
internal sealed class SlowLink : IDisposable
{
    private const int PieceBytes = 1 << 16;

    // More pieces than are under way on a line of a gigabit.
    private const int PiecesUnderWay = 256;

    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(20);

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly double _bytesPerSecond;

    public SlowLink(int megabits)
    {
        _bytesPerSecond = megabits * 1e6 / 8;
        _listener.Start();
        _ = AcceptAsync();
    }

    public string Url => $"http://{_listener.LocalEndpoint}";

    public void Dispose() => _listener.Dispose();

    private async Task AcceptAsync()
    {
        while (true)
            _ = TunnelAsync(await _listener.AcceptTcpClientAsync());
    }

    private async Task TunnelAsync(TcpClient accepted)
    {
        using var hospital = accepted;
        using var hub = new TcpClient { NoDelay = true };
        hospital.NoDelay = true;
        // The hospital sends nothing beyond its request "CONNECT host:port" before it has the answer.
        using var reader = new StreamReader(hospital.GetStream(), leaveOpen: true);
        var target = (await reader.ReadLineAsync())!.Split(' ')[1];
        while (await reader.ReadLineAsync() is { Length: > 0 })
            continue;
        await hub.ConnectAsync(IPEndPoint.Parse(target));
        await hospital.GetStream().WriteAsync(Encoding.ASCII.GetBytes("HTTP/1.1 200 OK\r\n\r\n"));
        await Task.WhenAny(
            CarryAsync(hospital.GetStream(), hub.GetStream()), CarryAsync(hub.GetStream(), hospital.GetStream()));
    }

    private async Task CarryAsync(Stream from, Stream to)
    {
        var line = Channel.CreateBounded<Piece>(PiecesUnderWay);
        _ = FillAsync(from, line.Writer);
        await foreach (var piece in line.Reader.ReadAllAsync())
        {
            if (piece.ArrivesAt - _clock.Elapsed is { Ticks: > 0 } rest)
                await Task.Delay(rest);
            await to.WriteAsync(piece.Bytes);
        }
    }

    private async Task FillAsync(Stream from, ChannelWriter<Piece> line)
    {
        var buffer = new byte[PieceBytes];
        var freeAt = TimeSpan.Zero;
        try
        {
            while (await from.ReadAsync(buffer) is > 0 and var length)
            {
                var sentAt = freeAt > _clock.Elapsed ? freeAt : _clock.Elapsed;
                freeAt = sentAt + TimeSpan.FromSeconds(length / _bytesPerSecond);
                await line.WriteAsync(new Piece(buffer[..length], freeAt + Delay));
            }
        }
        finally
        {
            line.Complete();
        }
    }

    private sealed record Piece(byte[] Bytes, TimeSpan ArrivesAt);
}
