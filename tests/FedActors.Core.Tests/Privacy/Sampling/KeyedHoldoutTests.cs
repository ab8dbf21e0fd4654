using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using FedActors.Core.Privacy.Sampling;

namespace FedActors.Core.Tests.Privacy.Sampling;

public class KeyedHoldoutTests
{
    private static readonly byte[] Key = [.. Enumerable.Range(1, KeyedHoldout.KeyBytes).Select(i => (byte)i)];

    [Test]
    public void The_hash_is_the_documented_one()
    {
        for (var i = 0; i < 100; i++)
        {
            byte[] input = [.. Field("holdout"), .. Field($"p{i}")];
            var fraction = BinaryPrimitives.ReadUInt64BigEndian(HMACSHA256.HashData(Key, input)) / Math.Pow(2, 64);
            Assert.That(new KeyedHoldout(Key).HoldsOut([$"p{i}"]).Single(), Is.EqualTo(fraction < 0.2), $"p{i}");
        }

        static byte[] Field(string text) => [0, 0, 0, (byte)text.Length, .. Encoding.UTF8.GetBytes(text)];
    }

    [Test]
    public void Each_part_holds_out_as_many_patients_as_the_others([Values(2, 5, 1000)] int parts)
    {
        const int Patients = 100_000;
        var held = new KeyedHoldout(Key, parts, parts - 1).HoldsOut(Ids(Patients)).Count(isHeldOut => isHeldOut);
        // Five standard deviations of a binomial count. The key is fixed, and so is the count.
        Assert.That(held, Is.EqualTo(Patients / parts).Within(5 * Math.Sqrt(Patients / (double)parts)));
    }

    [Test]
    public void Each_patient_is_held_out_in_exactly_one_part()
    {
        bool[][] folds = [.. Enumerable.Range(0, 7).Select(part => new KeyedHoldout(Key, 7, part).HoldsOut(Ids(1000)))];
        Assert.That(Enumerable.Range(0, 1000).Select(i => folds.Count(fold => fold[i])),
            Is.All.EqualTo(1));
    }

    [Test]
    public void Another_key_holds_out_others() =>
        Assert.That(
            HeldOut(new KeyedHoldout(new byte[KeyedHoldout.KeyBytes])), Is.Not.EqualTo(HeldOut(new KeyedHoldout(Key))));

    [Test]
    public void Groups_are_of_similar_size_and_tell_nothing_about_who_is_held_out()
    {
        var (holdout, ids) = (new KeyedHoldout(Key), Ids(100_000));
        var (patientHashes, isHeldOut) = (holdout.HashPatients(ids), holdout.HoldsOut(ids));
        var sizes = patientHashes.CountBy(patientHash => KeyedHoldout.GetPartition(patientHash, 20))
            .Select(group => group.Value).ToArray();
        Assert.That(sizes, Has.Length.EqualTo(20).And.All.EqualTo(5000).Within(5 * Math.Sqrt(5000)));
        Assert.That(patientHashes.Where((lot, i) => isHeldOut[i] && KeyedHoldout.GetPartition(lot, 20) == 0).Count(),
            Is.EqualTo(1000).Within(5 * Math.Sqrt(1000)));
    }

    private static bool[] HeldOut(KeyedHoldout holdout) => holdout.HoldsOut(Ids(200));

    private static string[] Ids(int count) => [.. Enumerable.Range(0, count).Select(i => $"p{i}")];
}
