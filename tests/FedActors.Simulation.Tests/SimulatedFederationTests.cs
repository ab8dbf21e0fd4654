using System.Collections.Immutable;
using System.Data;
using FedActors.Core.Results;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Statistics;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Simulation.Tests;

/// <summary>The library's simulation, and an analysis of a user's own.</summary>
[Category("Slow")]
public sealed class SimulatedFederationTests
{
    private const int Patients = 400;
    private const string Training = "target = died, training { algorithm = fedavg, rounds = 4 }";
    private const string Moments = "analysis = moments, column = age";

    public enum Arm { Placebo, Drug }

    // Up to 32 hospitals use masks.
    [Test]
    public async Task A_hospital_misses_exactly_the_rounds_of_its_dropout_and_its_crash([Values(5, 40)] int hospitals)
    {
        var progress = new ProgressList<JobProgress>();
        var federation = Create(hospitals).WithDropout("h1", 5, 6).WithCrash("h2", 7).WithDropout("h3", 9);

        await federation.RunAsync(Job($"{Training}, participation.minimum = 4"), progress);

        Assert.That(progress.Select(report => report.Aggregation), Is.EqualTo(Enumerable.Range(1, progress.Count)));
        Assert.That(progress.Select(report => report.TrainingRound).OfType<int>(), Is.EqualTo([1, 2, 3, 4]));
        Assert.That(ListMissed("h1"), Is.EqualTo([5, 6]));
        Assert.That(ListMissed("h2"), Is.EqualTo([7]));
        Assert.That(ListMissed("h3"), Is.EqualTo(Enumerable.Range(9, progress.Count - 8)).And.Not.Empty);

        IEnumerable<int> ListMissed(string hospital) =>
            progress.Where(report => !report.Hospitals.Contains(hospital)).Select(report => report.Aggregation);
    }

    [Test]
    public async Task A_private_training_reports_its_real_length_and_a_growing_epsilon()
    {
        var progress = new ProgressList<JobProgress>();

        await Create(5).RunAsync(Job("target = died, privacy.epsilon = 3"), progress);

        var trained = progress.Where(report => report.TrainingRound is not null).ToList();
        Assert.That(trained.Select(report => report.TrainingRounds), Is.All.EqualTo(trained.Count));
        Assert.That(trained.Select(report => report.SpentEpsilon), Is.Ordered.And.Unique);
        Assert.That(progress[^1].SpentEpsilon, Is.InRange(2.5, 3));
        Assert.That(progress.Select(report => (report.TotalEpsilon, report.TotalHospitals)), Is.All.EqualTo((3.0, 5)));
    }

    [Test]
    public async Task A_round_that_needs_a_crashed_hospital_is_repeated_with_the_same_model(
        [Values(5, 40)] int hospitals)
    {
        var job = Job($"{Training}, participation.minimum = {hospitals}");
        var undisturbed = await Create(hospitals).RunAsync(job);

        var done = await Create(hospitals).WithCrash("h2", 6).WithCrash("h2", 99).RunAsync(job);

        Assert.That(done.Notes, Has.One.Contain("was interrupted"));
        Assert.That(done.Details.WeightsSha256, Is.EqualTo(undisturbed.Details.WeightsSha256));
        Assert.That(done.Notes, Has.One.Contain("aggregation 99"));
    }

    [TestCase(4, 4)]
    [TestCase(12, 5)]
    public async Task A_hospital_that_missed_most_training_rounds_is_no_participant(int lostAt, int participants)
    {
        var job = Job($"{Training}, training.rounds = 10, participation.minimum = 4");

        var result = (await Create(5).WithDropout("h1", lostAt).RunAsync(job)).Details;

        Assert.That(result.CountHospitals(), Is.EqualTo(participants));
        Assert.That(result.CountTrainingHospitals(), Is.EqualTo(participants));
    }

    [Test]
    public void A_job_that_loses_too_many_hospitals_fails_and_names_them()
    {
        var failure = Assert.ThrowsAsync<FaultException>(() => Create(5).WithDropout("h1", 2).RunAsync(Job(Moments)));

        Assert.That(failure.Faults[0].What, Does.Contain("h1"));
    }

    [Test]
    public void An_unknown_hospital_or_type_of_column_is_refused()
    {
        Assert.That(() => Create(5).WithCrash("h5", 1), Throws.ArgumentException);
        Assert.That(() => SimulatedFederation.FromRows([new { Born = DateTime.UnixEpoch }]), Throws.ArgumentException);
    }

    [Test]
    public async Task An_enum_keeps_its_order_and_a_table_gives_the_estimates_of_rows()
    {
        const string Regression = "analysis = regression, family = binomial, formula = \"died ~ age + arm\"";
        using var table = new DataTable { Columns = { { "hospital" }, { "age", typeof(int) }, { "arm" } } };
        table.Columns.Add("died", typeof(bool));
        foreach (var row in ListRows(5))
            table.Rows.Add(row.Hospital, row.Age, $"{row.Arm}", row.Died);

        var ofRows = (await Create(5).RunAsync(Job(Regression))).Details;
        var ofTable = await SimulatedFederation.FromTable(table).RunAsync(Job(Regression));

        Assert.That(ofRows.Terms[2].Name, Is.EqualTo("armDrug"));
        Assert.That(ofTable.Details.Terms[2].Name, Is.EqualTo("armPlacebo"));
        Assert.That(ofTable.Details.Terms[2].Estimate, Is.EqualTo(-ofRows.Terms[2].Estimate).Within(1e-8));
        Assert.That(ofTable.Details.Patients!.Used, Is.EqualTo(ListRows(5).Count(row => row.Age is not null)));
    }

    [Test]
    public async Task An_own_analysis_adds_the_selected_patients_with_a_value_in_each_round()
    {
        var selected = ListRows(40).Where(row => row.Died).Select(row => row.Age).OfType<int>().ToList();
        var mean = selected.Average();

        var done = await Create(40).RunAsync(Job($"{Moments}, where = \"died\""));

        var found = MomentsAnalysis.Table.Read(done.Details).Single();
        Assert.That(found.Mean, Is.EqualTo(mean).Within(1e-9));
        Assert.That(found.Variance, Is.EqualTo(selected.Average(age => Math.Pow(age - mean, 2))).Within(1e-9));
    }

    [Test]
    public async Task A_patient_with_several_rows_counts_once_also_with_a_long_number()
    {
        var rows = Enumerable.Range(0, 30).SelectMany(patient => Enumerable.Repeat(
            new { Hospital = patient % 3, Patient = long.MaxValue - patient, Age = patient }, 1 + patient));

        var done = await SimulatedFederation.FromRows(rows).WithAnalysis(new MomentsAnalysis())
            .RunAsync(Job(Moments));

        Assert.That(MomentsAnalysis.Table.Read(done.Details).Single().Mean, Is.EqualTo(14.5).Within(1e-9));
    }

    // The noise in the mean has a standard deviation below 1 year.
    [Test]
    public async Task With_differential_privacy_an_own_analysis_gets_noise_and_is_charged()
    {
        var mean = ListRows(5).Average(row => row.Age)!.Value;

        var done = await Create(5).RunAsync(Job($"{Moments}, privacy.epsilon = 8"));

        var found = MomentsAnalysis.Table.Read(done.Details).Single();
        Assert.That(found.Mean, Is.EqualTo(mean).Within(15).And.Not.EqualTo(mean));
        Assert.That(done.Details.Privacy.Epsilon, Is.InRange(1, 8));
    }

    // The query throws for a stand-in, which would drop every patient.
    [Test]
    public async Task With_differential_privacy_a_query_gets_no_row_that_the_job_excludes()
    {
        var rows = from row in ListRows(5).Index()
                   from visit in (int[])[1, 2]
                   select new { row.Item.Hospital, Patient = row.Index, Age = row.Item.Age ?? 50, Visit = visit };
        var job = Job($"{Moments}, where = \"visit == 1\", privacy {{ mode = patient-distributed, epsilon = 8 }}");

        var done = await SimulatedFederation.FromRows(rows).WithAnalysis(new MomentsAnalysis())
            .RunAsync(job);

        Assert.That(done.Details.Patients!.Dropped, Is.LessThan(Patients / 4));
    }

    [Test]
    public async Task An_unused_id_column_stops_a_job_whose_selected_rows_repeat_it()
    {
        const string Describe = "analysis = describe, inputs = [age]";
        var federation = SimulatedFederation.FromRows(ListRows(hospitals: 4).Select(
            (row, index) => new { row.Hospital, row.Age, SubjectId = index % 100, Visit = index / 100 }));

        var firstVisits = await federation.RunAsync(Job($"{Describe}, where = \"visit == 0\""));

        Assert.That(firstVisits.Details.Patients!.Used, Is.EqualTo(100));
        await Assert.ThatAsync(() => federation.RunAsync(Job(Describe)),
            Throws.InstanceOf<FedActorsException>().With.Message.Contains("FA-2042")
                .And.Message.Contains("subject_id"));
        await Assert.ThatAsync(() => federation.WithOneRowPerPatient().RunAsync(Job(Describe)),
            Throws.InstanceOf<FedActorsException>().With.Message.Contains("FA-2043"));
    }

    [Test]
    public async Task Hospitals_that_each_number_their_patients_from_zero_can_declare_one_row_per_patient()
    {
        const string Describe = "analysis = describe, inputs = [age]";
        var federation = SimulatedFederation.FromRows(ListRows(hospitals: 4).GroupBy(row => row.Hospital)
            .SelectMany(rows => rows.Select((row, index) => new { row.Hospital, row.Age, PatientId = index })));

        var byMethod = await federation.WithOneRowPerPatient().RunAsync(Job(Describe));
        var byKey = await federation.RunAsync(Job($"{Describe}, data.one-row-per-patient = true"));

        Assert.That(byMethod.Details.Patients!.Used, Is.EqualTo(Patients));
        Assert.That(byKey.Details.Patients, Is.EqualTo(byMethod.Details.Patients));
        await Assert.ThatAsync(() => federation.RunAsync(Job(Describe)),
            Throws.InstanceOf<FedActorsException>().With.Message.Contains("FA-2042"));
    }

    [Test]
    public async Task A_training_stops_at_an_input_that_groups_matching_rows_whatever_its_name()
    {
        var random = new Random(1);
        var people = Enumerable.Range(0, 150).Select(number => new
        {
            Hospital = $"h{number % 3}",
            Kennung = 1000 + number,
            Age = random.Next(20, 90),
            Height = random.Next(150, 200),
            Died = random.Next(2) == 0,
        });
        var visits = SimulatedFederation.FromRows(people.SelectMany(person => Enumerable.Repeat(person, 3)));

        await Assert.ThatAsync(() => visits.RunAsync(new TrainingJob("died")),
            Throws.InstanceOf<FedActorsException>().With.Message.Contains("FA-2042").And.Message.Contains("kennung"));
    }

    private static FederatedJob Job(string keys) => FederatedJob.Parse($"job {{ {keys} }}");

    private static IEnumerable<Row> ListRows(int hospitals)
    {
        var random = new Random(1);
        for (var row = 0; row < Patients; row++)
        {
            var age = random.Next(30, 90);
            yield return new Row(
                $"h{row % hospitals}", row % 23 == 0 ? null : age, (Arm)random.Next(2), random.Next(130) < age);
        }
    }

    private static SimulatedFederation Create(int hospitals) =>
        SimulatedFederation.FromRows(ListRows(hospitals)).WithAnalysis(new MomentsAnalysis()).WithoutComparison();

    public sealed record Row(string Hospital, int? Age, Arm Arm, bool Died);

    public sealed record MomentsSettings([Setting("A column of numbers from 0 to 100.")] string Column);

    public sealed record MomentsRow(string Column, double Mean, double Variance);

    /// <summary>The first round finds the mean. The second one adds the squared distances from it.</summary>
    private sealed class MomentsAnalysis : SumAnalysis<MomentsSettings>
    {
        public static readonly TableSchema<MomentsRow> Table = new("moments");

        public override string Name => "moments";

        public override string Summary => "Finds the mean and the variance of a column.";

        protected override SumPlan Plan(MomentsSettings settings) =>
            new([settings.Column], Length: 3) { Rounds = 2, InitialState = [0, 0], MaxNorm = 2 };

        protected override IPatientQuery CreateQuery(MomentsSettings settings, ImmutableArray<double> state) =>
            new Distances(Centre: state[0]);

        protected override ImmutableArray<double> Update(
            MomentsSettings settings, ImmutableArray<double> state, ImmutableArray<double> totals) =>
            [state[0] + 100 * totals[1] / totals[0], 100 * 100 * totals[2] / totals[0]];

        protected override JobResult Finish(MomentsSettings settings, ImmutableArray<double> state, JobResult result) =>
            result.Add(Table.Write(new MomentsRow(settings.Column, state[0], state[1])));
    }

    private sealed record Distances(double Centre) : IPatientQuery
    {
        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
            {
                ArgumentOutOfRangeException.ThrowIfZero(row.Weight);
                var distance = (row.Values[0] - Centre) / 100;
                vector[0] += row.Weight;
                vector[1] += row.Weight * distance;
                vector[2] += row.Weight * distance * distance;
            }
        }
    }
}
