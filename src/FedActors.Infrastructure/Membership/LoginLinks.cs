using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Cryptography;

namespace FedActors.Infrastructure.Membership;

/// <summary>
/// Manages one-time login links. Each link is a file in a private folder, named after the hash of its code, so anyone
/// who can write to that folder can issue one. Several processes may share the folder.
/// </summary>
public sealed class LoginLinks(string folder, TimeProvider clock)
{
    public static TimeSpan Lifetime { get; } = TimeSpan.FromMinutes(15);

    private readonly Lock _gate = new();

    private string AddressFile => Path.Combine(folder, "address");

    /// <summary>The links of a hospital's node.</summary>
    /// <param name="data">The node's data folder.</param>
    public static LoginLinks ForNode(string data, TimeProvider clock) => new(Path.Combine(data, "console"), clock);

    /// <summary>Says where the console listens now. All earlier links end.</summary>
    /// <param name="address">Null if the console has stopped.</param>
    /// <exception cref="IOException">The folder cannot be written.</exception>
    public void Announce(Uri? address)
    {
        if (Directory.Exists(folder))
            Directory.Delete(folder, recursive: true);
        if (address is null)
            return;
        PrivateFile.EnsureFolder(folder);
        PrivateFile.WriteAllText(AddressFile, address.AbsoluteUri);
    }

    /// <summary>A new link for this person; null if no console is announced.</summary>
    /// <exception cref="IOException">The folder cannot be written.</exception>
    public Uri? Issue(string person)
    {
        if (!File.Exists(AddressFile))
            return null;
        var code = RandomNumberGenerator.GetHexString(32, lowercase: true);
        PrivateFile.WriteAllText(
            Name(code), JsonSerializer.Serialize(new Ticket(person, clock.GetUtcNow() + Lifetime)));
        return new Uri(new Uri(File.ReadAllText(AddressFile)), $"login/{code}");
    }

    /// <summary>Uses a link up. Returns its person; null if the code is unknown, used or too old.</summary>
    public string? Redeem(string code)
    {
        lock (_gate)
        {
            if (!File.Exists(Name(code)))
                return null;
            var ticket = JsonSerializer.Deserialize<Ticket>(File.ReadAllText(Name(code)))!;
            File.Delete(Name(code));
            return clock.GetUtcNow() < ticket.Until ? ticket.Person : null;
        }
    }

    private string Name(string code) => Path.Combine(folder, $"{Digest.Of(Encoding.UTF8.GetBytes(code))}.link");

    private sealed record Ticket(string Person, DateTimeOffset Until);
}
