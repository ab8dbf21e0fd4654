using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Randomness;

namespace FedActors.Protocol.Tests.Keys;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class WrappedKeyTests : IDisposable
{
    private static readonly IRandomSource Random = SecureRandomSource.Instance;

    private readonly MadeUpStudy _study = new(MadeUpStudy.NameHospitals(2));
    private readonly SecretKey _content = SecretKey.Generate(Random);

    public void Dispose()
    {
        _study.Dispose();
        _content.Dispose();
    }

    [Test]
    public void A_box_needs_both_halves_of_its_readers_key([Values] bool keepsCurve)
    {
        var box = WrappedKey.WrapForAll(_content, _study.Roster.People, Random).Single();
        var seed = _study.Reader.Seed.ToArray();
        seed[keepsCurve ? 40 : 20] ^= 1;
        using var half = new HybridKey(seed);

        Assert.That(box.Unwrap(_study.Reader)?.ComputeKeyId(), Is.EqualTo(_content.ComputeKeyId()));
        Assert.That(box.Unwrap(half), Is.Null);
    }

    [Test]
    public void Nobody_encrypts_to_a_key_that_its_person_has_not_signed()
    {
        using var own = HybridKey.Generate(Random);
        var swapped = _study.Roster.People[0] with { Reader = RecipientKey.Sign(own.Public, _study.HubKey) };

        Assert.That(WrappedKey.WrapForAll(_content, [swapped], Random), Is.Empty);
    }

    [Test]
    public void A_letter_has_a_fixed_length_and_holds_only_for_its_job_round_and_hospital()
    {
        var job = _study.Authorization.SignedJob.Hash;
        var (author, other) = (_study.Roster.Hospitals[0], _study.Roster.Hospitals[1]);
        using var writer = new ProgressEncryptor(job, author, _study.Roster.People, Random);
        var letter = writer.Write(round: 3, "loss 0.5"u8, length: 2000, _study.Keys[author]);
        var longer = writer.Write(round: 3, new byte[2000], length: 2000, _study.Keys[author]);

        Assert.That(letter.Content.Length, Is.EqualTo(longer.Content.Length));
        Assert.That(Read(letter, job), Is.EqualTo("loss 0.5"u8.ToArray()));
        Assert.That(Read(letter, Digest.Of("other"u8)), Is.Null);
        Assert.That(Read(letter with { Round = 4 }, job), Is.Null);
        Assert.That(Read(letter with { Hospital = other }, job), Is.Null);
    }

    private byte[]? Read(EncryptedProgress progress, Digest job)
    {
        using var key = progress.Boxes.Single().Unwrap(_study.Reader)!;
        return progress.Read(
            key, job, (statement, signed) => _study.Roster.KeyOf(progress.Hospital)!.Verify(statement, signed));
    }
}
