using FedActors.Client.JobFiles;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;

namespace FedActors.Client.Tests.JobFiles;

/// <summary>No text that a researcher writes keeps a node busy.</summary>
public sealed class HugeJobTests
{
    [TestCase("a long pattern", "FA-1005")]
    [TestCase("many stars", "FA-1005")]
    [TestCase("many patterns", "FA-1005")]
    [TestCase("a long input", "FA-2071")]
    public void Names_and_patterns_beyond_their_limits_are_refused(string kind, string expected)
    {
        string[] patterns = kind switch
        {
            "a long pattern" => [$"{new string('a', 36_000)}*"],
            "many stars" => [string.Concat(Enumerable.Repeat("*a", 50))],
            "many patterns" => [.. Enumerable.Range(0, NamePattern.MaxPatterns).Select(i => $"{i}*"), "a*"],
            _ => ["a*"],
        };
        var input = new string('a', kind == "a long input" ? NamePattern.MaxLength + 1 : 60);
        var columns = string.Join('\n', patterns.Select(pattern => $"\"{pattern}\" {{ type = number }}"));
        var text = $"job {{ name = j, dataset = ward, analysis = describe, inputs = [{input}]\n"
            + $"dictionary {{ {columns} }} }}";

        var refused = Assert.Throws<FaultException>(() => JobFile.FromText(text, "job", []).Compile())!;

        Assert.That(refused.Faults[0].Code, Is.EqualTo(expected));
    }

    [Test]
    public void A_pattern_cannot_turn_a_short_text_into_a_huge_plan()
    {
        var names = string.Join(", ", Enumerable.Range(0, 1000).Select(i => $"c{i}"));
        var text = $$"""
            job { name = j, dataset = ward, analysis = describe, inputs = [{{names}}]
              dictionary { "c*" { type = category, values = [{{names}}] } } }
            """;

        Assert.That(() => JobFile.FromText(text, "job", []).Compile(),
            Throws.Exception.Message.Contain("FA-8134"));
    }

    [TestCase("f*", "f", true)]
    [TestCase("*mean*", "bn.mean:0", true)]
    [TestCase("a*b*c", "abcbc", true)]
    [TestCase("a*b*b", "ab", false)]
    [TestCase("ab*ba", "aba", false)]
    [TestCase("f?", "f1", false)]
    [TestCase("f", "f1", false)]
    public void A_star_stands_for_any_text(string pattern, string name, bool fits) =>
        Assert.That(new NamePattern(pattern).Matches(name), Is.EqualTo(fits));
}
