using System.Globalization;
using FedActors.Client.JobFiles;
using FedActors.Core.Dictionaries;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Privacy.Sampling;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Datasets;
using FedActors.Datasets.Queries;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Runners.Jobs;
using FedActors.Runners.Patients;
using FedActors.Runners.Scripts;
using FedActors.Tables.Checks;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Analyses.Tests.Checks;

/// <summary>Four hospitals have 40 patients each, with two slices for each patient. A file's name is its mean.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ImageChecksTests : IDisposable
{
    private const int Rows = 320;
    private const int RowsOfHospital = 80;

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-").FullName;
    private readonly List<string> _findings = [];
    private readonly double[] _scans;
    private readonly double[] _outlines;
    private readonly bool[] _lacksSecondClass = new bool[Rows];

    public ImageChecksTests()
    {
        var random = new Random(1);
        _scans = [.. Enumerable.Range(0, Rows).Select(_ => 0.05 + 0.1 * random.NextDouble())];
        // Most slices have an empty mask, and many masks are equal.
        _outlines = [.. Enumerable.Range(0, Rows).Select(row => row % 3 == 0 ? random.Next(1, 6) / 100.0 : 0)];
    }

    private static IEnumerable<TestCaseData> Faults =>
    [
        Fault("12 bits in 16", "scan", mean => mean / 16),
        Fault("black", "scan", _ => 0),
        Fault("inverted", "scan", mean => 1 - mean),
        Fault("empty masks", "outline", _ => 0),
        Fault("inverted masks", "outline", share => 1 - share),
    ];

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [TestCaseSource(nameof(Faults))]
    public async Task Only_the_hospital_with_damaged_files_gets_the_finding(string column, Func<double, double> damage)
    {
        var means = column == "scan" ? _scans : _outlines;
        for (var row = 0; row < RowsOfHospital; row++)
            means[row] = damage(means[row]);

        var result = await CheckAsync();

        Assert.That(ListWarnings(result), Is.EqualTo([$"FA-4108 {column}"]));
        Assert.That(_findings, Is.EqualTo([$"h0 {column}"]));
    }

    [Test]
    public async Task A_hospital_that_lacks_one_class_gets_the_finding_even_if_its_masks_have_the_usual_area()
    {
        for (var row = 0; row < RowsOfHospital; row++)
        {
            _lacksSecondClass[row] = true;
            _outlines[row] *= 2;
        }

        var result = await CheckAsync();

        Assert.That(ListWarnings(result), Is.EqualTo(["FA-4108 outline"]));
        Assert.That(_findings, Is.EqualTo(["h0 outline"]));
    }

    [Test]
    public async Task The_images_of_held_out_patients_are_compared_too()
    {
        for (var row = 2; row < RowsOfHospital; row++)
            _scans[row] /= 16;

        await CheckAsync(isHeldOut: row => row is >= 2 and < RowsOfHospital);

        Assert.That(_findings, Is.EqualTo(["h0 scan"]));
    }

    [Test]
    public async Task Many_healthy_patients_and_a_slightly_brighter_scanner_give_no_finding()
    {
        for (var row = 0; row < Rows; row++)
        {
            _scans[row] = (row < RowsOfHospital ? 0.55 : 0.5) + _scans[row] / 100;
            _outlines[row] = row < RowsOfHospital && row >= 12 ? 0 : 0.03;
        }

        var result = await CheckAsync();

        Assert.That(ListWarnings(result), Is.Empty);
        Assert.That(result.Methods, Has.One.StartsWith("Each hospital compared the mean brightness"));
        Assert.That(result.Methods, Has.One.StartsWith("Each hospital compared the area of class 2"));
        Assert.That(result.Methods, Has.None.Contain("compared its"));
    }

    [Test]
    public async Task Masks_are_not_compared_if_the_patients_with_a_lesion_are_a_small_group()
    {
        Array.Clear(_outlines, 4, Rows - 4);

        var result = await CheckAsync();

        Assert.That(result.Methods, Has.One.StartsWith("No hospital compared the area of class 2"));
    }

    [Test]
    public async Task The_methods_claim_no_check_of_files_that_the_node_does_not_decode()
    {
        var result = await CheckAsync(decodes: false);

        Assert.That(result.Methods, Has.One.StartsWith("The files in 'scan', 'outline' were not checked"));
        Assert.That(result.Methods, Has.None.Contain("Each hospital compared"));
    }

    // Rows 0 and 1 are one patient, row 2 is held out, and row 80 is at another hospital.
    [TestCase(2, 0.1, true)]
    [TestCase(1, 0.1, false)]
    [TestCase(RowsOfHospital, 0.1, false)]
    [TestCase(2, 0.0, false)]
    public async Task An_image_counts_as_shared_between_patients_of_one_hospital_unless_it_is_blank(
        int copy, double mean, bool isShared)
    {
        _scans[0] = mean;
        _scans[copy] = mean;

        var result = await CheckAsync(isHeldOut: row => row / 2 == 1);

        Assert.That(ListWarnings(result), isShared ? Is.EqualTo(["FA-4109 scan"]) : Is.Empty);
    }

    [Test]
    public async Task With_few_patients_shared_images_are_found_but_brightness_is_not_compared()
    {
        _scans[2] = _scans[0];

        var result = await CheckAsync(isKept: row => row % RowsOfHospital < 20);

        Assert.That(ListWarnings(result), Is.EqualTo(["FA-4109 scan"]));
        Assert.That(result.Methods, Has.None.Contain("Each hospital compared"));
    }

    [Test]
    public async Task With_differential_privacy_a_node_tells_its_officer_of_shared_images_only_after_the_job()
    {
        _scans[2] = _scans[0];
        var run = AnalysisRun.Open(ReadJob("patients = 160, privacy.epsilon = 8"), AnalysisCatalog.BuiltIn.Create);
        var table = CreateTable(isHeldOut: row => row / 2 == 1);
        var dictionary = new DataDictionary(run.Context.Dictionary);
        var rows = new DatasetRows(
            table with { Columns = table.Columns[1..] }, new PatientSource("FROM ward", "node.conf"), dictionary);
        var store = new SnapshotStore(new SnapshotFolder(_folder));
        rows = PaperStudy.DeclarePatients(rows);
        using var draft = store.Write(Snapshot.Take(PaperStudy.Plan("ward"), rows, new byte[KeyedHoldout.KeyBytes]));
        draft.Publish();
        var options = new RunnerOptions([], Path.Combine(_folder, "work"), _ => { });
        await using var node = new HospitalDatasets(new HospitalTrainers(options, TimeProvider.System), store, _ => { })
        {
            OpenNetwork = (job, _, own) => new NetworkTrainer(new NamedMeans(), job.Metadata, own),
        };
        var view = await node.OpenAsync(new HospitalId("h0"), run, draft.Hash, default);
        var patients = view.ReadPatients();
        var question = ((SumStep)run.NextStep(run.Start(GlobalModel.None))!).Question;

        await patients.Restrict(PatientSets.Training).SplitByPatientAsync(question, default);
        await patients.Restrict(PatientSets.HeldOut).SplitByPatientAsync(question, default);
        var duringJob = store.Findings.List(draft.Hash);
        await view.CloseAsync();

        Assert.That(duringJob, Is.Empty);
        Assert.That(store.Findings.List(draft.Hash).Select(finding => finding.Subject), Is.EqualTo(["scan"]));
    }

    private static TestCaseData Fault(string name, string column, Func<double, double> damage) =>
        new TestCaseData(column, damage).SetArgDisplayNames(name);

    private static List<string> ListWarnings(JobResult result) =>
        [.. result.Warnings.Select(warning => $"{warning.Code} {warning.Columns?[0]}")];

    private static Column CreateColumn(string name, Func<int, string> read, ColumnType? type = null)
    {
        var texts = Enumerable.Range(0, Rows).Select(read).ToList();
        var words = texts.Distinct().ToList();
        return new Column(name, [.. texts.Select(text => words.IndexOf(text))], [.. words]) { Declared = type };
    }

    private Table CreateTable(Func<int, bool> isHeldOut) => new(
        [
            CreateColumn("hospital", row => $"h{row / RowsOfHospital}"),
            CreateColumn("patient", row => $"p{row / 2}"),
            CreateColumn("held_out", row => $"{isHeldOut(row)}"),
            CreateColumn("scan", row => $"{_scans[row]}", ColumnType.File),
            CreateColumn("outline", row => $"{_outlines[row]} {(_lacksSecondClass[row] ? 0 : _outlines[row])}",
                ColumnType.File),
        ], Rows);

    private CompiledJob ReadJob(string keys) => JobFile.FromText($$""""
        job {
          name = network, inputs = [scan], target = outline
          model { kind = torch, file = """{{MadeUpNetwork.Write(_folder, "mask", isProbe: false)}}""" }
          dictionary { scan.type = file, outline.type = file }
          {{keys}}
        }
        """", "job.conf", []).Read().Compile();

    // Runs only the count and the checks of a training.
    private async Task<JobResult> CheckAsync(
        Func<int, bool>? isHeldOut = null, Func<int, bool>? isKept = null, bool decodes = true)
    {
        var training = AnalysisRun.Open(ReadJob(""), AnalysisCatalog.BuiltIn.Create);
        var facts = ((ITableModel)training.Model!).Metadata;
        var withoutStart =
            training.Context with { Terms = training.Context.Terms.WithoutStart(), Start = JobStart.None };
        var run = AnalysisRun.Open(withoutStart.Compile(), context =>
        {
            var selection = new Selection { Images = decodes ? facts.Network!.ListWatchedImages() : [] };
            var counts = new CohortCountStage(context, selection, ["scan", "outline"]);
            return new AnalysisSequence(counts, new DataCheckStage(context, counts));
        });
        var cohort = Cohort.Of(CreateTable(isHeldOut ?? (_ => false)), null, new KeyedHoldout([0]), where: "");
        cohort = cohort.Select(records => records.Where(isKept ?? (_ => true)), cohort.Table);
        return (await DirectFederation.RunAsync(run, [.. cohort.Hospitals.Select(Open)])).Result;

        JobPatients Open(HospitalRecords own) =>
            new ModelPatients(own.Train, own.Test, new NetworkTrainer(new NamedMeans(), facts, own))
            {
                OnFinding = finding => _findings.Add($"{own.Hospital} {finding.Column}"),
            };
    }

    // Decodes a file to two pixels for each channel. The file's name lists their means.
    private sealed class NamedMeans : INetworkRunner
    {
        public ValueTask<RunnerShapes> StartAsync(CancellationToken cancellationToken) =>
            new(new RunnerShapes(BlockSize: 1, [2, 4]));

        public ValueTask<DecodedFile> ReadAsync(Learning.Networks.FileReference file, CancellationToken token)
        {
            var means = file.Name.Split(' ').Select(mean => float.Parse(mean, CultureInfo.InvariantCulture));
            return new(DecodedFile.FromPixels([.. means.SelectMany(mean => new[] { 0, 2 * mean })]));
        }

        public ValueTask<DecodedFile> DecodeAsync(
            Learning.Networks.FileReference file, CancellationToken cancellationToken) =>
            ReadAsync(file, cancellationToken);

        public ValueTask ComputeFeaturesAsync(float[] row, float[] layerInputs, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public ValueTask ComputeAsync(
            NetworkPass pass, float[] weights, RowBlock block, float[][] outputs, CancellationToken token) =>
            throw new NotSupportedException();

        public ValueTask<BatchLoss> SumAsync(
            float[] weights, RowBlock rows, float[]? gradient, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public ValueTask<long> TrainAsync(
            OptimizerOptions optimizer, float[] weights, IAsyncEnumerable<TrainingBatch> batches,
            CancellationToken token) =>
            throw new NotSupportedException();

        public ValueTask DisposeAsync() => default;
    }
}
