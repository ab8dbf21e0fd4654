using System.Diagnostics;
using System.Globalization;
using System.Text;
using FedActors.Core.Faults;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>Runs the <see cref="FaultSimulator"/>. SeededFaults.md lists the planted faults that it must
/// find.</summary>
public sealed class FaultSimulatorTests
{
    private const int OldDiskSeeds = 8;

    // A change of the machines changes each seed's run. In about one run of seven, only a peer reveals the copy.
    private const int FirstOldDiskSeed = 9;

    private static readonly Scenario Calm = new(Scenario.Name(4), [], FaultRates.None);

    [Test]
    public void A_few_seeds_break_no_invariant([Range(1, 10)] int seed) => Run((ulong)seed);

    [TestCase(1, 35, Category = "Slow")]
    [TestCase(36, 150, Category = "ManyRuns")]
    public void The_fixed_seeds_break_no_invariant(int first, int last)
    {
        // The search for a seeded fault begins where it has succeeded before.
        if (ulong.TryParse(Environment.GetEnvironmentVariable("FEDACTORS_FAULTS_SEED"), out var known))
            Run(known);
        for (var seed = first; seed <= last; seed++)
            Run((ulong)seed);
    }

    [Test]
    public void Amendments_and_reviews_break_no_invariant([Range(1, 3)] int seed) => RunAmended((ulong)seed);

    [TestCase(4, 10, Category = "Slow")]
    [TestCase(11, 25, Category = "ManyRuns")]
    public void Amendments_and_reviews_break_no_invariant_with_more_seeds(int first, int last)
    {
        for (var seed = first; seed <= last; seed++)
            RunAmended((ulong)seed);
    }

    [TestCase(1, 40, Category = "Slow")]
    [TestCase(41, 150, Category = "ManyRuns")]
    public void Leaders_and_connections_that_keep_changing_break_no_invariant(int first, int last)
    {
        for (var seed = first; seed <= last; seed++)
            Run((ulong)seed, Scenario.Restless());
    }

    [Test, Category("Slow")]
    public void An_old_copy_of_a_disk_undoes_nothing_that_a_witness_has_seen()
    {
        var noticed = Enumerable.Range(FirstOldDiskSeed, OldDiskSeeds).Select(seed => RunWithOldDisk((ulong)seed))
            .Where(run => run.OldDisk.IsNoticed).Select(run => run.Scenario.HidesHeads).ToList();

        Assert.That(noticed, Does.Contain(true).And.Contain(false), "both the hub and a peer have revealed a copy");
    }

    [Test]
    public void A_seed_repeats_its_run_exactly_and_another_seed_does_not()
    {
        var first = Run(3).Time.Fingerprint;

        Assert.That(Run(3).Time.Fingerprint, Is.EqualTo(first));
        Assert.That(Run(4).Time.Fingerprint, Is.Not.EqualTo(first));
    }

    [Test]
    public void A_hub_that_lies_in_every_third_message_makes_no_hospital_fold_a_false_sum([Range(1, 6)] int seed)
    {
        CompiledJob[] jobs = [Scenario.Train("first"), Scenario.Exact("exact"), Scenario.Noisy("shared-noise")];

        var run = Run((ulong)seed, new Scenario(Scenario.Name(5), [.. jobs], new FaultRates(Lie: 0.3)));

        Assert.That(run.Liar.HasLied);
        Assert.That(run.Invariants.HubView.CountSecrets(), Is.Positive);
    }

    [Test, Category("Slow")]
    public void A_revoked_hospital_and_the_hub_forge_no_later_sum_through_many_generations()
    {
        var forgeries = Enumerable.Range(1, 5).Sum(seed => RunWithRevocation((ulong)seed).Accomplice.Forgeries);

        Assert.That(forgeries, Is.Positive);
    }

    [Test]
    public void A_direct_round_takes_two_trips_one_flush_at_each_node_and_no_key_agreement()
    {
        var lines = new List<string>();
        var scenario =
            Calm with { Jobs = [Scenario.Train("job", rounds: 4)], NeedsAll = true };

        var run = Run(1, scenario, lines.Add);

        var round = lines.SkipWhile(line => !line.Contains("Committed aggregation 1 with"))
            .TakeWhile(line => !line.Contains("Committed aggregation 2 with")).ToList();
        var toHospitals = round.Where(line => line.Contains("/agent gets") && line.Contains(" from hub"));
        var toHub = round.Where(line => line.Contains(" hub1/") && line.EndsWith("/agent", StringComparison.Ordinal));
        Assert.That(toHospitals, Has.Exactly(4).Items.And.All.Contains("gets Offered"));
        Assert.That(toHub.Where(line => !line.Contains("gets Reported")),
            Has.Exactly(4).Items.And.All.Contains("Upload"));
        Assert.That(round.Where(line => line.Contains("flushes its journal")), Has.One.Items.And.All.Contains("hub1/"));
        var entries = run.Hospitals.Values.Select(one => one.Releases.Entries.Count(entry => entry.Round == 2));
        Assert.That(entries, Is.All.EqualTo(1));

        // The keys, the model, the result twice, and the job's end. No round writes a job's file.
        Assert.That(run.Hospitals.Values.Select(hospital => hospital.Store.Writes), Is.All.EqualTo(5));
    }

    [Test, Category("Slow")]
    public void A_kill_at_any_write_leaves_the_result_unchanged([Values] bool killsAll)
    {
        var job = Scenario.Train("job", rounds: 2);
        var scenario = Calm with { Jobs = [job], NeedsAll = true, KillsAll = killsAll };
        var undisturbed = Run(1, scenario);

        for (var write = 1; write <= undisturbed.Writes; write++)
        {
            var run = Run(1, scenario with { FatalWrite = write });
            Assert.That(run.Invariants.Results, Is.EqualTo(undisturbed.Invariants.Results), $"write {write}");
            Assert.That(run.Invariants.Ends.Values.Single().Stage, Is.EqualTo(JobStage.Done), $"write {write}");
        }
    }

    // Each sum has the same writes. So every seventh write still meets each kind of them.
    [Test, Category("Slow")]
    public void A_paper_with_noise_survives_a_kill_in_any_sum_within_its_epsilon()
    {
        var scenario = Calm with { Jobs = [Scenario.Paper("paper")] };
        var undisturbed = Run(1, scenario);

        for (var write = 1; write <= undisturbed.Writes; write += 7)
        {
            var run = Run(1, scenario with { FatalWrite = write });
            Assert.That(run.Invariants.Ends.Values.Single().Stage, Is.EqualTo(JobStage.Done), $"write {write}");
            Assert.That(run.Hospitals.Values.Select(own => own.Ledger.Ledger.Spent.Epsilon), Is.All.AtMost(2));
            Assert.That(ListRounds(run, "paper").Select(round => round.Included.Length), Is.All.EqualTo(4),
                $"write {write}");
        }
    }

    [Test]
    public void The_hub_keeps_no_large_sum_of_a_job_that_is_done()
    {
        var run = Run(1, Calm with { Jobs = [Scenario.Program("program-3")] });

        Assert.That(ListRounds(run, "program-3").Select(round => round.BytesDown), Is.All.GreaterThan(4 << 16));
        Assert.That(run.Database.CountBlobs(), Is.EqualTo(1), "only the encrypted model");
    }

    [Test]
    public void Short_jobs_finish_during_one_long_round_of_another_job()
    {
        var network = Scenario.WithDeadline(Scenario.Train("network", rounds: 1), TimeSpan.FromMinutes(15));

        var run = Run(1, Calm with
        {
            Jobs = [network, Scenario.Exact("table"), Scenario.Train("regression")],
            LongestWork = job => job.Context.ShortName == "network" ? 600 : 1,
        });

        var ends = run.Invariants.Ends;
        Assert.That(ends.Values.Select(end => end.Stage), Is.All.EqualTo(JobStage.Done));
        Assert.That(ends[Scenario.Qualify("network")].At - ends[Scenario.Qualify("table")].At,
            Is.GreaterThan(TimeSpan.FromMinutes(4)));
        Assert.That(ends[Scenario.Qualify("network")].At - ends[Scenario.Qualify("regression")].At,
            Is.GreaterThan(TimeSpan.FromMinutes(4)));
    }

    [Test]
    public void A_program_that_waits_for_its_turn_longer_than_its_deadline_misses_no_round()
    {
        var slow = Scenario.WithDeadline(Scenario.Program("slow"), TimeSpan.FromMinutes(5));

        var run = Run(1, Calm with
        {
            Jobs = [slow, Scenario.Program("quick")],
            LongestWork = job => job.Context.ShortName == "slow" ? 200 : 1,
        });

        Assert.That(ListRounds(run, "quick").Select(round => round.Included.Length), Is.EqualTo((int[])[4, 4]));
        Assert.That(ListRounds(run, "quick").Max(round => round.Duration), Is.GreaterThan(TimeSpan.FromSeconds(60)));
    }

    // The seed decides whether the trainer notices that its round is over.
    [Test]
    public void A_trainer_that_has_missed_a_deadline_takes_part_in_a_later_round([Range(1, 6)] int seed)
    {
        var tasks = 0;

        var run = Run((ulong)seed, Calm with
        {
            Jobs = [Scenario.Train("job", rounds: 4)],
            LongestWork = _ => ++tasks == 1 ? 30 : 1,
        });

        var sizes = ListRounds(run, "job").Select(round => round.Included.Length).ToList();
        Assert.That((sizes[0], sizes[^1]), Is.EqualTo((3, 4)));
    }

    [Test]
    public void A_job_that_a_required_hospital_refuses_costs_nothing_and_the_hub_says_so_once()
    {
        var run = Run(1, Calm with { Jobs = [Scenario.Forbidden(Calm.Hospitals)] });

        Assert.That(run.Invariants.Ends[Scenario.Qualify(Scenario.Refused)].Fault?.Number,
            Is.EqualTo(HospitalFaults.RoundsAbovePolicy));
        Assert.That(run.Hospitals.Values.Select(hospital => hospital.Ledger.Ledger.Spent.Epsilon), Is.All.Zero);
        Assert.That(run.Invariants.Failures, Has.Count.EqualTo(1));
        Assert.That(run.HubWarnings, Has.One.Contains("FA-6015"));
    }

    [Test]
    public void A_hospital_that_refuses_a_job_is_asked_once_and_named_in_every_round()
    {
        var job = Scenario.Noisy("long", rounds: Scenario.MaxRounds);
        var lines = new List<string>();

        var run = Run(1, Calm with { Hospitals = Scenario.Name(5), Jobs = [job] }, lines.Add);

        Assert.That(ListRounds(run, "long").Select(round => round.Dropped.Single().Number),
            Has.Exactly(Scenario.MaxRounds).EqualTo(HospitalFaults.RoundsAbovePolicy));
        Assert.That(run.HubWarnings, Has.One.Contains("FA-6015"));
        Assert.That(lines.Count(line => line.Contains("h1/agent gets Offered")), Is.InRange(1, 2));
    }

    [Test]
    [Category("Slow")]
    public void Of_two_jobs_that_want_the_last_budget_one_finishes_and_the_other_costs_nothing([Range(1, 8)] int seed)
    {
        CompiledJob[] jobs = [Scenario.Noisy("one"), Scenario.Noisy("two")];

        var run = Run((ulong)seed, Calm with { Jobs = [.. jobs], Budget = new PrivacyBudget(3, 1e-3) });

        var winner = run.Invariants.Ends.Values.Single(end => end.Stage == JobStage.Done).Job;
        var grants = run.Hospitals.Values.SelectMany(hospital => hospital.Ledger.Ledger.Grants);
        Assert.That(grants.Select(grant => grant.Job), Is.All.EqualTo(winner));
    }

    [Test]
    public void A_job_that_has_paid_for_its_last_round_keeps_no_budget_from_another_job()
    {
        var first = Scenario.Noisy("first", rounds: 1, spare: 0);

        var run = Run(1, Calm with
        {
            Jobs = [first, Scenario.Noisy("second")],
            Budget = new PrivacyBudget(4.5, 1e-3),
            LongestWork = job => job.Context.ShortName == "first" ? 9 : 1,
        });

        Assert.That(run.Invariants.Failures, Is.Empty);
    }

    [Test, Category("Slow")]
    public void A_training_without_a_reserve_survives_a_crash_at_any_write(
        [Values("shared-noise", "own-noise")] string name, [Values] bool killsAll)
    {
        var scenario = Calm with { Jobs = [Scenario.Noisy(name, rounds: 2, spare: 0)], KillsAll = killsAll };
        var writes = Run(1, scenario).Writes;

        var runs = Enumerable.Range(1, writes).Select(write => Run(1, scenario with { FatalWrite = write })).ToList();

        Assert.That(runs.Select(run => run.Invariants.Ends.Values.Single().Stage), Is.All.EqualTo(JobStage.Done));
        if (killsAll)
            Assert.That(runs.Select(ReadResults), Has.Some.Contains("It completed 1 of 2 training steps."));
    }

    [Test, Category("Slow")]
    public void Trainings_that_use_up_their_reserves_break_no_invariant()
    {
        CompiledJob[] jobs = [Scenario.Noisy("shared-noise", 6, spare: 0), Scenario.Noisy("own-noise", 6, spare: 0)];

        var runs = Enumerable.Range(1, 20).Select(seed => (ulong)seed)
            .Select(seed => Run(seed, new Scenario(Calm.Hospitals, [.. jobs], FaultRates.Draw(new Timeline(seed)))));

        Assert.That(runs.Select(ReadResults).ToList(), Has.Some.Contains(PrivacyFaults.EndedEarly.Code()));
    }

    [Test]
    public void A_job_whose_end_the_hospitals_have_missed_keeps_no_budget_from_another_job()
    {
        var run = Run(1, Calm with
        {
            Jobs = [Scenario.Forbidden(Calm.Hospitals), Scenario.Noisy("second")],
            Budget = new PrivacyBudget(3, 1e-3),
            LosesEnds = true,
        });

        Assert.That(run.Invariants.Ends[Scenario.Qualify("second")].Stage, Is.EqualTo(JobStage.Done));
    }

    [Test]
    public void No_hospital_leaves_a_running_job_because_the_hub_has_restarted()
    {
        var scenario = Calm with { Jobs = [Scenario.Train("first"), Scenario.Train("second")] };
        var writes = Run(1, scenario).Writes;
        var lines = new List<string>();

        for (var write = writes / 3; write < writes / 3 + 8; write++)
            Run(1, scenario with { FatalWrite = write }, lines.Add);

        Assert.That(lines, Has.Some.Contains("hub1 is killed").And.None.Contains("because the hub ended it"));
    }

    // In these runs, a restarted hub ends a job whose attempt is open.
    [Test, Category("Slow")]
    public void A_job_that_is_submitted_again_gets_no_old_answer(
        [Values(360, 547, 596, 622, 794, 904)] int seed) => Run(973_126_551_000 + (ulong)seed);

    [Test]
    [Category("Slow")]
    public void More_jobs_than_may_run_at_once_all_finish()
    {
        var count = SchedulerMachine.MaxRunning + 3;
        var jobs = Enumerable.Range(1, count).Select(number => Scenario.Train($"job-{number}", rounds: 1));

        var run = Run(2, Calm with { Jobs = [.. jobs], LongestWork = _ => 8 });

        Assert.That(run.Invariants.Ends.Values.Select(end => end.Stage), Has.Exactly(count).EqualTo(JobStage.Done));
    }

    [Test]
    public void No_hospital_computes_or_pays_until_enough_officers_have_approved([Values] bool needsAll)
    {
        CompiledJob[] jobs = [Scenario.Exact("exact"), Scenario.RequireAll(Scenario.Noisy("noisy"), Calm.Hospitals)];

        var run = Run(1, Calm with { Jobs = [.. jobs], LongestDecision = 600, NeedsAll = needsAll });

        var entries = run.Hospitals.Values.SelectMany(hospital => hospital.Officer.Events).ToList();
        foreach (var begun in entries.OfType<StudyEvent.JobBegun>())
        {
            var approvals = entries.OfType<StudyEvent.StudyApproved>()
                .Where(e => begun.Job.StartsWith(e.Study, StringComparison.Ordinal));
            Assert.That(begun.At, Is.GreaterThan(approvals.Max(approval => approval.At)));
        }
        Assert.That(run.Invariants.Ends.Values.Select(end => end.Stage), Is.All.EqualTo(JobStage.Done));
        Assert.That(run.Invariants.Failures, Is.Empty);
    }

    /// <summary>The Cake target Faults runs this method: new seeds for some minutes, or one seed with its whole
    /// history.</summary>
    [Test, Explicit, Category("Measurement")]
    public void New_seeds_break_no_invariant()
    {
        if (ReadSetting("SEED") is { } only)
        {
            Run((ulong)only, trace: TestContext.Out.WriteLine);
            RunWithRevocation((ulong)only, TestContext.Out.WriteLine);
            RunWithOldDisk((ulong)only, TestContext.Out.WriteLine);
            RunAmended((ulong)only, TestContext.Out.WriteLine);
            Run((ulong)only, Scenario.Restless(), TestContext.Out.WriteLine);
            return;
        }
        var (clock, length) = (Stopwatch.StartNew(), TimeSpan.FromMinutes(ReadSetting("MINUTES") ?? 1));
        var first = (ulong)(ReadSetting("FIRST") ?? Random.Shared.NextInt64(1_000_000_000_000));
        var (seed, moves) = (first, 0L);
        var failures = new List<string>();
        for (; clock.Elapsed < length && failures.Count < 10; seed++)
        {
            try
            {
                moves += Run(seed).Time.Moves;
                moves += Run(seed, Scenario.Restless()).Time.Moves;
                moves += RunWithOldDisk(seed).Time.Moves;
                if (seed % 4 == 0)
                    moves += RunWithRevocation(seed).Time.Moves;
                if (seed % 4 is 1 or 2)
                    moves += RunAmended(seed).Time.Moves;
            }
            catch (AssertionException e)
            {
                failures.Add(failures.Count == 0 ? e.Message : e.Message.Split('\n')[0]);
            }
        }
        TestContext.Progress.WriteLine($"Seeds {first} to {seed - 1}: {moves} moves, {failures.Count} failures.");
        Assert.That(failures.Count, Is.Zero, string.Join('\n', failures));
    }

    private static FaultSimulator RunAmended(ulong seed, Action<string>? trace = null)
    {
        var drawn = Scenario.Draw(new Timeline(seed));
        var scenario = drawn with
        {
            Amends = true,
            Unplanned = [.. drawn.Unplanned.Union(["first"])],
            Reviewers = drawn.Hospitals[^(1 + (int)(seed % 2))..],
            LongestDecision = 12,
        };

        return Run(seed, scenario, trace);
    }

    private static FaultSimulator RunWithRevocation(ulong seed, Action<string>? trace = null)
    {
        // This hub takes the revoked hospital for an absent one. With further leavers, it would wait for it.
        var faults = FaultRates.Draw(new Timeline(seed)) with { Withdrawal = 0 };
        CompiledJob[] jobs = [Scenario.Train("first", rounds: 8), Scenario.Noisy("own-noise", rounds: 6)];
        return Run(seed, new Scenario(Scenario.Name(6), [.. jobs], faults) { Revokes = true }, trace);
    }

    private static FaultSimulator RunWithOldDisk(ulong seed, Action<string>? trace = null) =>
        Run(seed, Scenario.WithOldDisk(new Timeline(seed)), trace);

    private static double? ReadSetting(string name) =>
        Environment.GetEnvironmentVariable($"FEDACTORS_FAULTS_{name}") is { Length: > 0 } text
            ? double.Parse(text, CultureInfo.InvariantCulture)
            : null;

    private static FaultSimulator Run(ulong seed, Scenario? scenario = null, Action<string>? trace = null)
    {
        using var simulator = new FaultSimulator(seed, scenario, trace);
        simulator.Run();
        return simulator;
    }

    private static string ReadResults(FaultSimulator run) =>
        string.Concat(run.Invariants.Results.Values.Select(result => Encoding.UTF8.GetString(result.AsSpan())));

    private static IEnumerable<CommittedSum> ListRounds(FaultSimulator run, string job) =>
        run.Database.Open(SchedulerMachine.NameJournal(Scenario.Qualify(job)))
            .Events.OfType<FederationEvent.RoundCommitted>()
            .Select(committed => committed.Record);
}
