using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Randomness;
using Org.BouncyCastle.Crypto.Parameters;

namespace FedActors.Protocol.Tests.Keys;

/// <summary>NIST's vectors for FIPS 203. MlKemVectors.txt names their source.</summary>
public sealed class MlKemTests
{
    [Test]
    public void A_seed_gives_the_public_key_of_NIST()
    {
        foreach (var parts in Read("keyGen"))
            Assert.That(MlKem.DerivePublicKey([.. parts[0], .. parts[1]]), Is.EqualTo(ByteString.Wrap(parts[2])));
    }

    [Test]
    public void An_encapsulation_gives_the_ciphertext_and_the_secret_of_NIST()
    {
        foreach (var parts in Read("encapsulation"))
        {
            var (ciphertext, secret) = MlKem.Encapsulate(ByteString.Wrap(parts[0]), new Given(parts[1]));

            Assert.That(ciphertext, Is.EqualTo(ByteString.Wrap(parts[2])));
            Assert.That(secret.Span.ToArray(), Is.EqualTo(parts[3]));
        }
    }

    [Test]
    public void A_true_and_a_changed_ciphertext_give_the_secrets_of_NIST()
    {
        foreach (var parts in Read("decapsulation"))
        {
            var key = MLKemPrivateKeyParameters.FromEncoding(MLKemParameters.ml_kem_768, parts[0]);

            Assert.That(MlKem.Decapsulate(key, ByteString.Wrap(parts[1])).Span.ToArray(), Is.EqualTo(parts[2]));
        }
    }

    private static List<byte[][]> Read(string function)
    {
        var lines = File.ReadLines(Path.Combine(AppContext.BaseDirectory, "Keys", "MlKemVectors.txt"));
        var cases = lines.Select(line => line.Split(' ')).Where(words => words[0] == function)
            .Select(words => Array.ConvertAll(words[2..], Convert.FromHexString)).ToList();
        Assert.That(cases, Has.Count.AtLeast(2));
        return cases;
    }

    private sealed class Given(byte[] given) : IRandomSource
    {
        public void Fill(Span<byte> bytes) => given.CopyTo(bytes);
    }
}
