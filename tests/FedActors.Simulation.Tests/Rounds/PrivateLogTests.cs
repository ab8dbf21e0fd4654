using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Event;
using FedActors.Hub.Jobs;

namespace FedActors.Simulation.Tests.Rounds;

/// <summary>What all actors log, at every level, while a job with noise runs.</summary>
public sealed class PrivateLogTests() : PrivateConsortiumTest("akka.loglevel = DEBUG")
{
    private Plans.SampleSite[] _sites = Plans.Sites();

    protected override Plans.SampleSite[] Sites => _sites;

    [SetUp]
    public void Listen() => Sys.EventStream.Subscribe(TestActor, typeof(LogEvent));

    [Test]
    public void The_logs_of_two_runs_over_other_patients_are_the_same()
    {
        Assert.That(Logged("few"), Is.EqualTo(Logged("many")).And.Not.Empty);

        // Two and forty patients instead of twelve, other values, other outcomes.
        List<string> Logged(string job)
        {
            _sites = Plans.Sites(rows: job == "few" ? 2 : 40, seed: job == "few" ? 5u : 77u);
            foreach (var hospital in Cohort)
            {
                Agents[hospital].GracefulStop(TimeSpan.FromSeconds(10)).Wait(TimeSpan.FromSeconds(10));
                StartHospital(hospital);
            }
            Start(Plan(job, rounds: 2));
            var lines = new SortedSet<string>(StringComparer.Ordinal);
            var isFinished = false;
            FishForMessage(
                message =>
                {
                    // A hospital's last answer may or may not arrive after the session ends. The second run also sees
                    // the budget that the first run spent.
                    if (message is LogEvent log
                        && log.LogClass.Namespace?.StartsWith("FedActors", StringComparison.Ordinal) == true
                        && !$"{log.Message}".EndsWith("this session is over", StringComparison.Ordinal))
                        lines.Add(
                            $"{log.LogLevel()} {log.LogClass.Name}: "
                                + Regex.Replace($"{log.Message}".Replace(job, "JOB"), "until .*|have spent .*", ""));
                    isFinished |= message is JobProtocol.JobFinished;
                    // The hospitals hear of the end after the submitter.
                    return isFinished && lines.Count(line => line.Contains("has ended")) == Cohort.Length;
                },
                TimeSpan.FromSeconds(60));
            return [.. lines];
        }
    }
}
