using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using FedActors.Node.Hosting;

namespace FedActors.TestKit;

/// <summary>Waits for log lines of actor systems, or collects them to explain a failed test.</summary>
public static class LogLine
{
    /// <summary>Collects a node's log lines from now on.</summary>
    /// <param name="name">The name that labels each line.</param>
    internal static void Keep(NodeHost node, string name, ConcurrentQueue<string> lines) =>
        Keep(node.System, name, lines);

    /// <inheritdoc cref="Keep(NodeHost, string, ConcurrentQueue{string})"/>
    public static void Keep(ActorSystem system, string name, ConcurrentQueue<string> lines) =>
        Listen(system, said => lines.Enqueue(
            $"{said.Timestamp:HH:mm:ss.fff} {name}/{system.Name} {said.LogLevel()}: {said.Message} {said.Cause}"));

    /// <summary>Completes when the system next logs a line that contains this text. Call it before the cause of
    /// that line. For a line that the start of a node causes, use <see cref="NodeHistory"/>.</summary>
    public static Task Of(ActorSystem system, string text)
    {
        var heard = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Listen(system, said =>
        {
            if ((said.Message.ToString() ?? "").Contains(text, StringComparison.Ordinal))
                heard.TrySetResult();
        });
        return heard.Task.WaitAsync(TimeSpan.FromSeconds(120));
    }

    private static void Listen(ActorSystem system, Action<LogEvent> hear) =>
        system.EventStream.Subscribe(system.ActorOf(Props.Create<Listener>(hear)), typeof(LogEvent));

    private sealed class Listener : ReceiveActor
    {
        public Listener(Action<LogEvent> hear) => Receive(hear);
    }
}
