using System.Collections.Concurrent;
using FedActors.Hospital.Connection;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;

namespace FedActors.TestKit;

/// <summary>Where a <see cref="MessageBrake"/> holds a job.</summary>
public enum JobMoment { BeforeRoundOne, LargeUpload, Signing }

/// <summary>
/// Holds one job between its hospitals and the hub, until the brake is disposed. It loses an answer, so only a new
/// leader continues at once. It acts on the hospitals in this process.
/// </summary>
public sealed class MessageBrake : IDisposable
{
    private static readonly ConcurrentDictionary<string, MessageBrake> ByJob = [];

    private readonly string _job;
    private readonly JobMoment _moment;
    private readonly TaskCompletionSource _held = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _released = new();

    /// <param name="job">The job's name at the nodes. No other test may use it.</param>
    public MessageBrake(string job, JobMoment moment)
    {
        _job = job;
        _moment = moment;
        ByJob[job] = this;
        HubInbox.LosesAnswer = answer => Find(answer)?.Loses(answer) == true;
        HubInbox.BeforePiece = (message, offset) => Find(message)?.HoldUpload(message, offset);
    }

    /// <summary>Completes when the job has reached the moment.</summary>
    public Task Held => _held.Task;

    public void Dispose()
    {
        ByJob.TryRemove(_job, out _);
        _released.TrySetResult();
    }

    private static MessageBrake? Find(IWireMessage message) =>
        message is IRoundMessage round ? ByJob.GetValueOrDefault(round.Id.Job) : null;

    private bool Loses(IWireMessage answer)
    {
        var isLost = (_moment, answer)
            is (JobMoment.BeforeRoundOne, KeyProtocol.Keys) or (JobMoment.Signing, ResultProtocol.ResultAnswered);
        // One lost answer holds the job. The next leader must get its own.
        return isLost && _held.TrySetResult();
    }

    // The first hospital stops within its file. The others complete theirs.
    private void HoldUpload(ICarriesPayload message, long offset)
    {
        var isWithinUpdate = message is RoundProtocol.Upload { Iteration: > 1 } && offset > 0;
        if (_moment == JobMoment.LargeUpload && isWithinUpdate && _held.TrySetResult())
            _released.Task.Wait();
    }
}
