using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Protocol.SecureSum;

/// <summary>Checks that the hub and the hospitals both make, so that neither has to trust the other.</summary>
internal static class RosterChecks
{
    /// <summary>The fault in one hospital's keys; null if there is none.</summary>
    public static Refusal? Fault(Advertise advert, RoundSpec spec, Digest session, Roster roster)
    {
        var hospital = advert.Hospital;
        if (!HospitalSet.Holds(spec.Cohort, hospital) || roster.KeyOf(hospital) is not { } key)
            return Refusal.By(AbortCode.NotInvited, hospital, $"{hospital} is not in the cohort");
        if (advert.Session != session)
            return Refusal.By(AbortCode.StaleRound, hospital, $"the keys of {hospital} are of another session");
        if (!key.Verifies(advert.Statement(), advert.Signature))
            return Refusal.By(AbortCode.BadSignature, hospital, $"the keys of {hospital} are not signed by it");
        if (!P256Point.TryParse(advert.EnvelopeKey.Span, out _) || !P256Point.TryParse(advert.MaskKey.Span, out _))
            return Refusal.By(AbortCode.BadKey, hospital, $"a key of {hospital} is not a point on P-256");
        return null;
    }

    /// <summary>The fault in U1; null if there is none.</summary>
    public static Refusal? Fault(ImmutableArray<Advertise> adverts, RoundSpec spec, Digest session, Roster roster)
    {
        if (!HospitalSet.IsSorted([.. adverts.Select(advert => advert.Hospital)]))
            return Refusal.By(AbortCode.ViewMismatch, "the hospitals with keys are not sorted, or one appears twice");
        if (adverts.Length < spec.Thresholds.MinSurvivors)
            return Refusal.By(AbortCode.TooFew,
                $"{adverts.Length} hospitals sent keys, {spec.Thresholds.MinSurvivors} are needed");
        foreach (var advert in adverts)
            if (Fault(advert, spec, session, roster) is { } fault)
                return fault;
        var keys = new HashSet<ByteString>();
        return adverts.Select(advert => DuplicateKey(advert, keys)).FirstOrDefault(fault => fault is not null);
    }

    /// <summary>A known head that contradicts the privacy ledger that a hospital shows; null if there is
    /// none.</summary>
    public static SignedLedgerHead? LedgerAhead(Advertise advert, RoundSpec spec, LedgerWitness witness) =>
        spec.Noise.Kind == NoiseKind.None ? null : witness.Against(advert.Hospital, advert.Ledger);

    /// <summary>The refusal of a hospital whose privacy ledger is older than <paramref name="ahead"/>, or
    /// missing.</summary>
    public static Refusal LedgerBehind(SignedLedgerHead ahead) => Refusal.By(AbortCode.LedgerBehind, ahead.Hospital,
        $"{ahead.Hospital} signed the head of its privacy ledger at record {ahead.Head.Sequence} and does not show one "
            + "that follows it");

    /// <summary>Checks that no two hospitals have the same key or commitment. Otherwise, one party could cancel
    /// masks.</summary>
    /// <param name="keys">All keys seen so far. New ones of <paramref name="advert"/> are added.</param>
    public static Refusal? DuplicateKey(Advertise advert, HashSet<ByteString> keys)
    {
        ByteString[] own = [advert.EnvelopeKey, advert.MaskKey, ByteString.Own(advert.SeedCommitment.ToBytes())];
        if (own[0] == own[1] || own.Any(keys.Contains))
            return Refusal.By(AbortCode.DuplicateKey, advert.Hospital,
                $"a key or commitment of {advert.Hospital} appears twice");
        keys.UnionWith(own);
        return null;
    }

    /// <summary>
    /// Whether at least <paramref name="quorum"/> different survivors signed <paramref name="statement"/>.
    /// </summary>
    /// <param name="verified">Signatures of the same statement that were verified before. New ones are added.</param>
    public static bool IsSigned(
        ImmutableArray<SurvivorSignature> signatures, Consistency statement, ImmutableArray<HospitalId> survivors,
        int quorum, Roster roster, HashSet<SurvivorSignature> verified)
    {
        var signers = new HashSet<HospitalId>();
        // Counts known signatures first, and stops at the quorum. This limits the cost of a message with many others.
        foreach (var signed in signatures.OrderByDescending(verified.Contains))
        {
            var hospital = signed.Hospital;
            if (signers.Count >= quorum)
                break;
            if (!signers.Contains(hospital) && HospitalSet.Holds(survivors, hospital)
                && (verified.Contains(signed) || IsBy(hospital, signed.Signature)))
            {
                verified.Add(signed);
                signers.Add(hospital);
            }
        }
        return signers.Count >= quorum;

        bool IsBy(HospitalId hospital, Signature signature) => roster.KeyOf(hospital) is { } key
            && key.Verifies((statement with { Hospital = hospital }).Statement(), signature);
    }
}
