using System.Security.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Faults;
using FedActors.Runtime.Storage;

namespace FedActors.Runtime.Membership;

/// <summary>The office's private key as PKCS #8, encrypted if the office has a passphrase.</summary>
internal static class RootKeyFile
{
    // The number of iterations follows OWASP's advice for PBKDF2 with SHA-256 (2023).
    private static readonly PbeParameters Encryption =
        new(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 600_000);

    public static void Write(string path, ECDsa key, string? passphrase)
    {
        if (passphrase is null)
        {
            PrivateFile.Write(path, key);
            return;
        }
        using var writer = new StreamWriter(PrivateFile.Create(path));
        writer.WriteLine(key.ExportEncryptedPkcs8PrivateKeyPem(passphrase, Encryption));
    }

    /// <param name="askPassphrase">Is called only if the key is encrypted.</param>
    public static ECDsa Read(string path, Func<string?> askPassphrase)
    {
        var text = File.Exists(path) ? File.ReadAllText(path) : "";
        if (!text.Contains("ENCRYPTED PRIVATE KEY", StringComparison.Ordinal))
            return PrivateFile.Read(path);
        var key = ECDsa.Create();
        try
        {
            key.ImportFromEncryptedPem(text, askPassphrase() ?? "");
            return key;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            key.Dispose();
            throw new FaultException(new Fault(RuntimeFaults.PassphraseWrong,
                "The passphrase of the office's key is missing or wrong.", path,
                "Type it at a terminal, or set FEDACTORS_PASSPHRASE or FEDACTORS_PASSPHRASE_FILE."));
        }
    }
}
