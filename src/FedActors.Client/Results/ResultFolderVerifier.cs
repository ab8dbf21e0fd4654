using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text.Json;
using FedActors.Client.Faults;
using FedActors.Core.Results;
using FedActors.Learning.Export;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Client.Results;

/// <summary>The files of a signed result, after their check.</summary>
/// <param name="Matching">They follow from the signed result and model.</param>
/// <param name="Absent">An export has them, but the folder does not.</param>
/// <param name="Others">No signature covers them.</param>
public sealed record VerifiedFiles(
    JobResult Result, ImmutableArray<string> Matching, ImmutableArray<string> Absent, ImmutableArray<string> Others);

/// <summary>
/// Compares an exported folder with what its hospitals signed. They sign only <c>result.json</c> and the model's
/// parameters. All other files follow from these two, so the check writes them again and compares their bytes.
/// </summary>
internal sealed class ResultFolderVerifier(string path)
{
    private const string ResultFile = "result.json";
    private const string WeightsFile = "model.safetensors";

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
        var scratch = Directory.CreateTempSubdirectory("fedactors-verify-");
        try
        {
            new ResultFolder(scratch.FullName)
                .WriteExport(result, saved?.Weights, signatures.Evidence, saved?.Graph ?? default);
            var expected = ListFiles(scratch.FullName);
            var present = ListFiles(path).Remove(SignatureFile.Name);
            var matching = expected.RemoveAll(name => !present.Contains(name));
            foreach (var name in matching.Remove(ResultFile))
            {
                if (Read(name, HashFile) != HashFile(Path.Combine(scratch.FullName, name)))
                    throw CreateChangedFault(
                        name, "The file does not match the signed result. It was changed, or "
                        + "another version of FedActors wrote it.");
            }
            return new VerifiedFiles(result, matching, expected.RemoveRange(matching), present.RemoveRange(matching));
        }
        finally
        {
            scratch.Delete(recursive: true);
        }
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

    private static Digest HashFile(string file)
    {
        using var stream = File.OpenRead(file);
        return new Digest(SHA256.HashData(stream));
    }

    private T Read<T>(string name, Func<string, T> read)
    {
        try
        {
            return read(Locate(name));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or JsonException)
        {
            throw CreateChangedFault(name, "The file is missing, damaged or cannot be read.");
        }
    }

    private string Locate(string name) => Path.Combine(path, name);

    private FaultException CreateChangedFault(string name, string what) => new(new Fault(
        ClientFaults.ResultChanged, what, Locate(name), "Do not use this file. Export the job again."));
}
