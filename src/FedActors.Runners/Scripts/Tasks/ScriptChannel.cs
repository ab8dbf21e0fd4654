//  The connection between a node and a training script
//      A script says hello on a Unix socket, or in files if it cannot reach the socket: on Windows, or if the path is
//      too long. The script that said hello last gets the current task, unless it already has it.
//  Format:   docs/research/scripts.md
//  Trust:    the script can say anything. This class keeps its newest message only, and no text of it. It never waits
//            for a script to listen. Message files lie in one folder, so that a script has no folder to replace by a
//            link.

using System.Net.Sockets;
using System.Text.Json;
using FedActors.Runners.Processes;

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
    private static readonly TimeSpan MinPollInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan MaxPollInterval = TimeSpan.FromMilliseconds(250);

    // A script needs only one connection, but may reconnect before the node has noticed that the previous one closed.
    private const int MaxConnections = 4;

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _changed = new(0);
    private readonly CancellationTokenSource _closed = new();
    private readonly string _messageFolder;
    private readonly Socket? _socket;
    private int _connections;
    private Action<byte[]>? _sendToScript; // Sends to the script that said hello last.
    private string? _scriptTaskId; // The task that this script already has.
    private (string Id, byte[] Message)? _task;
    private ScriptMessage? _progress;

    /// <param name="folder">The trainer's folder. It exists.</param>
    public ScriptChannel(string folder)
    {
        _messageFolder = Path.Combine(folder, ScriptProcess.MessagesFolder);
        Directory.CreateDirectory(_messageFolder);
        _socket = Listen(Path.Combine(folder, "socket"));
        if (_socket is not null)
            _ = AcceptAsync(_socket);
        if (_socket is null || OperatingSystem.IsWindows())
            _ = ReadFilesAsync();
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
        _changed.WaitAsync(MaxPollInterval, cancellationToken);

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
        _socket?.Dispose();
        _closed.Cancel();
    }

    private static Socket? Listen(string path)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            File.Delete(path);                                                  // of a node that crashed
            socket.Bind(new UnixDomainSocketEndPoint(path));
            socket.Listen();
            return socket;
        }
        // The path is too long, or the disk has no sockets.
        catch (Exception e) when (e is ArgumentException or SocketException)
        {
            socket.Dispose();
            return null;
        }
    }

    private async Task AcceptAsync(Socket socket)
    {
        try
        {
            while (true)
            {
                var connection = await socket.AcceptAsync(_closed.Token);
                if (Interlocked.Increment(ref _connections) <= MaxConnections)
                    _ = ReadAsync(connection);
                else
                {
                    connection.Dispose();
                    Interlocked.Decrement(ref _connections);
                    await Task.Delay(MaxPollInterval, _closed.Token);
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

    private async Task ReadFilesAsync()
    {
        var pollInterval = MinPollInterval;
        while (!_closed.IsCancellationRequested)
        {
            var hasMessages = false;
            try
            {
                foreach (var file in ListFilesInOrder("*.to-node.*.json"))
                {
                    hasMessages = true;
                    var session = file.Name.Split('.')[0];
                    Receive(ReadMessage(file.FullName), message => Write(session, message));
                    file.Delete();
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The script removed a file. Poll again later.
            }
            pollInterval = hasMessages ? MinPollInterval : 1.2 * pollInterval;
            if (pollInterval > MaxPollInterval)
                pollInterval = MaxPollInterval;
            await Task.Delay(pollInterval, _closed.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    // Empty if the file is no message.
    private static byte[] ReadMessage(string path)
    {
        using var file = UntrustedFiles.Open(path);
        if (file is not { Length: <= ScriptMessage.MaxBytes and var length })
            return [];
        var message = new byte[length];
        file.ReadExactly(message);
        return message;
    }

    private void Write(string session, byte[] message)
    {
        var number = ListFilesInOrder($"{session}.to-program.*.json").Select(GetSequenceNumber).LastOrDefault() + 1;
        var temporaryPath = Path.Combine(_messageFolder, Path.GetRandomFileName());
        using (var file = new FileStream(temporaryPath, FileMode.CreateNew))             // never through a link
            file.Write(message);
        File.Move(temporaryPath, Path.Combine(_messageFolder, $"{session}.to-program.{number}.json"));
    }

    private IEnumerable<FileInfo> ListFilesInOrder(string pattern) =>
        new DirectoryInfo(_messageFolder).GetFiles(pattern).OrderBy(GetSequenceNumber);

    private static int GetSequenceNumber(FileInfo file) =>
        file.Name.Split('.') is [_, _, var text, _] && int.TryParse(text, out var number) ? number : 0;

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
        catch (Exception e)
            when (e is SocketException or ObjectDisposedException or IOException or UnauthorizedAccessException)
        {
            _sendToScript = null;
        }
    }
}
