using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Randomness;

namespace FedActors.Protocol.Tests.Identity;

public class RosterTests
{
    private static readonly SigningPublicKey[] Keys =
        [.. Enumerable.Range(0, 4).Select(
            _ => { using var key = SigningKey.Create(SecureRandomSource.Instance); return key.Public; })];

    [Test]
    public void The_hash_depends_on_the_keys_of_hub_and_round_and_not_on_other_members()
    {
        static Digest Hash(Roster roster) => roster.HashKeys([new("a"), new("b")]);
        var hash = Hash(Roster(Keys[0], ("a", Keys[1]), ("b", Keys[2])));

        Assert.That(Hash(Roster(Keys[0], ("b", Keys[2]), ("a", Keys[1]), ("c", Keys[3]))), Is.EqualTo(hash));
        Assert.That(Hash(Roster(Keys[3], ("a", Keys[1]), ("b", Keys[2]))), Is.Not.EqualTo(hash));
        Assert.That(Hash(Roster(Keys[0], ("a", Keys[3]), ("b", Keys[2]))), Is.Not.EqualTo(hash));
        Assert.That(Hash(Roster(Keys[0], ("a", Keys[1]), ("c", Keys[2]))), Is.Not.EqualTo(hash));
    }

    [Test]
    public void A_roster_with_a_duplicate_key_is_refused()
    {
        Assert.That(() => Roster(Keys[0], ("a", Keys[1]), ("b", Keys[1])), Throws.ArgumentException, "two hospitals");
        Assert.That(() => Roster(Keys[0], ("a", Keys[0]), ("b", Keys[1])), Throws.ArgumentException,
            "the coordinator's own");
    }

    [Test]
    public void A_stranger_has_no_key() =>
        Assert.That(Roster(Keys[0], ("a", Keys[1])).KeyOf(new HospitalId("b")), Is.Null);

    private static Roster Roster(
        SigningPublicKey coordinator, params (string Name, SigningPublicKey Key)[] hospitals) =>
        new(coordinator, hospitals.Select(
            hospital => KeyValuePair.Create(new HospitalId(hospital.Name), hospital.Key)));
}
