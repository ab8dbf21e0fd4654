using System.Text;
using System.Text.Json.Nodes;
using FedActors.Core.Hub;
using FedActors.Core.Studies;

namespace FedActors.Actors.Operations.Palette;

/// <summary>A result with its signatures, as it leaves the hub.</summary>
/// <param name="Result">The exact bytes of <c>result.json</c>, which the hospitals signed.</param>
public sealed record SignedResult(byte[] Result, SignatureFile Signatures)
{
    private const string ResultKey = "result";
    private const string SignaturesKey = "signatures";

    /// <summary>Reads the answer to <c>job export --signatures</c>. Null if the job has no signatures.</summary>
    public static SignedResult? Read(JsonNode document)
    {
        if (document[SignaturesKey] is not { } signatures)
            return null;
        var file = SignatureFile.Parse(Encoding.UTF8.GetBytes(signatures.ToJsonString()));
        return new SignedResult(Encoding.UTF8.GetBytes((string)document[ResultKey]!), file);
    }

    /// <summary>The answer to <c>job export --signatures</c>.</summary>
    internal static async Task<OperatorReply> AnswerAsync(
        OperatorHub hub, Scheduling.JobView job, CancellationToken cancel)
    {
        var name = job.Job.Name;
        var document = new JsonObject { ["job"] = name };
        if (job.Stage != JobStage.Done || (await hub.RecordsAsync(name, cancel)).Evidence is not { } evidence)
            return new OperatorReply(document, $"Job '{name}' has no signatures. Hospitals sign when a job is done.");
        var stored = await hub.AskAsync<BlobProtocol.Found>(new Scheduling.ResultWanted(name), cancel);
        document[ResultKey] = Encoding.UTF8.GetString(stored.Bytes.AsSpan());
        document[SignaturesKey] = JsonNode.Parse(new SignatureFile(evidence).ToBytes());
        var lines = evidence.Answers.Select(answer =>
            $"{answer.Hospital} {ResultAnswer.Describe(answer.Verdict)}. {answer.Detail}".TrimEnd());
        return new OperatorReply(document, string.Join('\n', lines));
    }
}
