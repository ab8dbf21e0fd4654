using System.Net;
using FedActors.Infrastructure.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Infrastructure.Hocon;

/// <summary>Reads <c>node.storage</c>.</summary>
public static class StorageSection
{
    public static StorageOptions Read(HoconReader storage)
    {
        var provider = EnumNames.Read<StorageProvider>(storage, "provider");
        var server = storage.Section("postgresql");
        var options = new PostgresOptions(
            $"{server.File}: {server.GetPath()}", Needed("host"), (int)server.Integer("port", 1, 65535),
            Needed("database"), Needed("user"), server.FilePath("password-file"), server.Switch("tls"),
            server.FilePath("root-certificate"));
        if (Fault.MayHoldPassword(options.Host))
            server.Report(InfrastructureFaults.AddressMalformed, "This is not a valid host name.", "host",
                "Write only the name, such as db.example.org. The login has its own keys.");
        else if (!options.Tls && !options.ListServers().All(one => IsLoopback(one.Host)))
            server.Report(InfrastructureFaults.DatabaseUnencrypted,
                $"The connection to the database at '{options.Host}' would not be encrypted.",
                "tls", "Turn TLS on at the server and set tls = on. Only a database on this machine may "
                    + "be used without TLS.");
        server.ReportUnknownKeys();
        storage.ReportUnknownKeys();
        return provider == StorageProvider.Sqlite ? StorageOptions.Sqlite : new StorageOptions(provider, options);

        string Needed(string key) =>
            server.NonEmptyText(key, "The value is empty.", "Write a value, or remove the key to use the default.");
    }

    // A path is a socket on this machine.
    private static bool IsLoopback(string host) =>
        host.Length == 0 || host is "localhost" || host.StartsWith('/')
        || IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address);
}
