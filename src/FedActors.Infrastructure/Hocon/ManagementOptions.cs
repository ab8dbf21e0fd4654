using System.Net;
using FedActors.Infrastructure.Faults;

namespace FedActors.Infrastructure.Hocon;

/// <summary>Where a node's management endpoint listens.</summary>
/// <param name="Listen">A loopback address, because the endpoint has no TLS.</param>
/// <param name="Port">Null for one above the hospitals' port, which only a hub has.</param>
public sealed record ManagementOptions(IPAddress Listen, int? Port)
{
    /// <summary>Reads the section <c>management</c>; null if the endpoint is off.</summary>
    public static ManagementOptions? Read(HoconReader reader, bool isHub)
    {
        var listen = reader.Text("listen");
        var isAddress = IPAddress.TryParse(listen == "localhost" ? "127.0.0.1" : listen, out var address);
        if (!reader.IsFaulty("listen") && (!isAddress || !IPAddress.IsLoopback(address!)))
            reader.Report(InfrastructureFaults.EndpointNotProtected,
                $"The management endpoint cannot listen on '{listen}', because it has no TLS.", "listen",
                "Write 127.0.0.1. From another machine, use an identity with the role operator. "
                    + "For probes and metrics, set node.monitoring.");
        // A hospital has no other port that auto could refer to.
        int? port = reader.Text("port") switch
        {
            "auto" when isHub => null,
            "off" => 0,
            _ => (int)reader.Integer("port", 1, 65_535),
        };
        reader.ReportUnknownKeys();
        return port == 0 ? null : new ManagementOptions(address ?? IPAddress.Loopback, port);
    }
}
