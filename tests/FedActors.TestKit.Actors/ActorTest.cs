using Akka.Configuration;
using Akka.TestKit;

namespace FedActors.TestKit;

/// <summary>
/// One actor system for each test case, with <c>reference.conf</c>'s defaults, real time, and the
/// <see cref="FaultyJournal"/>, which keeps events in memory and fails only when told to (<see cref="Journal"/>).
/// Recovery is tested by stopping an actor and making it again in the same system.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public abstract class ActorTest : TestKitBase, IDisposable
{
    private static int _systems;

    /// <param name="hocon">Settings that override all others.</param>
    protected ActorTest(string hocon = "") : base(NUnitAssertions.Instance, ConfigOf(hocon), UniqueName())
    {
    }

    /// <summary>Controls which journal operations fail.</summary>
    protected JournalFaults Journal => JournalFaults.Of(Sys);

    public void Dispose()
    {
        Shutdown(TimeSpan.FromSeconds(10), verifySystemShutdown: true);
        GC.SuppressFinalize(this);
    }

    private static Config ConfigOf(string hocon) =>
        ConfigurationFactory.ParseString(hocon)
            .WithFallback(ConfigurationFactory.ParseString($$"""
                akka {
                  loglevel = WARNING
                  stdout-loglevel = OFF
                  log-dead-letters = off
                  # As long as a busy machine may need: a test that passes never waits for it.
                  test { single-expect-default = 15s, filter-leeway = 15s }
                  persistence {
                    journal.plugin = "fedactors.tests.faulty-journal"
                    snapshot-store.plugin = "akka.persistence.snapshot-store.inmem"
                  }
                }
                fedactors.tests.faulty-journal {
                  class = "{{typeof(FaultyJournal).AssemblyQualifiedName}}"
                  plugin-dispatcher = "akka.actor.default-dispatcher"
                  # An open breaker would fail writes that no test asked to fail.
                  circuit-breaker { max-failures = 1000000, call-timeout = 20s, reset-timeout = 30s }
                }
                """))
            .WithFallback(FindJournal("FedActors.Hub.Scheduling.HubJournal, FedActors.Hub"))
            .WithFallback(FindJournal("FedActors.Hospital.Agent.HospitalJournal, FedActors.Hospital"))
            .WithFallback(Infrastructure.Hocon.ReferenceConfig.Config)
            .WithFallback(DefaultConfig);

    // A test project has the hub's events, the hospital's, both or neither.
    private static Config FindJournal(string serializer) =>
        Type.GetType(serializer)?.GetProperty("Config")!.GetValue(null) as Config ?? Config.Empty;

    private static string UniqueName() => $"test-{Environment.ProcessId}-{Interlocked.Increment(ref _systems)}";
}
