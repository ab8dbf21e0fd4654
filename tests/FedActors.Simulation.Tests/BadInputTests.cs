using System.Text.RegularExpressions;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Randomness;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;

namespace FedActors.Simulation.Tests;

/// <summary>What <c>fedactors simulate</c> says of input that cannot be used.</summary>
public sealed class BadInputTests
{
    private const string Job = """
        job {
          name = wards, target = STAGE
          model.kind = softmax
          training.rounds = 2
          data.query = "SELECT parse_filename(filename, true) AS hospital, * EXCLUDE (filename) FROM read_csv(['north.csv', 'south.csv', 'west.csv'], filename = true)"
        }
        """;

    private static readonly string[] Hospitals = ["north", "south", "west"];

    private static readonly Dictionary<string, BadInput> Inputs = new()
    {
        ["columns that differ between hospitals"] =
            new("FA-2050", "west.csv", "union_by_name") { Files = "west", Replace = "AGE", With = "DOB" },
        ["a target that is not in the query"] = new("FA-2003", "'STAEG'", "Did you mean 'STAGE'?")
        {
            Settings = ["job.target=STAEG"],
        },
        ["a target with other values"] = new("FA-2070", "'DAYS'", "true and false")
        {
            Settings = ["job.model.kind=logistic-regression", "job.target=DAYS"],
        },
        ["a target with one value"] = new("FA-2007", "'DEAD'", "job.target")
        {
            Replace = "(?m),1$",
            With = ",0",
            Settings = ["job.model.kind=logistic-regression", "job.target=DEAD"],
        },
        ["constant columns"] = new("FA-2012", "job.inputs")
        {
            Replace = @"(?m)^\d+,\d+,(\w+),\d$",
            With = "50,7,$1,1",
        },
        ["a file that is not there"] = new("FA-2001", "east.csv")
        {
            Settings = ["job.data.query=\"FROM 'east.csv'\""],
        },
        ["training that diverges"] = new("FA-4004", "Aggregation 5: ", "all hospitals", "job.training.learning-rate")
        {
            Settings =
            [
                "job.model.kind=linear-regression", "job.target=DAYS", "job.training.learning-rate=1e6",
                "job.training.local-steps=200", "job.training.algorithm=fedavg",
            ],
            IsFoundByTraining = true,
        },
        ["a hidden layer of 0"] = new("FA-1005", "job.model.hidden")
        {
            Settings = ["job.model.kind=mlp", "job.model.hidden=[16,0]"],
        },
        ["an unknown algorithm"] =
            new("FA-1007", "job.training.algorithm") { Settings = ["job.training.algorithm=median"] },
    };

    private static readonly string[] Names = [.. Inputs.Keys];

    private string _folder = "";

    [SetUp]
    public void MakeFolder()
    {
        _folder = Directory.CreateTempSubdirectory("fedactors-bad-").FullName;
        File.WriteAllText(Path.Combine(_folder, "job.conf"), Job);
        for (var h = 0; h < Hospitals.Length; h++)
            File.WriteAllText(PatientsOf(Hospitals[h]), "AGE,DAYS,STAGE,DEAD\n" + Rows(seed: (ulong)h + 1));
    }

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    [Category("Slow")]
    public async Task Bad_input_is_named_with_number_place_and_remedy_and_the_last_good_model_is_kept(
        [ValueSource(nameof(Names))] string name)
    {
        var (input, good) = (Inputs[name], await Run("out"));
        var files = Hospitals.Where(hospital => hospital.Contains(input.Files))
            .ToDictionary(PatientsOf, hospital => File.ReadAllText(PatientsOf(hospital)));
        foreach (var (path, text) in files)
            File.WriteAllText(path, Regex.Replace(text, input.Replace, input.With));

        // An output folder holds the rounds of only one job. So errors found during training need a separate folder.
        var failure = Assert.ThrowsAsync<FaultException>(
            () => Run(input.IsFoundByTraining ? "other" : "out", input.Settings))!;

        foreach (var says in input.Says.Prepend(input.Code))
            Assert.That(failure.Faults[0].ToString(), Does.Contain(says));
        foreach (var (path, text) in files)
            File.WriteAllText(path, text);
        var again = await Run("out");
        Assert.That((again.Comparison!.AlreadyFinished, again.Summary.WeightsSha256),
            Is.EqualTo((true, good.Summary.WeightsSha256)));
    }

    private Task<RunOutcome> Run(string name, params string[] settings) => SimulationRun.RunAsync(
        new SimulationOptions(
            Path.Combine(_folder, "job.conf"), null, Path.Combine(_folder, name),
            [.. settings.Select(setting => setting.Split('=', 2))
                .Select(pair => KeyValuePair.Create(pair[0], pair[1]))],
            Fresh: false),
        new Silence(), CancellationToken.None);

    private string PatientsOf(string hospital) => Path.Combine(_folder, $"{hospital}.csv");

    private static string Rows(ulong seed)
    {
        var random = new SplitMix64(seed);
        int Upto(int limit) => 1 + (int)(limit * random.NextUniform());
        return string.Concat(Enumerable.Range(0, 40).Select(i =>
            $"{30 + Upto(50)},{Upto(300)},{(i % 2 == 0 ? "I" : "II")},{(i % 3 == 0 ? 0 : 1)}\n"));
    }

    /// <param name="Says">File, column, round and key path, where there is one.</param>
    private sealed record BadInput(string Code, params string[] Says)
    {
        /// <summary>Selects the patient files to change; empty for all.</summary>
        public string Files { get; init; } = "";

        /// <summary>The pattern to replace. The default matches the end of the file.</summary>
        public string Replace { get; init; } = @"\z";

        public string With { get; init; } = "";

        public string[] Settings { get; init; } = [];

        public bool IsFoundByTraining { get; init; }
    }
}
