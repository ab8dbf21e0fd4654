using System.Security.Cryptography;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;

namespace FedActors.Protocol.Tests.Identity;

public class SigningKeyTests
{
    // RFC 6979 A.2.5, P-256 with SHA-256, message "sample".
    private const string PrivateKey = "C9AFA9D845BA75166B5C215767B1D6934E50C3DB36E89B127B8A622B120F6721";
    private const string PublicX = "60FED4BA255A9D31C961EB74C6356D68C049B8923B61FA6CE669622E60F29FB6";
    private const string PublicY = "7903FE1008B8BC99A41AE9E95628BC64F2F1B20C2D7E9F5177A3C294D4462299";
    private const string R = "EFD48B2AACB6A8FD1140DD9CD45E81D69D2C877B56AAF991C34D0EA84EAF3716";
    private const string S = "F7CB1C942D657C41D436C7A1B6E29F65F3E900DBB9AFF4064DC4AB2F843ACDA8";

    [Test]
    public void A_stored_signature_is_verified_once_and_counts_only_for_its_own_key_and_statement()
    {
        using var key = SigningKey.Create(SecureRandomSource.Instance);
        using var other = SigningKey.Create(SecureRandomSource.Instance);
        var statement = Digest.Of("job"u8);
        var signature = key.Sign(statement);
        var reread = SigningPublicKey.Of(key.Public.Point);

        Assert.That(key.Public.VerifyOnce(statement, signature), Is.True);
        Assert.That(reread.VerifyOnce(statement, new Signature(signature.Span)), Is.True);
        Assert.That((key.Public.Verifications, reread.Verifications), Is.EqualTo((1, 0)));
        Assert.That(key.Public.VerifyOnce(Digest.Of("jog"u8), signature), Is.False);
        Assert.That(key.Public.VerifyOnce(statement, other.Sign(statement)), Is.False);
        Assert.That(other.Public.VerifyOnce(statement, signature), Is.False);
    }

    [Test]
    public void The_signature_of_RFC_6979_verifies()
    {
        Assert.That(SigningPublicKey.TryParse(Convert.FromHexString(PublicX + PublicY), out var key), Is.True);
        var signature = new Signature(Convert.FromHexString(R + S));

        Assert.That(key!.Verify(Digest.Of("sample"u8), signature), Is.True);
        Assert.That(key.Verify(Digest.Of("simple"u8), signature), Is.False);
    }

    [Test]
    public void A_private_key_has_the_public_key_of_RFC_6979()
    {
        using var key = SigningKey.FromScalar(Convert.FromHexString(PrivateKey));
        Assert.That(Convert.ToHexString(key.Public.Point.Span), Is.EqualTo(PublicX + PublicY));
        Assert.That(key.Public.Verify(Digest.Of("x"u8), key.Sign(Digest.Of("x"u8))), Is.True);
    }

    [Test]
    public void A_flipped_bit_anywhere_in_a_signature_is_refused()
    {
        using var key = SigningKey.Create(SecureRandomSource.Instance);
        var statement = Digest.Of("statement"u8);
        var signature = key.Sign(statement).Span.ToArray();
        for (var bit = 0; bit < signature.Length * 8; bit += 7)
        {
            var changed = (byte[])signature.Clone();
            changed[bit / 8] ^= (byte)(1 << bit % 8);
            Assert.That(key.Public.Verify(statement, new Signature(changed)), Is.False, $"bit {bit}");
        }
        Assert.That(key.Public.Verify(statement, default), Is.False, "no signature at all");
    }

    [TestCase("0000000000000000000000000000000000000000000000000000000000000000")]
    [TestCase("FFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551", Description = "the order itself")]
    [TestCase("FFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFF")]
    [TestCase("01")]
    public void A_number_outside_the_group_is_no_key(string scalar) =>
        Assert.That(() => SigningKey.FromScalar(Convert.FromHexString(scalar)), Throws.ArgumentException);

    [TestCase("0000000000000000000000000000000000000000000000000000000000000001")]
    [TestCase("FFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632550", Description = "order - 1")]
    public void The_ends_of_the_range_are_keys(string scalar)
    {
        using var key = SigningKey.FromScalar(Convert.FromHexString(scalar));
        Assert.That(key.Public.Verify(Digest.Of("x"u8), key.Sign(Digest.Of("x"u8))), Is.True);
    }

    [Test]
    public void One_public_key_verifies_from_many_threads()
    {
        using var key = SigningKey.Create(SecureRandomSource.Instance);
        var statement = Digest.Of("statement"u8);
        var signature = key.Sign(statement);
        var failures = 0;
        Parallel.For(0, 200, _ =>
        {
            if (!key.Public.Verify(statement, signature) || !key.Public.Verify(statement, key.Sign(statement)))
                Interlocked.Increment(ref failures);
        });
        Assert.That(failures, Is.Zero);
    }

    [Test]
    public void A_key_shows_nothing_of_its_private_half()
    {
        using var key = SigningKey.FromScalar(Convert.FromHexString(PrivateKey));
        Assert.That(key.ToString(), Does.Not.Contain(PrivateKey[..8]).IgnoreCase);
        Assert.That(
            typeof(SigningKey).GetProperties().Select(property => property.Name), Is.EqualTo(new[] { "Public" }));
    }

    [Test]
    public void A_key_of_another_curve_is_refused()
    {
        using var other = ECDsa.Create(ECCurve.NamedCurves.nistP384);
        Assert.That(() => SigningKey.Wrap(other), Throws.ArgumentException);
    }

    [Test]
    public void A_simulated_key_recognises_its_signatures_and_no_others()
    {
        using var key = SigningKey.Create(SecureRandomSource.Instance, isSimulated: true);
        var (statement, other) = (Digest.Of("one"u8), Digest.Of("two"u8));
        var (signature, another) = (key.Sign(statement), key.Sign(other));

        Assert.That(key.Public.Verify(statement, signature), Is.True);
        Assert.That(key.Public.Verify(other, another), Is.True);
        Assert.That(key.Public.Verify(other, signature), Is.False);
        Assert.That(key.Public.Verify(statement, another), Is.False);
    }
}
