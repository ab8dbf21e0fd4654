using System.Text.Json.Nodes;
using FedActors.Client.JobFiles;
using FedActors.Client.Notebooks;
using FedActors.Protocol.Faults;

namespace FedActors.Client.Tests.JobFiles;

/// <summary>A job with an epsilon has differential privacy or is refused, unless an override turns it off.</summary>
public sealed class EpsilonTests
{
    private const string Train = "name = small, target = y";

    [TestCase(Train)]
    [TestCase($"{Train}, privacy.mode = auto")]
    [TestCase("name = small, analysis = describe")]
    [TestCase("name = small, analysis = regression, family = binomial, formula = \"y ~ x\"")]
    [TestCase("name = small, analysis = survival, formula = \"Surv(days, y) ~ x\"")]
    [TestCase("name = small, analysis = validate, target = y, prediction = x")]
    public void An_epsilon_alone_means_shared_noise(string keys)
    {
        var expected = Open($"{keys}, privacy.mode = patient-distributed, privacy.epsilon = 3").Compile().Hash;

        Assert.That(Open($"{keys}, privacy.epsilon = 3").Compile().Hash, Is.EqualTo(expected));
        Assert.That(Open(keys, "privacy.epsilon=3").Compile().Hash, Is.EqualTo(expected));
    }

    [TestCase("privacy { mode = off, epsilon = 1 }")]
    [TestCase("privacy { mode = off, epsilon = 1 }", "name=other")]
    [TestCase("privacy { mode = off, epsilon = 1 }", "privacy.mode=off")]
    [TestCase("privacy.mode = off", "privacy.epsilon=1")]
    [TestCase("privacy.epsilon = 2", "privacy.epsilon=1", "privacy.mode=off")]
    public void An_epsilon_with_the_mode_off_is_refused(string keys, params string[] overrides) =>
        Assert.That(Refuse(Open($"{Train}, {keys}", overrides)), Is.EqualTo("FA-1008 job.conf: job.privacy.epsilon"));

    [TestCase("privacy.noise-multiplier", "1")]
    [TestCase("privacy.delta", "1e-7")]
    [TestCase("training.learning-rate", "0.1")]
    public void An_override_that_completes_a_file_excuses_none_of_its_keys(string key, string value) =>
        Assert.That(Refuse(Open($"target = y, {key} = {value}", "name=small")),
            Is.EqualTo($"FA-1008 job.conf: job.{key}"));

    [TestCase(Train)]
    [TestCase("target = y", "name=small")]
    public void An_override_turns_off_the_privacy_of_a_file_and_a_note_names_each_key(string keys, params string[] more)
    {
        var file = Open($"{keys}, privacy {{ epsilon = 1, delta = 1e-6, clip = 2 }}", [.. more, "privacy.mode=off"]);

        Assert.That(file.Compile().Hash, Is.EqualTo(Open(Train).Compile().Hash));
        Assert.That(file.ListNotes().ToList(), Has.Count.EqualTo(3).And.One.Contain("job.privacy.epsilon")
            .And.One.Contain("job.privacy.delta").And.One.Contain("job.privacy.clip"));
    }

    [TestCase("privacy.delta = 1e-6")]
    [TestCase("privacy {}")]
    [TestCase("privacy.mode = auto")]
    [TestCase("privacy.clip = auto")]
    [TestCase("", "privacy.delta=1e-6")]
    public void A_privacy_section_without_a_budget_or_a_mode_is_refused(string keys, params string[] overrides) =>
        Assert.That(Refuse(Open($"{Train}\n{keys}", overrides)), Is.EqualTo("FA-1006 job.conf: job.privacy.epsilon"));

    [TestCase("", "FA-1004")]
    [TestCase("{}", "FA-1004")]
    [TestCase("null", "FA-1004")]
    [TestCase("NaN", "FA-1004")]
    [TestCase("0", "FA-6001")]
    public void An_epsilon_that_is_no_positive_number_is_refused(string value, string code)
    {
        var expected = $"{code} job.conf: job.privacy.epsilon";
        Assert.That(Refuse(Open(Train, $"privacy.epsilon={value}")), Is.EqualTo(expected));
        Assert.That(Refuse(Open($"{Train}, privacy {{ epsilon = {value} }}")), Is.EqualTo(expected));
    }

    [TestCase("""{ "epsilon": 1, "privacy": { "epsilon": 2 } }""", "FA-1008")]
    [TestCase("""{ "epsilon": 1, "privacy": "off" }""", "FA-1008")]
    [TestCase("""{ "epsilon": 1, "privacy": { "mode": "off" } }""", "FA-1008")]
    [TestCase("""{ "privacy": { "epsilon": null } }""", "FA-1004")]
    [TestCase("""{ "privacy.epsilon": 1 }""", "FA-1003")]
    [TestCase("""{ "target": "y", "privacy": { "delta": 1e-6 } }""", "FA-1006")]
    public void A_call_with_an_unclear_epsilon_is_refused(string arguments, string code)
    {
        var request = new NotebookRequest { Job = JsonNode.Parse(arguments) };

        var refusal = Assert.Throws<FaultException>(() => request.ReadJob().Rename("small").Open().Read());

        Assert.That(refusal!.Faults.Single().Code, Is.EqualTo(code));
    }

    [TestCase("akka")]
    [TestCase("fedactors")]
    public void A_section_of_a_node_file_is_not_ignored_in_a_job(string section)
    {
        var file = JobFile.FromText($"job {{ {Train} }}", "job.conf", [new($"{section}.epsilon", "1")]);

        Assert.That(Refuse(file), Is.EqualTo($"FA-1003 job.conf: {section}"));
    }

    private static JobFile Open(string keys, params string[] overrides) => JobFile.FromText(
        $"job {{ {keys} }}", "job.conf",
        overrides.Select(text => text.Split('=')).Select(parts => KeyValuePair.Create($"job.{parts[0]}", parts[1])));

    private static string Refuse(JobFile file)
    {
        var fault = Assert.Throws<FaultException>(() => file.Compile())!.Faults.Single();
        return $"{fault.Code} {fault.Where}";
    }
}
