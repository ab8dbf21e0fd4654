namespace FedActors.Cli.Tests;

/// <summary>The folder <c>2.0.0</c> holds a result that real nodes of that version signed, for made-up patients. Never
/// change or regenerate its files. When the format changes, raise its version and expect a refusal here.</summary>
public sealed class VersionTwoResultTests
{
    private const string Fingerprint = "0a8a3cff3512648cb0828f3ea25a2e5d03a7f983381d29ceac20c5428a2bcec5";

    [Test]
    public void A_result_of_version_two_still_verifies()
    {
        var folder = Path.Combine(Checkout.Root, "tests", "FedActors.Cli.Tests", "2.0.0");

        var (exitCode, output, error) = Fedactors.RunHere("result", "verify", folder, "--fingerprint", Fingerprint);

        Assert.That(exitCode, Is.Zero, error);
        Assert.That(output, Does.Contain("berlin, milan, paris"));
    }
}
