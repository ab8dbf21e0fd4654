using System.Net;
using System.Security.Cryptography;
using System.Text;
using FedActors.Infrastructure.Storage;

namespace FedActors.Infrastructure.Membership;

/// <summary>
/// The secret that opens a hub's management endpoint. The hub keeps it in its data folder, and replaces it at each
/// start, so a program that takes over the port of a stopped hub learns nothing of value.
/// <code>
///   command                                        endpoint
///      │ ── request, a random challenge ─────────────▶ │
///      │ ◀─ 401, its address and folder, a proof ───── │   the proof is an HMAC of address and challenge
///      │ ── request, the token, to that address ─────▶ │   only if the token gives the same proof
/// </code>
/// </summary>
public sealed class ManagementToken(string text)
{
    public const string FileName = "management.token";

    /// <summary>The environment variable from which another account passes the token.</summary>
    public const string Variable = "FEDACTORS_NODE_TOKEN";

    public const string ChallengeHeader = "FedActors-Challenge", AddressHeader = "FedActors-Address";
    public const string FolderHeader = "FedActors-Folder", ProofHeader = "FedActors-Proof";

    private const int Length = 64;

    /// <summary>The value of the header <c>Authorization</c>.</summary>
    public string Authorization => $"Bearer {text}";

    /// <summary>Writes a new token into a node's data folder.</summary>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public static ManagementToken Create(string folder)
    {
        var text = RandomNumberGenerator.GetHexString(Length, lowercase: true);
        PrivateFile.WriteAllText(Path.Combine(folder, FileName), $"{text}\n");
        return new ManagementToken(text);
    }

    /// <summary>The token in a node's data folder; null if this account cannot read it.</summary>
    public static ManagementToken? Find(string folder)
    {
        try
        {
            // Any program can name the folder, so the file could be a network share, a pipe or a link to a device.
            var file = new FileInfo(Path.Combine(folder, FileName));
            if (file.FullName.StartsWith(@"\\", StringComparison.Ordinal))
                return null;
            if (file.LinkTarget is not null || file.Length != Length + 1)
                return null;
            return new ManagementToken(File.ReadAllText(file.FullName).TrimEnd());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }

    public bool Accepts(string authorization) => AreEqual(authorization, Authorization);

    /// <summary>Shows that the endpoint at this address has the token, without revealing it.</summary>
    public string Prove(IPEndPoint address, string challenge) => Convert.ToHexString(
        HMACSHA256.HashData(Encoding.UTF8.GetBytes(text), Encoding.UTF8.GetBytes($"{address} {challenge}")));

    public bool IsProvenBy(string proof, IPEndPoint address, string challenge) =>
        AreEqual(proof, Prove(address, challenge));

    private static bool AreEqual(string left, string right) =>
        CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(left), Encoding.UTF8.GetBytes(right));
}
