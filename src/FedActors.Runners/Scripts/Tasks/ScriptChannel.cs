//  The connection between a node and a training script
//      A script says hello on the node's socket, and there is no other way to exchange messages. The script that said
//      hello last gets the current task, unless it already has it.
//  Format:   docs/reference/trainer-protocol.md
//  Trust:    the script can say anything. This class keeps its newest message only, and no text of it. It never waits
//            for a script to listen.

using System.Net.Sockets;
using System.Text.Json;

namespace FedActors.Runners.Scripts.Tasks;

/// <summary>A message from a script. Other fields are ignored.</summary>
/// <param name="Done">Steps done; null if the script does not report them.</param>
/// <param name="Cpu">Seconds of processor time since the script began.</param>
/// <param name="Loss">Null if it is not known.</param>
internal sealed record ScriptMessage(
    string? Type, string? Task, int? Done, int? Total, double? Cpu, long? Patients, double? Loss)
{
    /// <summary>Bytes of the longest message.</summary>
    public const int MaxBytes = 1 << 16;

    /// <exception cref="JsonException">The bytes are not a message.</exception>
    public static ScriptMessage Parse(ReadOnlySpan<byte> json) =>
        JsonSerializer.Deserialize<ScriptMessage>(json, JsonSerializerOptions.Web) ?? throw new JsonException();
}

/// <summary>Communicates with the script that works in a folder. Thread-safe.</summary>
internal sealed class ScriptChannel : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    // A script needs only one connection, but may reconnect before the node has noticed that the previous one closed.
    private const int MaxConnections = 4;

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _changed = new(0);
    private readonly CancellationTokenSource _closed = new();
    private readonly ScriptListener _listener;
    private int _connections;
    private Action<byte[]>? _sendToScript; // Sends to the script that said hello last.
    private string? _scriptTaskId; // The task that this script already has.
    private (string Id, byte[] Message)? _task;
    private ScriptMessage? _progress;

    /// <param name="folder">The workspace. It exists.</param>
    /// <exception cref="IOException">The socket cannot be created.</exception>
    public ScriptChannel(string folder)
    {
        _listener = new ScriptListener(folder);
        _ = AcceptAsync();
    }

    /// <summary>The script's last message about the current task; null if there are none.</summary>
    public ScriptMessage? Progress
    {
        get
        {
            lock (_gate)
                return _progress;
        }
    }

    /// <summary>Whether a script has said hello.</summary>
    public bool IsConnected => Volatile.Read(ref _sendToScript) is not null;

    /// <summary>Waits until the script says something, or for a short time.</summary>
    public Task WaitForChangeAsync(CancellationToken cancellationToken) =>
        _changed.WaitAsync(PollInterval, cancellationToken);

    /// <summary>Makes a task the current one. The script gets it at once, or when it says hello.</summary>
    public void Give(string id, object task)
    {
        lock (_gate)
        {
            _task = (id, JsonSerializer.SerializeToUtf8Bytes(task));
            _progress = null;
            AssignTask();
        }
    }

    /// <summary>Tells the script that its result is safe. There is no current task any more.</summary>
    public void Commit(string id) => EndTask(new { type = "committed", task = id });

    /// <summary>Asks the script to end.</summary>
    public void Stop(string reason) => EndTask(new { type = "stop", reason });

    public void Dispose()
    {
        // A script that loses its connection connects again at once. So the socket must be closed first.
        _listener.Dispose();
        _closed.Cancel();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                var connection = await _listener.AcceptAsync(_closed.Token);
                if (Interlocked.Increment(ref _connections) <= MaxConnections)
                    _ = ReadAsync(connection);
                else
                {
                    connection.Dispose();
                    Interlocked.Decrement(ref _connections);
                    await Task.Delay(PollInterval, _closed.Token);
                }
            }
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException or ObjectDisposedException)
        {
            // The connection is closed.
        }
    }

    private async Task ReadAsync(Socket connection)
    {
        var buffer = new byte[ScriptMessage.MaxBytes];
        var filled = 0;
        try
        {
            connection.Blocking = false;
            // A message that is too long fills the buffer. Then nothing more can be read.
            for (int read; (read = await connection.ReceiveAsync(buffer.AsMemory(filled), _closed.Token)) > 0;)
            {
                filled += read;
                var start = 0;
                for (int length; (length = buffer.AsSpan(start, filled - start).IndexOf((byte)'\n')) >= 0;
                    start += length + 1)
                    Receive(buffer.AsSpan(start, length), message => Send(connection, message));
                buffer.AsSpan(start, filled - start).CopyTo(buffer);
                filled -= start;
                await Task.Delay(1, _closed.Token);                            // for a program that never stops talking
            }
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException or ObjectDisposedException)
        {
            // The script ended, or the connection is closed.
        }
        connection.Dispose();
        Interlocked.Decrement(ref _connections);
    }

    // A script that does not read loses its connection. It can say hello again.
    private static void Send(Socket connection, byte[] message)
    {
        try
        {
            byte[] line = [.. message, (byte)'\n'];
            if (connection.Send(line) < line.Length)
                connection.Dispose();
        }
        catch (SocketException)
        {
            connection.Dispose();
        }
    }

    private void Receive(ReadOnlySpan<byte> json, Action<byte[]> reply)
    {
        ScriptMessage message;
        try
        {
            message = ScriptMessage.Parse(json);
        }
        catch (JsonException)
        {
            return;
        }
        lock (_gate)
        {
            if (message.Type == "hello")
            {
                _sendToScript = reply;
                _scriptTaskId = message.Task;
                AssignTask();
            }
            else if (message.Type == "progress" && message.Task == _task?.Id)
                _progress = message;
            if (_changed.CurrentCount == 0)
                _changed.Release();
        }
    }

    private void EndTask(object message)
    {
        lock (_gate)
        {
            _task = null;
            SendToScript(JsonSerializer.SerializeToUtf8Bytes(message));
        }
    }

    private void AssignTask()
    {
        if (_task is not { } task || _sendToScript is null || _scriptTaskId == task.Id)
            return;
        _scriptTaskId = task.Id;
        SendToScript(task.Message);
    }

    private void SendToScript(byte[] message)
    {
        try
        {
            _sendToScript?.Invoke(message);
        }
        // The script ended. The next one says hello.
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            _sendToScript = null;
        }
    }
}
