using System.Security.Authentication;

namespace FedActors.Infrastructure.Transport;

/// <summary>Explains a failed handshake with the hub.</summary>
public static class TlsFailure
{
    /// <summary>A sentence without its full stop.</summary>
    public static string Describe(Exception failure) =>
        // Only a rejected certificate has no cause in the system's TLS library.
        failure.InnerException is AuthenticationException { InnerException: null }
            ? "The server did not present a valid certificate for this hub"
            : "The TLS handshake failed. Use a system that has TLS 1.3, unlike Windows 10 and Windows Server 2019";
}
