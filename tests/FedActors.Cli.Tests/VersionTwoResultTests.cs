namespace FedActors.Cli.Tests;

/// <summary>The folder <c>2.0.0</c> holds a result that real nodes of that version signed, for made-up patients. Never
/// change or regenerate its files.</summary>
public sealed class VersionTwoResultTests
{
    private const string Fingerprint = "0a8a3cff3512648cb0828f3ea25a2e5d03a7f983381d29ceac20c5428a2bcec5";

    [Test]
    public void A_result_of_version_two_is_refused_by_its_version_and_not_called_forged()
    {
        var folder = Path.Combine(Checkout.Root, "tests", "FedActors.Cli.Tests", "2.0.0");

        var (exitCode, _, error) = Fedactors.RunHere("result", "verify", folder, "--fingerprint", Fingerprint);

        Assert.That(exitCode, Is.EqualTo(6));
        Assert.That(error, Does.Contain("another version of FedActors"));
    }
}
