using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using FedActors.Client.Faults;
using FedActors.Client.Files;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Files;
using FedActors.Learning.Export;
using FedActors.Learning.Newton;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Reports;
using FedActors.Reports.Cards;
using FedActors.Reports.Comparisons;
using FedActors.Reports.Papers;
using FedActors.Reports.Plots;
using FedActors.Reports.Sections;
using FedActors.Statistics.Describe;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Regression;
using FedActors.Tables.Patients;

namespace FedActors.Client.Results;

/// <summary>
/// Writes the results of a run. Each file is written completely or not at all. The model comes first. A run is finished
/// if the folder has <c>summary.json</c> and <c>report.html</c>.
/// </summary>
public sealed class ResultFolder(string path)
{
    /// <summary>The card of a job's model.</summary>
    public const string ModelCard = "model-card.html";

    /// <summary>The file that says why a result is outdated. No signature covers it.</summary>
    public const string OutdatedMarkerFile = "OUTDATED.txt";

    /// <summary>The names of a model's files.</summary>
    public static readonly ImmutableArray<string> ModelFiles =
        ["model.json", "model.safetensors", "model.onnx", ModelCard];

    /// <summary>The files whose names do not depend on the result.</summary>
    public static readonly ImmutableArray<string> ReservedNames =
    [
        "result.json", "report.html", "summary.json", "rounds.jsonl", SignatureFile.Name, OutdatedMarkerFile,
        AdaptationFolder.SummaryFile, ReportView.PatientDataFile, .. ModelFiles,
    ];

    /// <summary>Whether a table or a figure may replace a file that belongs to no result.</summary>
    public bool Force { get; init; }

    /// <summary>Whether the folder holds the result of a simulation.</summary>
    public bool HoldsUnsignedResult => !Contains(SignatureFile.Name) && FindResult() is not null;

    public bool Contains(string name) => Path.Exists(GetPath(name));

    /// <summary>What <c>signatures.json</c> says, unchecked; null if it is missing or damaged.</summary>
    public ResultClaim? FindSignedClaim()
    {
        try
        {
            return new ResultFolderVerifier(path).ReadSignatures().Evidence.Claim;
        }
        catch (FaultException)
        {
            return null;
        }
    }

    /// <summary>Whether the folder holds the signed result of any run of this job.</summary>
    public bool HoldsExport(Digest federation, string study, string job)
    {
        if (FindSignedClaim() is not { } claim)
            return false;
        var terms = claim.Job.Terms;
        return claim.Study.Federation == federation && terms.Study == study
            && JobRun.Parse(terms.Name).Job == JobRun.Parse(job).Job;
    }

    /// <summary>Reads the model of a training, of an adaptation or of a regression.</summary>
    /// <param name="path">A folder, or its <c>model.json</c>.</param>
    /// <exception cref="FaultException">FA-4008: there is no such model.</exception>
    public static TrainedModel ReadModel(string path)
    {
        var folder = new ResultFolder(path);
        if (File.Exists(folder.GetPath("model.json")) || !File.Exists(folder.GetPath("result.json")))
            return TrainedModel.Read(path);
        throw new FaultException(new Fault(JobFaults.NoModelToStartFrom,
            "This result cannot make predictions for new patients.", path,
            "Use a training result, or a gaussian, binomial, multinomial, count or Cox regression that converged and "
                + "shows all its coefficients. The regression must have no random intercept, and only a Cox model may "
                + "have strata(hospital)."));
    }

    /// <summary>Writes the trained model and its rounds. This happens before the comparison.</summary>
    /// <exception cref="FaultException">FA-3001: a file could not be written.</exception>
    public void WriteModel(IReadOnlyList<RoundLine> rounds, TrainedModel model)
    {
        WriteModel(model);
        Write("rounds.jsonl", Encoding.UTF8.GetBytes(FormatRounds(rounds)));
    }

    /// <summary>Writes a model in all its formats. If it contains patient data, only its owner can read it.</summary>
    /// <exception cref="FaultException">FA-3001: a file could not be written.</exception>
    public void WriteModel(TrainedModel model)
    {
        Write("model.json", model.ToJson(), model.ContainsPatientData);
        Write("model.safetensors", model.WriteSafetensors, model.ContainsPatientData);
        // Only a program or the runner of networks can compute the other models.
        if (model.Metadata is { Script: null, Network: null })
            Write("model.onnx", OnnxFile.Export(model), model.ContainsPatientData);
    }

    /// <summary>Writes <c>result.json</c>, its tables as CSV, its figures as SVG, and the model of a regression.
    /// </summary>
    /// <param name="signatures">Null for a simulation.</param>
    /// <exception cref="FaultException">FA-3001: a file could not be written. FA-3003: a table or a figure would
    /// replace a file that is not from a result.</exception>
    public void WriteResult(JobResult result, SignatureFile? signatures = null)
    {
        var tables = CsvTables.List(result).ToDictionary(CsvTables.GetFileName);
        var figures = Figures.List(result).Select(figure => (Name: GetFileName(figure), PageRenderer.Render(figure)))
            .ToList();
        var previousFiles = ListResultFiles(FindResult(), withModel: result.WeightsSha256 is null);
        foreach (var (name, table) in tables.Where(table => IsUnknown(table.Key)))
        {
            if (!ContainsTableFile(table))
                throw CreateForeignFileFault(name);
        }
        foreach (var (name, picture) in figures.Where(figure => IsUnknown(figure.Name)))
        {
            if (!Read(name, text => text == picture))
                throw CreateForeignFileFault(name);
        }
        previousFiles.ForEach(name => TryDelete(GetPath(name)));
        // With the signatures written first, a second export recognises the files of an interrupted one.
        if (signatures is not null)
            Write(SignatureFile.Name, signatures.ToBytes());
        Write("result.json", result.ToBytes());
        foreach (var (name, table) in tables)
            WriteText(name, CsvTables.ToCsv(table));
        foreach (var (name, picture) in figures)
            WriteText(name, picture);
        if (RegressionModel.Find(result) is { } model)
            WriteModel(model);

        bool IsUnknown(string name) => !Force && File.Exists(GetPath(name)) && !previousFiles.Contains(name);
    }

    /// <summary>Writes all files of a federation's result. <c>result.json</c> gets exactly the signed bytes.</summary>
    /// <param name="weights">Null for a job without a model.</param>
    /// <param name="graph">As <see cref="TrainedModel.Graph"/>. The result has its SHA-256.</param>
    /// <param name="indexFile">As <see cref="ReportView.IndexFile"/>.</param>
    /// <exception cref="FaultException">As for <see cref="WriteResult"/>.</exception>
    public void WriteExport(
        byte[] signed, GlobalModel? weights, ResultEvidence evidence, ReadOnlyMemory<byte> graph,
        string? indexFile = null)
    {
        // Nobody signs the reason for a missing signature, so only the terminal shows it.
        var signedAnswers = evidence.Answers.RemoveAll(answer => answer.Verdict == ResultVerdict.Unsigned);
        var result = JobResult.Parse(signed);
        WriteResult(result, new SignatureFile(evidence with { Answers = signedAnswers }));
        Write("result.json", signed);
        var description = DataDescription.None with { Attribution = DescribeOrigin(evidence) };
        if (weights is not null)
            WriteModel(TrainedModel.Read(result, weights) with { Graph = graph });
        WriteReport(new ReportView(result, description) { IndexFile = indexFile }, evidence.Claim.Study.Plan);
    }

    /// <summary>Writes or deletes the file that marks an outdated result.</summary>
    /// <param name="warning">Null if the result is not outdated.</param>
    public void MarkOutdated(string? warning)
    {
        if (warning is null)
            TryDelete(GetPath(OutdatedMarkerFile));
        else
            Write(OutdatedMarkerFile, Encoding.UTF8.GetBytes($"{warning}\n"));
    }

    /// <summary>Reads all files of the folder's result into memory, by name. Other files are ignored.</summary>
    /// <exception cref="FaultException">FA-3007: the folder has no result, or a file cannot be read.</exception>
    public Dictionary<string, byte[]> ReadFiles()
    {
        try
        {
            // A table is read even if its header has changed, so that a verification of these files notices that.
            if (FindResult() is { } result)
                return ListAllFiles(result).Union(CsvTables.List(result).Select(CsvTables.GetFileName))
                    .Where(name => File.Exists(GetPath(name)))
                    .ToDictionary(name => name, name => File.ReadAllBytes(GetPath(name)));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The advice below covers this case too.
        }
        throw new FaultException(new Fault(DescribeFaults.ResultUnreadable,
            "The folder has no result, or one of its files is damaged or cannot be read.", path,
            "Specify a folder that contains result.json, and check that you can read it."));
    }

    /// <summary>Writes what <see cref="ReadFiles"/> has read. It replaces a saved simulation or the same job's signed
    /// result, but no other file.</summary>
    /// <exception cref="FaultException">As for <see cref="WriteResult"/>.</exception>
    public void WriteFiles(IReadOnlyDictionary<string, byte[]> files)
    {
        var signed = files.TryGetValue(SignatureFile.Name, out var bytes) ? SignatureFile.Parse(bytes) : null;
        // Only the command line leaves a journal.
        var isSavedSimulation = HoldsUnsignedResult && !Contains("state.db");
        var claim = signed is null || isSavedSimulation
            ? new FolderClaim(path, isSavedSimulation, Force)
            : FolderClaim.ForExport(path, signed.Evidence.Claim, Force);
        claim.Take();
        var previousFiles = FindResult() is { } previous ? ListAllFiles(previous) : [SignatureFile.Name];
        if (!Force && files.Keys.Except(previousFiles).FirstOrDefault(Contains) is { } foreign)
            throw CreateForeignFileFault(foreign);
        // With these two written first, a second attempt recognises the files of an interrupted one.
        var outdated = previousFiles.Except(["result.json", SignatureFile.Name]).Append(ReportView.PatientDataFile);
        foreach (var name in outdated)
            TryDelete(GetPath(name));
        var ordered = files.OrderBy(file => file.Key != SignatureFile.Name).ThenBy(file => file.Key != "result.json");
        foreach (var (name, content) in ordered)
            Write(name, content);
    }

    /// <summary>Deletes the result with its tables and figures, and all files with <see cref="ReservedNames"/>.
    /// </summary>
    /// <exception cref="FaultException">FA-3001: a file cannot be deleted.</exception>
    public void Clear()
    {
        var names = ListResultFiles(FindResult(), withModel: false).Concat(ReservedNames).Where(Contains).ToList();
        OutputFile.Write(path, () => names.ForEach(name => File.Delete(GetPath(name))));
    }

    /// <summary>Writes the report, and the card of a trained model. If a simulation has compared models, also writes
    /// <c>summary.json</c>. Whatever shows a single patient goes to a page that only its owner can read.</summary>
    /// <param name="study">The job's study; null if it is unknown.</param>
    /// <exception cref="FaultException">FA-3001: a file could not be written.</exception>
    public void WriteReport(ReportView view, StudyPlan? study = null)
    {
        if (view.Model is not null)
            Write(ModelCard, Encoding.UTF8.GetBytes(PageRenderer.Render(new ModelCardView(view) { Study = study })));
        if (view.Comparison?.Summary is { } summary)
            Write("summary.json", [.. JsonSerializer.SerializeToUtf8Bytes(summary, MetricsJson.Indented), (byte)'\n']);
        var patientPage = GetPath(ReportView.PatientDataFile);
        if (view.HasPatientData)
            OutputFile.WritePrivate(patientPage, PageRenderer.Render<PatientDataPage>(view));
        else
            TryDelete(patientPage);
        Write("report.html", Encoding.UTF8.GetBytes(PageRenderer.Render(view)));
    }

    /// <summary>
    /// Adds committed rounds to <c>rounds.jsonl</c> during the run, so that users can follow it. At the end, the whole
    /// file is written again.
    /// </summary>
    /// <param name="isFirst">Whether to start the file again.</param>
    public void AppendRounds(IEnumerable<RoundLine> rounds, bool isFirst)
    {
        try
        {
            using var file = new StreamWriter(GetPath("rounds.jsonl"), append: !isFirst);
            file.Write(FormatRounds(rounds));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The run does not need this file yet. If it still cannot be written at the end, WriteModel reports the
            // fault.
        }
    }

    /// <summary>The results of a finished run; null if the folder holds none.</summary>
    /// <exception cref="FaultException">FA-3007: the results exist but cannot be read.</exception>
    public (RunSummary Summary, ImmutableArray<RoundLine> Rounds)? Read()
    {
        if (!File.Exists(GetPath("summary.json")) || !File.Exists(GetPath("report.html")))
            return null;
        var summary = Read("summary.json", ParseSummary);
        var rounds = Read("rounds.jsonl", text => text
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonSerializer.Deserialize<RoundLine>(line, MetricsJson.Compact)!)
            .ToImmutableArray());
        return (summary, rounds);
    }

    /// <summary>Whether the report of a finished run embeds an image, as those of version 5.0 did.</summary>
    /// <exception cref="FaultException">FA-3007: the report cannot be read.</exception>
    public bool HasImagesInReport() =>
        Read("report.html", page => page.Contains("\"data:image/", StringComparison.Ordinal));

    private static string DescribeOrigin(ResultEvidence evidence)
    {
        var plan = evidence.Claim.Study.Plan;
        var job = evidence.Claim.Job.Compiled.FirstRun;
        var status = plan.Jobs.Any(planned => planned.FirstRun.Hash == job.Hash)
            ? $"This job is planned in version {plan.Version} of the study."
            : $"This result is exploratory: its job is not planned in version {plan.Version} of the study.";
        return $"{evidence.DescribeData()} {status}";
    }

    // A user's file may have the same name as a result table. A file counts as the table's only if its header matches.
    private bool ContainsTableFile(ResultTable table)
    {
        var name = CsvTables.GetFileName(table);
        return File.Exists(GetPath(name)) && Read(name, text => CsvTables.HasHeader(text, table));
    }

    private FaultException CreateForeignFileFault(string name) => new(new Fault(ClientFaults.OutputHoldsAnotherJob,
        $"The folder contains '{name}', which does not belong to a result.", path, OutputFile.ForceAdvice));

    // Null if result.json is missing, is damaged, or comes from another program.
    private JobResult? FindResult()
    {
        try
        {
            var file = GetPath("result.json");
            return File.Exists(file) && JobResult.Parse(File.ReadAllBytes(file)) is { Job: not null } result
                ? result
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    // Every file that can belong to the result, including its reports and signatures.
    private List<string> ListAllFiles(JobResult result) =>
    [
        "result.json", "report.html", "summary.json", "rounds.jsonl", SignatureFile.Name, OutdatedMarkerFile,
        .. ListResultFiles(result, withModel: true),
    ];

    // The tables, figures and model files of the result.
    private List<string> ListResultFiles(JobResult? result, bool withModel)
    {
        if (result is null)
            return [];
        var files = CsvTables.List(result).Where(ContainsTableFile).Select(CsvTables.GetFileName).ToList();
        files.AddRange(Figures.List(result).Select(GetFileName));
        if (withModel && (result.WeightsSha256 is not null || result.Predictor is not null))
            files.AddRange(ModelFiles);
        return files;
    }

    /// <exception cref="FaultException">FA-3001: the file could not be written.</exception>
    internal void WriteText(string name, string text, bool isPrivate = false) =>
        Write(name, Encoding.UTF8.GetBytes(text), isPrivate);

    internal static string GetFileName(Figure figure) => $"{figure.Name}.svg";

    private static string FormatRounds(IEnumerable<RoundLine> rounds) =>
        string.Concat(rounds.Select(line => JsonSerializer.Serialize(line, MetricsJson.Compact) + "\n"));

    private RunSummary ParseSummary(string text)
    {
        // Other versions have other keys, so the schema is read first.
        using var json = JsonDocument.Parse(text);
        var schema = json.RootElement.TryGetProperty("schema", out var value) ? value.GetString() : null;
        if (schema is not null && schema != RunSummary.CurrentSchema)
            throw CreateUnreadableFault("summary.json", $"another version of FedActors wrote them ({schema})");
        return JsonSerializer.Deserialize<RunSummary>(text, MetricsJson.Indented)!;
    }

    private string GetPath(string name) => Path.Combine(path, name);

    /// <summary>Writes a file completely or not at all, and creates the folder if necessary.</summary>
    /// <param name="isPrivate">Whether only its owner may read the file.</param>
    internal void Write(string name, byte[] content, bool isPrivate = false) =>
        Write(name, file => file.Write(content), isPrivate);

    private void Write(string name, Action<Stream> write, bool isPrivate)
    {
        var temporary = GetPath($".{name}.{Environment.ProcessId}.tmp");
        try
        {
            Directory.CreateDirectory(path);
            AtomicFile.Write(GetPath(name), write, isFlushed: true, isPrivate, temporary: temporary);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(FileFaults.OutputUnwritable,
                $"A result could not be written: {failure.Message}", GetPath(name),
                "Free up disk space or choose another folder with --out, then run the same command again. A simulation "
                    + "continues after its last committed round."));
        }
    }

    private static void TryDelete(string file)
    {
        try
        {
            File.Delete(file);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The caller already reports a fault for this folder. The temporary file may stay.
        }
    }

    private T Read<T>(string name, Func<string, T> parse)
    {
        try
        {
            return parse(File.ReadAllText(GetPath(name)));
        }
        catch (JsonException failure)
        {
            throw CreateUnreadableFault(name, $"line {failure.LineNumber + 1} has invalid or unexpected JSON");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw CreateUnreadableFault(name, failure.Message);
        }
    }

    private FaultException CreateUnreadableFault(string name, string reason) => new(new Fault(
        DescribeFaults.ResultUnreadable, $"The results of a finished run cannot be read: {reason}.",
        GetPath(name), "Choose another folder with --out, or start over with --fresh."));
}
