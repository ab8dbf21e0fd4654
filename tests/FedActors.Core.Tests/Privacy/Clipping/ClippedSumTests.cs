using FedActors.Core.Privacy.Clipping;

namespace FedActors.Core.Tests.Privacy.Clipping;

public sealed class ClippedSumTests
{
    [Test]
    public async Task A_patient_who_fails_halfway_counts_as_dropped_and_leaves_nothing_for_the_next()
    {
        var sum = await AddAsync((patient, vector) =>
        {
            vector[patient % 2] += 0.5;
            if (patient == 1)
                throw new FormatException();
        });

        Assert.That(sum.Values.ToArray(), Is.EqualTo([1.0, 0, 1]));
        Assert.That(sum.FirstFailure, Is.TypeOf<FormatException>());
    }

    [TestCase(7, 1)]
    [TestCase(1e300, 1)]
    [TestCase(double.PositiveInfinity, 0)]
    [TestCase(double.NaN, 0)]
    public async Task No_value_moves_the_sum_by_more_than_the_clip(double value, double expected)
    {
        var sum = await AddAsync((patient, vector) => vector[patient % 2] = patient == 1 ? value : 0.5);

        Assert.That(sum.Values.ToArray(), Is.EqualTo([1.0, expected, 1 - expected]).Within(1e-12).And.All.AtMost(1));
    }

    [Test]
    public void An_incident_ends_the_sum() =>
        Assert.ThrowsAsync<IncidentException>(() => AddAsync((_, _) => throw new IncidentException("Many deaths.")));

    [Test]
    public void A_round_that_ends_during_the_last_patient_gives_no_sum()
    {
        using var stop = new CancellationTokenSource();
        var last = new PatientVectors(1, (_, _) => stop.Cancel());

        Assert.CatchAsync<OperationCanceledException>(
            async () => await ClippedSum.AddAsync(last, (int[])[0], length: 1, clip: 1, stop.Token));
    }

    [Test]
    public void A_patient_cannot_count_twice() =>
        Assert.ThrowsAsync<ArgumentException>(() => AddAsync((_, _) => { }, drawn: [1, 1]));

    [Test]
    public async Task A_grid_refuses_a_sum_whose_bound_its_noise_does_not_cover()
    {
        var grid = new QuantizationGrid(3, clip: 0.5, noiseMultiplier: 1, shares: 1, bits: 20, maxUnits: 3);
        var sum = await AddAsync((_, _) => { });

        Assert.Throws<ArgumentException>(() => grid.Release(sum, 3, new SeededSource(1), new long[3]));
    }

    private static async Task<ClippedSum> AddAsync(PatientWriter write, int[]? drawn = null) =>
        await ClippedSum.AddAsync(new PatientVectors(3, write), drawn ?? [0, 1, 2], length: 2, clip: 1, default);
}
