using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Hospital.Connection;

/// <summary>
/// A hospital's client for its hub. Every method throws <see cref="HubException"/> if it cannot reach the hub.
/// </summary>
public interface IHubClient : IDisposable
{
    /// <summary>Asks the hub a question.</summary>
    /// <param name="timeout">How long the answer may take.</param>
    Task<IWireMessage> AskAsync(
        SessionProtocol.ISessionQuestion question, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>Reads a file of the hub. After an interruption, continues with the first missing byte.</summary>
    Task FetchAsync(Download file, CancellationToken cancellationToken);

    /// <summary>Sends a file to the hub, which has requested it. After an interruption, continues with the first byte
    /// that the hub misses.</summary>
    /// <param name="getChunkAt">Returns the bytes from an offset on, at least one.</param>
    Task SendAsync(Digest name, long total, Func<long, ByteString> getChunkAt, CancellationToken cancellationToken);
}

/// <summary>Thrown when the hub is unreachable or refuses a request.</summary>
/// <param name="isFinal">Whether it is useless to try the same again.</param>
public sealed class HubException(Fault fault, bool isFinal = false, Exception? cause = null)
    : Exception(fault.What, cause)
{
    public Fault Fault => fault;

    public bool IsFinal => isFinal;

    /// <summary>Whether the connection ended without an answer. A proxy cuts a silent connection in this way. The hub
    /// refuses a certificate in this way.</summary>
    public bool WasCut => InnerException is HttpRequestException { HttpRequestError: HttpRequestError.ResponseEnded };
}
