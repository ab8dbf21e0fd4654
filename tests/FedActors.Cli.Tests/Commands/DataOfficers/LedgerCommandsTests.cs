using System.Globalization;
using System.Text.Json.Nodes;
using FedActors.Cli.Commands;
using FedActors.Cli.Shell;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Hospital.Records;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;

namespace FedActors.Cli.Tests.Commands.DataOfficers;

public sealed class LedgerCommandsTests
{
    private static readonly DateTimeOffset Now = new(2026, 3, 1, 12, 0, 0, TimeSpan.Zero);
    private static readonly PrivacyTerms Terms = PrivacyTerms.Of(new DpEvent.SampledGaussian(0.1, 2, 5), 3, 1e-6);

    private StringWriter _output = null!;
    private StringWriter _progress = null!;
    private string _folder = null!;

    private string Ledger => Path.Combine(_folder, "ward.ledger");

    private string Policy => Path.Combine(_folder, "policy.conf");

    [SetUp]
    public void Begin()
    {
        (_output, _progress) = (new StringWriter(), new StringWriter());
        _folder = Directory.CreateTempSubdirectory().FullName;
        File.WriteAllText(Policy, "policy { scope = ward, nominal-patients = 2000 }");
    }

    [TearDown]
    public void Clean() => Directory.Delete(_folder, recursive: true);

    [Test]
    public async Task A_new_ledger_has_spent_nothing_and_is_not_made_twice()
    {
        Assert.That(await Run("privacy", "create", "--ledger", Ledger, "--policy", Policy, "--json"), Is.Zero);
        var document = JsonNode.Parse(_output.ToString())!;
        Assert.That((string)document["scope"]!, Is.EqualTo("ward"));
        Assert.That((double)document["spent"]!["epsilon"]!, Is.Zero);
        Assert.That((double)document["cap"]!["epsilon"]!, Is.EqualTo(4));

        Assert.That(await Run("privacy", "create", "--ledger", Ledger, "--policy", Policy),
            Is.EqualTo((int)ExitCode.Refused));
        Assert.That(_progress.ToString(), Does.Contain("FA-6022"));
    }

    [Test]
    public async Task Status_shows_the_spent_budget_the_cap_the_remaining_rounds_and_the_head()
    {
        var head = Charged(2);
        Assert.That(await Run("privacy", "status", "--ledger", Ledger, "--json"), Is.Zero);

        var document = JsonNode.Parse(_output.ToString())!;
        Assert.That((double)document["spent"]!["epsilon"]!, Is.EqualTo(Terms.Cost.Epsilon));
        Assert.That((double)document["cap"]!["epsilon"]!, Is.EqualTo(3));
        Assert.That((double)document["left"]!["epsilon"]!, Is.EqualTo(3 - Terms.Cost.Epsilon));
        Assert.That((long)document["roundsLeft"]!, Is.EqualTo(1));
        Assert.That((string)document["headHash"]!, Is.EqualTo(head.Hash.ToString()));
        Assert.That((string)document["jobs"]![0]!["job"]!, Is.EqualTo("stroke"));

        Assert.That(await Run("privacy", "status", "--ledger", Ledger), Is.Zero);
        Assert.That(_output.ToString(),
            Does.Contain("stroke").And.Contain("2 of 3 units charged").And.Contain(head.Hash.ToString()));
    }

    [Test]
    public async Task Status_can_read_a_ledger_that_is_open_for_writing()
    {
        using var writer = PrivacyLedgerFile.Create(
            Ledger, "ward", new CompositionRule(null, 0), true, Now, new PrivacyBudget(3, 1e-5));
        Assert.That(await Run("privacy", "status", "--ledger", Ledger), Is.Zero);
    }

    [Test]
    public void Another_process_cannot_write_a_ledger_that_is_in_use_and_can_read_it()
    {
        Charged(2);
        using var writer = PrivacyLedgerFile.Open(Ledger, "ward", true, out _)!;
        string[] reconcile =
        [
            "privacy", "reconcile", "--ledger", Ledger, "--operator", "Dr. Ode", "--reason", "trial", "--epsilon", "1",
        ];
        var (exit, _, error) = Fedactors.Run(reconcile);
        Assert.That((exit, error[..7]), Is.EqualTo(((int)ExitCode.Refused, "FA-6023")));
        Assert.That(Fedactors.Run("privacy", "status", "--ledger", Ledger).ExitCode, Is.Zero);

        writer.Dispose();
        Assert.That(Fedactors.Run(reconcile).ExitCode, Is.Zero);
    }

    [Test]
    public async Task A_new_ledger_has_a_holdout_key_and_one_command_replaces_a_lost_key()
    {
        var key = Ledger + ".holdout-key";
        Assert.That(await Run("privacy", "create", "--ledger", Ledger, "--policy", Policy), Is.Zero);
        var made = await File.ReadAllTextAsync(key);
        Assert.That(made.Trim(), Does.Match("^[0-9a-f]{64}$"));
        Assert.That(await Run("privacy", "holdout-key", "--file", key), Is.EqualTo((int)ExitCode.Failed));
        Assert.That(await File.ReadAllTextAsync(key), Is.EqualTo(made), "an existing key is kept");

        File.Delete(key);
        Assert.That(await Run("privacy", "holdout-key", "--file", key), Is.Zero);
        Assert.That(await File.ReadAllTextAsync(key), Is.Not.EqualTo(made));
        Assert.That($"{_output}{_progress}", Does.Not.Contain(made.Trim()));
    }

    /// <summary>
    /// Exit code 2 means that use of the ledger is refused. Exit code 4 means that the file is bad input. Commands that
    /// only read ignore a lock. Reconciling accepts a ledger that a witness has shown to be behind.
    /// </summary>
    [TestCase("status", "missing", ExitCode.Refused, "FA-6026")]
    [TestCase("status", "damaged", ExitCode.Refused, "FA-6024  The ledger is damaged at record 3")]
    [TestCase("status", "behind", ExitCode.Refused, "FA-6025")]
    [TestCase("status", "locked", ExitCode.Done, "")]
    [TestCase("policy", "missing", ExitCode.Refused, "FA-6026")]
    [TestCase("policy", "damaged", ExitCode.Refused, "FA-6024")]
    [TestCase("policy", "behind", ExitCode.Refused, "FA-6025")]
    [TestCase("policy", "locked", ExitCode.Done, "")]
    [TestCase("reconcile", "missing", ExitCode.Refused, "FA-6026")]
    [TestCase("reconcile", "damaged", ExitCode.Done, "")]
    [TestCase("reconcile", "behind", ExitCode.Done, "")]
    [TestCase("reconcile", "locked", ExitCode.Refused, "FA-6023")]
    [TestCase("reconcile", "damaged and locked", ExitCode.Refused, "FA-6023")]
    [TestCase("create", "damaged", ExitCode.Refused, "FA-6022")]
    [TestCase("create", "locked", ExitCode.Refused, "FA-6023")]
    public async Task A_ledger_that_cannot_be_used_is_refused_with_its_number_and_is_left_as_it_was(
        string command, string state, ExitCode expected, string number)
    {
        var job = Path.Combine(_folder, "job.conf");
        File.WriteAllText(job,
            "job { name = small, target = y, patients = 2000\n"
                + "privacy { mode = patient-local, epsilon = 0.5, sampling-rate = 0.1 }\n"
                + "training.algorithm = dp-sgd }");
        using var held = SpoilLedger(state);
        var before = File.Exists(Ledger) ? Bytes() : null;
        var exit = await (command switch
        {
            "status" => Run("privacy", "status", "--ledger", Ledger),
            "reconcile" => Reconcile("--epsilon", "0.5"),
            "create" => Run("privacy", "create", "--ledger", Ledger, "--policy", Policy),
            _ => Run("policy", "test", "--policy", Policy, "--job", job, "--ledger", Ledger),
        });
        Assert.That((ExitCode)exit, Is.EqualTo(expected), $"{_output}{_progress}");
        Assert.That($"{_output}{_progress}", Does.Contain(number));
        if (expected != ExitCode.Done)
            Assert.That(File.Exists(Ledger) ? Bytes() : null, Is.EqualTo(before));
    }

    [Test]
    public async Task A_damaged_ledger_goes_on_once_an_operator_says_what_may_be_missing()
    {
        Charged(2);
        File.WriteAllBytes(Ledger, File.ReadAllBytes(Ledger)[..^5]);
        Assert.That(await Reconcile(), Is.EqualTo((int)ExitCode.Refused));
        Assert.That(_progress.ToString(), Does.Contain("FA-6024").And.Contain("--witness"));

        Assert.That(await Reconcile("--epsilon", "0.5", "--delta", "1e-6"), Is.Zero);
        Assert.That(
            LedgerContents.Of(Ledger).Ledger!.Spent.Epsilon, Is.EqualTo(Terms.Cost.Epsilon + 0.5).Within(1e-12));
        Assert.That(await Run("privacy", "status", "--ledger", Ledger), Is.Zero);
        Assert.That(File.Exists(Ledger + ".damaged-1"));
    }

    [Test]
    public async Task A_head_that_is_older_than_the_records_after_the_damage_does_not_free_the_budget()
    {
        Charged(2);
        var (newest, bytes) = (LedgerContents.Of(Ledger).Ledger!.Head, File.ReadAllBytes(Ledger));
        bytes[bytes.Length / 3] ^= 1;
        File.WriteAllBytes(Ledger, bytes);
        Assert.That(await Reconcile("--witness", $"2:{newest.Hash}:0:0"), Is.EqualTo((int)ExitCode.Refused));
        Assert.That(_progress.ToString(), Does.Contain("reaches record 3"));

        var head = string.Create(
            CultureInfo.InvariantCulture, $"3:{newest.Hash}:{newest.Spent.Epsilon:R}:{newest.Spent.Delta:R}");
        Assert.That(await Reconcile("--witness", head), Is.Zero);
        Assert.That(LedgerContents.Of(Ledger).Ledger!.Spent.Epsilon, Is.GreaterThanOrEqualTo(newest.Spent.Epsilon));
        Assert.That(await Reconcile("--witness", head), Is.EqualTo((int)ExitCode.BadInput),
            "the same head cannot be reconciled twice");
    }

    [Test]
    public async Task A_damaged_ledger_is_charged_all_that_the_head_had_spent_after_the_last_shared_record()
    {
        var spent = Charged(2).Spent.Epsilon;
        File.WriteAllBytes(Ledger, File.ReadAllBytes(Ledger)[..^5]);
        var head = string.Create(CultureInfo.InvariantCulture, $"9:{Digest.Of([9])}:{spent:R}:0");
        Assert.That(await Reconcile("--witness", head, "--shared-up-to", "0"), Is.Zero, $"{_progress}");
        Assert.That(LedgerContents.Of(Ledger).Ledger!.Spent.Epsilon, Is.EqualTo(2 * spent).Within(1e-12));
    }

    [Test]
    public async Task A_restored_ledger_is_charged_what_the_witnessed_head_had_spent()
    {
        Charged(1);
        var lost = new LedgerHead(9, Digest.Of([9]), new PrivacyBudget(Terms.Cost.Epsilon + 0.75, 2e-6));
        var head = string.Create(
            CultureInfo.InvariantCulture, $"{lost.Sequence}:{lost.Hash}:{lost.Spent.Epsilon:R}:{lost.Spent.Delta:R}");
        Assert.That(await Reconcile("--witness", head, "--shared-up-to", "2", "--json"), Is.Zero);

        var document = JsonNode.Parse(_output.ToString())!;
        Assert.That((double)document["spent"]!["epsilon"]!, Is.EqualTo(lost.Spent.Epsilon).Within(1e-12));
        Assert.That((long)document["headSequence"]!, Is.EqualTo(10 + Terms.Releases - 1),
            "the remaining rounds are charged too");
    }

    [Test]
    public async Task There_is_nothing_to_reconcile_in_a_ledger_that_is_whole()
    {
        Charged(1);
        Assert.That(await Reconcile(), Is.EqualTo((int)ExitCode.BadInput));
        Assert.That(await Reconcile("--witness", "nonsense"), Is.EqualTo((int)ExitCode.BadInput));
        Assert.That(await Reconcile("--epsilon", "-1"), Is.EqualTo((int)ExitCode.BadInput));
        Assert.That(
            await Run("privacy", "reconcile", "--ledger", Ledger, "--operator", " ", "--reason", "x", "--epsilon", "1"),
            Is.EqualTo((int)ExitCode.BadInput));
    }

    private PrivacyLedgerFile? SpoilLedger(string state)
    {
        if (state == "missing")
            return null;
        Charged(2);
        if (state == "behind")
        {
            using var key = SigningKey.Create(SecureRandomSource.Instance);
            using var ledger = PrivacyLedgerFile.Open(Ledger, "ward", true, out _)!;
            var newer = new LedgerHead(9, Digest.Of([9]), new PrivacyBudget(0.1, 1e-7));
            ledger.Witness(SignedLedgerHead.Sign(key, new HospitalId("berlin"), "ward", newer), key.Public, Now);
        }
        var held = state.EndsWith("locked", StringComparison.Ordinal)
            ? PrivacyLedgerFile.Open(Ledger, "ward", true, out _)
            : null;
        if (state.StartsWith("damaged", StringComparison.Ordinal))
        {
            using var file = new FileStream(Ledger, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
            file.SetLength(file.Length - 5);
        }
        return held;
    }

    // Reads the ledger even while it is open elsewhere.
    private byte[] Bytes()
    {
        using var file = new FileStream(Ledger, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        var bytes = new byte[file.Length];
        file.ReadExactly(bytes);
        return bytes;
    }

    private Task<int> Reconcile(params string[] more) =>
        Run(["privacy", "reconcile", "--ledger", Ledger, "--operator", "Dr. Ode", "--reason", "a fire", .. more]);

    private LedgerHead Charged(int rounds)
    {
        using var ledger = PrivacyLedgerFile.Create(
            Ledger, "ward", new CompositionRule(null, 0), true, Now, new PrivacyBudget(3, 1e-5));
        for (var round = 1; round <= rounds; round++)
            ledger.Charge(new ChargeRequest("stroke", Digest.Of([1]), round, 1, Terms), new PrivacyBudget(3, 1e-5),
                Now);
        return ledger.Ledger.Head;
    }

    private Task<int> Run(params string[] arguments)
    {
        _output.GetStringBuilder().Clear();
        var terminal = new Terminal(
            Terminal.CreateConsole(_output, plain: true, colours: false),
            Terminal.CreateConsole(_progress, plain: true, colours: false), IsLive: false,
            _ => null, TimeProvider.System);
        return new AllCommands(terminal, (_, _, _, _) => throw new InvalidOperationException("Nobody trains here."))
            .RunAsync(arguments);
    }
}
