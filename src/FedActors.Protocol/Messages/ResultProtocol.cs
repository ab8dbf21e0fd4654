using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Protocol.Messages;

/// <summary>
/// The messages between Coordinator and HospitalAgent after the last round, in which the hub relays a result that it
/// cannot read.
/// <code>
///   coordinator                          hospitals
///      │ ── ResultRequested ─────────────▶ │   to one hospital
///      │ ◀─────────────── ResultProposed ─ │   under a new key R
///      │ ── ResultOffered ───────────────▶ │   to all: compute the result, compare, record, sign
///      │ ◀─────────────── ResultAnswered ─ │
///      │ ── ReleaseRequested ────────────▶ │   to all that agree; later again, for a person's new key
///      │ ◀───────────────────── Released ─ │   R for each researcher
///      │ ── JobClosed ───────────────────▶ │   after the hub has journaled all this
/// </code>
/// A hospital may answer any request with <see cref="RoundProtocol.Declined"/>, or ask for missing sums first.
/// </summary>
public static class ResultProtocol
{
    /// <summary>Coordinator → hospital. Give the result after all rounds before <paramref name="Id"/>. If the job needs
    /// further rounds, this is its newest model.</summary>
    public sealed record ResultRequested(RoundId Id, Digest Generation) : IRoundMessage;

    /// <summary>Hospital → coordinator.</summary>
    public sealed record ResultProposed(RoundId Id, HospitalId Hospital, SealedResult Result)
        : IRoundAnswer, ICarriesPayload
    {
        public Payload GetPayload() => Result.Content;

        public ICarriesPayload With(Payload payload) => this with { Result = Result with { Content = payload } };
    }

    /// <summary>Coordinator → hospital. Say whether this is the result that you compute.</summary>
    public sealed record ResultOffered(RoundId Id, Digest Generation, SealedResult Result) : ICarriesPayload
    {
        public Payload GetPayload() => Result.Content;

        public ICarriesPayload With(Payload payload) => this with { Result = Result with { Content = payload } };
    }

    /// <summary>Hospital → coordinator.</summary>
    public sealed record ResultAnswered(RoundId Id, SealedVerdict Verdict) : IRoundAnswer
    {
        public HospitalId Hospital => Verdict.Hospital;
    }

    /// <summary>Hub → hospital. Encrypt R to the researchers whose keys your officer has approved.</summary>
    /// <param name="Result">As <see cref="SealedResult.ComputeHash"/>.</param>
    /// <param name="WithModel">Whether this hospital shall send the weights too.</param>
    public sealed record ReleaseRequested(
        RoundId Id, Digest Result, ImmutableArray<SealedVerdict> Verdicts, bool WithModel)
        : IRoundMessage;

    /// <summary>Hospital → hub.</summary>
    /// <param name="Result">As <see cref="SealedResult.ComputeHash"/>.</param>
    /// <param name="Model">The weights under R; empty if they were not wanted, or if the job has none.</param>
    public sealed record Released(
        RoundId Id, HospitalId Hospital, Digest Result, ImmutableArray<WrappedKey> Boxes, Payload Model)
        : IRoundAnswer, ICarriesPayload
    {
        public Payload GetPayload() => Model;

        public ICarriesPayload With(Payload payload) => this with { Model = payload };
    }
}
