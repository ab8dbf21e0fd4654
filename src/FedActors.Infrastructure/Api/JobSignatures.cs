using FedActors.Protocol.Studies;

namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>job export --signatures</c>.</summary>
/// <param name="Result">The exact text of <c>result.json</c>, which the hospitals signed.</param>
public sealed record JobSignatures(string Job, string Result, SignatureFile Signatures) : HubReply;
