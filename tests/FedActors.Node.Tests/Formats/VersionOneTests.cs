using FedActors.Hospital.Records;
using FedActors.Node.Backups;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Tests.Formats;

/// <summary>Version 1.0 wrote the files of these tests. Never change them. See docs/reference/formats.md.</summary>
public sealed class VersionOneTests
{
    [Test]
    public void A_ledger_of_version_one_has_its_charges_and_its_head()
    {
        var reading = LedgerContents.Of(Locate("patients.ledger"));

        Assert.That(reading.Damage, Is.Null);
        Assert.That($"{reading.Ledger!.Head}",
            Is.EqualTo("4:85d793032f868c3a9e464be08656cae2a2377220d6552480ad4766e55f9c8f91:0.9999999999999998:1e-6"));
    }

    [Test]
    public void A_backup_of_version_one_is_refused_by_its_version()
    {
        var folder = Directory.CreateTempSubdirectory("fedactors-");
        var restore = new NodeRestore(Path.Combine(folder.FullName, "node.conf"), "test", TimeProvider.System);

        var refused = Assert.Throws<FaultException>(
            () => restore.Run(Locate("hospital.backup"), "frozen formats of 1.0"))!;

        Assert.That(refused.Faults.Single().What, Does.Contain("not a backup of FedActors 4.0 or later"));
        folder.Delete(recursive: true);
    }

    private static string Locate(string name) =>
        Path.Combine(Checkout.Root, "tests", "FedActors.Node.Tests", "Formats", "1.0", name);
}
