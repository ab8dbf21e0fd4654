using System.Text.Json.Nodes;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting.Logging;
using Akka.Remote;
using FedActors.Infrastructure.Logs;
using FedActors.Infrastructure.Transport;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace FedActors.Infrastructure.Tests.Logs;

public sealed class AkkaLoggerTests
{
    [Test]
    public async Task A_site_that_is_refused_at_every_call_is_one_line_whatever_port_it_calls_from()
    {
        var output = new StringWriter();
        using var system = StartSystem(output, LogFormat.Text);
        var logger = system.ActorOf<AkkaLogger>();

        for (var call = 0; call < 9; call++)
        {
            logger.Tell(new Warning("remoting", typeof(string),
                $"[::ffff:10.0.0.7]:{34892 + call} is not let in: FA-7017: The certificate of 'paris' is revoked."));
            logger.Tell(new Error(null, "remoting", typeof(string),
                "TLS handshake failed on channel "
                    + $"[[::ffff:10.0.0.1]:45413->[::ffff:10.0.0.7]:{34892 + call}](Id=7f{call})"));
        }
        logger.Tell(new Warning("remoting", typeof(string),
            "[::ffff:10.0.0.8]:34892 is not let in: FA-7017: The certificate of 'paris' is revoked."));
        await logger.GracefulStop(TimeSpan.FromSeconds(20));

        Assert.That(output.ToString().TrimEnd().Split('\n'), Has.Length.EqualTo(3), "another address is another line");
    }

    [TestCase("remoting (akka://site)", typeof(string))]
    [TestCase("akka://site/system/endpointManager", typeof(RemoteActorRefProvider))]
    public async Task Akka_messages_about_an_unreachable_site_become_one_line_logged_less_and_less_often(
        string source, Type @class)
    {
        var output = new StringWriter();
        using var system = StartSystem(output, LogFormat.Text);
        var logger = system.ActorOf<AkkaLogger>();

        for (var call = 0; call < 500; call++)
            logger.Tell(new Warning(source, @class, "The hub is away.\n  at Some.Method()"));
        for (var round = 0; round < 2; round++)
            logger.Tell(new Info("hub", typeof(MembersFileWatcher), "The job rests."));
        await logger.GracefulStop(TimeSpan.FromSeconds(20));

        Assert.That(output.ToString().TrimEnd().Split('\n').Select(line => line.TrimEnd()[24..]), Is.EqualTo((string[])
        [
            "warning [Akka] The hub is away.", "warning [Akka] The hub is away. (repeated 10 times)",
            "warning [Akka] The hub is away. (repeated 100 times)", "info The job rests.", "info The job rests.",
        ]));
    }

    [Test]
    public async Task A_line_in_JSON_has_the_text_of_the_log_and_the_values_by_their_names()
    {
        var output = new StringWriter();
        using var system = StartSystem(output, LogFormat.Json);
        var logger = system.ActorOf<AkkaLogger>();
        var log =
            new BusLogging(system.EventStream, "scheduler", typeof(MembersFileWatcher), system.Settings.LogFormatter);
        system.EventStream.Subscribe(logger, typeof(LogEvent));

        log.Warning(new IOException("The disk\nis \"full\"."),
            "Round {Round} of {Job} has loss {Loss} and noise {Noise}",
            3, "small", double.NaN, 0.5);
        await logger.GracefulStop(TimeSpan.FromSeconds(20));

        var text = output.ToString().TrimEnd();
        Assert.That(text, Does.Not.Contain("\n"), "one event is one line");
        var line = JsonNode.Parse(text)!.AsObject();
        Assert.That(DateTimeOffset.Parse((string)line["time"]!, null).Offset, Is.EqualTo(TimeSpan.Zero));
        line.Remove("time");
        var expected = JsonNode.Parse("""
            {
              "level": "warning", "source": "scheduler",
              "message": "Round 3 of small has loss NaN and noise 0.5 (IOException: The disk\nis \"full\".)",
              "values": { "Round": 3, "Job": "small", "Loss": "NaN", "Noise": 0.5 }
            }
            """);
        Assert.That(JsonNode.DeepEquals(line, expected), Is.True, text);
    }

    [Test]
    public async Task A_line_in_JSON_says_no_more_of_a_connection_than_a_line_of_text()
    {
        var output = new StringWriter();
        using var system = StartSystem(output, LogFormat.Json);
        var logger = system.ActorOf<AkkaLogger>();
        var log = new BusLogging(system.EventStream, "remoting", typeof(string), system.Settings.LogFormatter);
        system.EventStream.Subscribe(logger, typeof(LogEvent));

        log.Warning("The hub is away: {Reason}", "no route\n  at Some.Method()");
        await logger.GracefulStop(TimeSpan.FromSeconds(20));

        Assert.That(output.ToString(), Does.Contain("The hub is away: no route").And.Not.Contain("Some.Method"));
    }

    private static ActorSystem StartSystem(TextWriter output, LogFormat format) => ActorSystem.Create("logs",
        BootstrapSetup.Create().WithConfig("akka { loggers = [], stdout-loglevel = OFF }")
            .And(new LoggerFactorySetup(new LoggerFactory([new WriterLog(output, new LogFormatter(format))]))));

    // Takes the place of the console.
    private sealed class WriterLog(TextWriter output, LogFormatter formatter) : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel level, EventId id, TState state, Exception? cause, Func<TState, Exception?, string> format) =>
            formatter.Write(new LogEntry<TState>(level, "", id, state, cause, format), null, output);

        public void Dispose() { }
    }
}
