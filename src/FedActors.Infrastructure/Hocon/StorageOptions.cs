namespace FedActors.Infrastructure.Hocon;

/// <summary>
/// The databases that can hold a node's journal. The underlying library supports more, but nodes do not.
/// </summary>
public enum StorageProvider { Sqlite = 1, Postgresql = 2 }

/// <param name="Postgresql">Null for SQLite.</param>
public sealed record StorageOptions(StorageProvider Provider, PostgresOptions? Postgresql)
{
    public static StorageOptions Sqlite { get; } = new(StorageProvider.Sqlite, null);
}

/// <summary>Connection settings for a PostgreSQL database.</summary>
/// <param name="Place">File and key path of the section, as faults name it.</param>
/// <param name="PasswordFile">Empty to send no password.</param>
/// <param name="Tls">Whether to use TLS and check the server's certificate and name.</param>
/// <param name="RootCertificate">A PEM file. Empty for the machine's own roots.</param>
public sealed record PostgresOptions(
    string Place, string Host, int Port, string Database, string User, string PasswordFile, bool Tls,
    string RootCertificate)
{
    /// <summary>The servers in <see cref="Host"/>, which is a comma-separated list. Each may have its own port.
    /// </summary>
    public IReadOnlyList<HostPort> ListServers() =>
    [
        .. Host.Split(',', StringSplitOptions.TrimEntries)
            .Select(entry => HostPort.TryParse(entry) ?? new HostPort(entry, Port)),
    ];

    /// <summary>The servers with their ports, for a message.</summary>
    public string DescribeServers() => string.Join(", ", ListServers());
}
