using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Node.Tests.Membership;

/// <summary>A person's keys with a passphrase. <c>python/tests/test_passphrase.py</c> tests the prompts.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
public sealed class PassphraseTests : IAsyncDisposable
{
    private const string Present = "FEDACTORS_PASSPHRASE", New = "FEDACTORS_NEW_PASSPHRASE";

    private readonly SmallFederation _federation = new();

    private Office Office => _federation.Office;

    public ValueTask DisposeAsync() => _federation.DisposeAsync();

    [Test]
    public async Task A_researcher_with_a_passphrase_reads_her_earlier_result_only_with_it()
    {
        var job = _federation.WriteJob();
        await _federation.StartHubWith(Path.GetFileNameWithoutExtension(job));
        await _federation.StartHospitals();
        string[] identity = ["--identity", Office.Researcher];
        Assert.That(Fedactors.RunHere(["job", "watch", "small", .. identity]).ExitCode, Is.Zero);
        string[] export = ["job", "export", "small", .. identity];
        var before = Run([], export);

        var encrypted = SetPassphrase(new() { [New] = "one" });
        Assert.That(encrypted.ExitCode, Is.Zero);
        Assert.That(encrypted.Error, Does.StartWith("warning: Anyone who steals the file"));

        Assert.That(Run([], export).Error, Does.Contain("FA-7205"));
        Assert.That(Run([], ["console", .. identity]).Error, Does.Contain("FA-7205"));
        Assert.That(before.ExitCode, Is.Zero, before.Error);
        Assert.That(Run(new() { [Present] = "one" }, export).Output, Is.EqualTo(before.Output));
    }

    [Test]
    public void A_passphrase_is_added_changed_and_removed_and_the_keys_stay()
    {
        var seed = File.ReadAllBytes(new IdentityFolder(Office.Researcher).ReaderFile);
        var keys = ReadKeys(Office.Researcher, null);

        SetPassphrase(new() { [New] = "one" });
        Assert.That(ReadFiles(), Does.Not.Contain(Convert.ToHexString(seed)).And.Not.Contain(Hex("BEGIN PRIVATE")));
        SetPassphrase(new() { [Present] = "one", [New] = "two" });
        AssertRefused(() => ReadKeys(Office.Researcher, "one"));
        Assert.That(ReadKeys(Office.Researcher, "two"), Is.EqualTo(keys));
        SetPassphrase(new() { [Present] = "two" }, "--remove");
        Assert.That(ReadKeys(Office.Researcher, null), Is.EqualTo(keys));
    }

    [Test]
    public void A_wrong_or_missing_passphrase_changes_no_file()
    {
        SetPassphrase(new() { [New] = "one" });
        var before = ReadFiles();

        Assert.That(SetPassphrase(new() { [Present] = "wrong", [New] = "two" }).Error, Does.Contain("FA-7205"));
        Assert.That(SetPassphrase([], "--remove").Error, Does.Contain("FA-7205"));
        Assert.That(SetPassphrase(new() { [Present] = "one" }).Error, Does.Contain("FA-7205").And.Contain(New));

        Assert.That(ReadFiles(), Is.EqualTo(before));
    }

    [Test]
    public void Join_encrypts_both_keys_and_can_be_repeated()
    {
        var folder = new IdentityFolder(Office.PathOf("ada"));
        var invitation = Office.Federation.Invite("ada", Role.Researcher, Office.Folder, TimeSpan.FromDays(1));
        string[] join = ["join", invitation, "--identity", folder.Location];

        Assert.That(Run([], [.. join, "--passphrase"]).Error, Does.Contain("FA-7205"));
        Assert.That(folder.KeyFile, Does.Not.Exist);
        Assert.That(Run(new() { [Present] = "one" }, join).ExitCode, Is.Zero);
        var first = folder.ReadRequest();
        Assert.That(Run(new() { [Present] = "one" }, join).ExitCode, Is.Zero);

        Assert.That(folder.ReadRequest().Key, Is.EqualTo(first.Key));
        Assert.That(KeyFiles.HasPassphrase(folder.KeyFile), Is.True);
        Assert.That(File.ReadAllText(folder.ReaderFile), Does.StartWith("fedactors encrypted reader key"));
    }

    [Test]
    public void A_program_that_connects_again_asks_only_once()
    {
        SetPassphrase(new() { [New] = "one" });
        var answers = new Queue<string>(["one"]);
        var folder = new IdentityFolder(Office.Researcher) { Keys = new KeyFiles(answers.Dequeue) };
        MemberIdentity.Open(folder).Dispose();

        Assert.That(() => MemberIdentity.Open(folder).Dispose(), Throws.Nothing);
    }

    [Test]
    public void The_key_of_a_node_gets_no_passphrase()
    {
        var refused = Run(new() { [New] = "one" }, ["key", "passphrase", "--identity", Office.IdentityOf("berlin")]);

        Assert.That(refused.Error, Does.Contain("FA-7205"));
        Assert.That(KeyFiles.HasPassphrase(Office.KeyOf("berlin")), Is.False);
    }

    [Test]
    public void The_same_command_serves_the_office()
    {
        var folder = Office.PathOf("office");

        Run(new() { [New] = "one" }, ["key", "passphrase", "--office", folder]);

        AssertRefused(() => CertificateAuthority.Open(folder, () => null, TimeProvider.System));
        Assert.That(CertificateAuthority.Open(folder, () => "one", TimeProvider.System).Fingerprint,
            Is.EqualTo(Office.Federation.Fingerprint));
    }

    private static (int ExitCode, string Output, string Error) Run(
        Dictionary<string, string> variables, string[] arguments) => Fedactors.RunHere(variables, arguments);

    private (int ExitCode, string Output, string Error) SetPassphrase(
        Dictionary<string, string> variables, params string[] options) =>
        Run(variables, ["key", "passphrase", "--identity", Office.Researcher, .. options]);

    private static (SigningPublicKey Signing, string Reader) ReadKeys(string folder, string? passphrase)
    {
        using var person = MemberIdentity.Open(new IdentityFolder(folder) { Keys = new KeyFiles(() => passphrase) });
        using var reader = person.ReadReaderKey();
        return (person.SiteKey.Public, Convert.ToHexString(reader.Seed));
    }

    private string ReadFiles() => string.Concat(
        Directory.GetFiles(Office.Researcher).Order().Select(file => Convert.ToHexString(File.ReadAllBytes(file))));

    private static string Hex(string text) => Convert.ToHexString(System.Text.Encoding.ASCII.GetBytes(text));

    private static void AssertRefused(Action open) =>
        Assert.That(
            Assert.Throws<FaultException>(open)!.Faults[0].Number, Is.EqualTo(InfrastructureFaults.PassphraseWrong));
}
