using System.Collections;
using System.Globalization;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Text;

namespace FedActors.Client.Tests.JobFiles;

/// <summary>A default that is written out gives the same job, in any spelling. The test finds the keys by reflection,
/// so it also covers the next new one. In 2.0, <c>sampling-rate = 1.00</c> chose another algorithm than 1.</summary>
public sealed class DefaultTests
{
    private const string Dictionary = """
        dictionary {
          age { type = number, minimum = 18, maximum = 100 }
          days { type = number, minimum = 0, maximum = 400, step = 1 }
          died { type = boolean }
          arm { type = category, values = [a, b] }
        }
        """;

    private const string Train = "inputs = [age], target.column = died";
    private const string Describe = "analysis = describe, target.column = died";
    private const string Local = "patients = 900, privacy.mode = patient-local, privacy.epsilon = 2";
    private const string Shared = "patients = 900, privacy.mode = patient-distributed, privacy.epsilon = 2";
    private const string Regression = "analysis = regression, formula = \"died ~ age\", family = binomial";
    private const string Cox = "analysis = regression, formula = \"Surv(days, died) ~ age\", family = cox";
    private const string Mixed = "analysis = regression, formula = \"age ~ arm + (1 | hospital)\", family = gaussian";
    private const string Glmm = "analysis = regression, formula = \"died ~ arm + (1 | hospital)\", family = binomial";
    private const string Validate = "analysis = validate, target = died, prediction = \"plogis(age / 50 - 2)\"";

    private static IEnumerable<string> Jobs =>
    [
        Train, $"{Train}, {Local}", $"{Train}, {Shared}", $"{Train}, model.kind = mlp",
        $"{Train}, {Shared}, model.kind = mlp", $"{Train}, {Shared}, participation.minimum = 5",
        $"{Train}, training.algorithm = dp-sgd, privacy.mode = patient-local, privacy.noise-multiplier = 1",
        .. ((string[])["fedavg", "fedprox", "fedavgm", "fedadam", "fedyogi", "fedadagrad"])
            .Select(name => $"{Train}, training.algorithm = {name}"),
        Describe, $"{Describe}, {Shared}", Regression, $"{Regression}, {Shared}", Cox, Mixed, Glmm,
        $"{Regression}, mice {{ m = 5 }}", "analysis = survival, formula = \"Surv(days, died) ~ arm\"", Validate,
        $"{Validate}, {Shared}",
    ];

    [TestCaseSource(nameof(Jobs))]
    [Category("Slow")]
    public void Writing_out_any_default_in_any_spelling_leaves_the_hash_unchanged(string keys)
    {
        var job = Read(keys);
        var own = AnalysisCatalog.BuiltIn.Find(job.Settings.Analysis)!.ReadOwnSettings(job);
        var lines = new[] { job.Terms, job.Settings, own }.SelectMany(record => WriteOut(record, "")).ToList();

        var accepted = lines.Where(line => !keys.Contains($"{line.Split(' ')[0]} ="))
            .Select(line => (Line: line, Hash: TryHash($"{keys}\n{line}"))).Where(one => one.Hash is not null).ToList();

        var expected = Hash(keys);
        Assert.That(accepted.Where(one => one.Hash != expected).Select(one => one.Line), Is.Empty);
        Assert.That(accepted, Has.Count.GreaterThan(30));
    }

    // The documentation gives these defaults in words.
    [TestCase(Regression + ", privacy.epsilon = 1", "errors = model")]
    [TestCase(Cox, "ties = efron")]
    [TestCase(Mixed, "REML = on")]
    [TestCase(Glmm, "nAGQ = 11")]
    [TestCase(Train + ", model.kind = mlp", "model.hidden = [16]")]
    [TestCase(Train, "inputs = null, inputs { age {} }")]
    [TestCase(Train, "target = null, target = died")]
    [TestCase(Validate, "thresholds = [0.01, 0.02, 0.05, 0.1, 0.15, 0.2, 0.25, 0.3, 0.35, 0.4, 0.45, 0.5, 0.55, 0.6, "
        + "0.65, 0.7, 0.75, 0.8, 0.85, 0.9, 0.95]")]
    public void A_default_that_has_no_value_in_the_job_can_be_written_out_too(string keys, string line)
    {
        Assert.That(Hash($"{keys}\n{line}"), Is.EqualTo(Hash(keys)));
    }

    [Test]
    public void Another_value_changes_the_hash()
    {
        Assert.That(Hash($"{Train}, training.l2 = 1.01"), Is.Not.EqualTo(Hash(Train)));
    }

    private static JobContext Read(string keys) =>
        JobFile.FromText($"job {{ name = test\n{Dictionary}\n{keys} }}", "job.conf", []).Read();

    private static string Hash(string keys) => $"{Read(keys).Compile().Hash}";

    // The keys of other kinds of model are unknown, and a privacy section needs a budget. Every other fault fails the
    // test.
    private static string? TryHash(string keys)
    {
        try
        {
            return Hash(keys);
        }
        catch (FaultException e) when (e.Faults is [{ What: var what }]
            && (what.Contains("is a key only for") || what.Contains("sets no budget")))
        {
            return null;
        }
    }

    // One line for each spelling of each value that the job has.
    private static IEnumerable<string> WriteOut(object record, string path)
    {
        foreach (var field in SettingFields.Of(record.GetType()))
        {
            var value = field.Property.GetValue(record);
            var key = field.Setting?.Section is { } section ? $"{section}.{field.Key}" : $"{path}{field.Key}";
            if (SettingChoice.Find(field.Property.PropertyType) is { } choice)
                yield return $"{key}.{choice.Key} = {choice.Name(value!)}";
            var lines = value is not null && SettingRanges.HasSettings(value.GetType())
                ? WriteOut(value, $"{key}.")
                : Spell(value, field.Setting).Select(text => $"{key} = {text}");
            foreach (var line in lines)
                yield return line;
        }
    }

    private static IEnumerable<string> Spell(object? value, SettingAttribute? setting)
    {
        if (setting is null)
            return [];
        if (setting.Default is { } written)
            return written == setting.Word ? [written] : [written, .. Spell(value)];
        if (setting.Word is { } word && value is null or 0 or 0.0)
            return [word, $"\"{word}\""];
        return setting.IsAutomatic ? [SettingAttribute.Auto, .. Spell(value)] : Spell(value);
    }

    private static IEnumerable<string> Spell(object? value) => value switch
    {
        bool isOn => isOn ? ["on", "true", "yes"] : ["off", "false", "no"],
        Enum name => [EnumText.Of(name), $"\"{EnumText.Of(name)}\"", EnumText.Of(name).ToUpperInvariant()],
        TimeSpan time => [$"{time.TotalSeconds}s", $"{time.TotalMilliseconds} ms", $"{time.TotalSeconds} seconds"],
        int or long or double => SpellNumber(Convert.ToDecimal(value, CultureInfo.InvariantCulture)),
        string { Length: > 0 } text => [$"\"{text}\""],
        ICollection { Count: 0 } and (IEnumerable<string> or IEnumerable<double> or IEnumerable<HospitalId>) => ["[]"],
        _ => [],
    };

    private static IEnumerable<string> SpellNumber(decimal number) =>
        ((string[])["G", "0.000000000", "0.#########e0"])
            .Select(format => number.ToString(format, CultureInfo.InvariantCulture))
            .SelectMany(text => (string[])[text, $"\"{text}\""]);
}
