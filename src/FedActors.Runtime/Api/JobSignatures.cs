using System.Text.Json.Serialization;
using FedActors.Protocol.Studies;

namespace FedActors.Runtime.Api;

/// <summary>The reply to <c>job export --signatures</c>.</summary>
public sealed record JobSignatures(string Job) : HubReply
{
    /// <summary>The exact text of <c>result.json</c>, which the hospitals signed. Null unless the job is done.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string? Result { get; init; }

    /// <summary>Null unless the job is done.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public SignatureFile? Signatures { get; init; }
}
