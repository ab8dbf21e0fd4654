using System.Text.Json;
using FedActors.Hospital.Records;

namespace FedActors.EndToEnd.Tests;

/// <summary>Jobs under differential privacy from the command line.</summary>
[Parallelizable(ParallelScope.All)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
public sealed class PrivacyRunTests
{
    private const string Job = "samples/breast-tumour/without-noise.conf";

    private string _folder = "";

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-privacy-").FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void A_run_reports_spent_budgets_and_is_refused_at_the_cap_even_if_its_output_is_deleted()
    {
        string[] command =
            ["simulate", Job, "--out", Out, "--rounds", "3", "--set", "job.privacy.mode=patient-local", "--set",
                "job.privacy.epsilon=6",
            "--set", "job.privacy.delta=1e-5"];
        var (exit, output, error) = Fedactors.RunHere(command);
        Assert.That(exit, Is.Zero, error);
        Assert.That(output, Does.Contain("Privacy: epsilon 6 and delta 1e-5 per patient"));
        var privacy = Summary().GetProperty("privacy");
        Assert.That(privacy.GetProperty("mode").GetString(), Is.EqualTo("patient-local"));
        Assert.That(privacy.GetProperty("epsilon").GetDouble(), Is.InRange(5.99, 6));
        Assert.That(privacy.GetProperty("byHospital").EnumerateArray()
            .Select(one => one.GetProperty("epsilon").GetDouble()), Is.All.InRange(5.99, 6));
        Assert.That(privacy.GetProperty("neighbours").GetString(),
            Is.EqualTo("all records of one patient, added or removed"));
        Assert.That(privacy.GetProperty("notCovered").EnumerateArray().Select(one => one.GetString()),
            Has.Some.Contains("several hospitals").And.Some.Contains("computed without any privacy"));
        var rounds = File.ReadLines(Path.Combine(Out, "rounds.jsonl"))
            .Select(line => JsonDocument.Parse(line).RootElement).ToArray();
        Assert.That(rounds.Select(round => round.GetProperty("epsilon").GetDouble()),
            Is.Ordered.And.All.InRange(0.1, 6));
        Assert.That(File.ReadAllText(Path.Combine(Out, "report.html")),
            Does.Contain("Neighbours").And.Contain("does not cover"));

        Directory.Delete(Out, recursive: true);
        Assert.That(RunAndReadSpentEpsilon(command), Is.InRange(8, 10));
        foreach (var file in Directory.GetFiles(Out, "state.db*"))
            File.Delete(file);
        Refused(command);
        Directory.Delete(Out, recursive: true);
        Refused(command);
        Assert.That(RunAndReadSpentEpsilon([.. command, "--fresh"]), Is.InRange(5.99, 6));

        double RunAndReadSpentEpsilon(string[] arguments)
        {
            Assert.That(Fedactors.RunHere(arguments).ExitCode, Is.Zero);
            return Summary().GetProperty("privacy").GetProperty("byHospital")[0].GetProperty("epsilon").GetDouble();
        }
    }

    [TestCase("FA-6033", "local steps", "--set", "job.privacy.mode=patient-distributed", "--set",
        "job.privacy.epsilon=2", "--set", "job.training.local-steps=2")]
    [TestCase("FA-6032", "epsilon", "--set", "job.privacy.mode=patient-local")]
    [TestCase("FA-6001", "epsilon", "--set", "job.privacy.mode=patient-local", "--set", "job.privacy.epsilon=0")]
    [TestCase("FA-6002", "delta", "--set", "job.privacy.mode=patient-local", "--set", "job.privacy.epsilon=1", "--set",
        "job.privacy.delta=0.1")]
    [TestCase("FA-6003", "sampling-rate", "--set", "job.privacy.mode=patient-local", "--set", "job.privacy.epsilon=1",
        "--set", "job.privacy.sampling-rate=0")]
    [TestCase("FA-6031", "clip", "--set", "job.privacy.mode=patient-local", "--set", "job.privacy.epsilon=1", "--set",
        "job.privacy.clip=0")]
    [TestCase("FA-6030", "Newton", "--set", "job.privacy.mode=patient-local", "--set", "job.privacy.epsilon=1", "--set",
        "job.training.algorithm=newton")]
    [TestCase("FA-6033", "batch", "--set", "job.privacy.mode=patient-local", "--set", "job.privacy.epsilon=1", "--set",
        "job.training.batch-size=8")]
    public void Unusable_privacy_settings_are_refused_before_training(string code, string says, params string[] set)
    {
        var (exit, _, error) = Fedactors.RunHere(["simulate", Job, "--out", Out, .. set]);
        Assert.That(exit, Is.EqualTo(4), error);
        Assert.That(error, Does.Contain(code).And.Contain(says).IgnoreCase.And.Contain("fix:"));
        Assert.That(Directory.Exists(Out), Is.False);
    }

    [Test]
    public void A_job_above_the_simulated_limit_per_job_is_refused_with_exit_code_2()
    {
        var (exit, _, error) = Fedactors.RunHere(
            "simulate", Job, "--out", Out, "--set", "job.privacy.mode=patient-local", "--set", "job.privacy.epsilon=9",
            "--set", "job.privacy.delta=1e-5");
        Assert.That(exit, Is.EqualTo(2), error);
        Assert.That(error, Does.Contain("FA-6020").And.Contain("at most 8"));
    }

    [TestCase("damaged", "FA-6024")]
    [TestCase("locked", "FA-6023")]
    public void Damaged_or_locked_ledgers_cause_exit_code_2_and_stay_unchanged(string how, string code)
    {
        string[] command =
        [
            "simulate", Job, "--out", Out, "--rounds", "2", "--set", "job.privacy.mode=patient-local",
            "--set", "job.privacy.epsilon=1",
        ];
        Assert.That(Fedactors.RunHere(command).ExitCode, Is.Zero);
        string[] ledgers =
            [.. new[] { "berlin", "madrid", "paris" }.Select(name => Path.Combine(Out + ".ledgers", name + ".ledger"))];
        var held = new List<PrivacyLedgerFile>();
        foreach (var ledger in ledgers)
        {
            if (how == "locked")
                held.Add(PrivacyLedgerFile.Open(ledger, LedgerContents.Of(ledger).Ledger!.Scope, true, out _)!);
            else
                Damage(ledger);
        }
        var before = ledgers.Select(Read).ToArray();
        Directory.Delete(Out, recursive: true);

        var (exit, _, error) = Fedactors.RunHere(command);

        Assert.That(exit, Is.EqualTo(2), error);
        Assert.That(error, Does.Contain($"berlin, madrid, paris refused. {code}"));
        Assert.That(ledgers.Select(Read), Is.EqualTo(before));
        Assert.That(File.Exists(Path.Combine(Out, "model.json")), Is.False);
        held.ForEach(ledger => ledger.Dispose());

        static void Damage(string ledger)
        {
            // A fixed value would sometimes be there already, because this byte belongs to a time.
            var bytes = File.ReadAllBytes(ledger);
            bytes[200] ^= 1;
            File.WriteAllBytes(ledger, bytes);
        }

        // Reads the ledger even while it is open elsewhere.
        static string Read(string ledger)
        {
            using var file = new FileStream(ledger, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            using var bytes = new MemoryStream();
            file.CopyTo(bytes);
            return Convert.ToHexString(bytes.ToArray());
        }
    }

    private void Refused(string[] command)
    {
        var (exit, _, error) = Fedactors.RunHere(command);
        Assert.That(exit, Is.EqualTo(2), error);
        Assert.That(error, Does.Contain("FA-6010").And.Contain("out.ledgers").And.Contain("add --fresh"));
    }

    private string Out => Path.Combine(_folder, "out");

    private JsonElement Summary()
    {
        using var document = JsonDocument.Parse(File.ReadAllText(Path.Combine(Out, "summary.json")));
        return document.RootElement.Clone();
    }
}
