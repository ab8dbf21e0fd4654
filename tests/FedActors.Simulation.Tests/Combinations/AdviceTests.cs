using System.Text.RegularExpressions;
using FedActors.Protocol.Faults;

namespace FedActors.Simulation.Tests.Combinations;

/// <summary>Each refusal or warning of the analyses that proposes a key or a formula has a test that follows it.
/// </summary>
[Parallelizable(ParallelScope.Children)]
public sealed partial class AdviceTests
{
    private static readonly string[] Folders =
        ["FedActors.Statistics", "FedActors.Learning/Validation", "FedActors.Tables/Formulas"];

    [TestCaseSource(typeof(Advice), nameof(Advice.All))]
    [Category("Slow")]
    public async Task The_job_runs_after_its_advice(Advice advice)
    {
        var clinics = new PlantedClinics(advice.Planted);

        Assert.That(await ReadMessagesAsync(clinics, advice.Job), Does.Contain(advice.Text));
        var result = await clinics.RunAsync(advice.Followed);

        Assert.That(result.Converged, Is.Not.False);
        Assert.That(string.Join('\n', result.Warnings) + clinics.Notes, Does.Not.Contain(advice.Text));
        var keys = Setting().Matches(advice.Text).Select(setting => setting.Value);
        Assert.That(keys.Where(key => !advice.Followed.Contains(key, StringComparison.Ordinal)), Is.Empty);
    }

    [Test]
    public void Each_message_that_proposes_a_key_or_a_formula_has_a_test()
    {
        string[] tested = [.. Advice.All.Select(advice => advice.Text), .. Advice.FollowedElsewhere.Keys];
        var files = Folders.SelectMany(folder => ListSources("src", folder));

        var untested = files.SelectMany(ListTexts).Where(text => Proposal().IsMatch(text))
            .Where(text => !tested.Any(part => text.Contains(part, StringComparison.Ordinal)));

        Assert.That(string.Join('\n', untested.Distinct()), Is.Empty, "Add each of these to Advice.cs.");
    }

    [Test]
    public void The_other_tests_of_advice_exist()
    {
        var tests = string.Concat(ListSources("tests").Where(file => Path.GetFileName(file) != "Advice.cs")
            .Select(File.ReadAllText));

        Assert.That(
            Advice.FollowedElsewhere.Values.Where(name => !tests.Contains($" {name}(", StringComparison.Ordinal)),
                Is.Empty);
    }

    private static async Task<string> ReadMessagesAsync(PlantedClinics clinics, string job)
    {
        try
        {
            var result = await clinics.RunAsync(job);
            return string.Join('\n', result.Warnings.Select(warning => warning.Text).Concat(result.Methods))
                + clinics.Notes;
        }
        catch (FaultException e)
        {
            return e.Message;
        }
    }

    private static IEnumerable<string> ListSources(params string[] folder) =>
        Directory.EnumerateFiles(Path.Combine([Checkout.Root, .. folder]), "*.cs", SearchOption.AllDirectories)
            .Where(file => !file.Contains($"{Path.DirectorySeparatorChar}obj{Path.DirectorySeparatorChar}",
                StringComparison.Ordinal));

    // The string literals, with those joined that a + connects.
    private static IEnumerable<string> ListTexts(string file)
    {
        var code = Plus().Replace(CommentOrAttribute().Replace(File.ReadAllText(file), ""), "");
        code = Call().Replace(code, "{}");
        return Literal().Matches(code).Select(text => text.Groups[1].Value.Replace("\\\"", "\"",
            StringComparison.Ordinal));
    }

    // An imperative, and in the same sentence a key, a value for one, or a function of a formula.
    [GeneratedRegex("""
        (?i:\b(?:write|set|add|raise|lower|use|guard|say|bound|cap|as\ in)\b)
        (?:(?!\.\ ).)*? (?:\ =\ |[A-Za-z]\(|\ ~\ |\b(?:job|mice|privacy)\.[a-z]|\brmean\b|\betype\b)
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Proposal();

    [GeneratedRegex(@"\b(?:family|analysis|errors|effects|weights-are|estimand|firth|l2) = [a-z0-9-]+")]
    private static partial Regex Setting();

    [GeneratedRegex(@"(?m:^\s*//.*$)|(?s:\[Setting\(.*?\)\])")]
    private static partial Regex CommentOrAttribute();

    // A hole that computes its text.
    [GeneratedRegex(@"\{(?:string\.Join|Write)\([^}]*\}")]
    private static partial Regex Call();

    [GeneratedRegex("\"\\s*\\+\\s*\\$?\"")]
    private static partial Regex Plus();

    [GeneratedRegex("\"((?:[^\"\\\\\\n]|\\\\.)*)\"")]
    private static partial Regex Literal();
}
