using System.Data;
using System.Text;
using FedActors.Client.Faults;
using FedActors.Client.Results;
using FedActors.Core.Results;
using FedActors.Learning.Export;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Reports.Comparisons;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors;

/// <summary>The outcome of a simulated or real job, including any model. It is held in memory until you
/// <see cref="Save(string)"/> it, and is safe to use from several threads.</summary>
public sealed class FederatedResult
{
    private readonly Dictionary<string, byte[]> _files;
    private readonly Lazy<TrainedModel> _model;

    /// <param name="folder">Contains the result's files. It is not needed afterwards.</param>
    /// <param name="notes">What the run has told the user, which may repeat warnings.</param>
    internal FederatedResult(string folder, IEnumerable<string> notes)
    {
        var results = new ResultFolder(folder);
        _files = results.ReadFiles();
        _model = new(() => InTemporaryFolder(ResultFolder.ReadModel), LazyThreadSafetyMode.PublicationOnly);
        Details = JobResult.Parse(_files["result.json"]);

        // A signed result must not take its metrics from an unsigned file.
        var summary = _files.ContainsKey(SignatureFile.Name) ? null : results.Read()?.Summary;
        var metrics = summary is null ? Details.Metrics : summary.ChooseHeadline(Details);
        Metrics = new ModelMetrics(metrics ?? new EvaluatedMetrics());
        Comparison = summary is { IsCompared: true } ? new ModelComparison(summary) : null;
        Warnings = [.. ListWarnings(summary).Distinct()];
        Notes = [.. notes.Distinct().Where(note => !Warnings.Any(warning => IsSame(warning, note)))];

        static bool IsSame(string warning, string note) => warning.EndsWith(note, StringComparison.Ordinal);
    }

    /// <summary>How well the model predicts on the held-out patients. A simulation measures this directly, whereas real
    /// hospitals report rounded or noisy totals. All metrics are null if the job evaluated no model.</summary>
    public ModelMetrics Metrics { get; }

    /// <summary>The comparison with single hospitals and pooled data. Null unless a simulation trained a model and
    /// compared it.</summary>
    public ModelComparison? Comparison { get; }

    /// <summary>Problems that may make the result wrong or misleading. Read them before you rely on it.</summary>
    public IReadOnlyList<string> Warnings { get; }

    /// <summary>Further information from the run, such as settings that had no effect. Notes are not saved.</summary>
    public IReadOnlyList<string> Notes { get; }

    /// <summary>The content of <c>result.json</c>: coefficients, tables, methods and the privacy guarantee.</summary>
    public JobResult Details { get; }

    /// <summary>Loads a result that <see cref="Save(string)"/>, the command line, Python or R has written.</summary>
    /// <param name="folder">The folder that contains <c>result.json</c>.</param>
    /// <exception cref="FedActorsException">The folder has no result, or its files cannot be read.</exception>
    public static FederatedResult Load(string folder)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(folder);
        return new FederatedResult(folder, notes: []);
    }

    /// <summary>Writes the same files as the command line, including <c>result.json</c>, <c>report.html</c>, any
    /// signatures, and <c>model.onnx</c> for a built-in model.</summary>
    /// <param name="folder">Created if necessary. A saved simulation or the same job's result is replaced.</param>
    /// <exception cref="FedActorsException">A file cannot be written, or would replace another job's signed result or a
    /// file that <see cref="Save(string)"/> did not write.</exception>
    public void Save(string folder) => Save(folder, force: false);

    /// <inheritdoc cref="Save(string)"/>
    /// <param name="folder">Created if necessary.</param>
    /// <param name="force">Whether to replace any other result, and any file with the same name.</param>
    public void Save(string folder, bool force)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(folder);
        new ResultFolder(folder) { Force = force }.WriteFiles(_files);
    }

    /// <summary>Applies the model to new patients, in this process.</summary>
    /// <typeparam name="TRow">Has a property for each of the model's inputs. Other properties are ignored.</typeparam>
    /// <param name="rows">At least one row.</param>
    /// <param name="cancellationToken">Cancels the prediction.</param>
    /// <exception cref="FedActorsException">The result has no model, or the rows do not fit it.</exception>
    public PredictionList Predict<TRow>(IEnumerable<TRow> rows, CancellationToken cancellationToken = default) =>
        PredictMembers(DotnetFrames.ListMembers(rows), cancellationToken);

    /// <summary>Applies the model to new patients, in this process.</summary>
    /// <param name="table">Has at least one row, and a column for each of the model's inputs.</param>
    /// <param name="cancellationToken">Cancels the prediction.</param>
    /// <exception cref="FedActorsException">The result has no model, or the rows do not fit it.</exception>
    public PredictionList Predict(DataTable table, CancellationToken cancellationToken = default) =>
        PredictMembers(DotnetFrames.ListMembers(table), cancellationToken);

    /// <summary>Checks offline that the hospitals of a federation signed this result and its model, as
    /// <c>fedactors result verify</c> does.</summary>
    /// <param name="fingerprint">The federation's fingerprint of 64 hexadecimal digits, from its office or from
    /// <see cref="FederationClient.Fingerprint"/>.</param>
    /// <param name="acceptMissingSigners">Whether to accept a result that only some of its hospitals signed.</param>
    /// <returns>A report that lists who signed which job, and what the signatures cannot prove.</returns>
    /// <exception cref="FedActorsException">The result is simulated, was changed, lacks a signature, or comes from
    /// another federation.</exception>
    /// <exception cref="ArgumentException">The fingerprint is malformed.</exception>
    public string Verify(string fingerprint, bool acceptMissingSigners = false)
    {
        if (!Digest.TryParse(fingerprint, out var federation))
            throw new ArgumentException("A fingerprint has 64 hexadecimal digits.", nameof(fingerprint));
        return InTemporaryFolder(folder =>
        {
            var verified = VerifiedResult.Check(folder, federation);
            if (!acceptMissingSigners)
                verified.RequireAllSigners(folder);
            var unsignedData = verified.Files.Others.RemoveAll(ResultFolderVerifier.IsPage);
            if (unsignedData.Remove(ResultFolder.OutdatedMarkerFile) is [var unsigned, ..])
                throw new FaultException(new Fault(ClientFaults.ResultChanged,
                    "No signature covers this file.", unsigned, "Remove it, or export the job again."));
            return string.Join('\n', verified.Describe());
        });
    }

    private PredictionList PredictMembers(IEnumerable<DotnetFrames.Member> members, CancellationToken cancellationToken)
    {
        var model = _model.Value;
        var inputs = new ColumnNames(model.Design.Columns.Concat(model.Variables.Sources).Select(input => input.Name));
        var frame = DotnetFrames.CreateFrameForPrediction(members, inputs);
        var predictor = new TablePredictor(model, frame.ToSource(), files: [], readsTarget: false, cancellationToken);
        var longerArrays = inputs.ListLongerArrays(frame.Columns.Select(column => column.Name))
            .Select(array => $"The arrays in '{array}' have more elements than the model reads. Check their layout.");
        // The model repeats the warnings of its training, which this result already has.
        var notes = predictor.Notes.Where(note => note != model.Warning);
        return new PredictionList(model, predictor, notes.Concat(longerArrays));
    }

    private IEnumerable<string> ListWarnings(RunSummary? summary)
    {
        if (_files.TryGetValue(ResultFolder.OutdatedMarkerFile, out var outdated))
            yield return $"{StudyFaults.ResultOutdated.Code()}: The unsigned file {ResultFolder.OutdatedMarkerFile} "
                + $"says: {UntrustedText.Sanitize(Encoding.UTF8.GetString(outdated).Trim())}";
        foreach (var warning in Details.Warnings)
            yield return $"{warning}";
        foreach (var warning in summary?.Warnings ?? [])
            yield return warning;
    }

    // Errors must not point to a folder that the user has never seen and that no longer exists.
    private T InTemporaryFolder<T>(Func<string, T> read)
    {
        using var folder = new TemporaryFolder();
        Save(folder.Path);
        try
        {
            return read(folder.Path);
        }
        catch (FaultException e)
        {
            throw new FaultException(e.Faults.Select(fault => fault with
            {
                Where = fault.Where.Replace(folder.Path, "", StringComparison.Ordinal).TrimStart('/', '\\'),
            }));
        }
    }
}
