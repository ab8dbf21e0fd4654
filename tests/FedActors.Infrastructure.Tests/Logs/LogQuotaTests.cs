using FedActors.Infrastructure.Logs;
using Microsoft.Extensions.Logging;

namespace FedActors.Infrastructure.Tests.Logs;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class LogQuotaTests
{
    private static readonly LogRecord Warning = new(DateTime.UnixEpoch, LogLevel.Warning, "", "FA-5021: Refused.");

    private readonly LogQuota _quota = new();

    [Test]
    public void A_flood_gives_one_line_a_minute_and_the_log_counts_the_rest()
    {
        var flood = Enumerable.Range(0, 3601).Select(second => Warning with { Time = Warning.Time.AddSeconds(second) });

        var lines = flood.Select(line => _quota.Admit(line, "{Fault}")).OfType<LogRecord>().ToList();

        Assert.That(lines, Has.Count.EqualTo(50 + 60));
        Assert.That(lines[^1].Message, Does.EndWith("(59 earlier lines of this kind were suppressed)"));
    }

    [Test]
    public void A_flood_hides_no_other_fault_and_no_other_kind_of_line()
    {
        for (var line = 0; line < 100; line++)
            _quota.Admit(Warning, "{Fault}");

        Assert.That(_quota.Admit(Warning, "{Fault}"), Is.Null);
        Assert.That(_quota.Admit(Warning with { Message = "FA-5016: A false sum." }, "{Fault}"), Is.Not.Null);
        Assert.That(_quota.Admit(Warning, "{Number}: {Reason}"), Is.Not.Null);
    }

    [Test]
    public void A_long_line_is_cut_and_loses_its_values()
    {
        var text = new string('x', 1 << 20);

        var line = _quota.Admit(Warning with { Message = text, Values = [new("Reason", text)] }, "{Reason}")!;

        Assert.That(line.ToJson(), Has.Length.LessThan(LogQuota.MaxLineLength + 200));
    }
}
