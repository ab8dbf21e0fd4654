using System.Collections.Immutable;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Admin.Setup;

/// <summary>Where a hospital's node serves its console: <c>node.hospital.console</c>.</summary>
/// <param name="Port">The port on loopback; 0 for a free one, and null for none.</param>
/// <param name="LoginLifetime">How long a login lasts.</param>
/// <param name="Intranet">Null unless officers log in from other machines.</param>
public sealed record ConsoleOptions(int? Port, TimeSpan LoginLifetime, OidcOptions? Intranet)
{
    internal static ConsoleOptions Read(HoconReader reader)
    {
        int? port = reader.Text("port") switch
        {
            "auto" => 0,
            "off" => null,
            _ => (int)reader.Integer("port", 1, 65_535),
        };
        var consoleOptions =
            new ConsoleOptions(port, reader.Duration("session", TimeSpan.FromMinutes(1), TimeSpan.FromHours(12)),
            OidcOptions.Read(reader.Section("intranet")));
        reader.ReportUnknownKeys();
        return consoleOptions;
    }
}

/// <summary>The console's door on a hospital's intranet, with TLS and OpenID Connect.</summary>
/// <param name="Address">The host and port in the officers' browsers.</param>
/// <param name="Certificate">A PEM file, which may hold the chain too.</param>
/// <param name="Key">A PEM file.</param>
/// <param name="Authority">The provider's issuer address.</param>
/// <param name="Group">Only its members get in.</param>
public sealed record OidcOptions(
    HostPort Address, string Listen, string Certificate, string Key, Uri Authority, string ClientId,
    string ClientSecretFile, ImmutableArray<string> Scopes, string GroupClaim, string Group)
{
    private static readonly string[] Required =
        ["certificate", "key", "authority", "client-id", "client-secret-file", "group-claim", "group"];

    // Null if the section has no address.
    internal static OidcOptions? Read(HoconReader reader)
    {
        var address = reader.Text("address", "") is { Length: > 0 } text
            ? HostPort.Read(reader, "address", text)
            : null;
        var authority = SecureUrl.Read(reader, "authority", reader.Text("authority", ""));
        var options = new OidcOptions(address!, reader.Text("listen", ""), reader.FilePath("certificate", ""),
            reader.FilePath("key", ""), authority!, reader.Text("client-id", ""),
            reader.FilePath("client-secret-file", ""), [.. reader.Texts("scopes")], reader.Text("group-claim", ""),
            reader.Text("group", ""));
        reader.ReportUnknownKeys();
        if (address is null)
            return null;
        if (!System.Net.IPAddress.TryParse(options.Listen, out _))
            reader.Report(InfrastructureFaults.AddressMalformed, $"'{options.Listen}' is not an IP address.", "listen",
                "Write an address of this machine, or 0.0.0.0 for all of them.");
        foreach (var key in Required.Where(key => reader.Text(key, "").Length == 0))
            reader.Report(InputFaults.MissingKey, $"The console on the intranet needs {key}.", key,
                "docs/govern/consoles.md explains each key.");
        return options;
    }
}
