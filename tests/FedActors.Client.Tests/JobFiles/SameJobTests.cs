using System.Text.Json;
using System.Text.Json.Nodes;
using CsCheck;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Client.Notebooks;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Client.Tests.JobFiles;

/// <summary>A job means the same in a file, on the command line and in a notebook. The keys are found by reflection,
/// so new ones are covered too. A failure prints the job and the seed that reproduces it.</summary>
public sealed class SameJobTests
{
    private const int Draws = 300;

    // All values are JSON, which HOCON accepts too.
    private const string Columns = """
        { "age": { "type": "number", "minimum": 18, "maximum": 100 }, "died": { "type": "boolean" },
          "days": { "type": "number", "minimum": 0, "maximum": 400, "step": 1 } }
        """;

    private static readonly string[] WrongValues = ["-1", "1e99", "\"no such thing\"", "{}", "[]"];

    private static readonly Dictionary<string, Setting[]> RequiredSettings = new()
    {
        ["train"] = [new("target.column", "\"died\""), new("inputs", "[\"age\"]")],
        ["regression"] = [new("formula", "\"died ~ age\""), new("family", "\"binomial\"")],
        ["survival"] = [new("formula", "\"Surv(days, died) ~ 1\"")],
        ["validate"] = [new("target", "\"died\""), new("prediction", "\"plogis(age / 50 - 2)\"")],
    };

    private static readonly Setting[][] PrivacySettings =
    [
        [], [], [new("privacy.epsilon", "2")], [new("privacy.epsilon", "2"), new("privacy.mode", "\"off\"")],
        [new("privacy.epsilon", "2"), new("privacy.mode", "\"patient-local\"")],
    ];

    private static IEnumerable<string> Analyses => AnalysisCatalog.BuiltIn.Kinds.Select(kind => kind.Name);

    [TestCaseSource(nameof(Analyses))]
    public void A_file_the_command_line_and_a_notebook_give_the_same_job_or_the_same_errors(string analysis)
    {
        var validJobs = 0;
        DrawJob(analysis).Sample(job =>
        {
            var expected = Compile(Open(job, []));

            Assert.That(Compile(Open([], job)), Is.EqualTo(expected), "--set");
            Assert.That(Compile(OpenRequest(job)), Is.EqualTo(expected), "notebook");
            if (!expected[0].StartsWith("FA-", StringComparison.Ordinal))
                validJobs++;
        }, iter: Draws, threads: 1, print: job => string.Join('\n', job));

        Assert.That(validJobs, Is.InRange(1, Draws - 1), "The draws include valid and invalid jobs.");
    }

    [TestCaseSource(nameof(Analyses))]
    public void An_override_excuses_a_key_of_the_file_only_with_a_note_that_names_it(string analysis) =>
        DrawJob(analysis).Sample(job =>
        {
            var expected = Compile(Open(job, []));

            var split = Open(job.Where(setting => setting.IsInFile), job.Where(setting => !setting.IsInFile));

            foreach (var missing in expected.Except(Compile(split)))
            {
                Assert.That(missing, Does.StartWith("FA-"), "The overrides have changed a valid job.");
                var key = missing.Split(' ')[1];
                Assert.That(split.ListNotes(), Has.Some.Contain(key), missing);
            }
        }, iter: Draws, threads: 1, print: job => string.Join('\n', job));

    private static Gen<Setting[]> DrawJob(string analysis)
    {
        var kind = AnalysisCatalog.BuiltIn.Find(analysis)!;
        Type[] records = [typeof(JobTerms), typeof(JobSettings), kind.SettingsType];
        var keys = records.SelectMany(record => ListKeys(record, "", kind.ListChoices("family"))).ToArray();
        Setting[] required =
        [
            new("name", "\"drawn\""), new("analysis", $"\"{analysis}\""), new("patients", "900"),
            new("dictionary", Columns), .. RequiredSettings.GetValueOrDefault(analysis, []),
        ];
        return
            from drawn in Gen.OneOf(keys).Array[0, 3]
            from privacy in Gen.OneOf(PrivacySettings)
            let settings = drawn.Concat(privacy).Concat(required).DistinctBy(setting => setting.Key).ToArray()
            from places in Gen.Bool.Array[settings.Length]
            select settings.Zip(places, (setting, isInFile) => setting with { IsInFile = isInFile }).ToArray();
    }

    private static IEnumerable<Gen<Setting>> ListKeys(Type record, string path, IEnumerable<string> families)
    {
        foreach (var field in SettingFields.Of(record))
        {
            var type = field.Property.PropertyType;
            var key = field.Setting?.Section is { } section ? $"{section}.{field.Key}" : path + field.Key;
            IEnumerable<Gen<Setting>> keys = [];
            if (SettingChoice.Find(type) is { } choice)
                keys = choice.Options.SelectMany(option => ListKeys(option.Type, $"{key}.", families))
                    .Append(DrawSetting($"{key}.{choice.Key}", Quote(choice.Options.Select(option => option.Name))));
            else if (SettingRanges.HasSettings(type))
                keys = ListKeys(type, $"{key}.", families);
            else if (field.Setting is not null)
                keys = [DrawSetting(key, key == "family" ? Quote(families) : ListValues(type))];
            foreach (var one in keys)
                yield return one;
        }
    }

    private static Gen<Setting> DrawSetting(string key, string[] values)
    {
        // R cannot tell a list of one value from the value, so only a notebook may leave out the brackets.
        var isList = values[0].StartsWith('[');
        var wrongValues = isList ? WrongValues.Select(value => $"[{value}]").ToArray() : WrongValues;
        return Gen.Frequency((4, Gen.OneOf(values)), (1, Gen.OneOf(wrongValues)))
            .Select(value => new Setting(key, value));
    }

    private static string[] ListValues(Type declared) => (Nullable.GetUnderlyingType(declared) ?? declared) switch
    {
        { IsEnum: true } type => Quote(Enum.GetValues(type).Cast<Enum>().Select(EnumText.Of)),
        { IsGenericType: true } list => [.. ListValues(list.GenericTypeArguments[0]).Select(item => $"[{item}]")],
        var type when type == typeof(bool) => ["true", "false"],
        var type when type == typeof(double) => ["0.5", "1", "2", "1e-7", "\"auto\""],
        var type when type == typeof(int) || type == typeof(long) => ["1", "4", "64", "\"auto\""],
        var type when type == typeof(TimeSpan) => ["\"90s\"", "\"2 hours\""],
        _ => Quote(["age", "died", "age >= 80", "describe"]),
    };

    private static string[] Quote(IEnumerable<string> texts) => [.. texts.Select(text => $"\"{text}\"")];

    private static JobFile Open(IEnumerable<Setting> written, IEnumerable<Setting> overridden) => JobFile.FromText(
        string.Concat(written.Select(setting => $"job.{setting.Key} = {setting.Value}\n")), "job.conf",
        overridden.Select(setting => KeyValuePair.Create($"job.{setting.Key}", setting.Value)));

    // As in a real call, the name arrives as an override.
    private static JobFile OpenRequest(Setting[] job)
    {
        var arguments = new JsonObject();
        foreach (var setting in job.Where(setting => setting.Key != "name"))
        {
            var isShortForm = setting is { Key: "privacy.epsilon", IsInFile: false };
            var path = isShortForm ? ["epsilon"] : setting.Key.Split('.');
            path[0] = path[0].Replace('-', '_');
            JsonNode section = arguments;
            foreach (var name in path[..^1])
                section = section[name] ??= new JsonObject();
            section[path[^1]] = JsonSerializer.Deserialize<JsonNode>(setting.Value);
        }
        var jobName = job.Single(setting => setting.Key == "name").Value;
        return new NotebookRequest { Job = arguments }.ReadJob().Set("name", jobName).Open();
    }

    // The job's hash, or the number and key of each fault.
    private static string[] Compile(JobFile file)
    {
        try
        {
            return [$"{file.Compile().Hash}"];
        }
        catch (FaultException e)
        {
            return [.. e.Faults.Select(fault => $"{fault.Code} {fault.Where.Replace($"{file.Path}: ", "")}").Order()];
        }
    }

    private sealed record Setting(string Key, string Value, bool IsInFile = true);
}
