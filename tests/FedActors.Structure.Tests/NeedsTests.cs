using System.Text.RegularExpressions;

namespace FedActors.Structure.Tests;

/// <summary>A test declares what it needs, and never hides behind a skip.</summary>
public sealed class NeedsTests
{
    [Test]
    public void A_test_that_reads_shared_data_without_the_category_fails() =>
        AssertFails(() => SharedFolder.Path("data"), Needs.SharedData);

    [Test]
    public void A_test_that_uses_an_installed_program_without_the_category_fails() =>
        AssertFails(() => Needs.RequireProgram(Environment.ProcessPath!, "dotnet"), Needs.Programs);

    [Test]
    public void A_test_that_needs_root_without_the_category_fails() => AssertFails(Needs.RequireRoot, Needs.Root);

    [Test]
    [Category(Needs.SharedData)]
    public void Missing_shared_data_fails_the_test() => AssertFails(() => SharedFolder.Path("absent"), "is missing");

    [Test]
    [Category(Needs.Programs)]
    public void A_missing_program_fails_the_test() =>
        AssertFails(() => Needs.RequireProgram("/usr/bin/absent", "absent"), "Install the package 'absent'");

    [Test]
    public void No_test_skips_itself_except_for_hardware() => Assert.That(
        FindSources(@"Assert\.(Ignore|Inconclusive|Warn)\(|Assume\.That|[\[ .]Ignore(\(""| = "")|unittest\.skip"),
        Is.EqualTo((string[])["Needs.cs"]));

    [Test]
    public void Only_measurements_are_left_out_of_both_steps() => Assert.That(
        FindSources(@"[\[ .]Explicit(\(|\]|,| = true)"), Is.EqualTo(FindSources(@"Category\(""Measurement""\)")));

    private static void AssertFails(Action use, string text) =>
        Assert.That(Assert.Throws<AssertionException>(use)!.Message, Does.Contain(text));

    private static string[] FindSources(string pattern)
    {
        var csharp = Directory.GetFiles(Path.Combine(Checkout.Root, "tests"), "*.cs", SearchOption.AllDirectories);
        var python = Directory.GetFiles(Path.Combine(Checkout.Root, "python", "tests"), "*.py");
        var matching = csharp.Concat(python).Where(file => Regex.IsMatch(File.ReadAllText(file), pattern));
        return [.. matching.Select(file => Path.GetFileName(file))];
    }
}
