using System.Diagnostics;
using System.Text;
using System.Text.Json;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Cli.Tests;

/// <summary>Goes past the limits that docs/concepts/limits.md states. The limits that no command reaches on its own
/// have their capped tests next to their components.</summary>
[Category("Slow")]
[NonParallelizable]
[CappedCost]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class LimitsTests : IDisposable
{
    private const string Regression = "analysis = regression, family = binomial";
    private const int LongCell = 5_000_000;

    // CappedCost does not see another process, so this one caps itself.
    private static readonly string CappedPython = $$"""
        import io, json, pathlib, resource
        resource.setrlimit(resource.RLIMIT_DATA, [{{CappedCostAttribute.MaxBytes}}] * 2)
        resource.setrlimit(resource.RLIMIT_CPU, [{{CappedCostAttribute.MaxSeconds}}] * 2)

        def read(*shape):
            import fedactors, nibabel
            header = nibabel.Nifti1Header()
            header.set_data_shape(shape)
            pathlib.Path("scan.nii").write_bytes(header.binaryblock)
            fedactors.read_image("scan.nii", fedactors.Image("scan", (1, 2, 2, 2)))

        def check(operations):
            from fedactors.networks._network import Network, NetworkFile
            graphs = {"loss": {"nodes": [{"op": "relu", "inputs": [0]}] * operations} }
            network = dict(format=1, images=[], terms=["x"], outcome="binary", trained=["w"], graphs=graphs)
            tensors = {"__metadata__": {"network": json.dumps(network)}, "w": {"dtype": "F32", "shape": [1]} }
            header = json.dumps(tensors).encode()
            Network(NetworkFile(io.BytesIO(len(header).to_bytes(8, "little") + header)))
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-limits-").FullName;

    private static IEnumerable<TestCaseData> Jobs =>
    [
        Case("characters", $"# {new string('x', 1 << 20)}", "FA-1061", "1,048,576 characters"),
        Case("keys", Repeat(50_001, k => $"k{k}=1", "\n"), "FA-1061", "50,000 keys"),
        Case("sections", Repeat(10_000, _ => "a{", "") + new string('}', 10_000), "FA-1061", "64 levels",
            wording: "64 sections or lists"),
        Case("brackets", Fit($"{new string('(', 10_000)}x0{new string(')', 10_000)}"), "FA-8134", "600 terms"),
        Case("long sum", Fit($"I({Repeat(10_000, _ => "x0", "+")})"), "FA-8134", "600 terms"),
        Case("doubling variables", $"{Fit("v30")}, variables {{ v0.is = x0, "
            + $"{Repeat(30, k => $"v{k + 1}.is = \"v{k} + v{k}\"", ", ")} }}", "FA-8134", "512 MiB"),
        Case("declared levels", $"{Fit("code")}, dictionary {{ died.type = boolean, code {{ type = category, "
            + $"values = [{Repeat(23_171, k => $"c{k}", ",")}] }} }}", "FA-8134", "23,170 items"),
        Case("interaction", Fit($"({Sum(20)})^20"), "FA-1070", "5 variables"),
        Case("groups", Fit($"({Sum(20)})^5"), "FA-4100", "60,000 groups"),
        Case("coefficients", Fit($"({Sum(20)})^3"), "FA-1070", "500 coefficients"),
        Case("coefficients of a category", $"{Fit("x0 + code")}, dictionary {{ died.type = boolean, x0.type = number, "
            + $"code {{ type = category, values = [{Repeat(600, k => $"c{k}", ",")}] }} }}", "FA-1070",
            "500 coefficients", wording: "'code' has the most, with 599 columns"),
        Case("cells", $"analysis = describe, inputs = [code], by = died, dictionary {{ died.type = boolean, code {{ "
            + $"type = category, values = [{Repeat(4000, k => $"c{k}", ",")}] }} }}", "FA-4100", "10,000 cells",
            wording: "at most 10,000"),
        Case("rounds", "target = died, training.rounds = 1000001", "FA-1005", "1,000,000 rounds",
            wording: "from 1 to 1,000,000"),
        Case("weights", "target = died, model { kind = mlp, hidden = [65536, 65536] }", "FA-1005",
            "100,000,000 numbers"),
    ];

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void Each_limit_on_the_page_is_named_by_a_capped_test()
    {
        var capped = Directory.EnumerateDirectories(Path.Combine(Fedactors.Root, "tests"), "*.Tests")
            .SelectMany(project => Directory.EnumerateFiles(project, "*Tests.cs", SearchOption.AllDirectories))
            .Select(File.ReadAllText)
            .Where(source => source.Contains("[CappedCost]", StringComparison.Ordinal));
        var sources = string.Concat(capped);

        var untried = LimitsPage.Limits.CountBy(limit => limit)
            .Where(stated => sources.AsSpan().Count($"\"{stated.Key}\"") < stated.Value);

        Assert.That(LimitsPage.Limits, Is.Not.Empty);
        Assert.That(untried, Is.Empty);
    }

    [TestCaseSource(nameof(Jobs))]
    public void A_job_past_a_limit_is_refused_with_that_limit(
        string keys, string code, string limit, string? wording) =>
        AssertNames(Simulate(keys, rows: 300), code, limit, wording);

    [TestCase($"{Regression}, formula = \"died ~ code\"")]
    [TestCase($"{Regression}, formula = \"died ~ x0\", where = \"code == 'c1'\"")]
    [TestCase("analysis = survival, formula = \"Surv(x0, died) ~ code\"")]
    [TestCase("analysis = describe, inputs = [x0], by = code")]
    [TestCase("target = died, inputs = [code]")]
    public void A_category_with_thousands_of_values_is_the_cause_wherever_a_job_names_it(string keys) =>
        AssertNames(Simulate(keys, rows: 3000), "FA-2075", "1,000 values");

    [TestCase("target = died, inputs = [INPUTS]")]
    [TestCase("target = died, model.kind = softmax, inputs = [INPUTS]")]
    [TestCase($"{Regression}, formula = \"died ~ TERMS\"")]
    public void The_first_count_ends_a_fit_with_too_many_coefficients(string keys)
    {
        keys = keys.Replace("INPUTS", Repeat(60, k => $"x{k}", ", "), StringComparison.Ordinal)
            .Replace("TERMS", Sum(60), StringComparison.Ordinal);

        var error = Simulate(keys, rows: 120, columns: 60);

        AssertNames(error, "FA-4100", "3 patients");
        Assert.That(error, Does.Contain("Aggregation 1: The model has 61 coefficients"));
    }

    [Test]
    public void An_order_above_the_number_of_terms_gives_all_their_products_as_in_R()
    {
        Assert.That(Simulate(Fit("(x0 + x1 + x2)^6"), rows: 300), Does.Not.Contain("FA-1070"));

        var result = Core.Results.JobResult.Parse(File.ReadAllBytes(In("out/result.json")));
        Assert.That(result.Terms.Select(term => term.Name),
            Is.EqualTo(["(Intercept)", "x0", "x1", "x2", "x0:x1", "x0:x2", "x1:x2", "x0:x1:x2"]));
    }

    [TestCase(3, "")]
    [TestCase(70, "\"")]
    public void A_long_line_is_named_without_its_values_and_the_advice_reads_it(int row, string quote)
    {
        var lines = Enumerable.Range(0, 100).Select(k => $"h{k % 3},{k},{(k == row ? Note(quote) : "short")}");
        File.WriteAllLines(In("notes.csv"), lines.Prepend("hospital,age,note"));

        var error = Fedactors.RunHere("data", "describe", In("notes.csv")).Error;

        AssertNames(error, "FA-2050", "4,194,304 bytes");
        Assert.That(error, Does.Contain($"Line {row + 2} ").And.Contain("max_line_size").And.Not.Contain("secret"));
        Assert.That(SimulateQuery("analysis = describe, inputs = [age]",
            $"FROM read_csv('notes.csv', max_line_size = {LongCell + 100})"), Does.Not.Contain("FA-2050"));

        static string Note(string quote) => $"{quote}secret{new string('n', LongCell)}{quote}";
    }

    [Test]
    public void A_long_record_of_JSON_is_named_and_the_advice_reads_it()
    {
        File.WriteAllLines(In("notes.json"), Enumerable.Range(0, 100).Select(k =>
            $$"""{"hospital": "h{{k % 3}}", "age": {{k}}, "note": "{{new string('n', k == 5 ? 34_000_000 : 1)}}"}"""));

        var error = Fedactors.RunHere("data", "describe", In("notes.json")).Error;

        AssertNames(error, "FA-2050", "16,777,216 bytes");
        Assert.That(error, Does.Contain("maximum_object_size = BYTES"));
        Assert.That(SimulateQuery("analysis = describe, inputs = [age]",
                "SELECT hospital, age FROM read_json('notes.json', maximum_object_size = 35000000)"),
            Does.Not.Contain("FA-2050"));
    }

    [TestCase(200, 0, "200 files")]
    [TestCase(1, AttachedFile.MaxBytes + 1, "1 GiB")]
    public void A_scripts_files_past_a_limit_are_refused_with_that_limit(int files, long bytes, string limit)
    {
        File.WriteAllText(In("train.py"), "");
        Directory.CreateDirectory(In("more"));
        for (var file = 0; file < files; file++)
        {
            using var sparse = File.Create(In($"more/{file}.bin"));
            sparse.SetLength(bytes);
        }

        var error = Simulate("target = died, model { kind = script, run = train.py, files = [more] }", rows: 300);

        AssertNames(error, "FA-1005", limit);
    }

    [TestCase(AttachedFile.MaxBytes)]
    [TestCase(3 * AttachedFile.MaxBytes)]
    public void A_network_past_the_limit_of_a_file_is_refused_before_it_is_read(long frozenBytes)
    {
        var network = JsonSerializer.Serialize("""
            {"format": 1, "images": [], "mask": null, "terms": ["x0"], "outcome": "binary", "outputs": 1,
             "trained": ["w"], "graphs": {"prediction": {"nodes": []}}}
            """);
        var header = Encoding.UTF8.GetBytes($$"""
            {"__metadata__": {"network": {{network}} },
             "frozen": {"dtype": "F32", "shape": [{{frozenBytes / 4}}], "data_offsets": [0, {{frozenBytes}}]},
             "w": {"dtype": "F32", "shape": [1], "data_offsets": [{{frozenBytes}}, {{frozenBytes + 4}}]} }
            """);
        using (var file = new BinaryWriter(File.Create(In("network.safetensors"))))
        {
            file.Write((long)header.Length);
            file.Write(header);
            file.BaseStream.SetLength(file.BaseStream.Position + frozenBytes + 4);
        }

        var error = Simulate("target = died, inputs = [x0], model { kind = torch, file = network.safetensors }", 300);

        Assert.That(error, Does.Contain("FA-1004").And.Contain("at most 1 GiB"));
    }

    [TestCase("read(8193, 8192, 1)", "67,108,864 pixels")]
    [TestCase("read(4096, 4096, 17)", "268,435,456 values")]
    [TestCase("check(50_001)", "50,000 operations")]
    [Category(Needs.Programs)]
    [Platform(Include = "Linux")]
    public async Task The_Python_package_refuses_an_image_or_graph_past_a_limit(string call, string limit)
    {
        Needs.RequireProgram(Needs.TorchPython, "tests/environment.yml");
        File.WriteAllText(In("limit.py"), $"{CappedPython}\n{call}");
        var start = new ProcessStartInfo(Needs.TorchPython, ["-B", "limit.py"])
        {
            WorkingDirectory = _folder,
            RedirectStandardError = true,
            Environment = { ["PYTHONPATH"] = Path.Combine(Fedactors.Root, "python"), ["OMP_NUM_THREADS"] = "1" },
        };

        using var python = Process.Start(start)!;
        var traceback = await python.StandardError.ReadToEndAsync();

        LimitsPage.AssertNames(traceback.TrimEnd().Split('\n')[^1], limit);
    }

    [Test]
    public void Parsing_ends_after_its_time()
    {
        var seconds = 0;
        var budget = new ParsingBudget(ParsingLimit.Default with { Clock = () => TimeSpan.FromSeconds(6 * seconds++) });

        AssertNames($"{Assert.Throws<FaultException>(() => budget.Run(() => { }))!.Faults[0]}", "FA-8134", "5 seconds");
    }

    [TestCase(2001, 0, 0, "2,000 columns")]
    [TestCase(1, 101, 0, "100 jobs")]
    [TestCase(1, 0, 1001, "1,000 jobs")]
    public void A_study_past_a_limit_is_refused_with_that_limit(int columns, int planned, int unplanned, string limit)
    {
        var job = Client.JobFiles.JobFile.FromText(SmallFederation.JobText("j", "analysis = describe"), "j", []);
        var plan = PaperStudy.Plan("ward", [new("a")]) with
        {
            Columns = [.. Enumerable.Range(0, columns).Select(k => $"x{k}")],
            Jobs = [.. Enumerable.Range(0, planned).Select(k => job.Compile().Rename($"job-{k}"))],
            UnplannedJobs = unplanned,
        };

        var faults = StudyRules.FindFaults(new SignedStudy(default, plan, plan.People[0], default));

        AssertNames($"{faults.Single()}", "FA-1005", limit);
    }

    [Test]
    public void A_study_with_too_much_text_is_refused_with_that_limit()
    {
        var job = Client.JobFiles.JobFile.FromText(SmallFederation.JobText("j", "analysis = describe"), "j", []);
        var half = new CompiledJob(job.Compile().Terms, new string('#', StudyRules.MaxLength / 2));
        var plan = PaperStudy.Plan("ward", [new("a")]) with { Jobs = [half.Rename("one"), half.Rename("two")] };

        var faults = StudyRules.FindFaults(new SignedStudy(default, plan, plan.People[0], default));

        AssertNames($"{faults.Single()}", "FA-1005", "1,048,576 characters");
    }

    private static TestCaseData Case(string name, string keys, string code, string limit, string? wording = null) =>
        new TestCaseData(keys, code, limit, wording).SetArgDisplayNames(name);

    private static string Repeat(int count, Func<int, string> write, string separator) =>
        string.Join(separator, Enumerable.Range(0, count).Select(write));

    private static string Sum(int terms) => Repeat(terms, k => $"x{k}", " + ");

    private static string Fit(string terms) => $"{Regression}, formula = \"died ~ {terms}\"";

    private static void AssertNames(string error, string code, string limit, string? wording = null)
    {
        Assert.That(error, Does.Contain(code));
        LimitsPage.AssertNames(error, limit, wording);
    }

    private string Simulate(string keys, int rows, int columns = 20)
    {
        var random = new Random(1);
        var lines = Enumerable.Range(0, rows).Select(row =>
            $"h{row % 3},{random.Next(2)},c{row},{Repeat(columns, _ => $"{random.Next(100)}", ",")}");
        File.WriteAllLines(In("rows.csv"), lines.Prepend($"hospital,died,code,{Repeat(columns, k => $"x{k}", ",")}"));
        return SimulateQuery(keys, "FROM 'rows.csv'");
    }

    // Returns the standard error.
    private string SimulateQuery(string keys, string query)
    {
        File.WriteAllText(In("job.conf"), $"job {{\nname = limit\n{keys}\ndata.query = \"{query}\"\n}}");
        return Fedactors.RunHere("simulate", In("job.conf"), "--out", In("out"), "--no-comparison").Error;
    }

    private string In(string name) => Path.Combine(_folder, name);
}
