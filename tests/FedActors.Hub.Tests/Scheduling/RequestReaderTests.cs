using FedActors.Core.Dictionaries;
using FedActors.Core.Faults;
using FedActors.Core.Studies;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Tests.Scheduling;

/// <summary>No text that a researcher sends keeps the hub or a hospital busy.</summary>
public sealed class RequestReaderTests
{
    private static readonly SignedStudy Study =
        new(default, PaperStudy.Plan("ward", new HospitalId("a")), "rita", default);

    [TestCase("a long pattern", "FA-1005")]
    [TestCase("many stars", "FA-1005")]
    [TestCase("many patterns", "FA-1005")]
    [TestCase("a long input", "FA-2071")]
    public void Names_and_patterns_beyond_their_limits_are_refused(string kind, FaultNumber expected)
    {
        string[] patterns = kind switch
        {
            "a long pattern" => [$"{new string('a', 36_000)}*"],
            "many stars" => [string.Concat(Enumerable.Repeat("*a", 50))],
            "many patterns" => [.. Enumerable.Range(0, NamePattern.MostPatterns).Select(i => $"{i}*"), "a*"],
            _ => ["a*"],
        };
        var input = new string('a', kind == "a long input" ? NamePattern.Longest + 1 : 60);
        var columns = string.Join('\n', patterns.Select(pattern => $"\"{pattern}\" {{ type = number }}"));
        var text = $"job {{ name = j, dataset = ward, analysis = describe, inputs = [{input}]\n"
            + $"dictionary {{ {columns} }} }}";

        var refused = Assert.Throws<FaultException>(() => FederationJob.Parse(text, "job"))!;

        Assert.That(refused.Faults[0].Number, Is.EqualTo(expected));
    }

    [Test]
    public void A_pattern_cannot_turn_a_short_text_into_a_huge_plan()
    {
        var names = string.Join(", ", Enumerable.Range(0, 300).Select(i => $"c{i}"));
        var text = $$"""
            job { name = j, dataset = ward, analysis = describe, inputs = [{{names}}]
              dictionary { "c*" { type = category, values = [{{names}}] } } }
            """;

        Assert.That(() => FederationJob.Parse(text, "job"), Throws.Exception.Message.Contain("share a pattern"));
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

    [Test]
    public void The_scheduler_does_not_read_again_what_a_command_has_read([Values] bool isFaulty)
    {
        var readings = 0;
        var reader = new RequestReader(Read, AnalysisCatalog.Create);
        var text = SmallFederation.JobText("j", isFaulty ? "unknown = 1" : "");
        var study = Study with { Plan = Study.Plan with { Jobs = [text], People = ["rita"] } };
        var job = new SignedJob(study.Hash, text, "rita", default);

        for (var turn = 0; turn < 2; turn++)
        {
            // One hospital is too few for the planned job.
            Assert.That(() => reader.Check(study), Throws.TypeOf<FaultException>());
            Assert.That(() => reader.Read(study, job, "job"), isFaulty ? Throws.Exception : Throws.Nothing);
        }

        Assert.That(readings, Is.EqualTo(2));

        JobPlan Read(string job, string where)
        {
            readings++;
            return FederationJob.Parse(job, where);
        }
    }
}
