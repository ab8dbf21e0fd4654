//  Two ways to exchange messages with the node
//      docs/trainers.md describes them. python/fedactors/_lines.py is the same for scripts.

using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace FedActors.Torch;

/// <summary>A line to the node.</summary>
internal interface INodeLine : IDisposable
{
    /// <summary>Whether the node has read the last message.</summary>
    bool IsRead { get; }

    /// <exception cref="IOException">The line is broken.</exception>
    void Send(JsonObject message);

    /// <summary>Waits for messages, for a second at most.</summary>
    /// <exception cref="IOException">The line is broken.</exception>
    IReadOnlyList<JsonObject> Receive();
}

/// <summary>The node's Unix socket: one JSON object a line.</summary>
internal sealed class SocketLine : INodeLine
{
    private readonly Socket _socket =
        new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified) { ReceiveTimeout = 1000 };
    private readonly List<byte> _begun = [];

    /// <exception cref="SocketException">Nobody listens there.</exception>
    /// <exception cref="ArgumentException">The path is too long for a socket.</exception>
    public SocketLine(string folder)
    {
        try
        {
            _socket.Connect(new UnixDomainSocketEndPoint(Path.Combine(folder, "socket")));
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    // a node that does not read closes the line
    public bool IsRead => true;

    public void Send(JsonObject message)
    {
        try
        {
            _socket.Send(Encoding.UTF8.GetBytes(message.ToJsonString() + "\n"));
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            throw new IOException(e.Message, e);
        }
    }

    public IReadOnlyList<JsonObject> Receive()
    {
        var buffer = new byte[1 << 16];
        try
        {
            var count = _socket.Receive(buffer);
            if (count == 0)
                throw new IOException("The node closed the line.");
            _begun.AddRange(buffer.AsSpan(0, count));
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.TimedOut)
        {
            return [];
        }
        catch (SocketException e)
        {
            throw new IOException(e.Message, e);
        }
        var messages = new List<JsonObject>();
        for (int end; (end = _begun.IndexOf((byte)'\n')) >= 0; _begun.RemoveRange(0, end + 1))
            messages.Add(JsonNode.Parse([.. _begun[..end]])!.AsObject());
        return messages;
    }

    public void Dispose() => _socket.Dispose();
}

/// <summary>One file a message: for a node on another machine, or if the path is too long for a socket.</summary>
internal sealed class FileLine(string folder) : INodeLine
{
    private readonly string _folder = Path.Combine(folder, "lines");
    private readonly string _session = Convert.ToHexStringLower(Guid.NewGuid().ToByteArray().AsSpan(0, 8));
    private string? _last;
    private int _sent;

    public bool IsRead => _last is null || !File.Exists(_last);

    public void Send(JsonObject message)
    {
        _last = Path.Combine(_folder, $"{_session}.to-node.{++_sent}.json");
        NodeFiles.Write(_last, JsonSerializer.SerializeToUtf8Bytes(message));
    }

    public IReadOnlyList<JsonObject> Receive()
    {
        for (var (waited, pause) = (0.0, 20.0); waited < 1000; waited += pause, pause = Math.Min(1.2 * pause, 250))
        {
            var files = Directory.GetFiles(_folder, $"{_session}.to-program.*.json")
                .OrderBy(file => int.Parse(Path.GetFileName(file).Split('.')[2])).ToArray();
            if (files.Length > 0)
            {
                JsonObject[] messages = [.. files.Select(file => JsonNode.Parse(File.ReadAllBytes(file))!.AsObject())];
                Array.ForEach(files, File.Delete);
                return messages;
            }
            Thread.Sleep((int)pause);
        }
        return [];
    }

    /// <summary>Takes unread messages back. The line can be used again.</summary>
    public void Dispose()
    {
        if (Directory.Exists(_folder))
            Array.ForEach(Directory.GetFiles(_folder, $"{_session}.*"), File.Delete);
        _last = null;
    }
}

internal static class NodeFiles
{
    /// <summary>Writes a file that appears only when it is complete.</summary>
    public static void Write(string path, Action<Stream> write)
    {
        using (var file = File.Create(path + ".part"))
            write(file);
        File.Move(path + ".part", path, overwrite: true);
    }

    public static void Write(string path, byte[] content) => Write(path, file => file.Write(content));
}
