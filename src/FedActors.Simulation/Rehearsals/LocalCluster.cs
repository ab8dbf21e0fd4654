using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Storage;

namespace FedActors.Simulation.Rehearsals;

/// <summary>
/// Three seed nodes on one database, with the hospitals as cluster members. The node files are the templates
/// <c>hocon/member.conf</c> and <c>hocon/hospital-member.conf</c>, with this machine's addresses.
/// </summary>
internal sealed class LocalCluster : IAsyncDisposable
{
    private const string Loopback = "127.0.0.1";
    private const string PasswordName = "db.password";

    private readonly LocalFederation _federation;
    private readonly HostPort[] _addresses;
    private readonly string[] _seeds;
    private readonly string _password = RandomNumberGenerator.GetHexString(32);
    private readonly int _databasePort = FreePorts.Reserve();

    /// <summary>Begins to start the database, and gives the office the hub's three addresses.</summary>
    /// <param name="federation">Has no members yet. Its hub's address becomes that of the first node.</param>
    /// <inheritdoc cref="LocalPostgres(int, string)" path="/exception"/>
    public LocalCluster(LocalFederation federation)
    {
        _federation = federation;
        _addresses = [federation.Office.State.List.Hubs[0], ReserveAddress(), ReserveAddress()];
        // Among nodes that join together, the lowest address leads. That should be the first node.
        _seeds = [.. Hubs.Select(_ => $"{ReserveAddress()}").Order(StringComparer.Ordinal)];
        federation.Office.MoveHub([.. _addresses]);
        Database = new LocalPostgres(_databasePort, _password);
    }

    /// <summary>The names of the hub's nodes.</summary>
    public static ImmutableArray<string> Hubs { get; } = ["hub1", "hub2", "hub3"];

    public LocalPostgres Database { get; }

    /// <summary>Writes the one file that the hub's nodes share, and says how to start each of them.</summary>
    public List<NodeLaunch> WriteHubs(IEnumerable<string> hospitals)
    {
        PrivateFile.WriteAllText(_federation.PathOf(LocalFederation.Hub, PasswordName), _password);
        var node = ReadTemplate("member.conf");
        node["storage"]!["postgresql"] = new JsonObject
        {
            ["port"] = _databasePort,
            ["database"] = LocalPostgres.Database,
            ["password-file"] = PasswordName,
            ["tls"] = "off",
        };
        node["hub"]!["address"] = $"{_addresses[0]}";
        var cluster = node["hub"]!["cluster"]!;
        cluster["nodes"] = HoconWriter.CreateList(_seeds);
        cluster["self"] = _seeds[0];
        cluster["hospitals"] = HoconWriter.CreateList(hospitals);
        var file = _federation.WriteNodeFile(LocalFederation.Hub, HoconWriter.Write(node));
        return [.. Hubs.Select(Launch)];

        NodeLaunch Launch(string name, int index) => new(name, file)
        {
            Overrides =
            [
                $"node.data=../{name}/state", $"node.hub.address={_addresses[index]}",
                $"node.hub.cluster.self={_seeds[index]}",
            ],
        };
    }

    /// <summary>The section <c>node.hospital</c> of a new member.</summary>
    public JsonObject DescribeMember()
    {
        var hospital = ReadTemplate("hospital-member.conf")["hospital"]!.DeepClone().AsObject();
        var self = ReserveAddress();
        hospital["cluster"]!["nodes"] = HoconWriter.CreateList(_seeds);
        hospital["cluster"]!["self"] = $"{self}";
        hospital["management"]!["port"] = self.Port + 1;
        return hospital;
    }

    public ValueTask DisposeAsync() => Database.DisposeAsync();

    private static HostPort ReserveAddress() => new(Loopback, FreePorts.Reserve());

    private static JsonObject ReadTemplate(string name)
    {
        var node = HoconReader.Of(ReferenceConfig.Load(name), "node", name, []).ToTree();
        node.Remove("role");
        return node;
    }
}
