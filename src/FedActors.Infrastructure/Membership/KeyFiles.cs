using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;

namespace FedActors.Infrastructure.Membership;

/// <summary>
/// Reads and writes the office's or a member's signing key as PKCS #8, encrypted if it has a passphrase. An instance
/// caches each decrypted key until its file changes, so a command asks for the passphrase only once. Thread-safe.
/// </summary>
/// <param name="askPassphrase">Is called only for an encrypted key. Returns null if nobody can be asked.</param>
public sealed class KeyFiles(Func<string?> askPassphrase)
{
    // The number of iterations follows OWASP's advice for PBKDF2 with SHA-256 (2023).
    private static readonly PbeParameters Encryption =
        new(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 600_000);

    private readonly ConcurrentDictionary<string, byte[]> _decrypted = [];

    /// <summary>Reads only keys without a passphrase, such as that of a node.</summary>
    public static KeyFiles Unattended { get; } = new(() => null);

    /// <summary>Whether the file holds an encrypted key.</summary>
    /// <exception cref="FaultException">As <see cref="PrivateFile.ReadKeyText"/>.</exception>
    public static bool HasPassphrase(string path) => IsEncrypted(PrivateFile.ReadKeyText(path));

    /// <summary>Writes or replaces the file in one step. So a crash leaves the old file or the new one.</summary>
    /// <param name="passphrase">Null for none.</param>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public static void Write(string path, ECDsa key, string? passphrase)
    {
        var text = passphrase is null
            ? key.ExportPkcs8PrivateKeyPem()
            : key.ExportEncryptedPkcs8PrivateKeyPem(passphrase, Encryption);
        PrivateFile.WriteAllBytes(path, Encoding.ASCII.GetBytes($"{text}\n"), isFlushed: true);
    }

    /// <exception cref="FaultException">FA-7205: the passphrase is missing or wrong. Or as
    /// <see cref="PrivateFile.Read"/>.</exception>
    public ECDsa Read(string path)
    {
        var text = PrivateFile.ReadKeyText(path);
        if (!IsEncrypted(text))
            return PrivateFile.Read(path);
        var plain = _decrypted.GetOrAdd(text, _ => Decrypt(text, path));
        var key = ECDsa.Create();
        key.ImportPkcs8PrivateKey(plain, out _);
        return key;
    }

    private static bool IsEncrypted(string text) => text.Contains("ENCRYPTED PRIVATE KEY", StringComparison.Ordinal);

    private byte[] Decrypt(string text, string path)
    {
        var passphrase = askPassphrase() ?? throw Refuse("The key has a passphrase, and none was given.", path);
        using var key = ECDsa.Create();
        try
        {
            key.ImportFromEncryptedPem(text, passphrase);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw Refuse("The passphrase does not unlock the key.", path);
        }
        return key.ExportPkcs8PrivateKey();
    }

    private static FaultException Refuse(string what, string path) => new(new Fault(
        InfrastructureFaults.PassphraseWrong, what, path,
        "Type it at a terminal or in a notebook, or set FEDACTORS_PASSPHRASE or FEDACTORS_PASSPHRASE_FILE. "
            + "Nothing was changed."));
}
