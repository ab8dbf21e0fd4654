namespace FedActors.Structure.Tests.SeededFaults;

/// <summary>Tells within a second which seeded fault a change has made stale. It compiles nothing.</summary>
public sealed class SeededFaultListTests
{
    [Test]
    public void Each_seeded_fault_still_applies()
    {
        var stale = SeededFault.All.SelectMany(fault => fault.ListStaleEdits());

        Assert.That(SeededFault.All, Is.Not.Empty);
        Assert.That(string.Join('\n', stale), Is.Empty, "Update these entries of SeededFaults.md.");
    }

    [TestCase("Core/Moved.cs", "using")]
    [TestCase("Core/Noise/StepNoise.cs", "a line that has changed")]
    [TestCase("Core/Noise/StepNoise.cs", ";")]
    public void A_stale_fault_is_named(string file, string lines)
    {
        var fault = new SeededFault("7. An example", [new(file, lines, "")], Red: "", Seed: "");

        Assert.That(fault.ListStaleEdits(), Has.One.Contains("7. An example"));
    }
}
