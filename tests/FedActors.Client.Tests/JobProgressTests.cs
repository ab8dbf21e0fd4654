using System.Collections.Immutable;
using FedActors.Client.Connection;
using FedActors.Client.Signing;
using FedActors.Client.Tracking;
using FedActors.Core.Results;
using FedActors.Infrastructure.Api;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Client.Tests;

public sealed class JobProgressTests
{
    [Test]
    public void A_training_passes_through_its_phases_and_omits_what_does_not_apply()
    {
        RoundRecord[] records =
        [
            Record(1) with { Step = "prepare" },
            Train(2, round: 1) with { Loss = 0.5 },
            Record(3) with { Step = "test", Figures = [Figure(RoundFigure.ByHospitals, 0.75)] },
            Train(4, round: 20) with { Included = [new HospitalId("a")], Loss = 1e9, Failed = 1 },
            Record(5) with { Step = "recalibrate" },
        ];
        var tracker = new JobProgressTracker();

        Assert.That(records.Select(record => $"{tracker.Add(record)}").ToList(), Is.EqualTo((string[])
        [
            "preparing, 2 of 2 hospitals",
            "training round 1 of 20, 2 of 2 hospitals, loss 0.500, 38 s left",
            "evaluating, 2 of 2 hospitals, AUROC 0.750, loss 0.500, 38 s left",
            "training round 20 of 20, 1 of 2 hospitals, AUROC 0.750, loss 0.500",
            "finishing, 2 of 2 hospitals, AUROC 0.750, loss 0.500",
        ]));
    }

    [Test]
    public void A_fit_that_runs_until_convergence_has_no_total_and_no_time_left()
    {
        var progress = new JobProgressTracker().Add(Train(5, round: 3) with { PlannedIterations = 0 });

        Assert.That($"{progress}", Is.EqualTo("training round 3, 2 of 2 hospitals"));
        Assert.That(progress.Fraction, Is.Null);
    }

    [Test]
    public void A_job_without_a_model_counts_its_aggregations() => Assert.That(
        $"{new JobProgressTracker().Add(Record(4) with { Trains = false })}",
        Is.EqualTo("analysing, aggregation 4, 2 of 2 hospitals"));

    [Test]
    public void A_job_has_the_one_epsilon_of_its_report() => Assert.That(
        $"{new JobProgressTracker().Add(Record(1) with { SpentEpsilon = 1.2001, TotalEpsilon = 3 })}",
        Does.EndWith("epsilon 3"));

    [Test]
    public void The_line_fits_80_columns([Values(20, 500, 1_000_000)] int rounds, [Values(5, 60)] int nameLength)
    {
        var record = Train(rounds, rounds - 1) with
        {
            PlannedIterations = rounds,
            Members = 10_000,
            SpentEpsilon = 0.123,
            TotalEpsilon = 12.5,
            Loss = 0.5,
            Figures = [Figure("heldOut", 0.75) with { Name = new string('m', nameLength) }],
        };

        Assert.That($"{new JobProgressTracker().Add(record)}", Has.Length.AtMost(80).And.Contain("12.5"));
    }

    [Test]
    public void A_simulation_keeps_showing_the_metric_of_its_own_test_set()
    {
        var tracker = new JobProgressTracker();
        tracker.Add(Train(1, round: 1) with { Figures = [Figure("heldOut", 0.7)] });

        Assert.That(tracker.Add(Record(2) with { Figures = [Figure(RoundFigure.ByHospitals, 0.9)] }).Metric,
            Is.EqualTo(0.7));
    }

    [Test]
    public void The_hub_advances_the_training_round_before_its_record_arrives()
    {
        var tracker = new JobProgressTracker();

        Assert.That($"{tracker.Add(Commit(2, round: 1), [])}", Is.EqualTo("training round 1, 2 hospitals"));
        Assert.That($"{tracker.Add(Commit(3, round: 2), [Train(2, round: 1)])}",
            Is.EqualTo("training round 2 of 20, 2 of 2 hospitals, 18 s left"));
    }

    [Test]
    public void Impossible_numbers_from_a_hospital_or_the_hub_are_left_out(
        [Values(double.NaN, double.PositiveInfinity, -1, double.MaxValue)] double value)
    {
        var record = Train(1, round: 1) with { SpentEpsilon = value, TotalEpsilon = value };

        var progress = new JobProgressTracker().Add(Commit(1, round: 1) with { DurationMs = value }, [record]);

        Assert.That($"{progress}", Is.EqualTo("training round 1 of 20, 2 of 2 hospitals"));
    }

    [Test]
    public void A_waiting_researcher_hears_of_each_aggregation_once_and_that_it_is_unverified()
    {
        var lines = new List<string>();
        var filter = new JobWatchFilter(new ProgressLog(lines.Add, TimeProvider.System));
        var progress = new JobProgressTracker().Add(Train(1, round: 1));

        filter.Report(progress, Commit(1, round: 1));
        filter.Report(progress with { TimeLeft = null }, Commit(1, round: 1));

        Assert.That(lines, Has.Count.EqualTo(2).And.ItemAt(0).Contains("unverified"));
        Assert.That(lines[1], Is.EqualTo($"{progress}"));
    }

    [Test]
    public void The_console_shows_an_operator_only_what_the_hub_knows()
    {
        var job = new JobStatus
        {
            Name = "study.job",
            SubmittedBy = "rita",
            Stage = "running",
            Reason = "",
            Code = null,
            Refused = false,
            SubmittedAt = default,
            Rounds = 100,
            Committed = 3,
            Since = null,
            SecondsPerRound = 2,
            PlanHash = null,
        };
        var latest = new RoundGrid.Attempt(7, Failure: null, ImmutableDictionary<string, string>.Empty.Add("c", ""));
        var grid = new RoundGrid(job.Name, ["a", "b", "c"], Committed: 7, [latest], Curves: []);
        var record = Train(6, round: 2) with { SpentEpsilon = 1, TotalEpsilon = 3 };

        Assert.That($"{JobProgressTracker.Summarize(job, grid, [])}", Is.EqualTo("training round 3, 2 of 3 hospitals"));
        Assert.That($"{JobProgressTracker.Summarize(job, grid, [record])}",
            Is.EqualTo("training round 3 of 20, 2 of 3 hospitals, epsilon 3, 34 s left"));
    }

    private static RoundFigure Figure(string key, double value) => new(key, 1, "AUROC", value, "{}");

    private static RoundRecord Record(int aggregation) =>
        new(new RoundId("job", aggregation, 1), [new HospitalId("a"), new HospitalId("b")], [], default)
        {
            Trains = true,
            Members = 2,
            Duration = TimeSpan.FromSeconds(2),
        };

    private static RoundRecord Train(int aggregation, int round) =>
        Record(aggregation) with { Step = "train", Iteration = round, PlannedIterations = 20 };

    private static CommittedRound Commit(int aggregation, int round) => new()
    {
        Job = "job",
        Round = aggregation,
        Attempt = 1,
        Iteration = round,
        Guarded = false,
        Included = ["a", "b"],
        Dropped = [],
        BytesUp = 0,
        BytesDown = 0,
        DurationMs = 1000,
    };
}
