using Akka.Actor;
using Akka.Hosting;
using FedActors.Infrastructure.Storage;

namespace FedActors.Node.Roles;

/// <summary>
/// The work of a node: hub or hospital. The constructor checks the role's input before it changes the data folder.
/// The host disposes the role after the actors have ended.
/// </summary>
internal interface INodeRole : IAsyncDisposable
{
    /// <summary>The journal's database. Null at a node that is only an aggregator.</summary>
    StateDatabase? Database { get; }

    /// <summary>Adds the role's journal and cluster to the settings of the actor system.</summary>
    void Configure(AkkaConfigurationBuilder akka);

    /// <summary>Starts the role's actors and connections.</summary>
    Task StartAsync(ActorSystem system);
}
