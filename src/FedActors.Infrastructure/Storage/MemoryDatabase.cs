using Akka.Configuration;

namespace FedActors.Infrastructure.Storage;

/// <summary>
/// Keeps the journal in Akka's memory. Each connection has its own tables, which last only as long as it does.
/// </summary>
internal class MemoryDatabase() : SqliteDatabase("Data Source=:memory:")
{
    public override Config PersistenceConfig() =>
        ConfigurationFactory.ParseString("akka.persistence.journal.plugin = akka.persistence.journal.inmem")
            .WithFallback(ConfigurationFactory.ParseString(LongTimeoutsConfig));
}
