using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Hosting.Logging;
using FedActors.Hospital.Agent;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Logs;
using FedActors.Infrastructure.Storage;
using Microsoft.Extensions.Logging;

namespace FedActors.Simulation.Federation;

/// <summary>Creates the actor system of a simulation.</summary>
internal static class SimulationSystem
{
    /// <summary>The name of the scheduler's actor.</summary>
    public const string Scheduler = "scheduler";

    // A simulation has no heartbeats, so it needs no dedicated threads. It may have a thousand hospitals.
    private const string DepthFirst = "\"FedActors.Simulation.Federation.DepthFirstExecutor, FedActors.Simulation\"";
    private const string Dispatchers = $$"""
        akka.actor.default-dispatcher.executor = {{DepthFirst}}
        fedactors.training-dispatcher { type = Dispatcher, executor = {{DepthFirst}}, throughput = 1 }
        fedactors.masking-dispatcher { type = Dispatcher, executor = {{DepthFirst}}, throughput = 1 }
        fedactors.aggregation-dispatcher { type = Dispatcher, executor = thread-pool-executor }
        fedactors.storage-dispatcher { type = Dispatcher, executor = thread-pool-executor }
        """;

    public static ActorSystem Create(StateDatabase database)
    {
        var config = ConfigurationFactory.ParseString(Dispatchers).WithFallback(AkkaLogger.Config)
            .WithFallback(database.PersistenceConfig())
            .WithFallback(HubJournal.Config).WithFallback(HospitalJournal.Config).WithFallback(ReferenceConfig.Config);
        var logs = LoggerFactory.Create(logging => LogFormatter.AddTo(logging, LogFormat.Text));
        // The scheduler's lines are meant for a hub's operator. A simulation tells its user the same in its own words.
        var filter = new LogFilterBuilder().ExcludeSourceEndingWith($"/user/{Scheduler}").Build();
        var setup = BootstrapSetup.Create().WithConfig(config).And(new LoggerFactorySetup(logs)).And(filter);
        var system = ActorSystem.Create("fedactors", setup);
        // This writes the last lines of the log.
        system.RegisterOnTermination(logs.Dispose);
        return system;
    }
}
