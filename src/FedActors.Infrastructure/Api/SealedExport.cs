using FedActors.Protocol.Studies;

namespace FedActors.Infrastructure.Api;

/// <summary>What the hub answers to <c>job export</c>. The researcher's own program opens and checks it.</summary>
/// <param name="Result">With only the caller's boxes. The model is only named: <c>GET /models/JOB</c> gives it.</param>
public sealed record SealedExport(SignedStudy Study, SignedJob Job, ReleasedResult Result) : HubReply;
