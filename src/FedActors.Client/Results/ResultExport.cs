using FedActors.Client.Connection;
using FedActors.Core.Results;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Client.Results;

/// <summary>Writes a job's checked result into a folder.</summary>
/// <param name="Result">The exact bytes of <c>result.json</c>, which the hospitals signed.</param>
/// <param name="Weights">Null for a job without a model.</param>
public sealed record ResultExport(byte[] Result, GlobalModel? Weights, ResultEvidence Evidence)
{
    /// <summary>Fetches a job's result from the hub, decrypts and checks it, and writes its files into a folder.
    /// </summary>
    /// <exception cref="FaultException">The job has no result, or as for <see cref="Write"/>.</exception>
    public static async Task<JobResult> ExportAsync(
        HubEndpoint hub, string job, string folder, ProgressLog progress, CancellationToken cancel)
    {
        new ResultFolder(folder).ProtectSimulation();
        var opened = await OperatorClient.FetchResultAsync(hub, job, cancel);
        var result = opened.RequireResult();
        GlobalModel? weights = null;
        if (result.WeightsSha256 is not null)
        {
            var download = progress.FollowTransfer("Downloading the trained model");
            weights = opened.OpenWeights(await OperatorClient.FetchModelAsync(hub, job, download, cancel));
        }
        new ResultExport(opened.Outcome.Result!, weights, opened.Evidence).Write(folder, progress);
        return result;
    }

    /// <summary>Writes the files, and says how to verify them.</summary>
    /// <exception cref="FaultException">A file cannot be written. FA-8210, after all files are written: a hospital
    /// computed another result.</exception>
    public void Write(string folder, ProgressLog progress)
    {
        var files = new ResultFolder(folder);
        files.WriteExport(JobResult.Parse(Result), Weights);

        // Nobody signs the reason for a missing signature, so only the terminal shows it.
        var unsigned = Evidence.Answers.Where(answer => answer.Verdict == ResultVerdict.Unsigned).ToList();
        var signed = Evidence with { Answers = Evidence.Answers.RemoveRange(unsigned) };
        files.WriteSignatures(Result, new SignatureFile(signed));
        if (Evidence.FindDispute() is { } dispute)
            throw new FaultException(dispute with { Where = folder });

        foreach (var answer in unsigned)
            progress.Note(PeerText.Safe($"{answer.Hospital} has not signed the result. {answer.Detail}"));
        progress.Note($"Anybody can check the result of {Evidence.Claim.Job.Job.Terms.FullName} offline: "
            + $"fedactors result verify {folder} --fingerprint {Evidence.Claim.Study.Federation}");
    }
}
