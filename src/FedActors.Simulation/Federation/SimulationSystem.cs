using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting.Logging;
using FedActors.Hospital.Agent;
using FedActors.Hub.Scheduling;
using FedActors.Runtime.Hocon;
using FedActors.Runtime.Logs;
using FedActors.Runtime.Storage;
using Microsoft.Extensions.Logging;

namespace FedActors.Simulation.Federation;

/// <summary>Creates the actor system of a simulation.</summary>
internal static class SimulationSystem
{
    /// <summary>The name of the scheduler's actor.</summary>
    public const string Scheduler = "scheduler";

    // A simulation has no heartbeats, so it needs no dedicated threads. These would spin while they wait for work.
    private const string Dispatchers = """
        fedactors.training-dispatcher { type = Dispatcher, executor = thread-pool-executor, throughput = 1 }
        fedactors.masking-dispatcher { type = Dispatcher, executor = thread-pool-executor, throughput = 1 }
        fedactors.aggregation-dispatcher { type = Dispatcher, executor = thread-pool-executor }
        fedactors.storage-dispatcher { type = Dispatcher, executor = thread-pool-executor }
        """;

    public static ActorSystem Create(StateDatabase database)
    {
        var config = ConfigurationFactory.ParseString(Dispatchers).WithFallback(AkkaLogger.Config)
            .WithFallback(database.PersistenceConfig())
            .WithFallback(HubJournal.Config).WithFallback(HospitalJournal.Config).WithFallback(Reference.Config);
        var logs = new LogWithoutScheduler(LoggerFactory.Create(logging => LogFormatter.AddTo(logging, LogFormat.Text)));
        var setup = BootstrapSetup.Create().WithConfig(config).And(new LoggerFactorySetup(logs));
        var system = ActorSystem.Create("fedactors", setup);
        // This writes the last lines of the log.
        system.RegisterOnTermination(logs.Dispose);
        return system;
    }

    // The scheduler's lines are meant for a hub's operator. A simulation tells its user the same in its own words.
    private sealed class LogWithoutScheduler(ILoggerFactory logs) : ILoggerFactory, ILogger
    {
        private readonly ILogger _log = logs.CreateLogger<ActorSystem>();

        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider) => logs.AddProvider(provider);

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => _log.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => _log.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (state is not LogRecord line || !IsOfScheduler(line))
                _log.Log(logLevel, eventId, state, exception, formatter);
        }

        public void Dispose() => logs.Dispose();

        private static bool IsOfScheduler(LogRecord line) =>
            line.Source.Split('#')[0].EndsWith($"/user/{Scheduler}", StringComparison.Ordinal);
    }
}
