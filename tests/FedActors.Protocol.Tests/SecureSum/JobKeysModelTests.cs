using System.Diagnostics;

namespace FedActors.Protocol.Tests.SecureSum;

/// <summary>Checks every state of JobKeys.pml with the model checker Spin.</summary>
[Category(Needs.Programs)]
public sealed class JobKeysModelTests
{
    private const string Spin = "/usr/bin/spin";

    [Test]
    public async Task No_order_of_generations_lets_a_revoked_hospitals_key_seal_a_later_round() =>
        Assert.That(await CheckAsync("PRODUCT"), Does.Contain("errors: 0").And.Not.Contain("too small"));

    [TestCase("NEWEST_EPOCH")]
    [TestCase("ALL_MEMBERS")]
    public async Task The_model_finds_the_fault_of_a_weaker_rule(string rule) =>
        Assert.That(await CheckAsync(rule), Does.Contain("assertion violated"));

    private static async Task<string> CheckAsync(string rule)
    {
        Needs.RequireProgram(Spin, "spin");
        var model = Path.Combine(Checkout.Root, "src", "FedActors.Protocol", "SecureSum", "JobKeys.pml");
        var folder = Directory.CreateTempSubdirectory("fedactors-spin-");
        try
        {
            var start = new ProcessStartInfo(Spin, [$"-D{rule}", "-run", "-O1", "-m1000000", model])
            {
                WorkingDirectory = folder.FullName,
                RedirectStandardOutput = true,
            };
            using var spin = Process.Start(start)!;
            var report = await spin.StandardOutput.ReadToEndAsync();
            await spin.WaitForExitAsync();
            return report;
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
