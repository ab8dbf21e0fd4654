//  Unmasking, at the hub
//      Recovers the own seed of every survivor and the escrow key of every dropout, and removes their masks from the
//      sum. The pads remain.
//  Source:   Bonawitz et al., CCS 2017, round 4; wrong shares: Gao (2003), then sets of holders that leave some out.
//  Cost:     one mask for each survivor, and one for each pair of a dropout and a survivor.
//  Errors:   every secret is checked against its dealer's commitment before it changes the sum.

using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Protocol.Exchanges;

/// <summary>
/// The final step of secure aggregation with dropout recovery. The hub reconstructs one secret per hospital from the
/// survivors' Shamir shares, and removes the masks that did not cancel in the sum.
/// </summary>
/// <param name="Invited">The invited hospitals, sorted. A holder's share has its position in this list.</param>
/// <param name="Dealers">The hospitals that have dealt shares, sorted.</param>
/// <param name="Survivors">The hospitals whose vectors are in the sum, sorted.</param>
/// <param name="Responses">At least <paramref name="Quorum"/>, from different survivors. Each has one share of the
/// right length for each dealer.</param>
public sealed record UnmaskingKeys(
    ImmutableArray<HospitalId> Invited, ImmutableArray<Dealer> Dealers, ImmutableArray<HospitalId> Survivors,
    int Quorum, ImmutableArray<UnmaskResponse> Responses)
{
    private const int Size = ShamirSecretSharing.Size;

    /// <summary>Removes the masks from the words, and returns the tag without them.</summary>
    /// <exception cref="FaultException">FA-5015: a secret cannot be recovered. The words are unchanged.</exception>
    public UInt128 Apply(UInt128 tag, Memory<byte> words, int wordBits)
    {
        var together = Masks.HashHospitals([.. Dealers.Select(dealer => dealer.Hospital)]);
        var holders = Responses[..Quorum];
        var combiner = new ShareCombiner(ListPositions(holders));
        using var masks = new Masks();
        foreach (var (index, dealer) in Dealers.Index())
        {
            var hasSurvived = HospitalSet.Contains(Survivors, dealer.Hospital);
            var commitment = hasSurvived ? dealer.SeedCommitment : dealer.EscrowCommitment;
            using var secret = Combine(combiner, holders, index, commitment) ?? CorrectErrors(index, commitment);
            if (hasSurvived)
                masks.Subtract(Masks.DeriveSelfMaskKey(secret, together));
            else
                AddPairs(masks, dealer, secret, together);
        }
        return masks.Apply(tag, words, wordBits);
    }

    // Adds the masks with which the dropout would have cancelled those of the survivors.
    private void AddPairs(Masks masks, Dealer dropout, SecretKey escrowKey, Digest together)
    {
        foreach (var survivor in Survivors)
        {
            var escrow = dropout.Escrows[Invited.BinarySearch(survivor)];
            using var seed = GuardedAttempt.ToggleEscrow(escrow.Span, escrowKey, survivor);
            masks.AddPair(seed, dropout.Hospital, survivor, together);
        }
    }

    // Some shares are wrong. Reed-Solomon decoding may correct them; if not, try sets of holders that leave some out.
    private SecretKey CorrectErrors(int dealer, Digest commitment)
    {
        using var secret = new SecretBuffer(Size);
        using var shares = GatherShares(Responses, dealer);
        var wrong = new bool[Responses.Length];
        var isDecoded = ShareDecoder.TryDecode(ListPositions(Responses), shares.Span, Quorum, secret.Span, wrong);
        if (isDecoded && CheckCommitment(secret, commitment) is { } decoded)
            return decoded;
        foreach (var holders in ListSmallerSets())
        {
            var combiner = new ShareCombiner(ListPositions(holders));
            if (Combine(combiner, holders, dealer, commitment) is { } found)
                return found;
        }
        var name = Dealers[dealer].Hospital;
        throw SumFaults.Refuse(SumFaults.SecaggShareUnrecoverable, $"A secret from {name} cannot be reconstructed from "
            + $"{Responses.Length} shares. {name} has dealt wrong ones, or other hospitals have released wrong ones.");
    }

    // The commitment shows whether a secret is right. So one or two spare shares can be left out by trial.
    private IEnumerable<ImmutableArray<UnmaskResponse>> ListSmallerSets()
    {
        var spare = Responses.Length - Quorum;
        if (spare is not (1 or 2))
            yield break;
        for (var first = 0; first < Responses.Length; first++)
        {
            var rest = Responses.RemoveAt(first);
            if (spare == 1)
            {
                yield return rest;
                continue;
            }
            for (var second = first; second < rest.Length; second++)
                yield return rest.RemoveAt(second);
        }
    }

    private static SecretKey? Combine(
        ShareCombiner combiner, ImmutableArray<UnmaskResponse> holders, int dealer, Digest commitment)
    {
        using var shares = GatherShares(holders, dealer);
        using var secret = new SecretBuffer(Size);
        combiner.Combine(shares.Span, secret.Span);
        return CheckCommitment(secret, commitment);
    }

    private static SecretKey? CheckCommitment(SecretBuffer secret, Digest commitment)
    {
        var key = SecretKey.Copy(secret.Span);
        if (key.ComputeKeyId() == commitment)
            return key;
        key.Dispose();
        return null;
    }

    private static SecretBuffer GatherShares(ImmutableArray<UnmaskResponse> holders, int dealer)
    {
        var shares = new SecretBuffer(holders.Length * Size);
        foreach (var (index, holder) in holders.Index())
            holder.Shares[dealer].Span.CopyTo(shares[(index * Size)..]);
        return shares;
    }

    private ushort[] ListPositions(ImmutableArray<UnmaskResponse> holders) =>
        [.. holders.Select(holder => (ushort)(Invited.BinarySearch(holder.Hospital) + 1))];
}
