using Akka.Actor;
using FedActors.Hub.Api;
using FedActors.Hub.Faults;
using FedActors.Infrastructure.Commands;
using FedActors.Protocol.Faults;
using Petabridge.Cmd;
using Petabridge.Cmd.Host;

namespace FedActors.PetabridgeCmd;

/// <summary>
/// Runs operator commands for one connection and sends each answer line by line. A command that follows something ends
/// with the connection. Parent: Petabridge.Cmd. Children: none.
/// </summary>
#pragma warning disable CA1001 // Akka never disposes actors. PostStop disposes the field.
internal sealed class FedCommandActor : CommandHandlerActor
#pragma warning restore CA1001
{
    private readonly OperatorHub _hub;
    private readonly CancellationTokenSource _end = new();

    public FedCommandActor(OperatorHub hub) : base(FedCommands.Palette)
    {
        _hub = hub;
        foreach (var (command, flag, definition) in FedCommands.All)
            Process(definition.Name, typed =>
            {
                var sender = Sender;
                AnswerAsync(command, flag, typed, sender).PipeTo(sender, failure: e => new ErroredCommandResponse(
                    $"An unexpected error occurred ({e.GetType().Name})."));
            });
    }

    protected override void PostStop()
    {
        _end.Cancel();
        _end.Dispose();
        base.PostStop();
    }

    // This method runs outside the actor. It must not touch the actor's fields after its first await.
    private async Task AnswerAsync(OperatorCommand command, OperatorArgument? flag, Command typed, IActorRef sender)
    {
        try
        {
            var clock = _hub.Clock;
            var request = command.Parse(argument => argument == flag ? "" : ReadValue(command, argument, typed));
            await foreach (var reply in HubCommands.RunAsync(_hub, request, _end.Token))
                foreach (var line in ReplyText.Write(request, reply, clock.GetUtcNow()).Split('\n'))
                    sender.Tell(new CommandResponse(line, false));
            sender.Tell(CommandResponse.Empty);
        }
        catch (FaultException refused)
        {
            sender.Tell(new ErroredCommandResponse(string.Join(Environment.NewLine, refused.Faults)));
        }
        catch (OperationCanceledException)
        {
            // The connection is closed.
        }
    }

    private static string? ReadValue(OperatorCommand command, OperatorArgument argument, Command typed)
    {
        if (FedCommands.IsSwitch(argument))
            return null;
        var name = FedCommands.SwitchOf(argument);
        var value = typed.Arguments.FirstOrDefault(pair => pair.Item1 == name)?.Item2;
        if (value is null && argument.IsRequired)
            throw new FaultException(new Fault(
                HubFaults.CommandNotUnderstood, $"'{name}' is missing.", command.Example, argument.Description));
        return value;
    }
}
