namespace FedActors.Infrastructure.Transport;

/// <summary>The HTTP headers used on the hub's port for hospitals.</summary>
public static class HubHeaders
{
    /// <summary>Names the kind of message in a request or response.</summary>
    public const string Kind = "Message";

    /// <summary>In a response with status 409: the first byte that the hub misses.</summary>
    public const string NextByte = "Next-Byte";
}
