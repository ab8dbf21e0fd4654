using Akka.Actor;
using FedActors.Hub.Gateway;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;

namespace FedActors.Node.Tests.Scheduling;

/// <summary>Stands for hospitals that approve everything. It passes all other messages on.</summary>
internal sealed class ApprovingGateway : ReceiveActor
{
    public ApprovingGateway(
        IActorRef others,
        Func<GatewayMachine.SendToHospital, StudyProtocol.RequestVerdict, StudyProtocol.RequestVerdict?> change)
    {
        Receive<GatewayMachine.SendToHospital>(say =>
        {
            if (say.Message is not StudyProtocol.AnswersRequested wanted)
            {
                others.Forward(say);
                return;
            }
            var answers = wanted.Requests.Select(request => change(say, new(request, Verdict.Approved)));
            Sender.Tell(
                new StudyProtocol.Answered(
                    say.Hospital, wanted.Number, [.. answers.OfType<StudyProtocol.RequestVerdict>()]));
        });
    }

    /// <param name="change">Gives another answer than the approval; null for none.</param>
    public static Props Props(
        IActorRef others, Func<GatewayMachine.SendToHospital, StudyProtocol.RequestVerdict,
            StudyProtocol.RequestVerdict?>? change = null) =>
        Akka.Actor.Props.Create<ApprovingGateway>(others, change ?? ((_, answer) => answer));
}
