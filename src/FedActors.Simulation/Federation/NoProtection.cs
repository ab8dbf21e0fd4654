using FedActors.Core.Steps;
using FedActors.Hospital.Releases;
using FedActors.Hospital.SecureAggregation;
using FedActors.Hospital.Site;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Simulation.Federation;

/// <summary>Sends vectors as they are. The sums are the same integers as with masks and pads. Only a simulation of very
/// many or very few hospitals uses this.</summary>
internal sealed class NoProtection : ISumProtection
{
    private static readonly ByteString Nonce = new(new byte[Contribution.NonceSize]);
    private static readonly SecretKey Key = SecretKey.Copy(new byte[SecretKey.Size]);

    private bool _hasGreeted;

    // A thousand hospitals cannot each keep copies of a model.
    public bool RepeatsAnswers => false;

    public void HandleKeyMessage(IRoundMessage message, int lastRound, AggregationContext context)
    {
        var wanted = (KeyProtocol.AnnouncementRequested)message;
        var announcement = new KeyAnnouncement(
            context.SignedJob.Hash, context.Hospital, new(default, default), lastRound, Reviews: false, null);
        _hasGreeted = true;
        context.Tell(new AggregationNotification.NewGeneration());
        context.Reply(new KeyProtocol.AnnouncementSent(wanted.Id, wanted.Ticket, announcement));
    }

    // The question that begins a key generation also completes the job.
    public SecretKey RequireGeneration(Digest generation, AggregationContext context) => _hasGreeted
        ? Key
        : throw new RoundRefusedException(DropReason.NeedsKeys, SumFaults.SecaggSecretsLost, "The run has restarted.");

    public void RequireValidOffer(RoundOffer offer, RoundTask round, LastRelease last, AggregationContext context) { }

    public ReadOnlyMemory<byte>? Open(SealedSum sum, SumShape shape, AggregationContext context, out bool isWellFormed)
    {
        isWellFormed = true;
        return sum.Vector.Words.Bytes.AsMemory();
    }

    public IRoundAnswer Mask(RoundOffer offer, SumShape shape, byte[] vector, AggregationContext context)
    {
        var contribution = new Contribution(context.Hospital, Nonce, Note: null);
        return new RoundProtocol.Upload(offer.Id, shape.Plan, contribution, SealedVector.Of(shape.WordBits, 0, vector));
    }

    public IRoundAnswer Answer(IRoundMessage question, AggregationContext context) =>
        throw new InvalidOperationException("An attempt without masks has only one question.");

    public void EndAttempt() { }

    public ReleaseRule ChooseReleaseRule(JobHistory history, AggregationContext context) => new([], []);

    public void Dispose() { }
}
