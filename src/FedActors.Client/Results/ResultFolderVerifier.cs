using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Client.Faults;
using FedActors.Core.Results;
using FedActors.Learning.Export;
using FedActors.Learning.Newton;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Reports;

namespace FedActors.Client.Results;

/// <summary>The files of a signed result, after their check.</summary>
/// <param name="Matching">They follow from the signed result and model.</param>
/// <param name="NumbersOnly">Their numbers follow from it, but they have other words or fewer columns.</param>
/// <param name="Absent">An export has them, but the folder does not.</param>
/// <param name="Others">No signature covers them.</param>
public sealed record VerifiedFiles(
    JobResult Result, ImmutableArray<string> Matching, ImmutableArray<string> NumbersOnly,
    ImmutableArray<string> Absent, ImmutableArray<string> Others);

/// <summary>
/// Compares an exported folder with what its hospitals signed. They sign only <c>result.json</c> and the model's
/// parameters. The tables and the model's files follow from these two, so their content is compared with them. Pages
/// look different in each version, and are never compared.
/// </summary>
public sealed class ResultFolderVerifier(string path)
{
    private const string ResultFile = "result.json";
    private const string WeightsFile = "model.safetensors";

    /// <summary>Whether a file is a report, a card or a plot.</summary>
    public static bool IsPage(string name) => Path.GetExtension(name) is ".html" or ".svg";

    /// <exception cref="FaultException">FA-8211: the folder has no signatures. FA-8213: their file is damaged.
    /// </exception>
    public SignatureFile ReadSignatures()
    {
        if (!Directory.Exists(path))
            throw new FaultException(new Fault(InputFaults.Usage, "There is no such folder.", path,
                "Specify the folder that 'job export' or 'job run' wrote."));
        if (!File.Exists(Locate(SignatureFile.Name)))
            throw new FaultException(new Fault(StudyFaults.ResultNotSigned,
                $"The folder has no {SignatureFile.Name}.", path,
                File.Exists(Locate(StudyFolder.IndexFile))
                    ? "Verify the folder of each job in it. The study's index page is not signed."
                    : "Export the job when it is done. A simulation has no signatures."));
        return SignatureFile.Parse(Read(SignatureFile.Name, File.ReadAllBytes));
    }

    /// <param name="signatures">Its signatures are checked.</param>
    /// <exception cref="FaultException">FA-8212: a file was changed, or a signed file is missing.</exception>
    public VerifiedFiles Compare(SignatureFile signatures)
    {
        var claim = signatures.Evidence.Claim;
        var bytes = Read(ResultFile, File.ReadAllBytes);
        if (Digest.Of(bytes) != claim.Result)
            throw CreateChangedFault(ResultFile, "The file is not the one that the hospitals signed.");
        var result = Read(ResultFile, _ => JobResult.Parse(bytes));
        var saved = result.WeightsSha256 is null ? null : Read(WeightsFile, file => ReadWeights(file, result));
        if (saved is not null && saved.Weights.Hash != claim.Model)
            throw CreateChangedFault(WeightsFile, "The model is not the one that the hospitals signed.");
        var comparisons = ListComparisons(result, saved);
        var present = ListFiles(path).Remove(SignatureFile.Name);
        var files = present.Where(comparisons.ContainsKey).ToLookup(name => Read(name, comparisons[name]));
        if (files[FileMatch.Changed].FirstOrDefault() is { } changed)
            throw CreateChangedFault(changed, "The file does not match the signed result.");
        return new VerifiedFiles(
            result, [.. files[FileMatch.Same]], [.. files[FileMatch.NumbersOnly]],
            Absent: [.. comparisons.Keys.Except(present).Order(StringComparer.Ordinal)],
            Others: present.RemoveAll(comparisons.ContainsKey));
    }

    // The data files of an export, each with the function that compares it.
    private static Dictionary<string, Func<string, FileMatch>> ListComparisons(JobResult result, SavedWeights? saved)
    {
        var comparisons = new Dictionary<string, Func<string, FileMatch>> { [ResultFile] = _ => FileMatch.Same };
        foreach (var table in CsvTables.List(result))
            comparisons[CsvTables.GetFileName(table)] = file => CsvComparison.Compare(File.ReadAllText(file), table);
        var model = saved is null ? RegressionModel.Find(result) : TrainedModel.Read(result, saved.Weights);
        if (model is null)
            return comparisons;
        comparisons["model.json"] = file => ModelFileComparison.CompareJson(file, model);
        comparisons[WeightsFile] = file => ModelFileComparison.CompareSafetensors(file, model);
        if (model.Model.IsBuiltIn)
            comparisons["model.onnx"] = file => ModelFileComparison.CompareOnnx(file, model);
        return comparisons;
    }

    private static ImmutableArray<string> ListFiles(string folder)
    {
        var names = new DirectoryInfo(folder).EnumerateFileSystemInfos().Select(file => file.Name);
        return [.. names.Order(StringComparer.Ordinal)];
    }

    private static SavedWeights ReadWeights(string file, JobResult result)
    {
        using var stream = File.OpenRead(file);
        return SavedWeights.Read(stream, result.ModelMetadata?.Network);
    }

    private T Read<T>(string name, Func<string, T> read)
    {
        try
        {
            return read(Locate(name));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or JsonException
            or FaultException)
        {
            throw CreateChangedFault(name, "The file is missing, damaged or cannot be read.");
        }
    }

    private string Locate(string name) => Path.Combine(path, name);

    private FaultException CreateChangedFault(string name, string what) => new(new Fault(
        ClientFaults.ResultChanged, what, Locate(name), "Do not use this file. Export the job again."));
}
