using System.Text.Json;
using FedActors.Analyses.Models;
using FedActors.Client.Connection;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Api;
using FedActors.Runtime.Commands;

namespace FedActors.Client.Results;

/// <summary>Writes what a hub has sent of a job into a folder.</summary>
/// <param name="Weights">Null for a job without a model.</param>
/// <param name="Signed">Null for a job that is not done.</param>
public sealed record ResultExport(JobResult Result, GlobalModel? Weights, SignedResult? Signed)
{
    /// <summary>Fetches a job's result from the hub, and writes its files into a folder.</summary>
    /// <exception cref="FaultException">The job has no result, or as for <see cref="Write"/>.</exception>
    public static async Task<JobResult> ExportAsync(
        HubEndpoint hub, string job, string folder, ProgressLog progress, CancellationToken cancel)
    {
        new ResultFolder(folder).ProtectSimulation();
        // A job with signatures is done, so the later answers belong to them.
        var request = new OperatorRequest.ExportJob(job, Signatures: true);
        var signed = SignedResult.From(await OperatorClient.AskAsync<JobSignatures>(hub, request, cancel));
        var export = new ResultExport(await OperatorClient.FetchResultAsync(hub, job, cancel), Weights: null, signed);
        if (export.Result.WeightsSha256 is not null)
        {
            var download = progress.FollowTransfer("Downloading the trained model");
            export = Read(await OperatorClient.FetchModelAsync(hub, job, download, cancel), signed);
        }
        export.Write(folder, progress);
        return export.Result;
    }

    /// <summary>Gives the hub's numbers their meaning. Only the result says what they are.</summary>
    /// <exception cref="FaultException">FA-4008: the numbers do not fit the result.</exception>
    public static ResultExport Read(ExportedModel exported, SignedResult? signed)
    {
        try
        {
            var result = JobResult.Parse(exported.Result);
            var model = ModelJson.Read(result.Model ?? throw new FormatException());
            var weights = GlobalModel.Unread(exported.Weights, Digest.Of(exported.Weights)).As(model.Layout);
            // The result of an unfinished job does not name its model yet.
            var named = result.ModelSha256 ?? $"{ModelHash.Of(model, weights.ParametersHash)}";
            return new ResultExport(result with { ModelSha256 = named }, weights, signed);
        }
        catch (Exception e) when (e is JsonException or FormatException or ArgumentException)
        {
            throw new FaultException(new Fault(JobFaults.NoModelToStartFrom,
                "The hub has sent weights that do not fit their description.", "",
                "Use the version of FedActors that the hub has."));
        }
    }

    /// <summary>Writes the files, and says how to verify them.</summary>
    /// <exception cref="FaultException">A file cannot be written. FA-8210, after all files are written: a hospital
    /// computed another result.</exception>
    public void Write(string folder, ProgressLog progress)
    {
        var files = new ResultFolder(folder);
        if (Signed is not { Signatures.Evidence: var evidence })
        {
            files.WriteExport(Result, Weights);
            return;
        }
        files.WriteExport(JobResult.Parse(Signed.Result), Weights);
        // Nobody signs the reason for a missing signature, so only the terminal shows it.
        var signed = evidence.Answers.RemoveAll(answer => answer.Verdict == ResultVerdict.Unsigned);
        files.WriteSignatures(Signed.Result, new SignatureFile(evidence with { Answers = signed }));
        if (evidence.FindDispute() is { } dispute)
            throw new FaultException(dispute with { Where = folder });
        foreach (var note in ListNotes(evidence, folder))
            progress.Note(note);
    }

    private static IEnumerable<string> ListNotes(ResultEvidence evidence, string folder)
    {
        foreach (var answer in evidence.Answers.Where(answer => answer.Verdict == ResultVerdict.Unsigned))
            yield return PeerText.Safe($"{answer.Hospital} has not signed the result. {answer.Detail}");
        if (evidence.FindLackOfSigners() is { } lack)
            yield return $"{lack}";
        else
            yield return "Anybody can check the result offline: "
                + $"fedactors result verify {folder} --fingerprint {evidence.Claim.Study.Federation}";
    }
}
