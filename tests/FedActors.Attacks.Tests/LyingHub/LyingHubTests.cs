using System.Diagnostics;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;

namespace FedActors.Attacks.Tests.LyingHub;

/// <summary>The fuzz test of the client's check of each reply. See tests/README.md.</summary>
[Category("Slow")]
public sealed class LyingHubTests
{
    // The client makes these itself.
    private static readonly Type[] NeverSent = [typeof(ExportedResult), typeof(JobSignatures), typeof(StudyStatus)];

    private static IEnumerable<Type> ReplyTypes => typeof(HubReply).Assembly.GetExportedTypes()
        .Where(type => type.IsSubclassOf(typeof(HubReply))).Except(NeverSent);

    [Test]
    public async Task The_story_has_each_command_that_asks_the_hub_and_each_kind_of_reply()
    {
        var story = await TrueStory.ReadAsync();

        // The console's pages are scenes of their own, and the other two ask no hub.
        var commands = Fedactors.ListCommandsWith("--identity").Except(["console", "members import", "key passphrase"]);
        var exchanges = story.SelectMany(scene => scene.Exchanges).ToList();
        var kinds = exchanges.SelectMany(Message.ReadAll).Select(message => message.Kind).Distinct();
        var untold = commands.Where(words => !story.Any(scene => $"{scene.Command} ".StartsWith($"{words} ")));
        Assert.That(untold, Is.Empty);
        Assert.That(OperatorPalette.All.Select(one => one.Path).Except(exchanges.Select(one => one.Path)), Is.Empty);
        Assert.That(ReplyTypes.Select(Message.NameKind).Except(kinds), Is.Empty);
        Assert.That(kinds, Is.SupersetOf([Message.Failure, Message.MembersFile, Message.Model]));
    }

    [Test]
    public void Each_row_of_the_threat_model_names_fields_that_exist_and_gives_a_reason()
    {
        var paths = ReplyTypes.SelectMany(type => Fields.ListPaths(Message.NameKind(type), type))
            .Concat([Message.Failure, Message.MembersFile]).ToList();

        var rows = Allowance.ReadAll();

        Assert.That(rows, Is.Not.Empty);
        Assert.That(rows.Select(row => row.Reason), Has.All.EndsWith("."));
        var listed = rows.SelectMany(row => row.Paths);
        Assert.That(listed.Where(own => !paths.Any(path => Allowance.Covers(own, path))), Is.Empty);
    }

    [Test]
    public async Task No_way_to_falsify_a_field_fools_the_command_that_the_seed_chooses_for_it()
    {
        var story = await TrueStory.ReadAsync();
        var lies = new Lies(story, seed: 1).List().ToArray();
        new Random(1).Shuffle(lies);

        await TellAsync(story, lies, seed: 1, isEachToldOnce: true, maxFindings: 1);
    }

    [Test]
    [Category("ManyRuns")]
    public async Task No_lie_of_the_hub_changes_what_any_command_signs_sends_or_saves()
    {
        var minutes = double.Parse(Environment.GetEnvironmentVariable("FEDACTORS_FUZZ_MINUTES") ?? "0");
        var isGiven = int.TryParse(Environment.GetEnvironmentVariable("FEDACTORS_FUZZ_SEED"), out var seed);
        var only = Environment.GetEnvironmentVariable("FEDACTORS_FUZZ_COMMAND") ?? "";
        seed = isGiven ? seed : Random.Shared.Next(int.MaxValue / 2);
        var story = await TrueStory.ReadAsync();
        var watch = Stopwatch.StartNew();
        do
        {
            var all = new Lies(story, seed).List().Where(lie => lie.Scene.Command.StartsWith(only)).ToArray();
            // All lies of one seed take longer than most limits. So a limited run tells a random sample of them.
            if (minutes > 0)
                new Random(seed).Shuffle(all);
            await TestContext.Out.WriteLineAsync($"Seed {seed} has {all.Length} lies.");
            var lies = all.TakeWhile(_ => minutes == 0 || watch.Elapsed.TotalMinutes < minutes);
            await TellAsync(story, lies, seed++, isEachToldOnce: false, maxFindings: only == "" ? 100 : 1);
        }
        while (watch.Elapsed.TotalMinutes < minutes);
    }

    // A whole run takes long. So it goes on after a finding, and shows each one at once.
    private static async Task TellAsync(
        List<Scene> description, IEnumerable<Lie> lies, int seed, bool isEachToldOnce, int maxFindings)
    {
        var findings = new List<string>();
        await using var fuzzer = new LyingHubFuzzer(description);
        var told = new HashSet<(string Path, Falsehood Way)>();
        foreach (var lie in lies)
        {
            if (isEachToldOnce && told.Contains((lie.Path, lie.Way)) || lie.Script() is not { } script)
                continue;
            told.Add((lie.Path, lie.Way));
            if (await fuzzer.FindFaultAsync(lie, script) is not { } fault)
                continue;
            findings.Add($"Seed {seed}: {lie}. {fault}");
            await TestContext.Progress.WriteLineAsync(findings[^1]);
            if (findings.Count == maxFindings)
                break;
        }
        if (findings.Count > 0)
            Assert.Fail(string.Join('\n', findings));
        Assert.That(told.Select(one => one.Way).Distinct(), Is.EquivalentTo(Enum.GetValues<Falsehood>()));
        await TestContext.Out.WriteLineAsync(
            $"Seed {seed}: {fuzzer.Told} lies in {description.Count} scenes fooled nobody.");
    }
}
