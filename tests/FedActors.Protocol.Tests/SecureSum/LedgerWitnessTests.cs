using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Tests.SecureSum;

public sealed class LedgerWitnessTests
{
    private static readonly HospitalId Berlin = new("berlin");
    private static readonly SigningKey Key = SigningKey.Create(SecureRandomSource.Instance);
    private static readonly SigningKey Hub = SigningKey.Create(SecureRandomSource.Instance);
    private static readonly Roster Roster = new(Hub.Public, [new(Berlin, Key.Public)]);

    [OneTimeTearDown]
    public void DropTheKeys()
    {
        Key.Dispose();
        Hub.Dispose();
    }

    [Test]
    public void The_newest_head_is_kept_and_handed_back()
    {
        var witness = LedgerWitness.Empty.Remember(Head(3)).Remember(Head(7), Head(5));
        Assert.That(witness.GetHeads(Berlin).Single().Head.Sequence, Is.EqualTo(7));
        Assert.That(witness.GetHeads(new HospitalId("rome")), Is.Empty);
    }

    [Test]
    public void A_witness_takes_only_newer_heads_that_their_hospital_signed()
    {
        var forged = Head(3) with { Head = Head(9).Head };
        Assert.That(forged.IsSignedBy(Key.Public), Is.False);
        var stranger = SignedLedgerHead.Sign(Key, new HospitalId("rome"), "ward", Head(9).Head);
        var witness = LedgerWitness.Empty.Remember(Head(3));
        Assert.That(witness.SelectNewVerifiedHeads([forged, Head(2), Fork(3), Head(4), stranger], Roster).Single().Head,
            Is.EqualTo(Head(4).Head));
        Assert.That((Head(3) with { Scope = "other" }).IsSignedBy(Key.Public), Is.False);
        Assert.That((Head(3) with { Hospital = new HospitalId("rome") }).IsSignedBy(Key.Public), Is.False);
    }

    [TestCase(SignedLedgerHead.MaxScopeLength, ExpectedResult = 1)]
    [TestCase(SignedLedgerHead.MaxScopeLength + 1, ExpectedResult = 0)]
    public int A_head_counts_only_if_a_ledger_can_have_its_scope(int letters) => LedgerWitness.Empty
        .SelectNewVerifiedHeads([SignedLedgerHead.Sign(Key, Berlin, new string('a', letters), Head(1).Head)], Roster)
        .Length;

    [Test]
    public void A_hospital_with_ever_new_scopes_neither_fills_a_witness_nor_pushes_out_its_known_ledger()
    {
        var witness = LedgerWitness.Empty.Remember(Head(3))
            .Remember(Enumerable.Range(0, 100).Select(i => Head(1) with { Scope = $"{i}" })).Remember(Head(7));

        Assert.That(witness.GetHeads(Berlin), Has.Count.EqualTo(LedgerWitness.MaxScopes));
        Assert.That(witness.FindConflictingHead(Berlin, Head(5))?.Head, Is.EqualTo(Head(7).Head));
    }

    [Test]
    public void Each_patient_population_has_a_head_of_its_own() =>
        Assert.That(
            LedgerWitness.Empty.Remember(Head(3), Head(1, "cardiology")).GetHeads(Berlin), Has.Count.EqualTo(2));

    [Test]
    public void Every_ledger_has_the_same_number_of_witnesses_up_to_the_maximum(
        [Values(1, 2, 33, 34, 1000)] int hospitals)
    {
        ImmutableArray<HospitalId> roster =
            [.. Enumerable.Range(0, hospitals).Select(number => new HospitalId($"h{number}")).Order()];
        var watched = roster.ToDictionary(by => by, by => LedgerWitness.ListWatchedHospitals(by, roster).ToArray());

        var most = Math.Min(hospitals - 1, LedgerWitness.MaxWatched);
        foreach (var (by, others) in watched)
        {
            Assert.That(others.Distinct().Except([by]).Count(), Is.EqualTo(most).And.EqualTo(others.Length));
            Assert.That(watched.Values.Count(some => some.Contains(by)), Is.EqualTo(most));
        }
        Assert.That(LedgerWitness.ListWatchedHospitals(Berlin, roster), Is.Empty,
            "a hospital outside the roster watches no ledger");
    }

    [Test]
    public void A_witness_objects_to_an_older_forked_or_missing_head_but_not_to_a_newer_one()
    {
        var witness = LedgerWitness.Empty.Remember(Head(7));
        foreach (var behind in new[] { Head(3), Fork(7), null })
            Assert.That(witness.FindConflictingHead(Berlin, behind),
                Is.EqualTo(Head(7)).Using<SignedLedgerHead>((a, b) => a.Head == b.Head));
        foreach (var fine in new[] { Head(7), Head(8), Fork(8), Head(1, "cardiology") })
            Assert.That(witness.FindConflictingHead(Berlin, fine), Is.Null);
        Assert.That(witness.FindConflictingHead(new HospitalId("rome"), null), Is.Null,
            "a hospital without a known head needs none");
    }

    private static SignedLedgerHead Fork(long sequence) => SignedLedgerHead.Sign(
        Key, Berlin, "ward", new LedgerHead(sequence, Digest.Of("another record"u8), default));

    private static SignedLedgerHead Head(long sequence, string scope = "ward") => SignedLedgerHead.Sign(
        Key, Berlin, scope, new LedgerHead(sequence, Digest.Of([(byte)sequence]), new PrivacyBudget(sequence, 1e-6)));
}
