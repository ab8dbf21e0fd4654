using FedActors.Core.Faults;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Hospital.Records;
using FedActors.Hospital.Site;
using FedActors.Hospital.Steps;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Randomness;
using FedActors.Statistics.Evaluation;

namespace FedActors.Hospital.Tests.Agent;

/// <summary>Checks the order in which a hospital charges its ledger and draws noise, and what it releases.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class PrivateRoundTests : IDisposable
{
    private const long Nominal = 50;

    private readonly MadeUpStudy _study = new(MadeUpStudy.NameHospitals(5));
    private readonly List<Effect.Log> _log = [];

    public void Dispose() => _study.Dispose();

    [TestCase(PrivacyMode.PatientLocal)]
    [TestCase(PrivacyMode.PatientDistributed)]
    public void No_bit_of_noise_is_drawn_before_the_charge_stands_in_the_ledger(PrivacyMode mode)
    {
        var plan = Plan(mode);
        var ledger = Ledger();
        var random = new Watched(() => ledger.Ledger.Grants.Sum(grant => grant.Charged));
        Assert.That(Run(plan, Site(ledger, random)), Is.InstanceOf<StepExecutor.Computed>());
        Assert.That(random.SeenAtEachDraw, Is.Not.Empty.And.All.EqualTo(1));
    }

    [TestCase(PrivacyMode.PatientLocal)]
    [TestCase(PrivacyMode.PatientDistributed)]
    public void A_private_update_reveals_no_true_patient_count_loss_or_failure_count(PrivacyMode mode)
    {
        var plan = Plan(mode);
        foreach (var rows in (int[])[3, 12, 90])
        {
            var site = Site(Ledger(), SecureRandomSource.Instance, rows);
            var code = CodeOf(plan);
            var sum = code.Decode(((StepExecutor.Computed)Run(plan, site)).Update, parties: 1)!;
            Assert.That(sum.TotalWeight, Is.EqualTo(Nominal),
                "the weight is the public number of patients");
            Assert.That((sum.Shortened, sum.Failed), Is.EqualTo((0, 0)), "no count");
            Assert.That(code.Words,
                Is.EqualTo(plan.Bind().Model.Layout.Length + 1 + FixedPointEncoding.HiddenCoordinates), "no loss");
        }
    }

    [TestCase(PrivacyMode.PatientLocal)]
    [TestCase(PrivacyMode.PatientDistributed)]
    public void An_unforeseen_exception_after_the_charge_gives_noise_without_patients_and_no_second_charge(
        PrivacyMode mode)
    {
        var (plan, ledger) = (Plan(mode), Ledger());
        var site = Site(ledger, SecureRandomSource.Instance) with { Data = new TrainerData(new Picky()) };

        var answer = Run(plan, site);

        Assert.That(answer, Is.InstanceOf<StepExecutor.Computed>());
        var sum = CodeOf(plan).Decode(((StepExecutor.Computed)answer).Update, parties: 1)!;
        Assert.That(sum.TotalWeight, Is.EqualTo(Nominal));
        Assert.That(sum.Mean, Has.Some.Not.Zero, "noise");
        Assert.That(ledger.Ledger.Grants.Single().Charged, Is.EqualTo(1));
    }

    [TestCase(PrivacyMode.PatientLocal)]
    [TestCase(PrivacyMode.PatientDistributed)]
    public void A_failure_that_is_not_one_patients_own_is_charged_and_gives_no_update(PrivacyMode mode)
    {
        var ledger = Ledger();
        var broken = new Picky { Failure = new IncidentException("The program has died.") };

        var answer = Run(Plan(mode), Site(ledger, SecureRandomSource.Instance) with { Data = new TrainerData(broken) });

        Assert.That(answer, Is.InstanceOf<StepExecutor.StepFailed>());
        Assert.That(ledger.Ledger.Grants.Single().Charged, Is.EqualTo(1));
    }

    [Test]
    public void The_same_round_asked_for_again_is_charged_again_and_never_gets_fresh_noise_on_the_old_charge()
    {
        var (plan, ledger) = (Plan(PrivacyMode.PatientLocal), Ledger());
        var site = Site(ledger, SecureRandomSource.Instance);
        var first = ((StepExecutor.Computed)Run(plan, site)).Update;
        var second = ((StepExecutor.Computed)Run(plan, site)).Update;
        Assert.That(second, Is.Not.EqualTo(first));
        Assert.That(ledger.Ledger.Grants.Single().Charged, Is.EqualTo(2));
    }

    [Test]
    public void A_spent_budget_refuses_the_round_before_anything_is_computed()
    {
        var (plan, ledger) = (Plan(PrivacyMode.PatientLocal, epsilon: 6), Ledger());
        var random = new Watched(() => 0);
        // Going back to round 1 starts a new run of the job. That run needs a new grant, but the budget is spent.
        Assert.That(Run(plan, Site(ledger, random), round: 2), Is.InstanceOf<StepExecutor.Computed>());
        random.SeenAtEachDraw.Clear();
        var refused = Run(plan, Site(ledger, random), round: 1);
        Assert.That(refused, Is.InstanceOf<StepExecutor.PrivacyRefused>());
        Assert.That(((StepExecutor.PrivacyRefused)refused).Reason.Number, Is.EqualTo(PrivacyFaults.BudgetExhausted));
        Assert.That(random.SeenAtEachDraw, Is.Empty, "no noise was drawn");
    }

    [Test]
    public void A_hospital_whose_ledger_could_not_be_opened_declines_for_that_reason()
    {
        var site = Site(Ledger(), SecureRandomSource.Instance);
        site = site with
        {
            Privacy = site.Privacy! with { Ledger = null, Unavailable = new PrivacyRefusal.LedgerLocked() },
        };
        Assert.That(Run(Plan(PrivacyMode.PatientLocal), site),
            Is.InstanceOf<StepExecutor.PrivacyRefused>().With.Property(
                "Reason").InstanceOf<PrivacyRefusal.LedgerLocked>());
        Assert.That(Run(Plan(PrivacyMode.PatientLocal), site with { Privacy = null }),
            Is.InstanceOf<StepExecutor.PrivacyRefused>().With.Property(
                "Reason").InstanceOf<PrivacyRefusal.PolicyMissing>());
    }

    [Test]
    public void Batch_order_and_job_seed_affect_neither_sampling_nor_noise()
    {
        var plan = Plan(PrivacyMode.PatientLocal);
        plan = plan.WithPrivacy(privacy => privacy with { SamplingRate = 0.5 });
        var one = Run(plan, Site(Ledger(), new Counted()));
        var other = Run(plan with { Terms = plan.Terms with { Seed = 99 } }, Site(Ledger(), new Counted()));
        Assert.That(((StepExecutor.Computed)other).Update, Is.EqualTo(((StepExecutor.Computed)one).Update));
    }

    [Test]
    public void A_runner_that_fails_to_get_its_GPU_back_costs_no_budget()
    {
        var ledger = Ledger();
        var failure = new Fault(NetworkFaults.EnvironmentUnfit, "No start.", "node.conf", "Retry.");
        var data = new GpuUser(() => throw new FaultException(failure));
        var site = Site(ledger, SecureRandomSource.Instance) with { Data = data };

        var answer = Run(Plan(PrivacyMode.PatientDistributed), site);

        Assert.That(((StepExecutor.Unfit)answer).Fault, Is.SameAs(failure));
        Assert.That(ledger.Ledger.Grants.Sum(grant => grant.Charged), Is.Zero);
    }

    [Test]
    public async Task A_round_that_gets_its_GPU_too_late_is_skipped_and_costs_no_budget()
    {
        var ledger = Ledger();
        var site = Site(ledger, SecureRandomSource.Instance) with { Data = new GpuUser(() => new MemoryStream()) };
        var task = _study.CreateTask(Plan(PrivacyMode.PatientDistributed), 1);
        task = task with { LateFrom = DateTimeOffset.UnixEpoch };

        var answer = await new StepExecutor(site, _log.Add).RunAsync(task);

        Assert.That(((StepExecutor.Failed)answer).Fault.Where, Is.EqualTo("job.participation.deadline"));
        Assert.That(ledger.Ledger.Grants.Sum(grant => grant.Charged), Is.Zero);
    }

    [Test]
    public void The_hospitals_own_log_names_a_tensor_beyond_the_range()
    {
        var plan = Plan(PrivacyMode.PatientLocal);
        plan = plan.WithSums(sums => sums with { Range = 1e-6 });

        Run(plan, Site(Ledger(), SecureRandomSource.Instance));

        Assert.That(_log.Single(line => line.Template.Contains("scaled down")).Values, Does.Contain("weights"));
    }

    private static SmallJob Plan(PrivacyMode mode, double epsilon = 2) => TestPlans.Small()
        .WithTraining(training => training with { LocalSteps = mode == PrivacyMode.PatientLocal ? 2 : 1 })
        .With(new PrivacyPlan(mode, Epsilon: epsilon, Delta: 1e-5, MinimumSurvivors: 4));

    private static PrivacyLedgerFile Ledger() =>
        PrivacyLedgerFile.InMemory("berlin", new CompositionRule(null, 0), DateTimeOffset.UnixEpoch);

    private HospitalSite Site(PrivacyLedgerFile ledger, IRandomSource random, int rows = 12)
    {
        var site = _study.CreateSite(new TrainerData(new TabularTrainer(TestPlans.Patients(rows, 4, seed: 3))));
        var policy = MadeUpSite.Lenient with { NominalPatients = Nominal };
        var privacy =
            new HospitalPrivacyOptions(policy, ledger, null, random, TimeProvider.System) { AllowsRepeats = true };
        return site with { Privacy = privacy };
    }

    private static FixedPointEncoding CodeOf(SmallJob plan) => TrainingEncoding.Choose(plan.Bind(), hospitals: 5);

    private StepExecutor.Result Run(SmallJob plan, HospitalSite site, int round = 1) =>
        new StepExecutor(site, _log.Add).RunAsync(_study.CreateTask(plan, round)).AsTask().Result;

    /// <summary>A hospital that is ready for a job, but must reserve a GPU for each step.</summary>
    private sealed class GpuUser(Func<IDisposable> reserve) : IHospitalData, ITrainingData
    {
        public ITrainer Trainer { get; } = new Picky();

        public ValueTask<IJobData> OpenAsync(
            HospitalId hospital, AnalysisRun job, Digest snapshot, CancellationToken cancellationToken) => new(this);

        public Readiness CheckReadiness(IQuestion question) => new(null, 1);

        public ValueTask<IDisposable?> ReserveAsync(CancellationToken cancellationToken) => new(reserve());

        public ValueTask AnswerAsync(IQuestion question, Memory<double> answer, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public ValueTask<IPatientVectors> SplitByPatientAsync(
            IQuestion question, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }

    /// <summary>A trainer that throws when it is asked to process patients.</summary>
    private sealed class Picky : IPatientGradients
    {
        public int Patients => 12;

        public Exception Failure { get; init; } = new InvalidOperationException("An unexpected value.");

        public ValueTask<Readiness> PrepareAsync(ITableModel job, CancellationToken cancellationToken) =>
            ValueTask.FromResult(new Readiness(null, Patients));

        public ValueTask<TrainingResult> TrainAsync(
            TrainingTask task, Memory<byte> update, CancellationToken cancellationToken) =>
            throw new InvalidOperationException("A patient's value is not expected here.");

        public ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public IPatientVectors SplitGradients(ReadOnlyMemory<double> weights) =>
            new PatientVectors(Patients, (_, _) => throw Failure);

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
    /// <summary>Wraps the system's random generator, and records an observed value at each draw.</summary>
    private sealed class Watched(Func<long> look) : IRandomSource
    {
        public List<long> SeenAtEachDraw { get; } = [];

        public void Fill(Span<byte> bytes)
        {
            SeenAtEachDraw.Add(look());
            SecureRandomSource.Instance.Fill(bytes);
        }
    }

    /// <summary>The same bits each time, from a counter.</summary>
    private sealed class Counted : IRandomSource
    {
        private readonly SplitMix64 _stream = new(5);

        public void Fill(Span<byte> bytes)
        {
            foreach (ref var one in bytes)
                one = (byte)_stream.NextUInt64();
        }
    }
}
