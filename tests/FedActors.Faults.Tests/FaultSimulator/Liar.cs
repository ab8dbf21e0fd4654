using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>A dishonest hub. It changes a message just before the message leaves, and differently for each hospital.
/// </summary>
internal sealed class Liar(FaultSimulator world)
{
    private readonly List<SealedSum> _sums = [];

    /// <summary>A hub with an accomplice counts as lying. Jobs may then fail for any reason.</summary>
    public bool HasLied { get => field || world.Accomplice.Revoked is not null; private set; }

    private Timeline Time => world.Time;

    public IWireMessage Change(HospitalId receiver, IWireMessage message)
    {
        if (message is Offered { Previous: { } seen } && !_sums.Contains(seen))
            _sums.Add(seen);
        if (message is Offered honest && world.Accomplice.Change(honest) is { } forged)
            return forged;
        var canLie = message is Offered or Sums { Rounds.IsEmpty: false } or Inbox or Survivors or UnmaskRequest
            or KeyProtocol.Members or ResultProtocol.ResultOffered or ResultProtocol.ReleaseRequested
            or StudyProtocol.StudyRelayed { Study.Plan.Version: > 1 };
        if (!canLie || !world.Strikes(world.Faults.Lie))
            return message;

        HasLied = true;
        Time.Note($"FAULT: the hub lies to {receiver} in {message.GetType().Name}");
        return message switch
        {
            Offered { Previous: { } sum } offered when Time.Chance(0.7) => offered with { Previous = Forge(sum) },
            Offered offered => offered with { Offer = Change(offered.Offer) },
            Sums sums => sums with { Rounds = sums.Rounds.SetItem(0, Forge(sums.Rounds[0])) },
            Inbox inbox => LeaveOut(inbox, receiver),
            Survivors survivors => survivors with { Hospitals = LeaveOut(survivors.Hospitals) },
            UnmaskRequest request => request with { Signatures = request.Signatures.SetItem(0, request.Signatures[1]) },
            KeyProtocol.Members members => members with { Announcements = LeaveOut(members.Announcements) },
            ResultProtocol.ResultOffered offered =>
                offered with { Result = offered.Result with { Content = Flip(offered.Result.Content) } },
            StudyProtocol.StudyRelayed relayed => new StudyProtocol.StudyRelayed(Replace(relayed.Study)),
            _ => (ResultProtocol.ReleaseRequested)message with { Verdicts = [] },
        };
    }

    private SealedSum Forge(SealedSum sum)
    {
        var other = _sums.Count > 0 ? Time.Choose(_sums) : sum;
        var parts = sum.Contributions;
        var swapped = parts.SetItem(0, parts[0] with { Nonce = parts[1].Nonce });
        return Time.Choose(
            sum.With(Flip(sum.Vector.Words)),
            sum with { Vector = sum.Vector with { Tag = Flip(sum.Vector.Tag) } },
            sum with { Contributions = LeaveOut(parts) },
            sum with { Contributions = swapped },
            sum with { Offer = sum.Offer with { Id = sum.Offer.Id with { Attempt = sum.Offer.Id.Attempt + 1 } } },
            other with { Offer = sum.Offer });
    }

    // Any other version, or the first one under a new number.
    private SignedStudy Replace(SignedStudy study)
    {
        var first = world.Studies[study.Plan.Name];
        var renumbered = first with { Plan = first.Plan with { Version = 4, Reason = "A lie." } };
        return Time.Choose([first, renumbered, .. world.Amendments[first.Plan.Name]]);
    }

    private RoundOffer Change(RoundOffer offer) => Time.Choose(
        offer with { IsGuarded = !offer.IsGuarded },
        offer with { Invited = LeaveOut(offer.Invited) },
        offer with { Serial = offer.Serial - 1 },
        offer with { Id = offer.Id with { Round = Math.Max(1, offer.Id.Round - 1) } });

    private Inbox LeaveOut(Inbox inbox, HospitalId receiver)
    {
        var others = inbox.Dealers.Remove(receiver);
        var victim = Time.Choose(others);
        return new Inbox(inbox.Id, inbox.Dealers.Remove(victim), inbox.Envelopes.RemoveAt(others.IndexOf(victim)));
    }

    private ImmutableArray<T> LeaveOut<T>(ImmutableArray<T> items) => items.Remove(Time.Choose(items));

    private Payload Flip(Payload payload) => Payload.Of(Flip(payload.Bytes));

    private ByteString Flip(ByteString original)
    {
        var bytes = original.Span.ToArray();
        var bit = (int)(Time.DrawSeed() % (ulong)(8 * bytes.Length));
        bytes[bit / 8] ^= (byte)(1 << bit % 8);
        return ByteString.Wrap(bytes);
    }
}
