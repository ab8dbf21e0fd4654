using FedActors.Hub.Api;
using FedActors.Hub.Cluster;
using FedActors.Hub.Gateway;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Machines;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>Hosts a <see cref="LeaderMachine"/>. Its claims can be slow, and can fail.</summary>
internal sealed class SimulatedLeader(HubNode hub)
    : SimulatedActor(hub, "leader", parent: null, () => new LeaderMachine(OperatorHub.Timeout), journal: null)
{
    private FaultSimulator World => hub.World;

    protected override bool IsRoutine(object message) => message.GetType().Name is "CheckDue" or "TermRead";

    protected override void CarryOut(Effect effect)
    {
        switch (effect)
        {
            case LeaderMachine.Claim:
                var longest = World.Strikes(World.Faults.BadClaim) ? Time.Choose(2, 15) : 0.05;
                Later(Time.UpTo(longest), EndClaim);
                break;
            case LeaderMachine.ReadTerm:
                long? term = World.Strikes(World.Faults.BadClaim) ? null : World.Database.Term;
                Later(Time.UpTo(0.05), () => Post(new LeaderMachine.TermRead(term), null));
                break;
            case LeaderMachine.StartReader start:
                Adopt(start.Child, new Reader(this, start.Child.Name));
                break;
            case LeaderMachine.Serve serve:
                Serve(serve.Term);
                break;
            case LeaderMachine.EndGateway:
                hub.Gateway.Post(new GatewayMachine.CloseGateway(), this);
                break;
            case LeaderMachine.StopNode or LeaderMachine.StopFormerLeader:
                hub.Kill("by itself");
                break;
            default:
                base.CarryOut(effect);
                break;
        }
    }

    // A claim that fails may have reached the database all the same.
    private void EndClaim()
    {
        Invariants.Require(hub.HasTurn, $"{hub} claims the lead after it has resigned.");
        var hasFailed = World.Strikes(World.Faults.BadClaim);
        if (!hasFailed || Time.Chance(0.5))
            World.Database.Term++;
        if (hasFailed)
            Post(new LeaderMachine.NotClaimed("The database is away."), null);
        else
            Post(new LeaderMachine.Claimed(World.Database.Term), null);
    }

    private void Serve(long term)
    {
        Invariants.Require(hub.HasTurn, $"{hub} begins to lead after it has resigned.");
        var nonce = SessionProtocol.GenerateNonce(new SeededSource(Time.DrawSeed()));
        var lead = new Lead(hub, term);
        hub.Gateway.Post(new GatewayMachine.Open(lead, nonce, term), this);
        hub.Begin(lead);
        Adopt(LeaderMachine.Blobs, hub.Blobs!);
        Adopt(LeaderMachine.Scheduler, new Supervisor(this));
    }

    private sealed class Reader : Mailbox
    {
        public Reader(SimulatedActor leader, string name) : base(leader.Node, name, leader) =>
            Later(Time.UpTo(0.3), () =>
            {
                if (Node.World.Strikes(Node.World.Faults.WriteFailure))
                    Stop();
                else
                    leader.Post(new LeaderMachine.JournalRead(), this);
            });

        protected override void Receive(object message, Mailbox? sender) => Finish();
    }

    // The scheduler goes on for a moment after its supervisor was told to stop.
    private sealed class Supervisor(SimulatedActor leader) : Mailbox(leader.Node, "supervisor", leader)
    {
        public override void Stop() => Later(Time.UpTo(0.05), () =>
        {
            if (Parent!.IsAlive)
                Node.StopRoot();
            base.Stop();
        });

        protected override void Receive(object message, Mailbox? sender)
        {
            var waited = Time.Elapsed - ((Callback)sender!).Created;
            Invariants.Require(waited < OperatorHub.Timeout + TimeSpan.FromSeconds(1),
                $"{Node} carries out {message.GetType().Name} after its operator has given up.");
            if (Parent!.IsAlive)
                Node.Root!.Post(message, sender);
            Finish();
        }
    }
}
