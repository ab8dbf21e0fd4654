using System.Runtime.InteropServices;
using FedActors.Analyses;
using FedActors.Core.Dictionaries;
using FedActors.Core.Steps;
using FedActors.Datasets;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Runners.Jobs;
using FedActors.Runners.Patients;
using FedActors.Runners.Processes;
using FedActors.Runners.Scripts;
using FedActors.Runners.Scripts.Folders;
using FedActors.Tables.Inputs;
using FedActors.Tables.Questions;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Runners.Tests.Scripts;

/// <summary>Several jobs are open at one hospital. Its program returns the number of patients that it sees.</summary>
[CancelAfter(60_000)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category(Needs.Programs)]
[NonParallelizable]
public sealed class SeveralJobsTests
{
    // The program never finishes this round.
    private const int EndlessRound = 9;

    private static readonly DataDictionary Dictionary = new(new DeclaredColumn("age", ColumnType.Number));
    private static readonly TrainingPlan Small = Plan("small");
    private static readonly TrainingPlan Large = Plan("large");

    private readonly PatientFiles _disk = new();
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UtcNow);
    private PythonEnvironment _python = new("default", Needs.Python, "node.conf");

    [SetUp]
    public void RequirePrograms()
    {
        Needs.RequireProgram(Needs.Python, "python3-numpy");
        Needs.RequireProgram("/usr/bin/bwrap", "bubblewrap");
    }

    [TearDown]
    public void Delete() => _disk.Dispose();

    [TestCase(1, 2)]
    [TestCase(2, 1)]
    public async Task Two_jobs_of_one_program_take_turns_and_keep_their_own_patients(
        int atOnce, int starts, CancellationToken cancellationToken)
    {
        await using var node = Start(atOnce);
        var small = await OpenAsync(node, Small, cancellationToken);
        var large = await OpenAsync(node, Large, cancellationToken);

        for (var round = 1; round <= 2; round++)
        {
            Assert.That(await TrainAsync(small, Small, round, cancellationToken), HasRows(20));
            Assert.That(await TrainAsync(large, Large, round, cancellationToken), HasRows(50));
            Assert.That(IsRunning(Small), Is.EqualTo(atOnce == 2));
        }

        Assert.That(CountStarts(Small), Is.EqualTo(starts));
    }

    [TestCase(1, 2)]
    [TestCase(2, 1)]
    public async Task A_script_restarts_only_if_another_job_needs_its_GPU(
        int cards, int starts, CancellationToken cancellationToken)
    {
        _python = _python with { Gpus = 1 };
        await using var node = Start(atOnce: 2, cards: cards);
        var small = await OpenAsync(node, Small, cancellationToken);
        var large = await OpenAsync(node, Large, cancellationToken);

        for (var round = 1; round <= 3; round++)
            await TrainAsync(small, Small, round, cancellationToken);
        Assert.That(CountStarts(Small), Is.EqualTo(1));
        await TrainAsync(large, Large, 1, cancellationToken);

        Assert.That(await TrainAsync(small, Small, 4, cancellationToken), HasRows(20));
        Assert.That(CountStarts(Small), Is.EqualTo(starts));
    }

    [Test]
    public async Task The_scripts_of_a_simulation_start_once_on_one_GPU(CancellationToken cancellationToken)
    {
        _python = _python with { Gpus = 1, SharesGpus = true };
        await using var node = Start(atOnce: 2);
        var small = await OpenAsync(node, Small, cancellationToken);
        var large = await OpenAsync(node, Large, cancellationToken);

        for (var round = 1; round <= 3; round++)
        {
            await TrainAsync(small, Small, round, cancellationToken);
            await TrainAsync(large, Large, round, cancellationToken);
        }

        Assert.That((CountStarts(Small), CountStarts(Large)), Is.EqualTo((1, 1)));
    }

    [Test]
    public async Task A_job_gets_ready_and_closes_while_the_program_of_another_job_trains(
        CancellationToken cancellationToken)
    {
        _python = _python with { Gpus = 1 };
        await using var node = Start();
        var large = await OpenAsync(node, Large, cancellationToken);
        var training = await BeginEndlessRoundAsync(large, Large, cancellationToken);

        var small = await OpenAsync(node, Small, cancellationToken);
        await small.CloseAsync();

        Assert.That(IsRunning(Large) && !training.IsCompleted);
    }

    [Test]
    public async Task The_program_of_a_cancelled_round_frees_its_GPU_for_another_job(
        CancellationToken cancellationToken)
    {
        _python = _python with { Gpus = 1 };
        await using var node = Start(atOnce: 2);
        var large = await OpenAsync(node, Large, cancellationToken);
        var small = await OpenAsync(node, Small, cancellationToken);
        using var round = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        await BeginEndlessRoundAsync(large, Large, round.Token);

        var waiting = TrainAsync(small, Small, 1, cancellationToken);
        await round.CancelAsync();

        Assert.That(await waiting, HasRows(20));
    }

    [Test]
    public async Task Closing_a_job_ends_its_program_and_deletes_only_its_copy_of_the_patients(
        CancellationToken cancellationToken)
    {
        await using var node = Start(atOnce: 2);
        var small = await OpenAsync(node, Small, cancellationToken);
        await TrainAsync(small, Small, 1, cancellationToken);
        await TrainAsync(await OpenAsync(node, Large, cancellationToken), Large, 1, cancellationToken);

        await small.CloseAsync();

        Assert.That(FindCopies(), Has.Length.EqualTo(1).And.All.StartWith(FindFolder(Large)));
        Assert.That(!IsRunning(Small) && IsRunning(Large));
        Assert.That(Path.Combine(FindFolder(Small), JobFolders.Name(Small)), Does.Exist);
    }

    [Test]
    public async Task A_late_close_of_the_former_view_does_not_disturb_the_new_one(CancellationToken cancellationToken)
    {
        await using var node = Start();
        var former = await OpenAsync(node, Small, cancellationToken);
        await TrainAsync(former, Small, 1, cancellationToken);
        var next = await OpenAsync(node, Small, cancellationToken);
        await TrainAsync(next, Small, 2, cancellationToken);

        await former.CloseAsync();

        Assert.That(IsRunning(Small));
        Assert.That(await TrainAsync(next, Small, 3, cancellationToken), HasRows(20));
    }

    [Test]
    public async Task A_stopped_node_ends_its_programs_and_the_next_one_repeats_no_task(
        CancellationToken cancellationToken)
    {
        await using (var node = Start())
            await TrainAsync(await OpenAsync(node, Small, cancellationToken), Small, 1, cancellationToken);
        Assert.That(IsRunning(Small), Is.False);

        await using var next = Start();

        Assert.That(await TrainAsync(await OpenAsync(next, Small, cancellationToken), Small, 1, cancellationToken),
            HasRows(20));
        Assert.That(CountStarts(Small), Is.EqualTo(1));
    }

    [TestCase(0.5, 1, true)]
    [TestCase(2, 0, true)]
    [TestCase(31, 0, false)]
    public async Task A_job_that_never_returns_loses_its_patients_after_a_day_and_its_folder_after_30_days(
        double days, int copies, bool hasFolder, CancellationToken cancellationToken)
    {
        await using (var node = Start())
            await TrainAsync(await OpenAsync(node, Small, cancellationToken), Small, 1, cancellationToken);
        _clock.Advance(TimeSpan.FromDays(days));

        await using (Start())
            _clock.Advance(TimeSpan.FromHours(1));

        Assert.That(FindCopies(), Has.Length.EqualTo(copies));
        Assert.That(Directory.Exists(FindFolder(Small)), Is.EqualTo(hasFolder));
    }

    [Test]
    public async Task A_jobs_folder_stays_until_its_study_ends(CancellationToken cancellationToken)
    {
        var studyEnd = _clock.GetUtcNow().AddDays(400);
        await using (var node = Start())
            await TrainAsync(await OpenAsync(node, Small, cancellationToken), Small, 1, cancellationToken);

        foreach (var (days, hasFolder) in new[] { (399, true), (2, false) })
        {
            _clock.Advance(TimeSpan.FromDays(days));
            await using (Start(studyEnd: studyEnd))
                _clock.Advance(TimeSpan.FromHours(1));

            Assert.That(FindCopies(), Is.Empty);
            Assert.That(Directory.Exists(FindFolder(Small)), Is.EqualTo(hasFolder));
        }
    }

    [Test]
    public async Task A_jobs_folder_stays_while_the_date_is_not_confirmed(CancellationToken cancellationToken)
    {
        var confirmed = _clock.GetUtcNow();
        await using (var node = Start())
            await TrainAsync(await OpenAsync(node, Small, cancellationToken), Small, 1, cancellationToken);
        _clock.Advance(TimeSpan.FromDays(40));

        await using (Start(confirmed: confirmed))
            _clock.Advance(TimeSpan.FromHours(1));

        Assert.That(FindCopies(), Is.Empty);
        Assert.That(Path.Combine(FindFolder(Small), JobFolders.Name(Small)), Does.Exist);
    }

    private HospitalDatasets Start(
        int atOnce = 1, DateTimeOffset? confirmed = null, int cards = 1, DateTimeOffset? studyEnd = null)
    {
        var programs = new RunnerOptions([_python], Path.Combine(_disk.Folder, "trainers"), _ => { })
        {
            ProgramsAtOnce = atOnce,
            ReadFile = (_, _) => File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Scripts", "trainer.py")),
            ConfirmTime = now => confirmed ?? now,
            ListOngoingJobs = now => now < studyEnd ? [Small.Context.Name] : [],
        };
        var gpus = new GpuPool([.. Enumerable.Range(0, cards)], _disk.Folder);
        var trainers = new HospitalTrainers(programs, _clock) { Gpus = gpus };
        return new HospitalDatasets(trainers, Snapshots, _ => { });
    }

    private SnapshotStore Snapshots => new(new(Path.Combine(_disk.Folder, "snapshots")));

    private static TrainingPlan Plan(string dataset)
    {
        var job = TestPlans.Small(patients: 5, name: dataset).ForScript("counts-patients", "weight 4")
            .WithTarget(new TargetSettings());
        return (job with { Settings = job.Settings with { Dataset = dataset, Dictionary = Dictionary.Entries } })
            .Bind();
    }

    private async Task<JobPatients> OpenAsync(
        HospitalDatasets node, TrainingPlan plan, CancellationToken cancellationToken)
    {
        var rows =
            _disk.Query($"SELECT range AS age FROM range({(plan.Context.Settings.Dataset == "small" ? 20 : 50)})");
        rows = rows with { HasOneRowPerPatient = true };
        var study = MadeUpStudy.Plan(MadeUpStudy.NameHospitals(3));
        using var draft = Snapshots.Write(Snapshot.Take(study, DatasetRows.Read(rows, Dictionary), new byte[32]));
        draft.Publish();

        var run = AnalysisRun.Open(plan.Context.Compile(), AnalysisCatalog.BuiltIn.Create);
        var data = (JobPatients)await node.OpenAsync(new HospitalId("own"), run, draft.Hash, cancellationToken);
        Assert.That((await data.Trainer.PrepareAsync(plan, cancellationToken)).Fault, Is.Null);
        return data;
    }

    private static async Task<double> TrainAsync(
        JobPatients data, TrainingPlan plan, int round, CancellationToken cancellationToken,
        IProgress<StepProgress>? progress = null)
    {
        var update = new byte[4 * sizeof(double)];
        var task = new TrainingTask(plan, round, new byte[update.Length], 7) { Progress = progress };
        await data.Trainer.TrainAsync(task, update, cancellationToken);
        return MemoryMarshal.Read<double>(update);
    }

    private static async Task<Task> BeginEndlessRoundAsync(
        JobPatients data, TrainingPlan plan, CancellationToken cancellationToken)
    {
        var begun = new TaskCompletionSource();
        var progress = new Progress<StepProgress>(_ => begun.TrySetResult());
        var training = TrainAsync(data, plan, EndlessRound, cancellationToken, progress);
        await begun.Task.WaitAsync(cancellationToken);
        return training;
    }

    // A task that trains lacks the test patients, who are about a fifth.
    private static NUnit.Framework.Constraints.RangeConstraint HasRows(double patients) =>
        Is.InRange(0.55 * patients, patients);

    private string FindFolder(TrainingPlan plan) =>
        Path.Combine(_disk.Folder, "trainers", "default", WorkFolder.Name(plan.Hash));

    private string[] FindCopies() => Directory.GetFiles(_disk.Folder, "patients.csv", SearchOption.AllDirectories);

    private bool IsRunning(TrainingPlan plan) => ScriptProcess.Find(FindFolder(plan)) is not null;

    private int CountStarts(TrainingPlan plan) =>
        File.ReadLines(Path.Combine(FindFolder(plan), ScriptProcess.LogFile)).Count(line => line == "started");
}
