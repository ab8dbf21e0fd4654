using System.Text;
using System.Text.Json;
using FedActors.Core.Results;
using FedActors.Core.Studies;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Identity;

namespace FedActors.Hub.Api;

/// <summary>
/// A job's model as it leaves the hub: a safetensors file whose metadata hold the job's result. One file carries both,
/// because a running job could commit another round between two requests.
/// </summary>
public sealed record ExportedModel(JobResult Result, ModelLayout Layout, GlobalModel Weights)
{
    private const string ResultKey = "result";

    /// <summary>The bytes of the file before <see cref="GlobalModel.ParameterBytes"/>.</summary>
    public byte[] WriteHeader() =>
        Safetensors.WriteHeader(Layout, (ResultKey, Encoding.UTF8.GetString(Result.ToBytes())));

    /// <param name="file">Can seek.</param>
    /// <exception cref="FormatException">The file is not an exported model.</exception>
    /// <exception cref="JsonException">The file's result is damaged.</exception>
    public static ExportedModel Read(Stream file)
    {
        var result = Safetensors.ReadMetadata(file, ResultKey) ?? throw new FormatException("The file has no result.");
        var (layout, numbers) = Safetensors.ReadAll(file);
        var weights = GlobalModel.Own(numbers, Digest.Of(numbers), layout.Length, layout.Element);
        return new ExportedModel(JobResult.Parse(Encoding.UTF8.GetBytes(result)), layout, weights);
    }
}
