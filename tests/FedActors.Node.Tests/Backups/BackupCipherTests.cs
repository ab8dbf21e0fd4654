using System.Security.Cryptography;
using FedActors.Node.Backups;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Tests.Backups;

public sealed class BackupCipherTests
{
    private const int Piece = BackupCipher.PieceBytes, Header = 51, Sealed = Piece + 16;

    private static readonly byte[] TwoPieces = Encrypt(new byte[2 * Piece]);

    [Test]
    [Category("Slow")]
    public void A_stream_of_any_length_reads_back([Values(0, 1, Piece, Piece + 1)] int length)
    {
        var plain = RandomNumberGenerator.GetBytes(length);

        Assert.That(Decrypt(Encrypt(plain)), Is.EqualTo(plain));
    }

    [Test]
    public void Equal_content_gives_other_bytes_in_each_piece_and_each_file()
    {
        Assert.That(TwoPieces[Header..(Header + 32)], Is.Not.EqualTo(TwoPieces[(Header + Sealed)..][..32]));
        Assert.That(TwoPieces[Header..(Header + 32)], Is.Not.EqualTo(Encrypt(new byte[32])[Header..][..32]));
    }

    [TestCaseSource(nameof(ListDamages))]
    public void Every_change_is_refused(byte[] damaged) => Assert.That(
        Assert.Throws<FaultException>(() => Decrypt(damaged))!.ExitCode, Is.EqualTo(ExitCode.VerificationFailed));

    [Test]
    public void A_wrong_passphrase_is_named() => Assert.That(
        () => Decrypt(TwoPieces, "wrong"), Throws.InstanceOf<FaultException>().With.Message.Contains("passphrase"));

    private static IEnumerable<TestCaseData> ListDamages()
    {
        var pieces = TwoPieces[Header..].Chunk(Sealed).ToArray();
        yield return Name("empty", []);
        yield return Name("cut between two pieces", TwoPieces[..(Header + Sealed)]);
        yield return Name("without the empty last piece", TwoPieces[..^16]);
        yield return Name("one byte more", [.. TwoPieces, 0]);
        yield return Name("swapped pieces", [.. TwoPieces[..Header], .. pieces[1], .. pieces[0], .. pieces[2]]);
        foreach (var place in (int[])[3, Header - 1, Header + Sealed + 5, TwoPieces.Length - 1])
        {
            var changed = TwoPieces.ToArray();
            changed[place] ^= 1;
            yield return Name($"byte {place}", changed);
        }

        static TestCaseData Name(string name, byte[] bytes) => new TestCaseData(bytes).SetArgDisplayNames(name);
    }

    private static byte[] Encrypt(byte[] plain)
    {
        var encrypted = new MemoryStream();
        BackupCipher.Encrypt(new MemoryStream(plain), encrypted, "right");
        return encrypted.ToArray();
    }

    private static byte[] Decrypt(byte[] encrypted, string passphrase = "right")
    {
        var plain = new MemoryStream();
        BackupCipher.Decrypt(new MemoryStream(encrypted), plain, passphrase, "backup");
        return plain.ToArray();
    }
}
