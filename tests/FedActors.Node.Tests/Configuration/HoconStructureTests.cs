using Akka.Configuration.Hocon;
using FedActors.Client.JobFiles;
using FedActors.Hospital.Admin.Setup;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Tests.Configuration;

[Category("Slow")]
public sealed class HoconStructureTests
{
    private static readonly string Deep = string.Concat(Enumerable.Repeat("a {", 100_000));

    private static readonly Dictionary<string, string> Hostile = new()
    {
        ["a cycle of substitutions"] = "job { name = ${a} }\na = ${b}\nb = ${a}\n",
        ["a cycle of optional substitutions"] = "job { name = ${?job.name} }",
        ["a substitution that doubles"] =
            "a0 = x\n" + string.Concat(Enumerable.Range(1, 60).Select(i => $"a{i} = ${{a{i - 1}}}${{a{i - 1}}}\n")),
        ["a substitution behind a quote"] = "job.name = \"x\\\\\"${?job}",
        ["an include"] = "job { name = x\n include \"other.conf\" }",
        ["100,000 sections within one another"] = Deep + new string('}', 100_000),
        ["200,000 lists within one another"] = "a = " + new string('[', 200_000) + new string(']', 200_000),
        ["a key of 100,000 dots"] = string.Join('.', Enumerable.Repeat("a", 100_000)) + " = 1",
        ["a key of 100,000 dots over as many lines"] = string.Join(".\n", Enumerable.Repeat("a", 100_000)) + " = 1",
        ["keys with dots within one another"] =
            string.Concat(Enumerable.Repeat("a.a.a.a.a.a.a.a.a.a = {", 10_000)) + new string('}', 10_000),
        ["sections that follow a key without a value"] =
            "x {" + string.Concat(Enumerable.Repeat("a.a}{", 100_000)) + "a}",
        ["a text without end"] = "job.name = x # " + new string('x', HoconStructure.MaxCharacters),
        ["100,000 keys"] = string.Concat(Enumerable.Range(0, 100_000).Select(i => $"k{i}=1\n")),
        ["100,000 list entries"] = $"a = [{string.Join(',', Enumerable.Range(0, 100_000))}]",
        ["100,000 list entries on lines of their own"] = $"a = [{string.Join('\n', Enumerable.Range(0, 100_000))}]",
        ["100,000 sections beside one another"] = string.Concat(Enumerable.Repeat("k{}", 100_000)),
    };

    private static IEnumerable<string> HostileNames => Hostile.Keys;

    [TestCaseSource(nameof(HostileNames))]
    public void A_text_that_could_end_the_process_is_refused_before_it_is_parsed(string name)
    {
        var fault =
            Assert.Throws<FaultException>(() => JobFile.FromText(Hostile[name], "job.conf", []))!.Faults.Single();

        Assert.That(fault.Number, Is.AnyOf(
            InfrastructureFaults.ConfigTooLarge, InfrastructureFaults.ConfigRefers,
            InfrastructureFaults.JobFileUnreadable));
        Assert.That(fault.Where, Does.StartWith("job.conf, line "));
    }

    [TestCaseSource(nameof(HostileNames))]
    public void A_node_a_policy_and_a_setting_are_held_to_the_same_limits(string name)
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, Hostile[name]);
            Assert.That(() => NodeFile.Read(file), Throws.TypeOf<FaultException>());
            Assert.That(() => PolicyFile.Read(file), Throws.TypeOf<FaultException>());
            Assert.That(() => ConfigFile.Check(file), Throws.TypeOf<FaultException>());
            Assert.That(() => JobFile.FromText("job.name = x", "job.conf", [new("a", $"{{ {Hostile[name]} }}")]),
                Throws.TypeOf<FaultException>());
        }
        finally
        {
            File.Delete(file);
        }
    }

    // Each unknown name is compared with all known ones, and each fault quotes them. A client could be busy with such a
    // text for hours, or run out of memory.
    [TestCase(20_000, 1)]
    [TestCase(1, 150_000)]
    public void A_text_full_of_unknown_names_is_refused_with_at_most_100_faults(int names, int length)
    {
        string Listed(char first) => string.Join(
            ',', Enumerable.Range(0, names).Select(i => $"{first}{i}".PadRight(length, first)));
        var text = $$"""
            job {
              name = x, target = y
              inputs { age { values = [{{Listed('v')}}], {{Listed('u')[..length]}} = 1 } }
              participation { require = [{{Listed('h')}}], {{Listed('k')[..length]}} = 1 }
            }
            """;

        var faults = Assert.Throws<FaultException>(() => JobFile.FromText(text, "job.conf", []).Read())!.Faults;

        Assert.That(faults, Has.Length.InRange(2, 100));
    }

    [TestCase("job.data.columns = [ { missing = [?] } ]")]
    [TestCase("job.data.list = [a = 1]")]
    [TestCase("job { data { name = berlin, { path = x } maximum = 1 } }")]
    [TestCase("job { data { path = a\r b } }")]
    [TestCase("job { data { sha256.= a } }")]
    public void A_typing_error_that_would_hang_the_parser_is_refused(string text) =>
        Assert.That(() => JobFile.FromText(text, "job.conf", []),
            Throws.TypeOf<FaultException>().With.Message.Contain("FA-1002"));

    [TestCase("job.name = \"${a}\" # ${b}\n")]
    [TestCase("job { name = x } // include \"other.conf\"\n")]
    [TestCase("job { name = x, data.files = [ { path = include } ] }")]
    [TestCase("job.name = \"\"\"include \"a\" ${b}\"\"\"")]
    public void Text_in_quotes_or_comments_is_not_a_reference(string text) =>
        Assert.That(HoconStructure.FindFirstFault(text), Is.Null);

    [Test]
    public void A_long_list_of_numbers_is_not_taken_for_a_deep_key() =>
        Assert.That(
            HoconStructure.FindFirstFault($"a = [\n{string.Join('\n', Enumerable.Repeat("0.5", 1000))}\n]"), Is.Null);

    private static readonly string[] Words =
    [
        "{", "}", "[", "]", "=", ":", "+=", ",", "\n", " ", ".", "a", "b.c", "job", "name", "data", "1.5", "\"",
        "\"\"\"",
        "\\", "#", "//", "$", "{}", "[]", "include", "null", "on", "60s", "-", "(", "'",
        "!", "&", "*", "?", "@", "^", "`", "%", ";", "<", "~", "|", "\r", "\t", "é", "\0",
        "training", "inputs", "query = a\n", "query-file = a\n", "sha256", "{ unit = x }", "a.b.c.d.e.f.g = {",
            "model.kind = mlp\n", "hidden = [3]\n",
    ];

    [Test]
    public void Accepted_texts_keep_the_nesting_limit_and_throw_only_faults()
    {
        var random = new Random(1);
        var parsed = 0;
        for (var i = 0; i < 40_000; i++)
        {
            var text = string.Concat(Enumerable.Range(0, random.Next(2, 30)).Select(_ => random.GetItems(Words, 1)[0]));
            if (random.Next(2) == 0)
                text = $"job {{ name = x\n{text}\n}}";
            if (HoconStructure.FindFirstFault(text) is not null)
                continue;
            try
            {
                var job = JobFile.FromText(text, "job.conf", []);
                job.ReadPatients([]);
                parsed++;
            }
            catch (FaultException)
            {
                continue;
            }
            catch (Exception e)
            {
                Assert.Fail($"{e.GetType().Name} of {text.ReplaceLineEndings("\\n")}: {e}");
            }
            Assert.That(DepthOf(Parser.Parse(HoconStructure.ReplaceCommasAfterSections(text), null).Value),
                Is.LessThanOrEqualTo(1 + LevelsOf(text)), text);
        }
        Assert.That(parsed, Is.GreaterThan(1000));
    }

    // The nesting depth as FirstFault counts it: the smallest limit that accepts the text.
    private static int LevelsOf(string text) =>
        Enumerable.Range(0, 1000).First(limit => HoconStructure.FirstFault(text, limit) is null);

    private static int DepthOf(HoconValue value) => value.Values.Select(element => element switch
    {
        HoconObject section => section.Items.Values.Select(item => 1 + DepthOf(item)).DefaultIfEmpty(0).Max(),
        HoconArray list => list.Select(item => 1 + DepthOf(item)).DefaultIfEmpty(0).Max(),
        _ => 0,
    }).DefaultIfEmpty(0).Max();
}
