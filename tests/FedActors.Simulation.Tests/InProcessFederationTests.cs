using System.Collections.Immutable;
using System.Runtime.InteropServices;
using FedActors.Client.Faults;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Federation;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Faults;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.TestKit.Tables;

namespace FedActors.Simulation.Tests;

[Category("Slow")]
public sealed class InProcessFederationTests
{
    private string _folder = "";
    private FinishedJob? _finished;

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-test-").FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [TestCase(Algorithm.FedAvg, false)]
    [TestCase(Algorithm.FedAvg, true)]
    [TestCase(Algorithm.FedAvgM, true)]
    [TestCase(Algorithm.FedAdam, true)]
    [TestCase(Algorithm.FedAdagrad, false)]
    [TestCase(Algorithm.FedProx, true)]
    [TestCase(Algorithm.FedYogi, false)]
    public async Task Every_committed_model_equals_the_integer_oracle(Algorithm algorithm, bool masks)
    {
        var plan = TestPlans.Small(algorithm: algorithm);
        var sites = TestPlans.Sites();

        var records = await Run(plan, sites, masks: masks);

        Assert.That(records.Select(record => record.Model), Is.EqualTo(Oracle(plan.Bind(), sites)));
        Assert.That(records.Select(record => record.Included.Length), Is.All.EqualTo(5));
    }

    [TestCase(Algorithm.FedAvg, false)]
    [TestCase(Algorithm.FedAvg, true)]
    [TestCase(Algorithm.FedYogi, false)]
    [TestCase(Algorithm.FedAvgM, true)]
    public async Task A_run_that_is_stopped_between_rounds_goes_on_to_the_same_model(Algorithm algorithm, bool masks)
    {
        var sites = TestPlans.Sites();
        var plan = TestPlans.Small(rounds: 6, algorithm: algorithm);
        var undisturbed = await Run(plan, sites, "undisturbed", masks: masks);
        RunTwoRounds(plan, sites, masks);

        var resumed = await Run(plan, sites, masks: masks);

        Assert.That(resumed.Select(record => record.Model), Is.EqualTo(undisturbed.Select(record => record.Model)));
    }

    [Test]
    public async Task A_loss_beyond_the_range_arrives_and_shortens_no_update([Values] bool masks)
    {
        // The initial model has a loss of log 2 on every patient. The small steps keep the updates within the range.
        var plan = TestPlans.Small(rounds: 1).WithSums(sums => sums with { Range = 0.5 })
            .WithTraining(training => training with { LearningRate = 0.01 });

        var record = (await Run(plan, TestPlans.Sites(), masks: masks)).Single();

        Assert.That(record.Loss, Is.EqualTo(Math.Log(2)).Within(1e-11));
        Assert.That((record.Shortened, record.Failed), Is.EqualTo((0, 0)));
    }

    [Test]
    public async Task A_hospital_whose_training_fails_keeps_its_weight_and_is_counted_as_a_failure_in_the_sum(
        [Values] bool masks)
    {
        var sites = TestPlans.Sites();
        sites[3] = sites[3] with { Patients = InAnotherUnit(sites[3].Patients) };

        var records = await Run(Perceptron.WithEvaluation(_ => ByHospitals), sites, masks: masks);

        foreach (var record in RoundRecord.ListIterations(records))
        {
            Assert.That(record.Dropped, Is.Empty);
            Assert.That(record.TotalWeight, Is.EqualTo(sites.Sum(site => site.Patients.Rows)));
            Assert.That(record.Failed, Is.EqualTo(1));
        }
        Assert.That(FinalWeights, Is.All.Matches<double>(double.IsFinite));
    }

    private static readonly EvaluationPlan ByHospitals =
        new() { Every = 2, Metric = "log-loss", MinimumPatients = 13 };

    private static SmallJob Perceptron =>
        TestPlans.Small()
            .WithModel(model => model with { Kind = ModelKind.Mlp, Hidden = [5], Activation = Activation.Relu });

    [Test]
    public async Task All_hospitals_test_a_model_in_a_step_of_its_own([Values] bool masks)
    {
        var sites = TestPlans.Sites();
        var plan = TestPlans.Small(rounds: 4).WithEvaluation(_ => ByHospitals);
        var open = plan with { Settings = plan.Settings with { MinimumCount = 1 } };
        var records = await Run(open, sites, masks: masks);

        Assert.That(records.Select(record => record.FindEvaluation()?.Hospitals),
            Is.EqualTo(new int?[] { null, null, 5, null, null }));
        Assert.That(records.Select(record => record.Step), Is.EqualTo(["train", "train", "test", "train", "train"]));
        // The evaluation pools all hospitals, including the one with fewer patients than the minimum.
        var judged = BareRecount(sites, await ModelAfter(sites, round: 2));
        var counted = records[2].FindEvaluation()!;
        Assert.That(counted.N, Is.EqualTo(judged.N));
        Assert.That(counted.Accuracy, Is.EqualTo(judged.Accuracy));
        Assert.That(counted.LogLoss, Is.EqualTo(judged.LogLoss).Within(1e-3));
        Assert.That(counted.Auroc, Is.EqualTo(judged.Auroc).Within(counted.AurocError!.Value + 1e-12));
    }

    [Test]
    public async Task A_test_that_fails_at_one_hospital_gives_a_warning_instead_of_figures_and_the_training_goes_on()
    {
        var hospitals = TestPlans.Sites().ToDictionary(site => site.Hospital, site => site.ToData());
        var last = TestPlans.Sites()[^1];
        using var unused = new CancellationTokenSource();
        hospitals[last.Hospital] = new TrainerData(new TwoRounds(last.Patients, unused) { CanTest = false });
        var plan = TestPlans.Small(rounds: 2).WithEvaluation(_ => ByHospitals with { Every = 1 });

        var finished = await InProcessFederation.AnalyseAsync(plan.Compile(), hospitals, MadeUpSites.Setup);

        Assert.That(finished.Rounds.ListEvaluations(), Is.Empty);
        Assert.That(finished.Result.Warnings.Select(one => one.Code),
            Has.One.EqualTo(AnalysisFaults.MetricIncomplete.Code()));
    }

    [Test]
    public async Task Evaluation_by_hospitals_changes_no_model()
    {
        var sites = TestPlans.Sites();
        var plan = TestPlans.Small(rounds: 3);
        var counted = RoundRecord.ListIterations(await Run(plan.WithEvaluation(_ => ByHospitals), sites, "counted"));
        var uncounted = await Run(plan, sites, "uncounted");
        Assert.That(counted.Select(record => record.Model), Is.EqualTo(uncounted.Select(record => record.Model)));
    }

    [TestCase(2, false)]
    [TestCase(3, true)]
    [TestCase(FederationSetup.MaxMasked + 1, false)]
    public async Task The_result_says_whether_the_number_of_hospitals_allowed_masks(int hospitals, bool hasMasks)
    {
        var plan = TestPlans.Small(rounds: 1, minimum: hospitals);

        var finished = await MadeUpSites.TrainAsync(plan, TestPlans.Sites(hospitals), MadeUpSites.Setup);

        Assert.That(finished.Rounds.Single().Included, Has.Length.EqualTo(hospitals));
        Assert.That(finished.Result.SecureAggregation!.Enabled, Is.EqualTo(hasMasks));
    }

    [Test]
    public async Task Sums_without_masks_give_the_same_models()
    {
        var plan = TestPlans.Small().WithEvaluation(_ => ByHospitals);

        var masked = await Run(plan, TestPlans.Sites(), "masked");
        var unmasked = await Run(plan, TestPlans.Sites(), "unmasked", masks: false);

        Assert.That(unmasked.Select(record => record.Model), Is.EqualTo(masked.Select(record => record.Model)));
    }

    [Test]
    public async Task A_resumed_run_and_a_finished_one_have_the_held_out_metrics_of_earlier_rounds()
    {
        var plan = TestPlans.Small(rounds: 4);
        RunTwoRounds(plan, TestPlans.Sites());

        var resumed = await Run(plan, TestPlans.Sites());
        var finished = await Run(plan, TestPlans.Sites());

        var metrics = resumed.Select(record => HeldOutEvaluation.FindMetrics(record)?.LogLoss).ToList();
        Assert.That(metrics.Select(loss => loss is not null), Is.EqualTo([false, true, false, true]));
        Assert.That(finished.Select(record => HeldOutEvaluation.FindMetrics(record)?.LogLoss), Is.EqualTo(metrics));
    }

    [Test]
    public async Task Early_stopping_keeps_the_best_model_even_if_the_job_was_interrupted(
        [Values] bool stopped)
    {
        // Such steps overshoot: the loss rises from the first round on, and the initial model stays the best.
        var sites = TestPlans.Sites();
        var plan = TestPlans.Small(rounds: 9)
            .WithEvaluation(_ => ByHospitals with { Every = 1, Keep = ModelChoice.Best, Patience = 3 })
            .WithTraining(training => training with { LearningRate = 60 });
        if (stopped)
            RunTwoRounds(plan, sites);

        var records = await Run(plan, sites);

        var best = records.ListEvaluations().MinBy(test => test.Value.LogLoss).Key;
        records = RoundRecord.ListIterations(records);
        Assert.That(records, Has.Length.EqualTo(best + 3));
        Assert.That(_finished!.Result.KeptRound, Is.EqualTo(best));
        Assert.That(_finished.Weights.Hash, Is.EqualTo(GlobalModel.Of(FinalWeights.AsSpan()).Hash));
        Assert.That(_finished.Weights.Hash,
            Is.EqualTo(best == 0 ? GlobalModel.Of([0, 0, 0, 0, 0]).Hash : records[best - 1].Model));
    }

    [Test]
    public async Task A_job_that_improves_in_every_round_keeps_the_model_of_its_last_requested_round()
    {
        var plan = TestPlans.Small(rounds: 4).WithEvaluation(_ => ByHospitals with { Keep = ModelChoice.Best });

        var records = RoundRecord.ListIterations(await Run(plan, TestPlans.Sites()));

        Assert.That((records.Length, _finished!.Result.KeptRound), Is.EqualTo((4, 4)));
        Assert.That(_finished.Weights.Hash, Is.EqualTo(records[3].Model));
    }

    [Test]
    public async Task The_hospitals_evaluation_selects_the_best_model_for_every_kind_of_model(
        [Values(ModelKind.Softmax, ModelKind.LinearRegression)] ModelKind kind)
    {
        var outcome = ModelTraits.Of(kind).Outcomes[0];
        var sites = TestPlans.Sites();
        for (var i = 0; i < sites.Length; i++)
            sites[i] = sites[i] with { Patients = OfKind(outcome, sites[i].Patients) };
        var small = WithTargetFor(kind, TestPlans.Small(rounds: 4)).WithModel(model => model with { Kind = kind })
            .WithEvaluation(_ => new EvaluationPlan { Every = 1, MinimumPatients = 1, Keep = ModelChoice.Best });
        var plan = small.Bind();

        var records = await Run(small, sites);

        // The test of the kept model must match a direct evaluation on all patients.
        var sign = plan.Metric.IsHigherBetter ? 1 : -1;
        var (best, counted) = records.ListEvaluations().MaxBy(test => sign * test.Value.GetValue(plan.Metric));
        Assert.That(_finished!.Result.KeptRound, Is.EqualTo(best));
        Assert.That((counted.Hospitals, counted.N),
            Is.EqualTo((sites.Length, 5 * Math.Round(sites.Sum(site => site.Patients.Rows) / 5.0))));
        var model = ModelCatalog.Create(plan.Model);
        if (outcome == OutcomeKind.Survival)
        {
            var all = PatientBatch.All(PatientTable.Concat([.. sites.Select(site => site.Patients)]));
            Assert.That(counted.PartialLogLoss,
                Is.EqualTo(model.Loss(FinalWeights.AsSpan(), all)).Within(1e-3));
            return;
        }
        var judged = Evaluator.Score(model.Predict(
            FinalWeights.AsSpan(), PatientTable.Concat([.. sites.Select(site => site.Patients)])));
        var error = counted.AurocError ?? 1e-6;
        Assert.That(counted.GetValue(plan.Metric),
            Is.EqualTo(judged.GetValue(plan.Metric)).Within(error + 1e-12));
    }

    [Test]
    public void A_model_whose_answers_are_no_numbers_ends_the_job_and_the_fault_names_the_learning_rate()
    {
        var sites = TestPlans.Sites();

        var failure = Assert.ThrowsAsync<FaultException>(() =>
            Run(Perceptron, sites, judged: InAnotherUnit(sites[0].Patients)))!;

        Assert.That(failure.Message,
            Does.Contain("FA-4004").And.Contain("Aggregation 2").And.Contain("job.training.learning-rate"));
    }

    [Test]
    public async Task A_hospital_with_other_inputs_is_dropped_and_the_reason_names_the_setting()
    {
        var sites = TestPlans.Sites();
        sites[3] = sites[3] with { Patients = TestPlans.Patients(12, features: 5, seed: 1) };

        var records = await Run(TestPlans.Small(rounds: 2), sites);

        Assert.That(records.SelectMany(record => record.Dropped.Select(drop => (record.Id.Round, drop.Hospital))),
            Is.EqualTo(new[] { (1, sites[3].Hospital), (2, sites[3].Hospital) }));
        Assert.That(records[0].Dropped.Single().Detail, Does.StartWith("FA-4010").And.Contain("job.inputs"));
    }

    [Test]
    public void If_mismatched_inputs_leave_too_few_hospitals_the_fault_names_hospital_round_and_setting()
    {
        var sites = TestPlans.Sites();
        sites[3] = sites[3] with { Patients = TestPlans.Patients(12, features: 5, seed: 1) };

        var fault = Assert.ThrowsAsync<FaultException>(() => Run(TestPlans.Small(minimum: 5, attempts: 3), sites))!
            .Faults.Single();

        Assert.That(fault.Number, Is.EqualTo(AnalysisFaults.HospitalUnfit));
        Assert.That(fault.What, Does.Contain("Aggregation 1, attempt 1").And.Contain("h03").And.Contain("job.inputs"));
    }

    // The sums of a layer overflow.
    private static PatientTable InAnotherUnit(PatientTable patients)
    {
        var values = patients.Values.ToArray().Select(value => Math.CopySign(double.MaxValue, value));
        return new PatientTable(patients.FeatureNames, [.. values], patients.Labels.ToArray());
    }

    private static SmallJob WithTargetFor(ModelKind kind, SmallJob job) => kind switch
    {
        ModelKind.Softmax => job.WithTarget(new TargetSettings { Column = "y", Classes = ["a", "b"] },
            new DeclaredColumn("y", ColumnType.Category) { Values = ["a", "b"] }),
        ModelKind.Cox => job.WithTarget(
            new TargetSettings { Time = "days", Event = "y" }, new DeclaredColumn("days", ColumnType.Number)),
        _ => job.WithTarget(
            new TargetSettings { Column = "y", Centre = 0, Scale = 1 }, new DeclaredColumn("y", ColumnType.Number)),
    };

    // The same patients, with an outcome derived from their first feature.
    private static PatientTable OfKind(OutcomeKind outcome, PatientTable patients)
    {
        double[] leaning = [.. Enumerable.Range(0, patients.Rows).Select(row => patients.Row(row)[0])];
        return new PatientTable(patients.FeatureNames, patients.Values.ToArray(), outcome switch
        {
            OutcomeKind.Class => Outcomes.Class(patients.Labels.ToArray(), 2),
            OutcomeKind.Real => Outcomes.Real(leaning),
            _ => Outcomes.Survival([.. leaning.Select(x => 2 - x)], patients.Labels.ToArray()),
        });
    }

    [Test]
    public async Task Ten_thousand_hospitals_of_one_process_train_within_memory()
    {
        var tables = TestPlans.Sites(hospitals: 10).Select(site => site.Patients).ToArray();
        var sites = Enumerable.Range(0, 10_000)
            .Select(h => new TestPlans.SampleSite(new HospitalId($"h{h:00000}"), tables[h % 10])).ToArray();
        var patients = sites.Sum(site => site.Patients.Rows);
        var plan = TestPlans.Small(rounds: 2, patients: patients, minimum: 10_000, weightCap: 24);
        var before = GC.GetTotalMemory(forceFullCollection: true);

        await using var federation =
            InProcessFederation.Start(plan.Compile(), MadeUpSites.ToData(sites), MadeUpSites.Setup);
        var records = (await federation.RunAsync(_ => { }, CancellationToken.None)).Rounds;

        Assert.That(records.Select(record => record.Included.Length), Is.EqualTo(new[] { 10_000, 10_000 }));
        Assert.That((GC.GetTotalMemory(forceFullCollection: true) - before) / 10_000, Is.LessThan(30_000),
            "bytes per hospital");
    }

    [Test]
    public async Task A_journal_that_holds_one_job_refuses_another_job()
    {
        await Run(TestPlans.Small(), TestPlans.Sites());

        var fault = Assert.ThrowsAsync<FaultException>(() => Run(TestPlans.Small(rounds: 4), TestPlans.Sites()));

        Assert.That(fault!.Faults.Single().Number, Is.EqualTo(ClientFaults.OutputHoldsAnotherJob));
    }

    [Test]
    public async Task A_hospital_with_more_patients_than_the_weight_cap_counts_as_the_cap([Values] bool masks)
    {
        var sites = TestPlans.Sites(hospitals: 4, rows: 12);

        var records = await Run(TestPlans.Small(rounds: 1, weightCap: 13, minimum: 3), sites, masks: masks);

        Assert.That(records.Single().Dropped, Is.Empty);
        Assert.That(records.Single().TotalWeight, Is.EqualTo(12 + 13 + 13 + 13));
    }

    [Test]
    public void Too_few_hospitals_end_the_job_with_a_fault_that_names_the_setting([Values] bool masks)
    {
        var fault = Assert.ThrowsAsync<FaultException>(
            () => Run(TestPlans.Small(minimum: 5), TestPlans.Sites(hospitals: 4), masks: masks));

        Assert.That(fault!.Message, Does.Contain("job.participation.minimum"));
    }

    private async Task<ImmutableArray<RoundRecord>> Run(
        SmallJob plan, TestPlans.SampleSite[] sites, string name =
            "state", PatientTable? judged = null, bool masks = true)
    {
        _finished = await MadeUpSites.TrainAsync(plan, sites, SetUp(name, judged ?? sites[0].Patients, masks));
        return _finished.Rounds;
    }

    private FederationSetup SetUp(string name, PatientTable judged, bool masks) => MadeUpSites.Setup with
    {
        Storage = SimulationStorage.In(Directory.CreateDirectory(Path.Combine(_folder, name)).FullName),
        GetTestSet = judged is null ? null : _ => judged,
        Masks = masks,
    };

    // Leaves the journal of a job that was interrupted in its third round.
    private void RunTwoRounds(SmallJob plan, TestPlans.SampleSite[] sites, bool masks = true)
    {
        using var interrupt = new CancellationTokenSource();
        var hospitals = sites.ToDictionary(
            site => site.Hospital, IHospitalData (site) => new TrainerData(new TwoRounds(site.Patients, interrupt)));
        var setup = SetUp("state", sites[0].Patients, masks);
        Assert.ThrowsAsync<TaskCanceledException>(
            () => InProcessFederation.AnalyseAsync(plan.Compile(), hospitals, setup, interrupt.Token));
    }

    private async Task<ImmutableArray<double>> ModelAfter(TestPlans.SampleSite[] sites, int round)
    {
        await Run(TestPlans.Small(rounds: round), sites, "plain");
        return FinalWeights;
    }

    private static Metrics BareRecount(TestPlans.SampleSite[] sites, ImmutableArray<double> model)
    {
        var all = PatientTable.Concat([.. sites.Select(site => site.Patients)]);
        var scores = new double[all.Rows];
        new LinearModel(OutcomeKind.Binary, all.Features).Predict(model.AsSpan(), all, scores);
        return Evaluator.Score(new Predictions(scores, all.Outcomes));
    }

    // Repeats the rounds in a plain loop: encodes each update, adds them as 64-bit integers, decodes, and takes a step.
    private static List<Digest> Oracle(TrainingPlan plan, TestPlans.SampleSite[] sites)
    {
        var model = ModelCatalog.Create(plan.Model);
        var server = TestPlans.CreateServerUpdate(plan);
        var code = TrainingEncoding.Choose(plan, sites.Length);
        var global = server.Start(GlobalModel.Of(new double[model.Layout.Length]));
        var models = new List<Digest>();
        for (var round = 1; round <= plan.Algorithm.Rounds; round++)
        {
            var sums = new System.Numerics.BigInteger[code.Values];
            long weight = 0;
            foreach (var site in sites.Reverse())
            {
                var values = new double[code.Values];
                var outcome = TabularClientUpdate.Run(
                    plan.LocalSgd, plan.Patients, model, global.Parameters, site.Patients,
                    RoundSeed.Derive(plan.Context.Terms.Seed, site.Hospital, round), values, new TrainingScratch());
                Assert.That(outcome.HasFailed, Is.False);
                for (var i = 0; i < values.Length; i++)
                    sums[i] += (System.Numerics.BigInteger)Math.Round(values[i] * (site.Patients.Rows * code.Scale),
                        MidpointRounding.ToEven);
                weight += site.Patients.Rows;
            }
            var mean = sums.Select(sum => (double)sum / (code.Scale * weight)).ToArray();
            global = server.Advance(global, new DecodedSum([.. mean], weight, sites.Length, 0));
            models.Add(global.Hash);
        }
        return models;
    }

    private ImmutableArray<double> FinalWeights =>
        [.. MemoryMarshal.Cast<byte, double>(_finished!.Weights.ToBytes().AsSpan())];

    private sealed class TwoRounds(PatientTable patients, CancellationTokenSource interrupt) : ITrainer
    {
        private readonly TabularTrainer _trainer = new(patients, validation: patients);

        public bool CanTest { get; init; } = true;

        public ValueTask<Readiness> PrepareAsync(ITableModel job, CancellationToken cancellationToken) =>
            _trainer.PrepareAsync(job, cancellationToken);

        public async ValueTask<TrainingResult> TrainAsync(
            TrainingTask task, Memory<byte> update, CancellationToken cancellationToken)
        {
            if (task.Round > 2)
            {
                await interrupt.CancelAsync();
                await Task.Delay(Timeout.Infinite, cancellationToken);
            }
            return await _trainer.TrainAsync(task, update, cancellationToken);
        }

        public ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken) =>
            CanTest
                ? _trainer.PredictAsync(model, cancellationToken)
                : throw new FaultException(new Fault(AnalysisFaults.HospitalUnfit, "No test.", "", ""));

        public ValueTask<Predictions> ValidateAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken) =>
            _trainer.ValidateAsync(model, cancellationToken);

        public ValueTask DisposeAsync() => _trainer.DisposeAsync();
    }
}
