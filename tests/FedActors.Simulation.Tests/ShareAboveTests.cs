using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Reports.Papers;
using FedActors.Reports.Wording;
using FedActors.Simulation.Federation;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Tests;

/// <summary>The example of src/README.md.</summary>
public sealed class ShareAboveTests
{
    private static readonly AnalysisCatalog Catalog = AnalysisCatalog.BuiltIn.With(new ShareAboveKind());

    [TestCase("", 35)]
    [TestCase("threshold = 88", 10)]
    [TestCase("threshold = 97", double.NaN)]
    public async Task The_example_counts_the_patients_of_all_hospitals_and_hides_a_small_count(
        string keys, double above)
    {
        var text = $"job {{ name = old, analysis = share-above, column = age, dictionary.age.type = number\n{keys} }}";
        var job = JobFile.FromText(text, "job.conf", [], Catalog).Compile();
        var hospitals = MadeUpStudy.NameHospitals(4).Index()
            .ToDictionary(one => one.Item, IHospitalData (one) => CreatePatients(one.Index));

        var done =
            await InProcessFederation.AnalyseAsync(job, hospitals, new FederationSetup { Analyses = Catalog.Create });

        Assert.That(done.Result.FindTable("share")!.Rows.Single().Values, Is.EqualTo(new[] { above, above / 100 }));
        Assert.That(PaperTables.CreateAll(done.Result).Single().Rows.Single()[1], Is.EqualTo(ResultText.Count(above)));
    }

    // Together, the four hospitals have one patient of each age from 0 to 99.
    private static ModelPatients CreatePatients(int hospital)
    {
        int[] rows = [.. Enumerable.Range(0, 25)];
        var table = new Table([new Column("age", [.. rows.Select(row => 4.0 * row + hospital)])], rows.Length);
        var train = new PatientRecords(table, rows, rows);
        var test = new PatientRecords(table, [], []);
        return new ModelPatients(train, test, new TabularTrainer(train, test));
    }
}
