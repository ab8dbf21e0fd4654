namespace FedActors.Structure.Tests.Pinned;

/// <summary>A list of names that users depend on, in <c>tests/recorded</c>. Lines are only ever added to it.</summary>
internal sealed class PinnedList(string name)
{
    private readonly string _file = Path.Combine(Checkout.Root, "tests", "recorded", name);

    public IEnumerable<string> ListStartingWith(string start) =>
        File.ReadLines(_file).Where(line => line.StartsWith(start, StringComparison.Ordinal));

    public void AssertNoneIsLost(IEnumerable<string> current) =>
        Assert.That(string.Join('\n', File.ReadLines(_file).Except(current)), Is.Empty,
            $"Users depend on these lines of {name}. Restore them in the code, and leave the list as it is.");

    /// <summary>Adds the current names if <c>FEDACTORS_WRITE_REFERENCE</c> is set, and checks that none is lost.
    /// </summary>
    public void Extend(IReadOnlyList<string> current)
    {
        if (Environment.GetEnvironmentVariable("FEDACTORS_WRITE_REFERENCE") == "true")
            File.WriteAllLines(_file, File.ReadAllLines(_file).Union(current).Order(StringComparer.Ordinal));
        AssertNoneIsLost(current);
    }

    /// <summary>As <see cref="Extend"/>, and also requires a line for each current name.</summary>
    public void AssertEquals(IReadOnlyList<string> current)
    {
        Extend(current);
        Assert.That(string.Join('\n', current.Except(File.ReadLines(_file))), Is.Empty,
            $"These lines are new. To add them to {name}, run this test with FEDACTORS_WRITE_REFERENCE=true.");
    }
}
