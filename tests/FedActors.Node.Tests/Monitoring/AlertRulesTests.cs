using System.Text.RegularExpressions;

namespace FedActors.Node.Tests.Monitoring;

/// <summary>The alert rules for Prometheus in the archives.</summary>
public sealed partial class AlertRulesTests
{
    private const string Promtool = "/usr/bin/promtool";

    private static readonly string Folder = Path.Combine(Fedactors.Root, "packaging", "prometheus");

    private static string Rules => File.ReadAllText(Path.Combine(Folder, "alerts.yml"));

    [TestCase("check", "alerts.yml")]
    [TestCase("test", "alerts.test.yml")]
    [Category(Needs.Programs)]
    public void Promtool_accepts_the_rules(string command, string file)
    {
        Needs.RequireProgram(Promtool, "prometheus");
        using var promtool = new Fedactors.RunningProcess(Promtool, [command, "rules", Path.Combine(Folder, file)]);

        var (exitCode, output, error) = promtool.Wait();

        Assert.That(exitCode, Is.Zero, output + error);
    }

    /// <summary><see cref="NodeHealthTests"/> compares that list with the metrics of running nodes.</summary>
    [Test]
    public void The_rules_use_only_metrics_that_nodes_export() => Assert.That(
        Metric().Matches(Rules).Select(match => match.Value).Distinct(),
        Is.Not.Empty.And.SubsetOf(NodeHealthTests.Reviewed));

    [Test]
    public void Each_alert_has_a_summary_and_fires_in_a_test()
    {
        var tests = File.ReadAllText(Path.Combine(Folder, "alerts.test.yml"));

        foreach (var alert in Rules.Split("- alert: ").Skip(1))
        {
            Assert.That(alert, Does.Contain("summary: ").And.Contain("severity: "));
            Assert.That(tests, Does.Contain($"alertname=\"{alert.Split('\n')[0].Trim()}\""));
        }
    }

    [GeneratedRegex(@"fedactors_\w+")]
    private static partial Regex Metric();
}
