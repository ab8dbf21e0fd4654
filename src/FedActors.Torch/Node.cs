//  The hospital's node, as this program sees it
//      A thread keeps the line while another one trains. Files carry tasks and results. So nothing is lost when the
//      line breaks: after the next hello, the node looks for the result's file.
//  Format:   docs/trainers.md. python/fedactors/_node.py is the same for scripts.

using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace FedActors.Torch;

/// <summary>One task of the node.</summary>
/// <param name="Folder">Contains the model and the patients.</param>
/// <param name="Data">The folder with the patients.</param>
/// <param name="Result">How the names of the result's files begin.</param>
/// <param name="Clip">The largest norm of one patient's gradient, if the task is a sum of gradients; else null.</param>
/// <param name="Shows">Whether people want to see what the network sees.</param>
internal sealed record NodeTask(
    string Id, int Round, ulong Seed, string Folder, string Data, string Result, StepPlan Plan, double? Clip = null,
    bool Shows = false);

/// <summary>Gets tasks from the node and returns results.</summary>
internal sealed class Node : IDisposable
{
    private static readonly TimeSpan Beat = TimeSpan.FromSeconds(10), Turn = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(10);

    private readonly string _folder;
    private readonly FileLine _files;
    private readonly Lock _speaking = new();
    private readonly object _changed = new();                                   // guards the next four fields
    private JsonObject? _next;                                                  // the newest task that was not begun
    private NodeTask? _task;                                                    // the last one that was begun
    private bool _isOpen;                                                       // whether it has no result yet
    private bool _isStopped;
    private (int Done, int Total)? _steps;
    private readonly ManualResetEventSlim _closed = new();
    private readonly Thread _thread;
    private INodeLine _line;

    /// <param name="folder">The trainer's folder: the variable FEDACTORS_TRAINER.</param>
    public Node(string folder)
    {
        (_folder, _files) = (folder, new FileLine(folder));
        _line = _files;
        _thread = new Thread(KeepLine) { IsBackground = true, Name = "node" };
        _thread.Start();
    }

    /// <summary>Waits for the next task. Null: there is none any more.</summary>
    /// <exception cref="InvalidDataException">The job declares no network.</exception>
    public NodeTask? Next()
    {
        lock (_changed)
        {
            while (_next is null && !_isStopped)
                Monitor.Wait(_changed);
            if (_isStopped)
                return null;
            (_task, _next, _isOpen, _steps) = (TaskOf(_next!), null, true, null);
            return _task;
        }
    }

    /// <summary>The thread tells the node, at most once a second.</summary>
    public void Progress(int done, int total)
    {
        lock (_changed)
            _steps = (done, total);
    }

    /// <summary>Tells the node that the files of the result are there.</summary>
    /// <param name="patients">On how many patients the program trained.</param>
    public void Finish(NodeTask task, long patients, double? loss)
    {
        var message =
            new JsonObject { ["type"] = "result", ["task"] = task.Id, ["patients"] = patients, ["loss"] = loss };
        NodeFiles.Write(task.Result + ".json", JsonSerializer.SerializeToUtf8Bytes(message));
        lock (_changed)
            _isOpen = false;
        try
        {
            Say(message);
        }
        catch (IOException)
        {
            // The thread will notice, and say hello to the next node. That finds the result's file.
        }
    }

    /// <summary>The round is over before its task was done. Nobody needs the result.</summary>
    public void Forget()
    {
        lock (_changed)
            _isOpen = false;
    }

    public void Dispose()
    {
        _closed.Set();
        _thread.Join();
        _closed.Dispose();
    }

    private void KeepLine()
    {
        var (seen, greeted, reported, last) = (Now, TimeSpan.MinValue, TimeSpan.MinValue, ((int, int)?)null);
        while (!_closed.IsSet)
        {
            bool isThere;
            try
            {
                if (_line == _files)
                    Greet();
                Report();
                foreach (var message in _line.Receive())
                    Take(message);
                isThere = _line.IsRead;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
            {
                (isThere, greeted) = (false, TimeSpan.MinValue);
                _line.Dispose();
                _line = _files;
                _closed.Wait(Turn);
            }
            if (isThere)
                seen = Now;
            else if (Now - seen > Patience && Environment.GetEnvironmentVariable("FEDACTORS_STARTED") == "1")
            {
                Console.WriteLine("The hospital's node has been away for 10 minutes. This program ends.");
                Environment.Exit(1);
            }
        }
        _line.Dispose();

        // Changes to the node's socket if there is one. Files do not tell a side that the other has restarted, so there
        // the hello is repeated.
        void Greet()
        {
            try
            {
                var line = new SocketLine(_folder);
                lock (_speaking)
                {
                    _files.Dispose();
                    _line = line;
                    line.Send(Hello());
                }
            }
            catch (Exception e) when (e is SocketException or ArgumentException)
            {
                if (_files.IsRead && (greeted == TimeSpan.MinValue || Now - greeted >= Beat))
                {
                    Say(Hello());
                    greeted = Now;
                }
            }
        }

        void Report()
        {
            JsonObject message;
            lock (_changed)
            {
                var pause = _steps == last ? Beat : Turn;
                if (!_isOpen || !_line.IsRead || reported != TimeSpan.MinValue && Now - reported < pause)
                    return;
                (reported, last) = (Now, _steps);
                message = new JsonObject
                {
                    ["type"] = "progress",
                    ["task"] = _task!.Id,
                    ["done"] = _steps?.Done,
                    ["total"] = _steps?.Total,
                    ["cpu"] = Math.Round(Environment.CpuUsage.TotalTime.TotalSeconds, 2),
                };
            }
            Say(message);
        }
    }

    private static TimeSpan Now => TimeSpan.FromMilliseconds(Environment.TickCount64);

    private JsonObject Hello()
    {
        lock (_changed)
            return new JsonObject
            {
                ["type"] = "hello",
                ["version"] = 1,
                ["task"] = _task is { } task && IsInHand(task) ? task.Id : null,
                ["module"] = "fedactors-torch",
            };
    }

    // Whether the program works on a task, or its result waits for the node.
    private bool IsInHand(NodeTask task) => _isOpen || File.Exists(task.Result + ".json");

    private void Take(JsonObject message)
    {
        lock (_changed)
        {
            if ((string?)message["type"] == "stop")
                _isStopped = true;
            else if ((string?)message["type"] == "task")
            {
                if (_task is null || _task.Id != (string?)message["task"] || !IsInHand(_task))
                    _next = message;
            }
            Monitor.PulseAll(_changed);
        }
    }

    private NodeTask TaskOf(JsonObject message) => new(
        (string)message["task"]!, (int)message["round"]!, (ulong)message["seed"]!,
        Path.Combine(_folder, (string)message["folder"]!), Path.Combine(_folder, (string)message["data"]!),
        Path.Combine(_folder, (string)message["result"]!),
        StepPlanOf(message["plan"]), (double?)message["clip"], (bool?)message["show"] ?? false);

    private static StepPlan StepPlanOf(JsonNode? plan) => plan is null
        ? throw new InvalidDataException(
            "The job declares no network. Write model { kind = cnn } or resnet-18 into the job.")
        : new StepPlan(
            Core.Jobs.NetworkPlan.Parse(plan["network"]!.ToJsonString()), (string)plan["target"]!, (int)plan["rounds"]!,
            (int)plan["steps"]!, (int?)plan["batch"], (double)plan["rate"]!, (double)plan["decay"]!);

    private void Say(JsonObject message)
    {
        lock (_speaking)
            _line.Send(message);
    }
}
