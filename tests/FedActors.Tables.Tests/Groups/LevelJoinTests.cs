using CsCheck;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Tables.Tests.Groups;

public sealed class LevelJoinTests
{
    [TestCase(false, new double[] { 50, 2, 30, 40 }, "a | d | other")]
    [TestCase(false, new double[] { 50, 2, 30, 4 }, "a | c | other")]
    [TestCase(false, new double[] { 2, 0, 30, 40 }, "other | b | d")]
    [TestCase(true, new double[] { 50, 2, 30, 10 }, "a | b to c | d")]
    [TestCase(true, new double[] { 2, 0, 30, 10 }, "a to c | d")]
    [TestCase(false, new double[] { 50, 2 }, null)]
    public void Small_levels_join_the_next_smallest_or_a_neighbour(bool isOrdered, double[] sizes, string? names)
    {
        var levels = Plan(isOrdered, sizes).TryJoin()?.Select(level => level.Name);

        Assert.That(levels is null ? null : string.Join(" | ", levels), Is.EqualTo(names));
    }

    [Test]
    public void Each_level_is_kept_once_and_no_joined_level_is_small([Values] bool isOrdered) =>
        Gen.Int[0, 9].Select(count => (double)count).Array[2, 8].Sample(sizes =>
        {
            if (Plan(isOrdered, sizes).TryJoin() is not { } levels)
                return;
            Assert.That(levels.SelectMany(level => level.Places), Is.EquivalentTo(Enumerable.Range(0, sizes.Length)));
            Assert.That(levels.Select(level => level.Places.Sum(place => sizes[place])), Has.None.InRange(1, 4));
        });

    [Test]
    public void Small_levels_that_may_hold_the_same_patients_also_take_a_large_one()
    {
        var levels = new LevelJoin(Declare(4), [3, 3, 20, 30], minimum: 5) { Overlaps = true }.TryJoin()!.Value;

        Assert.That(levels[0].Members, Is.EqualTo(["a", "b", "c"]));
    }

    private static Expression Declare(int levels) => Expression.Read(new DeclaredColumn("kind", ColumnType.Category)
    {
        Values = [.. "abcdefgh"[..levels].Select(letter => $"{letter}")],
    });

    private static LevelJoin Plan(bool isOrdered, double[] sizes) => new(
        Declare(sizes.Length) with { IsOrdered = isOrdered }, [.. sizes.Select(size => (long)size)], minimum: 5);
}
