using FedActors.Protocol.Studies;

namespace FedActors.Infrastructure.Api;

/// <summary>
/// The hub's encrypted reply to <c>job export</c>, which the researcher's client decrypts and verifies.
/// </summary>
/// <param name="Result">With only the caller's boxes. The model is only named: <c>GET /models/JOB</c> gives it.</param>
public sealed record SealedExport(SignedStudy Study, SignedJob Job, ReleasedResult Result) : HubReply;
