using Akka.Actor;

namespace FedActors.Actors.Site;

/// <summary>Connection → hospital agent. The agent sends this message back as soon as it is not computing a state from
/// a sum. The <see cref="ModelCache"/> then has that state, unless the sum gave none.</summary>
internal sealed record NextStateAwaited : INoSerializationVerificationNeeded;
