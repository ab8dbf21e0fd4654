using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Hospital.Releases;
using FedActors.Hospital.Site;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>
/// Protects one job's vectors from the hub. Real nodes always use <see cref="SecureAggregationClient"/>. Methods refuse
/// a request by throwing <see cref="RoundRefusedException"/> or <see cref="FaultException"/>. Not thread-safe.
/// </summary>
public interface ISumProtection : IDisposable
{
    /// <summary>Whether the party keeps its last vector and its last answer, to repeat them.</summary>
    bool RepeatsAnswers => true;

    /// <summary>Answers a message of the <see cref="KeyProtocol"/>.</summary>
    /// <param name="lastRound">As <see cref="KeyAnnouncement.LastRound"/>.</param>
    void HandleKeyMessage(IRoundMessage message, int lastRound, AggregationContext context);

    /// <summary>The job key of the current key generation, which must be this one. Do not dispose it.</summary>
    SecretKey RequireGeneration(Digest generation, AggregationContext context);

    /// <summary>Checks that the hospital may mask a vector for this offer.</summary>
    void RequireValidOffer(RoundOffer offer, RoundTask round, LastRelease last, AggregationContext context);

    /// <summary>The words of a true sum; null for any other sum.</summary>
    /// <param name="isWellFormed">Whether a true sum of this offer may have these hospitals.</param>
    ReadOnlyMemory<byte>? Open(SealedSum sum, SumShape shape, AggregationContext context, out bool isWellFormed);

    /// <summary>The first answer of an attempt.</summary>
    /// <param name="vector">Changed in place. The answer may keep it.</param>
    IRoundAnswer Mask(RoundOffer offer, SumShape shape, byte[] vector, AggregationContext context);

    /// <summary>The answer to a later question of a guarded attempt.</summary>
    IRoundAnswer Answer(IRoundMessage question, AggregationContext context);

    /// <summary>Wipes the secrets of the open attempt.</summary>
    void EndAttempt();

    /// <summary>Whose signatures a result needs before any researcher gets it.</summary>
    ReleaseRule ChooseReleaseRule(JobHistory history, AggregationContext context);
}

/// <summary>Specifies whose signatures a result needs before a hospital encrypts it for a researcher.</summary>
/// <param name="Reviewers">Each of them must sign. While there is one, researchers get no progress either.</param>
/// <param name="Voters">Most of them must sign, unless there is none. A hospital signs one result, so a job without
/// noise cannot release two models. Their difference would be a sum.</param>
public sealed record ReleaseRule(ImmutableArray<HospitalId> Reviewers, ImmutableArray<HospitalId> Voters)
{
    /// <summary>The hospitals whose signatures would help; empty if these signers are enough.</summary>
    public ImmutableArray<HospitalId> ListMissing(IReadOnlySet<HospitalId> signers)
    {
        var silent = Voters.RemoveAll(signers.Contains);
        var hasMajority = 2 * silent.Length < Voters.Length;
        return [.. Reviewers.RemoveAll(signers.Contains).Union(hasMajority ? [] : silent).Order()];
    }
}
