namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>job export</c>. The document is the job's <c>result.json</c>.</summary>
/// <param name="Json">In UTF-8. Its spaces are not those of the signed file.</param>
public sealed record ExportedResult(byte[] Json) : HubReply;
