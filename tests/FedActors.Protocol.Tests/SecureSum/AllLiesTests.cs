using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Protocol.Tests.SecureSum;

/// <summary>
/// The hub and the last of four hospitals tell each honest hospital its own story: the kind of the attempt, the dealers
/// and the survivors. This covers two sets of survivors, false dropouts, and a direct attempt for only one hospital.
/// The attackers then remove every pad and every mask whose key they have.
/// </summary>
public sealed class AllLiesTests
{
    [Test]
    public void No_lie_opens_a_single_vector_or_two_sums()
    {
        var opened = TellAllLies(quorum: 3);

        Assert.That(opened, Has.Count.EqualTo(8 * 8 * 8));
        Assert.That(opened.Select(sums => sums.Count), Has.Some.EqualTo(1).And.All.AtMost(1));
        Assert.That(opened.SelectMany(sums => sums).Select(sum => sum.Length), Is.All.AtLeast(2));
    }

    [Test]
    public void With_a_smaller_quorum_some_lie_opens_a_single_vector() =>
        Assert.That(TellAllLies(quorum: 2).SelectMany(sums => sums).Select(sum => sum.Length), Has.Some.EqualTo(1));

    // For each combination of stories: the sets of honest hospitals whose sum the attackers can read.
    private static List<List<HospitalId[]>> TellAllLies(int quorum)
    {
        using var consortium = new Consortium(4);
        using var twin = new Consortium(4);
        twin.Shape =
            consortium.Shape = consortium.Shape with { Thresholds = Thresholds.For(4) with { Quorum = quorum } };
        var ids = consortium.Ids;
        var combinations = from first in ListStories(ids[0], ids)
                           from second in ListStories(ids[1], ids)
                           from third in ListStories(ids[2], ids)
                           select (Story[])[first, second, third];
        return [.. combinations.Select(stories => new Attack(consortium, twin, stories).ListOpenSums())];
    }

    private static IEnumerable<Story> ListStories(HospitalId id, ImmutableArray<HospitalId> all)
    {
        var triples = all.Remove(id).Select(missing => all.Remove(missing)).ToList();
        return
        [
            new Story(id, IsGuarded: false, all, all),
            new Story(id, IsGuarded: true, all, all),
            .. triples.Select(triple => new Story(id, IsGuarded: true, all, triple)),
            .. triples.Select(triple => new Story(id, IsGuarded: true, triple, triple)),
        ];
    }

    private sealed record Story(
        HospitalId Hospital, bool IsGuarded, ImmutableArray<HospitalId> Dealers, ImmutableArray<HospitalId> Survivors);

    private sealed class Attack
    {
        private readonly Consortium _consortium;
        private readonly Story[] _stories;
        private readonly RoundOffer _guarded;
        private readonly RoundOffer _direct;
        private readonly AttemptKeys _guardedKeys;
        private readonly AttemptKeys _directKeys;
        private readonly Dictionary<HospitalId, GuardedAttempt> _attempts = [];
        private readonly Dictionary<HospitalId, Upload> _uploads = [];
        private readonly List<(HospitalId Dealer, bool IsSeed, HospitalId Holder, byte[] Bytes)> _shares = [];

        /// <param name="twin">Gives the colluder its keys for a second view of the same serial.</param>
        public Attack(Consortium consortium, Consortium twin, Story[] stories)
        {
            _consortium = consortium;
            _stories = stories;
            _guarded = consortium.MakeOffer(isGuarded: true);
            _direct = _guarded with { IsGuarded = false };
            _guardedKeys = consortium.Use(Colluder, _guarded);
            _directKeys = twin.Use(Colluder, _direct);
            _attempts[Colluder] = new GuardedAttempt(_guardedKeys, [], note: null, SecureRandomSource.Instance);
            foreach (var story in stories)
                Begin(story);
            var signatures = stories.Where(description => description.IsGuarded).SelectMany(UploadAndSign).ToList();
            foreach (var story in stories.Where(story => story.IsGuarded))
                CollectShares(story, signatures);
        }

        private HospitalId Colluder => _consortium.Ids[^1];

        public List<HospitalId[]> ListOpenSums()
        {
            var bare = _stories.Where(story => _uploads.ContainsKey(story.Hospital))
                .ToDictionary(story => story.Hospital, RemoveKnownMasks);
            var subsets = Enumerable.Range(1, (1 << bare.Count) - 1)
                .Select(bits => bare.Keys.Where((_, index) => (bits >> index & 1) == 1).ToArray());
            return [.. subsets.Where(IsOpen)];

            bool IsOpen(HospitalId[] subset)
            {
                var sum = new byte[_consortium.Shape.Bytes];
                foreach (var id in subset)
                    MaskStream.Add(sum, bare[id], wordBits: 32);
                return _consortium.Decode(sum).SequenceEqual(_consortium.AddValues(subset));
            }
        }

        private void Begin(Story story)
        {
            if (story.IsGuarded)
                _attempts[story.Hospital] = _consortium.Guard(story.Hospital, _guarded);
            else
                _uploads[story.Hospital] = _consortium.Mask(story.Hospital, _direct);
        }

        // A hospital in a direct attempt has dealt no envelope.
        private IEnumerable<Consistency> UploadAndSign(Story story)
        {
            var id = story.Hospital;
            var envelopes = story.Dealers.Remove(id).Select(dealer => FindEnvelope(dealer, id));
            if (Refusal.Catch(
                () => _attempts[id].Answer(new Inbox(_guarded.Id, story.Dealers, [.. envelopes]))) is { } upload)
            {
                _uploads[id] = upload;
                yield return _attempts[id].Answer(
                    new Survivors(_guarded.Id, story.Survivors), _consortium.Signers[id].Key);
            }
        }

        private ByteString FindEnvelope(HospitalId dealer, HospitalId holder) =>
            _attempts.GetValueOrDefault(dealer)?.Deal.Envelopes[_consortium.Ids.IndexOf(holder)] ?? default;

        private void CollectShares(Story story, List<Consistency> signatures)
        {
            var id = story.Hospital;
            using var key = _guardedKeys.DeriveEnvelopeKey(id, dealer: id);
            var both = Cipher.Decrypt(key, FindEnvelope(id, Colluder))!.Span.ToArray();
            _shares.AddRange([(id, true, Colluder, both[..32]), (id, false, Colluder, both[32..])]);

            var sets = GuardedAttempt.ComputeConsistencyHash(_guardedKeys.Seal.View, story.Dealers, story.Survivors);
            var forged = new Consistency(_guarded.Id, Colluder, _consortium.Signers[Colluder].Key.Sign(sets));
            var request = new UnmaskRequest(_guarded.Id, [forged, .. signatures]);
            var released = Refusal.Catch(() => _attempts[id].Answer(request, _consortium.Roster))?.Shares ?? [];
            foreach (var (dealer, share) in story.Dealers.Zip(released))
                _shares.Add((dealer, story.Survivors.Contains(dealer), id, share.Span.ToArray()));
        }

        private byte[] RemoveKnownMasks(Story story)
        {
            var id = story.Hospital;
            var together = Masks.HashHospitals(story.Dealers);
            var keys = story.IsGuarded ? _guardedKeys : _directKeys;
            using var masks = new Masks();
            masks.Subtract(keys.Seal.DerivePad(_uploads[id].Contribution));
            if (story.IsGuarded && Recover(id, isSeed: true) is { } own)
                masks.Subtract(Masks.DeriveSelfMaskKey(own, together));
            foreach (var other in story.Dealers.Remove(id))
            {
                if ((other == Colluder ? keys.GetSeed(id) : RecoverPair(story, other)) is { } seed)
                    masks.AddPair(seed, other, id, together);
            }
            var words = _uploads[id].Vector.Words.TakeBytes();
            masks.Apply(tag: 0, words, wordBits: 32);
            return words;
        }

        // An escrow holds the seed of a guarded view. In a direct attempt, it is worthless.
        private SecretKey? RecoverPair(Story story, HospitalId other) =>
            story.IsGuarded ? OpenEscrow(story.Hospital, other) ?? OpenEscrow(other, story.Hospital) : null;

        private SecretKey? OpenEscrow(HospitalId dealer, HospitalId other)
        {
            if (Recover(dealer, isSeed: false) is not { } key)
                return null;
            var escrow = _attempts[dealer].Deal.Dealer.Escrows[_consortium.Ids.IndexOf(other)];
            return GuardedAttempt.ToggleEscrow(escrow.Span, key, other);
        }

        private SecretKey? Recover(HospitalId dealer, bool isSeed)
        {
            var shares = _shares.FindAll(share => share.Dealer == dealer && share.IsSeed == isSeed);
            if (shares.Count < _consortium.Shape.Thresholds.Quorum)
                return null;
            var secret = new byte[SecretKey.Size];
            var combiner = new ShareCombiner(
                [.. shares.Select(share => (ushort)(_consortium.Ids.IndexOf(share.Holder) + 1))]);
            combiner.Combine([.. shares.SelectMany(share => share.Bytes)], secret);
            return SecretKey.Copy(secret);
        }
    }
}
