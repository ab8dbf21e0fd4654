using System.Collections.Immutable;
using System.Runtime.InteropServices;
using FedActors.Analyses.Evaluation;
using FedActors.Analyses.Faults;
using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Hub.Faults;
using FedActors.Hub.Jobs;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Simulation.Faults;

namespace FedActors.Simulation.Tests;

public sealed class InProcessFederationTests
{
    private string _folder = "";
    private JobProtocol.JobFinished? _finished;

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-test-").FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [TestCase(Algorithm.FedAvg, false)]
    [TestCase(Algorithm.FedAvg, true)]
    [TestCase(Algorithm.FedAvgM, true)]
    [TestCase(Algorithm.FedAdam, true)]
    [TestCase(Algorithm.FedAdagrad, false)]
    [TestCase(Algorithm.Scaffold, false)]
    [TestCase(Algorithm.Scaffold, true)]
    [TestCase(Algorithm.FedProx, true, "bias")]
    [TestCase(Algorithm.FedYogi, false, "weights")]
    public async Task Every_committed_model_equals_the_integer_oracle(
        Algorithm algorithm, bool secure, params string[] localLayers)
    {
        var plan = Plans.Small(algorithm: algorithm, secure: secure, localLayers: localLayers);
        var sites = Plans.Sites();

        var records = await Run(plan, sites);

        Assert.That(records.Select(record => record.Model), Is.EqualTo(Oracle(plan, sites)));
        Assert.That(records.Select(record => record.Included.Length), Is.All.EqualTo(5));
    }

    [TestCase(Algorithm.FedAvg, false)]
    [TestCase(Algorithm.FedAvg, true)]
    [TestCase(Algorithm.FedYogi, false)]
    [TestCase(Algorithm.Scaffold, false)]
    [TestCase(Algorithm.Scaffold, true)]
    [TestCase(Algorithm.Krum, false)]
    [TestCase(Algorithm.FedAvgM, true, "bias")]
    public async Task A_run_that_is_stopped_between_rounds_goes_on_to_the_same_model(
        Algorithm algorithm, bool secure, params string[] localLayers)
    {
        var sites = Plans.Sites();
        var plan = Plans.Small(rounds: 6, algorithm: algorithm, secure: secure, localLayers: localLayers);
        var undisturbed = await Run(plan, sites, "undisturbed");
        await RunTwoRounds(plan, sites);

        var resumed = await Run(plan, sites);

        Assert.That(resumed.Select(record => record.Model), Is.EqualTo(undisturbed.Select(record => record.Model)));
    }

    [Test]
    public async Task A_loss_beyond_the_range_arrives_and_shortens_no_update([Values] bool secure)
    {
        // The initial model has a loss of log 2 on every patient. The small steps keep the updates within the range.
        var small = Plans.Small(rounds: 1, secure: secure);
        var plan = small with
        {
            SecureAggregation = small.SecureAggregation with { Range = 0.5 },
            Training = small.Training with { LearningRate = 0.01 },
        };

        var record = (await Run(plan, Plans.Sites())).Single();

        Assert.That(record.Loss, Is.EqualTo(Math.Log(2)).Within(1e-11));
        Assert.That((record.Shortened, record.Failed), Is.EqualTo((0, 0)));
    }

    [Test]
    public async Task A_hospital_whose_training_fails_keeps_its_weight_and_is_counted_as_a_failure_in_the_sum(
        [Values] bool secure, [Values(Algorithm.FedAvg, Algorithm.Scaffold, Algorithm.Median)] Algorithm algorithm)
    {
        if (secure && algorithm == Algorithm.Median)
            return;
        var sites = Plans.Sites();
        sites[3] = sites[3] with { Patients = InAnotherUnit(sites[3].Patients) };
        var small = Plans.Small(rounds: 3, secure: secure, algorithm: algorithm);

        var records = await Run(small with
        {
            Model = small.Model with { Kind = ModelKind.Mlp, Hidden = [5] },
            Evaluation = ByHospitals,
        }, sites);

        foreach (var record in records)
        {
            Assert.That(record.Dropped, Is.Empty);
            Assert.That(record.TotalWeight, Is.EqualTo(sites.Sum(site => site.Patients.Rows)));
            Assert.That(record.Failed, Is.EqualTo(1));
        }
        Assert.That(FinalWeights, Is.All.Matches<double>(double.IsFinite));
    }

    private static readonly EvaluationPlan ByHospitals =
        new(Every: 2, Metric.LogLoss, ByHospitals: true, MinimumPatients: 13);

    [Test]
    public async Task All_hospitals_evaluate_the_model_with_which_a_round_begins()
    {
        var sites = Plans.Sites();
        var records = await Run(Plans.Small(rounds: 4, secure: true) with { Evaluation = ByHospitals }, sites);

        Assert.That(records.Select(record => record.ByHospitals?.Hospitals),
            Is.EqualTo(new int?[] { 5, null, 5, null }));
        Assert.That(records[0].ByHospitals!.Of(Metric.LogLoss), Is.EqualTo(Math.Log(2)).Within(1e-3),
            "the initial model predicts 0.5");
        // The evaluation pools all hospitals, including the one with fewer patients than the minimum.
        var judged = BareRecount(sites, await ModelAfter(sites, round: 2));
        var counted = records[2].ByHospitals!;
        Assert.That(counted.N, Is.EqualTo(judged.N));
        Assert.That(counted.Accuracy, Is.EqualTo(judged.Accuracy));
        Assert.That(counted.LogLoss, Is.EqualTo(judged.LogLoss).Within(1e-3));
        Assert.That(counted.Auroc, Is.EqualTo(judged.Auroc).Within(counted.AurocError!.Value + 1e-12));
    }

    [Test]
    public async Task Evaluation_by_hospitals_changes_no_model()
    {
        var sites = Plans.Sites();
        var plan = Plans.Small(rounds: 3, secure: true);
        var counted = await Run(plan with { Evaluation = ByHospitals }, sites, "counted");
        var uncounted = await Run(plan, sites, "uncounted");
        Assert.That(counted.Select(record => record.Model), Is.EqualTo(uncounted.Select(record => record.Model)));
    }

    [Test]
    public async Task With_plain_sums_hospitals_do_not_evaluate()
    {
        var records = await Run(Plans.Small(rounds: 1) with { Evaluation = ByHospitals }, Plans.Sites());
        Assert.That(records.Single().ByHospitals, Is.Null);
    }

    [Test]
    public async Task Early_stopping_keeps_the_best_model_even_if_the_job_was_interrupted(
        [Values] bool stopped)
    {
        // Such steps overshoot: the loss rises from the first round on, and the initial model stays the best.
        var sites = Plans.Sites();
        var plan = Plans.Small(rounds: 9, secure: true) with
        {
            Evaluation = ByHospitals with { Every = 1, Keep = KeptModel.Best, Patience = 3 },
            Training = Plans.Small().Training with { Rounds = 9, LearningRate = 60 },
        };
        if (stopped)
            await RunTwoRounds(plan, sites);

        var records = await Run(plan, sites);

        var best = records.MinBy(record => record.ByHospitals!.LogLoss)!.Id.Round - 1;
        Assert.That(records, Has.Length.EqualTo(best + 1 + 3));
        Assert.That(_finished!.Result.KeptRound, Is.EqualTo(best));
        Assert.That(_finished.Model, Is.EqualTo(GlobalModel.Of(FinalWeights.AsSpan()).Hash));
        Assert.That(_finished.Model,
            Is.EqualTo(best == 0 ? GlobalModel.Of([0, 0, 0, 0, 0]).Hash : records[best - 1].Model));
    }

    [Test]
    public async Task A_job_that_improves_in_every_round_keeps_the_model_of_its_last_requested_round()
    {
        var plan = Plans.Small(rounds: 4, secure: true) with
        {
            Evaluation = ByHospitals with { Keep = KeptModel.Best },
        };

        var records = await Run(plan, Plans.Sites());

        Assert.That((records.Length, _finished!.Result.KeptRound), Is.EqualTo((5, 4)));
        Assert.That(_finished.Model, Is.EqualTo(records[3].Model));
    }

    [Test]
    public async Task The_hospitals_evaluation_selects_the_best_model_for_every_kind_of_model(
        [Values(ModelKind.Softmax, ModelKind.LinearRegression, ModelKind.Cox)] ModelKind kind)
    {
        var outcome = ModelTraits.Of(kind).Outcomes[0];
        var sites = Plans.Sites();
        for (var i = 0; i < sites.Length; i++)
            sites[i] = sites[i] with { Patients = OfKind(outcome, sites[i].Patients) };
        var small = Plans.Small(rounds: 4, secure: true);
        var plan = small with
        {
            Model = small.Model with
            {
                Kind = kind,
                Outcome = outcome,
                Classes = outcome == OutcomeKind.Class ? ["a", "b"] : [],
            },
            Evaluation = ByHospitals with
            {
                Every = 1,
                MinimumPatients = 1,
                Keep = KeptModel.Best,
                Metric = ModelRules.MetricsOf(outcome)[0],
            },
        };

        var records = await Run(plan, sites);

        // The next round's record evaluates the kept model. It must match a direct evaluation on all patients.
        var sign = plan.Evaluation.Metric.IsHigherBetter ? 1 : -1;
        var best = records.MaxBy(record => sign * record.ByHospitals!.Of(plan.Evaluation.Metric))!.Id.Round - 1;
        Assert.That(_finished!.Result.KeptRound, Is.EqualTo(best));
        var counted = records[best].ByHospitals!;
        Assert.That((counted.Hospitals, counted.N),
            Is.EqualTo((sites.Length, sites.Sum(site => (long)site.Patients.Rows))));
        var model = ModelCatalog.Create(plan.Model);
        if (outcome == OutcomeKind.Survival)
        {
            var all = PatientBatch.All(PatientTable.Concat([.. sites.Select(site => site.Patients)]));
            Assert.That(counted.PartialLogLoss,
                Is.EqualTo(model.Loss(FinalWeights.AsSpan(), all)).Within(1e-3));
            return;
        }
        var judged = ModelEvaluation.Of(model.Predict(
            FinalWeights.AsSpan(), PatientTable.Concat([.. sites.Select(site => site.Patients)])));
        var error = counted.AurocError ?? counted.RmseError!.Value;
        Assert.That(counted.Of(plan.Evaluation.Metric),
            Is.EqualTo(judged.Of(plan.Evaluation.Metric)).Within(error + 1e-12));
    }

    [Test]
    public async Task A_model_whose_answers_are_no_numbers_is_not_committed_and_the_last_good_model_stays()
    {
        var (sites, small) = (Plans.Sites(), Plans.Small(rounds: 3));
        var plan = small with { Model = small.Model with { Kind = ModelKind.Mlp, Hidden = [5] } };
        var good = await Run(plan, sites, "undisturbed");
        await RunTwoRounds(plan, sites);

        var failure = Assert.ThrowsAsync<FaultException>(() =>
            Run(plan, sites, judged: InAnotherUnit(sites[0].Patients)))!;

        Assert.That(failure.Message,
            Does.Contain("FA-4004").And.Contain("Round 3").And.Contain("job.training.learning-rate"));
        await Run(plan, sites);
        Assert.That(_finished!.Model, Is.EqualTo(good[^1].Model));
    }

    [Test]
    public async Task A_hospital_with_other_inputs_is_dropped_and_the_reason_names_the_setting()
    {
        var sites = Plans.Sites();
        sites[3] = sites[3] with { Patients = Plans.Patients(12, features: 5, seed: 1) };

        var records = await Run(Plans.Small(rounds: 2), sites);

        Assert.That(records.SelectMany(record => record.Dropped.Select(drop => (record.Id.Round, drop.Hospital))),
            Is.EqualTo(new[] { (1, sites[3].Hospital), (2, sites[3].Hospital) }));
        Assert.That(records[0].Dropped.Single().Detail, Does.StartWith("FA-4010").And.Contain("job.inputs"));
    }

    [Test]
    public void If_mismatched_inputs_leave_too_few_hospitals_the_fault_names_hospital_round_and_setting()
    {
        var sites = Plans.Sites();
        sites[3] = sites[3] with { Patients = Plans.Patients(12, features: 5, seed: 1) };

        var fault = Assert.ThrowsAsync<FaultException>(() => Run(Plans.Small(minimum: 5, attempts: 3), sites))!
            .Faults.Single();

        Assert.That(fault.Number, Is.EqualTo(AnalysisFaults.HospitalUnfit));
        Assert.That(fault.What, Does.Contain("Round 1, attempt 1").And.Contain("h03").And.Contain("job.inputs"));
    }

    [Test]
    public void A_fit_for_comparison_that_has_no_minimum_says_so_and_the_others_are_made()
    {
        var sites = Plans.Sites(rows: 80);
        sites[3] = sites[3] with { Patients = Separate(sites[3].Patients) };
        var data = new FederatedData(
            [.. sites.Select(site => new HospitalData(site.Hospital, site.Patients, sites[0].Patients))],
            sites[0].Patients);
        var small = Plans.Small();

        var baselines = Baselines.Of(data, small with { Training = small.Training with { L2 = 0 } });

        Assert.That(baselines.Alone.Where(one => one.Metrics is null).Select(one => $"{one.Hospital}"),
            Is.EqualTo((string[])["h03"]));
        Assert.That(baselines.Alone[3].Failed, Does.StartWith("FA-4060"));
        Assert.That((baselines.Ensemble, baselines.EnsembleFailed),
            Is.EqualTo(((Metrics?)null, "h03 has no model of its own.")));
        Assert.That((baselines.Pooled is null, baselines.PooledFailed), Is.EqualTo((false, "")));
    }

    // Scales the values so that single precision overflows.
    private static PatientTable InAnotherUnit(PatientTable patients) => new(
        patients.FeatureNames, [.. patients.Values.ToArray().Select(value => 1e60 * value)], patients.Labels.ToArray());

    // Copies the outcome into the last feature.
    private static PatientTable Separate(PatientTable patients)
    {
        var values = patients.Values.ToArray();
        for (var at = patients.Features - 1; at < values.Length; at += patients.Features)
            values[at] = patients.Labels[at / patients.Features];
        return new PatientTable(patients.FeatureNames, values, patients.Labels.ToArray());
    }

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
    public async Task A_robust_rule_gives_the_same_model_through_the_actors_as_when_called_directly(
        [Values(Algorithm.Median, Algorithm.TrimmedMean, Algorithm.Krum, Algorithm.MultiKrum, Algorithm.GeometricMedian,
            Algorithm.NormBound)]
        Algorithm rule)
    {
        var (plan, sites) = (Plans.Small(rounds: 2, algorithm: rule, minimum: 5), Plans.Sites());

        var records = await Run(plan, sites);

        var (model, parameters) = (ModelCatalog.Create(plan.Model), new double[5]);
        foreach (var record in records)
        {
            var updates = sites.Select(site =>
            {
                var update = new double[5];
                LocalTraining.Run(plan.Training, plan.Patients, model, parameters, site.Patients, 1, update,
                    new TrainingScratch());
                return (ReadOnlyMemory<float>)update.Select(x => (float)x).ToArray();
            });
            var step = new double[5];
            RobustRules.Create(plan.Training.Robust!).Aggregate(new SingleUpdates([.. updates]), step);
            for (var k = 0; k < 5; k++)
                parameters[k] += step[k];
            Assert.That(record.Model, Is.EqualTo(GlobalModel.Of([.. parameters]).Hash));
            Assert.That(record.TotalWeight, Is.EqualTo(sites.Sum(site => site.Patients.Rows)));
        }
    }

    [Test]
    public async Task A_hospital_that_cannot_write_what_it_must_remember_sends_nothing_and_is_named()
    {
        var sites = Plans.Sites();
        Directory.CreateDirectory(Path.Combine(_folder, "state", "spool"));
        // Block the spool folder of h02 with a file of the same name.
        File.WriteAllText(Path.Combine(_folder, "state", "spool", "h02"), "");

        var records = await Run(Plans.Small(rounds: 2, algorithm: Algorithm.Scaffold), sites);

        Assert.That(records.SelectMany(record => record.Dropped)
            .Select(drop => (drop.Hospital.ToString(), drop.Reason)),
            Is.EqualTo(new[] { ("h02", DropReason.StateNotKept), ("h02", DropReason.StateNotKept) }));
    }

    [Test]
    public async Task Ten_thousand_hospitals_of_one_process_train_within_memory()
    {
        var tables = Plans.Sites(hospitals: 10).Select(site => site.Patients).ToArray();
        var patients = Enumerable.Range(0, 10_000)
            .Select(h => KeyValuePair.Create(new HospitalId($"h{h:00000}"), tables[h % 10])).ToArray();
        var plan =
            Plans.Small(rounds: 2, patients: patients.Sum(pair => pair.Value.Rows), minimum: 10_000, weightCap: 24);
        var before = GC.GetTotalMemory(forceFullCollection: true);

        await using var federation =
            InProcessFederation.Start(plan, patients, SimulationStorage.InMemory, judged: null);
        var records = await federation.RunAsync(
            plan, PlanHash.Of(plan), [.. patients.Select(pair => pair.Key)], _ => { }, CancellationToken.None);

        Assert.That(records.Select(record => record.Included.Length), Is.EqualTo(new[] { 10_000, 10_000 }));
        Assert.That((GC.GetTotalMemory(forceFullCollection: true) - before) / 10_000, Is.LessThan(30_000),
            "bytes per hospital");
    }

    [Test]
    public async Task A_journal_that_holds_one_job_refuses_another_job()
    {
        await Run(Plans.Small(), Plans.Sites());

        var fault = Assert.ThrowsAsync<FaultException>(() => Run(Plans.Small() with { Seed = 8 }, Plans.Sites()));

        Assert.That(fault!.Faults.Single().Number, Is.EqualTo(ClientFaults.OutputHoldsAnotherJob));
    }

    [Test]
    public async Task A_hospital_with_more_patients_than_the_weight_cap_counts_as_the_cap([Values] bool secure)
    {
        var sites = Plans.Sites(hospitals: 4, rows: 12);

        var records = await Run(Plans.Small(rounds: 1, weightCap: 13, minimum: 3, secure: secure), sites);

        Assert.That(records.Single().Dropped, Is.Empty);
        Assert.That(records.Single().TotalWeight, Is.EqualTo(12 + 13 + 13 + 13));
    }

    [Test]
    public void Too_few_hospitals_end_the_job_with_a_fault_that_names_who_is_missing()
    {
        Directory.CreateDirectory(Path.Combine(_folder, "state", "spool"));
        // Block the spool folders of h01 and h02 with files, so that neither hospital can store its state.
        File.WriteAllText(Path.Combine(_folder, "state", "spool", "h01"), "");
        File.WriteAllText(Path.Combine(_folder, "state", "spool", "h02"), "");

        var fault = Assert.ThrowsAsync<FaultException>(() => Run(
            Plans.Small(rounds: 1, minimum: 3, attempts: 2, algorithm: Algorithm.Scaffold),
            Plans.Sites(hospitals: 4)));

        Assert.That(fault!.ExitCode, Is.EqualTo(ExitCode.Failed));
        Assert.That(fault.Message, Does.Contain("FA-4001").And.Contain("h02").And.Contain("attempt 2"));
    }

    private async Task<ImmutableArray<RoundRecord>> Run(
        JobPlan plan, Plans.SampleSite[] sites, string name = "state", PatientTable? judged = null)
    {
        var folder = Directory.CreateDirectory(Path.Combine(_folder, name)).FullName;
        await using var federation = InProcessFederation.Start(
            plan, [.. sites.Select(site => KeyValuePair.Create(site.Hospital, site.Patients))],
            SimulationStorage.In(folder), judged ?? sites[0].Patients);
        return await federation.RunAsync(plan, PlanHash.Of(plan), [.. sites.Select(site => site.Hospital)], Watch,
            CancellationToken.None);

        void Watch(JobProtocol.IJobMessage message) => _finished = message as JobProtocol.JobFinished ?? _finished;
    }

    // Leaves the journals of a job that was stopped before its third round.
    private async Task RunTwoRounds(JobPlan plan, Plans.SampleSite[] sites)
    {
        var folder = Directory.CreateDirectory(Path.Combine(_folder, "state")).FullName;
        var hospitals = sites.ToDictionary(
            site => site.Hospital, IHospitalData (site) => new TrainerData(new TabularTrainer(site.Patients)));
        await using var federation = InProcessFederation.Start(plan,
            job => new StoppedAnalysis(TrainingRounds.Alone(job), sums: 2), hospitals, SimulationStorage.In(folder), null);
        var stop = Assert.ThrowsAsync<FaultException>(() =>
            federation.RunAsync(plan, PlanHash.Of(plan), [.. hospitals.Keys], _ => { }, CancellationToken.None));
        Assert.That(stop!.Faults.Single().Number, Is.EqualTo(HubFaults.JobAborted));
    }

    private async Task<ImmutableArray<double>> ModelAfter(Plans.SampleSite[] sites, int round)
    {
        await Run(Plans.Small(rounds: round), sites, "plain");
        return FinalWeights;
    }

    private static Metrics BareRecount(Plans.SampleSite[] sites, ImmutableArray<double> model)
    {
        var all = PatientTable.Concat([.. sites.Select(site => site.Patients)]);
        var scores = new double[all.Rows];
        new LogisticRegression(all.Features).Predict(model.AsSpan(), all, scores);
        return ModelEvaluation.Of(new Predictions(scores, all.Outcomes));
    }

    // Repeats the rounds in a plain loop: encodes each update, adds them as 64-bit integers, decodes, and takes a step.
    private static List<Digest> Oracle(JobPlan plan, Plans.SampleSite[] sites)
    {
        var model = ModelCatalog.Create(plan.Model);
        var server = NextGlobalModel.For(plan);
        var own = sites.ToDictionary(
            site => site, _ => LocalRound.FirstOwn(plan.Training, model, new double[model.Layout.Length]));
        var code = RoundCode.Choose(plan, round: 1, sites.Length, plan.UpdateLength);
        var global = server.Start(GlobalModel.Of(new double[model.Layout.Length]));
        var models = new List<Digest>();
        for (var round = 1; round <= plan.Training.Rounds; round++)
        {
            var sums = new System.Numerics.BigInteger[code.Values];
            long weight = 0;
            foreach (var site in sites.Reverse())
            {
                var values = new double[code.Values];
                var outcome = LocalRound.Train(
                    plan.Training, plan.Patients, model, global.Parameters, global.State, own[site], site.Patients,
                    RoundSeed.Of(plan.Seed, site.Hospital, round), values);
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
        [.. MemoryMarshal.Cast<byte, double>(_finished!.State.Weights.ToBytes().AsSpan())];
}
