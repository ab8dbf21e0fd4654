using FedActors.Hospital.Records;

namespace FedActors.Node.Tests.Formats;

/// <summary>A job with <c>privacy { mode = hospital, epsilon = 2 }</c> wrote this ledger. Never change it.</summary>
public sealed class RemovedModeTests
{
    [Test]
    public void A_ledger_keeps_the_charges_of_the_removed_mode_for_whole_hospitals()
    {
        var reading = LedgerContents.Of(
            Path.Combine(Checkout.Root, "tests", "FedActors.Node.Tests", "Formats", "3.0", "mode-hospital.ledger"));

        Assert.That(reading.Damage, Is.Null);
        Assert.That(reading.Ledger!.Grants.Single().Charged, Is.EqualTo(2));
        Assert.That(reading.Ledger.Spent.Epsilon, Is.EqualTo(2).Within(1e-6));
    }
}
