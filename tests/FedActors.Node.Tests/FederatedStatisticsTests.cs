using System.Text.Json;
using Akka.Actor;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Hub.Api;
using FedActors.Hub.Faults;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Commands;
using FedActors.Learning.Export;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Node.Hosting;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Rehearsals;
using FedActors.Statistics.Describe;
using FedActors.Statistics.Evaluation.TimeToEvent;

namespace FedActors.Node.Tests;

/// <summary>Hospitals compute statistics of their patients, to prepare a job's inputs or for people to read.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
public sealed class FederatedStatisticsTests : IAsyncDisposable
{
    // A number, a number with gaps, and a category.
    private const string Inputs =
        "x, if(nr < 4, NULL, nr) AS dose, if(nr % 2 = 0, 'f', 'm') AS sex, 30 * nr + 10 AS days";

    private const string Declared = "dictionary { x.maximum = 20, dose { type = number, unit = mg }, "
        + "sex { type = category, values = [f, m] }, days { type = number, step = 10 } }";
    private const string Open =
        "patients = 0, inputs { x {}, dose {}, sex {} }";

    private readonly SmallFederation _federation = new();

    public ValueTask DisposeAsync() => _federation.DisposeAsync();

    [Test]
    public async Task A_job_that_leaves_its_inputs_open_trains_the_model_of_the_simulation()
    {
        var job = WriteJob(Open);
        var hub = await _federation.StartHubWith("small");
        await StartHospitals();

        Assert.That((await EndOf(hub)).Stage, Is.EqualTo(JobStage.Done));

        var simulated = SimulatedJob.Load(OptionsOf(job), CancellationToken.None);
        Assert.That(string.Join(", ", simulated.Plan.Model.Features), Is.EqualTo("dose, is.na(dose), sexm, x"));
        Assert.That(_federation.ResultOf("small"), Is.EqualTo((await SimulateAsync(job)).Result.WeightsSha256));

        var further = _federation.WriteJob("further", $"{Open}, {Declared}, start-from = small, training.rounds = 2");
        Assert.That((await Submit(hub, further)).WasNew, Is.True);
        var ended = await EndOf(hub);
        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        var whole = await SimulateAsync(WriteJob($"{Open}, training.rounds = 5", "whole"));
        Assert.That(_federation.ResultOf("further"), Is.EqualTo(whole.Result.WeightsSha256),
            "as if both jobs were one");
    }

    [Test]
    public async Task A_survival_model_gets_the_baseline_of_the_simulation_also_if_the_hub_stops()
    {
        var job = WriteSurvivalJob();
        await RunWithRestartsAsync(4);
        await _federation.StopAsync("hub");
        Assert.That((await EndOf(await _federation.StartHubWith("small"))).Stage, Is.EqualTo(JobStage.Done));

        var expected = BaselineHazard.Read((await SimulateAsync(job)).Result.Model!["baseline"])!;
        Assert.That(expected.CumulativeHazard[^1], Is.Positive);
        var model = TrainedModel.Read(
            _federation.ReadResult("small")!, await _federation.Study.FetchWeightsAsync("small"));
        Assert.That($"{model.Baseline?.ToJson()}", Is.EqualTo($"{expected.ToJson()}"));
    }

    private async Task RunWithRestartsAsync(params int[] rounds)
    {
        _federation.Brake.HoldAt(1);
        var hub = await _federation.StartHubWith("small");
        await StartHospitals();
        foreach (var round in rounds)
        {
            await _federation.Brake.AdvanceToAsync(round);
            await _federation.StopAsync("hub");
            hub = await _federation.StartHubWith("small");
        }
        _federation.Brake.Release();
        var ended = await EndOf(hub);
        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
    }

    private string WriteSurvivalJob()
    {
        var job = WriteJob("model.kind = cox, training { algorithm = newton, rounds = 30 }, times = [200]");
        File.WriteAllText(job, File.ReadAllText(job)
            .Replace("target = y", "target { time = days, event = y }", StringComparison.Ordinal));
        return job;
    }

    private static OperatorHub AsResearcher(NodeHost hub) => hub.Operators! with
    {
        Caller = Caller.From(hub.Operators.Identity!.Roster.FindPerson(LocalFederation.Researcher)!),
    };

    [Test]
    public async Task A_restarted_hub_ends_with_the_same_model()
    {
        var job = WriteJob(Open);

        await RunWithRestartsAsync(1, 2, 3);

        Assert.That(_federation.ResultOf("small"), Is.EqualTo((await SimulateAsync(job)).Result.WeightsSha256));
    }

    [TestCase("paris", "unit = mg", "unit = g", "FA-2072", "declare 'dose' differently: unit")]
    [TestCase("berlin madrid paris", "y = 'a' AS y", "true AS y", "FA-2007", "has the same value for all patients")]
    public async Task A_job_whose_statistics_fail_ends_with_their_cause(
        string hospitals, string said, string other, string number, string told)
    {
        WriteJob($"{Open}, participation {{ minimum = 3, attempts = 1 }}");
        var hub = await _federation.StartHubWith("small");
        await StartHospitals((hospital, text) => hospitals.Contains(hospital, StringComparison.Ordinal)
            ? text.Replace(said, other, StringComparison.Ordinal)
            : text);

        var ended = await EndOf(hub);

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Failed));
        Assert.That((await _federation.Study.ShowAsync("small")).Reason, Does.StartWith(number).And.Contain(told));
    }

    [Test]
    public async Task A_federation_describes_its_patients_as_a_simulation_does()
    {
        var job = WriteJob($"analysis = describe, {Open}");
        var hub = await _federation.StartHubWith("small");
        await StartHospitals();

        var ended = await EndOf(hub);

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        var simulated = PublishedStatistics.Read((await Simulated.RunAsync(OptionsOf(job), default)).Result);
        Assert.That(simulated.Patients, Is.EqualTo(24));
        Assert.That(JsonSerializer.Serialize(Described("small"), ResultJson.Indented),
            Is.EqualTo(JsonSerializer.Serialize(simulated, ResultJson.Indented)));
    }

    [Test]
    public async Task A_job_without_a_model_exports_none()
    {
        WriteJob($"analysis = describe, {Open}");
        var hub = await _federation.StartHubWith("small");
        await StartHospitals();

        Assert.That((await EndOf(hub)).Stage, Is.EqualTo(JobStage.Done));
        Assert.That(() => JobResults.ExportModelAsync(AsResearcher(hub), "small", default),
            Throws.TypeOf<FaultException>().With.Message.StartsWith(HubFaults.NothingCommitted.Code()));
        Assert.That(_federation.ReadResult("small"), Is.Not.Null);
    }

    [TestCase("where = \"x > 10\"", "FA-2076")]
    [TestCase("analysis = describe", "FA-4100")]
    public async Task Disclosure_control_ends_a_job_as_a_refusal(string keys, string code)
    {
        WriteJob($"{Open}, {keys}");
        var hub = await _federation.StartHubWith("small");
        foreach (var hospital in SmallFederation.Hospitals)
            _federation.WritePolicy(hospital, "maximum-access = trusted, maximum-cells = 20");
        await StartHospitals(section: SmallFederation.PrivacySection);

        await EndOf(hub);

        var shown = await _federation.Study.ShowAsync("small");
        Assert.That((shown.Code, shown.Refused), Is.EqualTo((code, true)));
    }

    [Test]
    public async Task The_result_and_the_hospital_say_how_many_patients_are_left_out()
    {
        WriteJob(Open);
        var hub = await _federation.StartHubWith("small");
        var said = new List<Task>();
        foreach (var hospital in SmallFederation.Hospitals)
        {
            var file = _federation.WriteHospital(hospital, $"hospital.datasets.ward.{Declared}");
            File.WriteAllText(file, File.ReadAllText(file).Replace("SELECT x, y = 'a'",
                $"SELECT {Inputs}, if(nr = 5, NULL, (y = 'a')::text)", StringComparison.Ordinal));
            var node = await _federation.StartAsync(file);
            // The job begins when the last hospital is there.
            if (said.Count == 0)
                said.Add(
                    LogLine.Of(node.System, "Patients left out: 1. Reason: no value in the target 'y'."));
        }

        var ended = await EndOf(hub);

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        await Task.WhenAll(said);
        Assert.That(_federation.ReadResult("small")!.Warnings.Select(warning => warning.Text),
            Does.Contain("Training left out some patients: no value in the target 'y'."));
    }

    [Test]
    public async Task Hospitals_count_with_noise_until_their_budget_is_spent()
    {
        const int Patients = 600;
        const string Noisy = """
            analysis = describe, patients = 0
            inputs { sex {} }
            privacy { mode = patient-distributed, epsilon = 4, delta = 1e-6 }
            """;
        WriteJob(Noisy);
        var hub = await _federation.StartHubWith("small");
        foreach (var hospital in SmallFederation.Hospitals)
            _federation.WritePolicy(hospital, $"""
                nominal-patients = {Patients}, modes = [patient-distributed], epsilon-per-job = 4, epsilon-lifetime = 4
                """);
        await StartHospitals((hospital, text) =>
        {
            File.WriteAllLines(_federation.Office.PathOf(hospital, "p.csv"),
                [.. Enumerable.Range(0, Patients).Select(nr => $"{nr},{nr % 10},{(nr % 3 == 0 ? "a" : "b")}")
                    .Prepend("nr,x,y")]);
            return text;
        }, SmallFederation.PrivacySection);

        var ended = await EndOf(hub);

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        var result = _federation.ReadResult("small")!;
        // The limits are more than six deviations of the noise.
        Assert.That(result.Patients!.Used, Is.EqualTo(3 * Patients).Within(60));
        var rows = result.FindTable("patients")!.Rows;
        Assert.That(rows.Single(row => row.Labels is ["x", "", "mean"]).Values[0], Is.EqualTo(4.5).Within(0.5));
        Assert.That(rows.Single(row => row.Labels is ["sex", "f", "share"]).Values[0], Is.EqualTo(0.5).Within(0.03));
        foreach (var hospital in SmallFederation.Hospitals)
            Assert.That(_federation.LedgerOf(hospital).Spent.Epsilon, Is.InRange(3.8, 4));

        Assert.That((await Submit(hub, WriteJob(Noisy, "again"))).WasNew, Is.True);
        ended = await EndOf(hub);
        Assert.That(ended.Stage, Is.EqualTo(JobStage.Failed));
        Assert.That(ended.Reason, Does.StartWith(PrivacyFaults.BudgetExhausted.Code()));
    }

    [Test]
    public async Task A_hospital_whose_policy_does_not_allow_statistics_declines()
    {
        WriteJob(Open);
        var hub = await _federation.StartHubWith("small");
        foreach (var hospital in SmallFederation.Hospitals)
            _federation.WritePolicy(hospital,
                $"maximum-access = trusted, algorithms = [{(hospital == "paris" ? "fedavg" : "fedavg, sum")}]");
        await StartHospitals(section: SmallFederation.PrivacySection);

        var ended = await EndOf(hub);

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Failed));
        Assert.That(ended.Reason,
            Does.StartWith(TrainingFaults.UpdateAgainstPolicy.Code()).And.Contain("paris").And.Contain("sum"));
    }

    private static Task<FinishedJob> SimulateAsync(string job)
    {
        var simulated = SimulatedJob.Load(OptionsOf(job), CancellationToken.None);
        var hospitals = simulated.Cohort.Hospitals.ToDictionary(one => one.Hospital,
            IHospitalData (one) => new ModelPatients(one.Train, one.Test, new TabularTrainer(one.Train, one.Test)));
        return InProcessFederation.AnalyseAsync(simulated.Run.Compiled, hospitals);
    }

    private static SimulationOptions OptionsOf(string job) => new(job, null, null, [], Fresh: false);

    private static Task<SchedulerProtocol.Ended> EndOf(NodeHost hub) =>
        hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), TimeSpan.FromSeconds(60));

    private Task<SchedulerProtocol.CommandAccepted> Submit(NodeHost hub, string job) =>
        hub.Scheduler.Ask<SchedulerProtocol.CommandAccepted>(
        _federation.Study.SignJob(job), TimeSpan.FromSeconds(10));

    // The same file is a job of the federation and of a simulation. A simulation also tests its model, here on two
    // patients of no hospital.
    private string WriteJob(string keys, string name = "small")
    {
        File.WriteAllLines(_federation.Office.PathOf("hub", "all.csv"),
            [.. SmallFederation.Hospitals.SelectMany(hospital => SmallFederation.Rows(hospital)
                .Select((row, nr) => $"{hospital},{nr},{row.X},{row.Y}")).Prepend("hospital,nr,x,y"),
                ",0,1,a", ",1,2,b"]);
        return _federation.WriteJob(name, $$"""
            {{keys}}
            {{Declared}}
            data { query = "SELECT hospital, {{Inputs}}, y = 'a' AS y, false AS held_out FROM 'all.csv'" }
            """);
    }

    /// <param name="change">Changes the text of a hospital's node file.</param>
    private async Task StartHospitals(Func<string, string, string>? change = null, string section = "")
    {
        foreach (var hospital in SmallFederation.Hospitals)
        {
            var file = _federation.WriteHospital(hospital, $"hospital.datasets.ward.{Declared}", section);
            var text = File.ReadAllText(file).Replace("SELECT x,", $"SELECT {Inputs},", StringComparison.Ordinal);
            File.WriteAllText(file, change?.Invoke(hospital, text) ?? text);
            await _federation.StartAsync(file);
        }
    }

    private PatientStatistics Described(string job) =>
        PublishedStatistics.Read(_federation.ReadResult(job)!);
}
