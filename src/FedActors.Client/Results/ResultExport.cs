using FedActors.Client.Connection;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Runtime.Api;

namespace FedActors.Client.Results;

/// <summary>Writes a job's checked result into a folder.</summary>
/// <param name="Result">The exact bytes of <c>result.json</c>, which the hospitals signed.</param>
/// <param name="Weights">Null for a job without a model.</param>
public sealed record ResultExport(byte[] Result, GlobalModel? Weights, ResultEvidence Evidence)
{
    /// <summary>The graphs and frozen weights of a trained network; else empty.</summary>
    public ReadOnlyMemory<byte> Graph { get; init; }

    /// <summary>Fetches a job's result from the hub, decrypts and checks it, and writes its files into a folder.
    /// </summary>
    /// <returns>If a hospital has replaced its data since, the result has a warning that no file of it has.</returns>
    /// <exception cref="FaultException">The job has no result, or as for <see cref="Write"/>.</exception>
    public static async Task<JobResult> ExportAsync(
        HubEndpoint hub, string job, string folder, ProgressLog progress, CancellationToken cancellationToken)
    {
        new ResultFolder(folder).ProtectSimulation();
        var opened = await OperatorClient.FetchResultAsync(hub, job, cancellationToken);
        var result = opened.RequireResult();
        GlobalModel? weights = null;
        if (result.WeightsSha256 is not null)
        {
            var download = progress.FollowTransfer("Downloading the trained model");
            weights = await OperatorClient.FetchWeightsAsync(hub, opened, download, cancellationToken);
        }
        var study =
            (await OperatorClient.FetchStudyAsync(hub, opened.Evidence.Claim.Study.Plan.Name, cancellationToken)).Shown;
        var export = new ResultExport(opened.Outcome.Result!, weights, opened.Evidence);
        var terms = opened.Evidence.Claim.Job.Job.Terms;
        if (weights is not null && terms.FindFile(AttachedFile.Network) is { } network)
        {
            var graph = await OperatorClient.FetchFileAsync(hub, terms.Study, network, cancellationToken);
            export = export with { Graph = graph.AsMemory() };
        }
        export.Write(folder, progress);
        var outdated = FindOutdated(opened.Evidence, study);
        new ResultFolder(folder).MarkOutdated(outdated);
        if (ListUnheard(opened.Evidence, study) is [_, ..] unheard)
            progress.Note($"{StudyFaults.ResultOutdated.Code()}: {string.Join(", ", unheard)} cannot be asked now, and "
                + "may have replaced the data of this result.");
        return outdated is null ? result : result.Warn(StudyFaults.ResultOutdated, outdated);
    }

    /// <summary>Says who has replaced the data of a result; null if nobody has.</summary>
    public static string? FindOutdated(ResultEvidence evidence, StudyStatus study)
    {
        var job = evidence.Claim.Job.Job.Terms.FullName;
        if (study.ListRenewals(job) is not [_, ..] renewals)
            return null;
        return $"This result of {job} is outdated: {string.Join(", ", renewals)} replaced its data. Do not mix it with "
            + "newer results. 'job run' repeats a planned job without noise by itself. Give any other job a new name.";
    }

    // An ended study gets no new data.
    private static List<string> ListUnheard(ResultEvidence evidence, StudyDetails study) =>
    [
        .. study.Hospitals.Where(one => (one.Away || one.Use is null) && !study.Signed.Plan.IsRetracted)
            .Select(one => one.Hospital).Intersect(evidence.Answers.Select(answer => $"{answer.Hospital}")),
    ];

    /// <summary>Writes the files, and says how to verify them.</summary>
    /// <exception cref="FaultException">A file cannot be written. FA-8210, after all files are written: a hospital
    /// computed another result.</exception>
    public void Write(string folder, ProgressLog progress)
    {
        var files = new ResultFolder(folder);
        files.WriteExport(JobResult.Parse(Result), Weights, Evidence, Graph);

        // Nobody signs the reason for a missing signature, so only the terminal shows it.
        var unsigned = Evidence.Answers.Where(answer => answer.Verdict == ResultVerdict.Unsigned).ToList();
        var signed = Evidence with { Answers = Evidence.Answers.RemoveRange(unsigned) };
        files.WriteSignatures(Result, new SignatureFile(signed));
        if (Evidence.FindDispute() is { } dispute)
            throw new FaultException(dispute with { Where = folder });

        foreach (var answer in unsigned)
            progress.Note(UntrustedText.Safe($"{answer.Hospital} has not signed the result. {answer.Detail}"));
        progress.Detail($"note: Anybody can check the result of {Evidence.Claim.Job.Job.Terms.FullName} offline: "
            + $"fedactors result verify {folder} --fingerprint {Evidence.Claim.Study.Federation}");
    }
}
