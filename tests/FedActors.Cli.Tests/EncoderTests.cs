using System.Text.Json.Nodes;
using FedActors.Core.Dictionaries;
using FedActors.Data;
using FedActors.Data.Queries;
using FedActors.Data.Sections;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Hocon;
using FedActors.Tables.Faults;

namespace FedActors.Cli.Tests;

/// <summary>The encoder of images is part of the model. One drafted job is trained, and all tests use it.</summary>
[Category("Slow")]
public sealed class EncoderTests
{
    private const string Encoder = "sha256 0a1b --size 224 --mean 0.4,0.5,0.6";
    private const string Other = "sha256 0a1b --size 64 --mean 0.4,0.5,0.6";
    private const string Numbers =
        "range % 17 / 40 AS f1, range % 23 / 50 AS f2, hash(range) % 20 < range % 17 AS sick";
    private const string Hospital = "'h' || range % 3 AS hospital";

    private static readonly string[] ForeignMarks =
    [
        $"'{Other}' AS encoder", $"if(range = 7, '{Other}', '{Encoder}') AS encoder",
        $"if(range = 7, NULL, '{Encoder}') AS encoder", "0 AS unmarked",
    ];

    private string _folder = "";

    [OneTimeSetUp]
    public void DraftAndTrain()
    {
        _folder = Directory.CreateTempSubdirectory("fedactors-encoder-").FullName;
        var query = Select($"{Hospital}, '{Encoder}' AS encoder");
        Succeed("data", "describe", "--query", query, "--write", In("job.conf"), "--target", "sick");
        Succeed("simulate", In("job.conf"), "--out", In("job"), "--no-comparison");
    }

    [OneTimeTearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void The_encoder_travels_from_the_table_into_the_dictionary_the_result_the_model_and_its_card()
    {
        var expected = JsonNode.Parse($$"""[{ "encoder": "{{Encoder}}", "columns": ["f1", "f2"] }]""");

        Assert.That(ReadDictionary().Entries.Select(one => one.Encoder), Is.EqualTo([Encoder, Encoder, null]));
        Assert.That(JsonNode.DeepEquals(ReadJson("job/model.json")["encoders"], expected));
        Assert.That(JsonNode.DeepEquals(ReadJson("job/result.json")["model"]!["encoders"], expected));
        Assert.That(File.ReadAllText(In("job/model-card.html")), Does.Contain(Encoder));
    }

    [TestCaseSource(nameof(ForeignMarks))]
    public void A_hospital_a_simulation_and_predict_refuse_numbers_without_the_declared_mark(string mark)
    {
        var atHospital = Assert.Throws<FaultException>(() => ReadAtHospital(Select(mark), ReadDictionary()))!;
        var simulated = Fedactors.RunHere("simulate", In("job.conf"), "--out", In("refused"),
            "--set", $"job.data.query=\"{Select($"{Hospital}, {mark}")}\"");
        var predicted = Fedactors.RunHere("predict", In("job"), "--query", Select(mark));

        Assert.That(atHospital.Faults.Single().Number, Is.EqualTo(AnalysisFaults.EncoderDiffers));
        Assert.That(atHospital.Message, Does.Contain(Encoder).And.Not.Contain(Other), "a log quotes no cell");
        Assert.That(simulated.Error, Does.Contain("FA-2079"));
        Assert.That(predicted.Error, Does.Contain("FA-2079"));
        Assert.That(predicted.Output, Is.Empty);
    }

    [Test]
    public void The_advice_for_a_lost_mark_works()
    {
        var refusal = Assert.Throws<FaultException>(() => ReadAtHospital(Select("0 AS x"), ReadDictionary()))!;
        var fix = refusal.Faults[0].Fix;
        var advised = fix[fix.IndexOf("SELECT", StringComparison.Ordinal)..].TrimEnd('.');

        Succeed("predict", In("job"), "--query", $"{advised} FROM ({Select("0 AS x")})");
    }

    [Test]
    public void Each_encoder_has_its_own_mark_and_a_patient_without_an_image_needs_none()
    {
        var dictionary = new DataDictionary(
            new DeclaredColumn("f*", ColumnType.Number) { Encoder = Encoder },
            new DeclaredColumn("ct_f*", ColumnType.Number) { Encoder = Other });
        const string Scan = "if(range < 9, 0.1, NULL) AS ct_f1";

        ReadAtHospital(
            Select($"'{Encoder}' AS encoder, {Scan}, if(range < 9, '{Other}', NULL) AS ct_encoder"), dictionary);

        var swapped = Select($"'{Other}' AS encoder, {Scan}, '{Encoder}' AS ct_encoder");
        var refusal = Assert.Throws<FaultException>(() => ReadAtHospital(swapped, dictionary))!;
        Assert.That(refusal.Faults.Select(one => one.Code), Is.EqualTo(["FA-2079", "FA-2079"]));
    }

    [TestCase("analysis = validate, model.from = job", "FA-2072")]
    [TestCase("target = sick, start-from = job, training.algorithm = fedavg", "FA-4008")]
    public void A_later_job_cannot_give_the_model_the_numbers_of_another_encoder(string keys, string code)
    {
        var query = Select($"{Hospital}, '{Other}' AS encoder");
        File.WriteAllText(In("later.conf"), $"job {{ name = later, {keys}, data.query = \"{query}\" }}");

        var (_, _, error) = Fedactors.RunHere("simulate", In("later.conf"), "--out", In("later"));

        Assert.That(error, Does.Contain(code).And.Contain("encoder"));
    }

    [Test]
    public void Mock_patients_carry_the_mark()
    {
        Succeed("data", "mock", In("job.dictionary.conf"), "--out", In("mock.csv"));

        Succeed("predict", In("job"), "--data", In("mock.csv"));
    }

    private static string Select(string columns) => $"SELECT {Numbers}, {columns} FROM range(300)";

    private static DatasetRows ReadAtHospital(string query, DataDictionary dictionary) =>
        DatasetRows.Read(new PatientSource(query, "node.conf"), dictionary);

    private static void Succeed(params string[] arguments)
    {
        var (exit, _, error) = Fedactors.RunHere(arguments);
        Assert.That(exit, Is.Zero, error);
    }

    private DataDictionary ReadDictionary() => DictionaryFile.Read(In("job.dictionary.conf"), DictionarySection.Read);

    private JsonNode ReadJson(string name) => JsonNode.Parse(File.ReadAllText(In(name)))!;

    private string In(string name) => Path.Combine(_folder, name);
}
