using System.Security.Cryptography;
using System.Text;
using FedActors.Core.Privacy.Sampling;
using FedActors.Files;
using FedActors.Hospital.Faults;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Records;

/// <summary>
/// Stores the secret key that determines which patients a hospital holds out, as 64 hex digits. Like the privacy
/// ledger, the key belongs to one patient population permanently, and the two should be backed up together. It never
/// appears in a message or log.
/// </summary>
public static class HoldoutKeyFile
{
    /// <summary>The path of the key file that belongs to a ledger.</summary>
    public static string BesideLedger(string ledger) => ledger + ".holdout-key";

    /// <summary>Draws a new key. No file holds it yet.</summary>
    public static byte[] GenerateKey() => RandomNumberGenerator.GetBytes(KeyedHoldout.KeyBytes);

    /// <summary>
    /// Writes the key and returns when it is on the disk. After a crash, the file is either complete or missing.
    /// </summary>
    /// <exception cref="IOException">The file exists, or cannot be written.</exception>
    public static void Write(string path, byte[] key)
    {
        if (File.Exists(path))
            throw new IOException("The file already contains a key.");
        var line = Encoding.ASCII.GetBytes(Convert.ToHexStringLower(key) + "\n");
        PrivateFile.WriteAllBytes(path, line, isFlushed: true, overwrite: false);
        FolderFlush.FlushParent(path);
    }

    /// <exception cref="FaultException">FA-2041: the file cannot be read, or holds no key.</exception>
    public static byte[] Read(string path)
    {
        try
        {
            PrivateFile.EnsureFile(path);
            var text = File.ReadAllText(path).Trim();
            if (text.Length == 2 * KeyedHoldout.KeyBytes && text.All(char.IsAsciiHexDigit))
                return Convert.FromHexString(text);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(HospitalFaults.HoldoutKeyMissing,
                "The hospital's holdout key cannot be read.",
                path, "Check that the user that runs the node can read the file."));
        }
        throw new FaultException(new Fault(HospitalFaults.HoldoutKeyMissing,
            "The file does not contain a holdout key.", path, "Restore the file from the backup of the ledger."));
    }
}
