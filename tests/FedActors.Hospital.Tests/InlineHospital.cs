using FedActors.Hospital.Agent;
using FedActors.Hospital.SecureAggregation;
using FedActors.Hospital.Site;
using FedActors.Hospital.Steps;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;

namespace FedActors.Hospital.Tests;

/// <summary>A hospital's machine, whose workers run on the test's thread. Its files survive a restart.</summary>
internal sealed class InlineHospital(HospitalSite site) : IDisposable
{
    private HospitalMachine? _machine;
    private StepExecutor? _trainer;
    private StudyInbox? _inbox;

    /// <summary>A change counts from the next start.</summary>
    public HospitalSite Site { get; set; } = site with { ReleaseRecord = new MemoryReleases() };

    public MemoryReleases Releases => (MemoryReleases)Site.ReleaseRecord!;

    public List<Effect.Log> Log { get; } = [];

    /// <summary>Everything that the hospital has sent to the hub.</summary>
    public List<IWireMessage> Said { get; } = [];

    /// <summary>The files that the hospital has let its connection fetch.</summary>
    public List<ExpectedFile> Expected { get; } = [];

    public void Dispose() => Restart();

    public void Restart()
    {
        _machine?.Dispose();
        _machine = null;
        _trainer = null;
        _inbox = null;
    }

    /// <summary>Handles a message and all that follows from it. Returns the answers to the hub.</summary>
    public List<IWireMessage> Receive(object message)
    {
        _machine ??= new HospitalMachine(Site);
        var known = Said.Count;
        if (Site.Studies is { } studies)
            message = new HospitalMachine.StudyLogChanged(studies.StudyLog.Read(), message);
        var inputs = new Queue<(object Input, Peer Sender)>([(message, Peer.Parent)]);
        while (inputs.TryDequeue(out var next))
        {
            var effects = _machine.Handle(next.Input, next.Sender, DateTimeOffset.UnixEpoch).Effects;
            Log.AddRange(effects.OfType<Effect.Log>());
            foreach (var send in effects.OfType<Effect.Send>())
            {
                if (send.Message is ExpectedFile file)
                    Expected.Add(file);
                else if (send.To == Peer.Parent)
                    Said.Add((IWireMessage)send.Message);
                else if (send.Message is StudyProtocol.IStudyQuestion question)
                    Answer(question);
                else
                    inputs.Enqueue((Work(send.Message), send.To == Peer.Self ? send.ReplyTo : send.To));
            }
        }
        return Said[known..];
    }

    private void Answer(StudyProtocol.IStudyQuestion question)
    {
        _inbox ??= new StudyInbox(Site, Log.Add);
        if (_inbox.Receive(question) is { } answer)
            Said.Add(answer);
    }

    private object Work(object task) => task switch
    {
        AggregationTask session => session.Run(),
        StepExecutor.RunStep train => (_trainer ??= new StepExecutor(Site, Log.Add)).RunAsync(train).AsTask().Result,
        StepExecutor.CloseExecutor => new Signal.ChildStopped(),
        _ => task,
    };
}
