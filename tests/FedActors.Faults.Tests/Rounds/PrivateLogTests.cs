using System.Text.RegularExpressions;
using Akka.Event;

namespace FedActors.Faults.Tests.Rounds;

/// <summary>What all actors log, at every level, while a job with noise runs.</summary>
public sealed class PrivateLogTests() : PrivateConsortiumTest("akka.loglevel = DEBUG")
{
    private TestPlans.SampleSite[] _sites = TestPlans.Sites();

    protected override TestPlans.SampleSite[] Sites => _sites;

    [SetUp]
    public void Listen() => Sys.EventStream.Subscribe(TestActor, typeof(LogEvent));

    [Test]
    public void The_logs_of_two_runs_over_other_patients_are_the_same()
    {
        Assert.That(Logged("few"), Is.EqualTo(Logged("many")).And.Not.Empty);

        // Two and forty patients instead of twelve, other values, other outcomes.
        List<string> Logged(string job)
        {
            _sites = TestPlans.Sites(rows: job == "few" ? 2 : 40, seed: job == "few" ? 5u : 77u);
            Run(Plan(job, rounds: 2));

            // The hospitals hear of the end after the submitter.
            while (ListLines(job).Count(line => line.Contains("has ended")) < Participants.Length)
                Told.Add(ExpectMsg<object>(TimeSpan.FromMinutes(1)));
            return [.. ListLines(job)];
        }
    }

    // The second run also sees the budget that the first run spent.
    private SortedSet<string> ListLines(string job) => new(
        Told.OfType<LogEvent>().Where(
            log => $"{log.LogClass.Namespace}".StartsWith("FedActors", StringComparison.Ordinal))
            .Select(log => $"{log.LogLevel()} {log.LogClass.Name}: {log.Message}".Replace(job, "JOB"))
            .Select(line => Regex.Replace(line, "deadline of .*|spent by all jobs: .*|link: .*", "")),
        StringComparer.Ordinal);
}
