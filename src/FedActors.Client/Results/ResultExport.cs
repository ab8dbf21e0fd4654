using FedActors.Client.Connection;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Infrastructure.Api;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Client.Results;

/// <summary>Writes a job's checked result into a folder.</summary>
/// <param name="Result">The exact bytes of <c>result.json</c>, which the hospitals signed.</param>
/// <param name="Weights">Null for a job without a model.</param>
public sealed record ResultExport(byte[] Result, GlobalModel? Weights, ResultEvidence Evidence)
{
    /// <summary>The graphs and frozen weights of a trained network; otherwise empty.</summary>
    public ReadOnlyMemory<byte> Graph { get; init; }

    /// <summary>Whether the export may replace files that are not from the same job.</summary>
    public bool Force { get; init; }

    private string? IndexFile { get; init; }

    /// <summary>Fetches a job's result from the hub, decrypts and checks it, and writes its files into a folder.
    /// </summary>
    /// <returns>The result. If a hospital has since replaced its data, it has an extra warning, which the signed result
    /// does not contain.</returns>
    /// <exception cref="FaultException">The job has no result, or as for <see cref="Write"/>.</exception>
    public static Task<JobResult> SaveAsync(
        HubEndpoint hub, string job, string folder, ProgressLog progress, bool force,
        CancellationToken cancellationToken) =>
        FetchAsync(hub, job, folder, progress, force, Destination.Own, cancellationToken);

    /// <summary>As <see cref="SaveAsync"/>, for a folder within a <see cref="StudyFolder"/>.</summary>
    /// <inheritdoc cref="SaveAsync"/>
    public static Task<JobResult> SaveInStudyAsync(
        HubEndpoint hub, string job, string folder, ProgressLog progress, bool force,
        CancellationToken cancellationToken) =>
        FetchAsync(hub, job, folder, progress, force, Destination.Study, cancellationToken);

    /// <summary>As <see cref="SaveAsync"/>, for a temporary folder. The hub is not told, so it keeps the model.
    /// </summary>
    /// <inheritdoc cref="SaveAsync"/>
    public static Task<JobResult> ExportAsync(
        HubEndpoint hub, string job, string folder, ProgressLog progress, CancellationToken cancellationToken) =>
        FetchAsync(hub, job, folder, progress, force: false, Destination.Temporary, cancellationToken);

    private static async Task<JobResult> FetchAsync(
        HubEndpoint hub, string job, string folder, ProgressLog progress, bool force, Destination destination,
        CancellationToken cancellationToken)
    {
        var decrypted = await OperatorClient.FetchResultAsync(hub, job, cancellationToken);
        var result = decrypted.RequireResult();
        // A refusal should come before a long download.
        FolderClaim.ForExport(folder, decrypted.Evidence.Claim, force);
        GlobalModel? weights = null;
        if (result.WeightsSha256 is not null)
        {
            var download = progress.FollowTransfer("Downloading the trained model");
            weights = await OperatorClient.FetchWeightsAsync(hub, decrypted, download, cancellationToken);
        }
        var study =
            (await OperatorClient.FetchStudyAsync(hub, decrypted.Evidence.Claim.Study.Plan.Name, cancellationToken))
                .DisplayDetails;
        var export = new ResultExport(decrypted.Outcome.Result!, weights, decrypted.Evidence)
        {
            Force = force,
            IndexFile = destination == Destination.Study ? StudyFolder.IndexFile : null,
        };
        var terms = decrypted.Evidence.Claim.Job.Terms;
        if (weights is not null && terms.FindFile(AttachedFile.Network) is { } network)
        {
            var graph = await OperatorClient.FetchFileAsync(hub, terms.Study, network, cancellationToken);
            export = export with { Graph = graph.AsMemory() };
        }
        export.Write(folder, progress);
        if (destination != Destination.Temporary && (weights is not null || !terms.Files.IsEmpty))
            await OperatorClient.ConfirmExportAsync(hub, terms.FullName, cancellationToken);
        var outdatedWarning = FindOutdatedWarning(decrypted.Evidence, study);
        new ResultFolder(folder).MarkOutdated(outdatedWarning);
        if (ListUnreachableHospitals(decrypted.Evidence, study) is [_, ..] unreachable)
            progress.Note(
                $"{StudyFaults.ResultOutdated.Code()}: {string.Join(", ", unreachable)} is currently unreachable "
                + "and may have replaced the data behind this result.");
        return outdatedWarning is null ? result : result.Warn(StudyFaults.ResultOutdated, outdatedWarning);
    }

    /// <summary>Says who has replaced the data of a result; null if nobody has.</summary>
    public static string? FindOutdatedWarning(ResultEvidence evidence, StudyStatus study)
    {
        var job = evidence.Claim.Job.Terms.FullName;
        if (study.ListRenewals(job) is not [_, ..] renewals)
            return null;
        return $"This result of {job} is outdated: {string.Join(", ", renewals)} replaced its data. Do not mix it with "
            + "newer results. 'job run' repeats a planned job without differential privacy automatically. Give any "
            + "other job a new name.";
    }

    // Returns the result's hospitals that cannot confirm their current snapshot. Empty for a retracted study, whose
    // data can no longer change.
    private static List<string> ListUnreachableHospitals(ResultEvidence evidence, StudyDetails study) =>
    [
        .. study.Hospitals.Where(approval => (approval.Away || approval.Use is null) && !study.Signed.Plan.IsRetracted)
            .Select(approval => approval.Hospital).Intersect(evidence.Answers.Select(answer => $"{answer.Hospital}")),
    ];

    /// <summary>Writes the files, and says how to verify them.</summary>
    /// <exception cref="FaultException">A file cannot be written. FA-8210, after all files are written: a hospital
    /// computed another result.</exception>
    public void Write(string folder, ProgressLog progress)
    {
        FolderClaim.ForExport(folder, Evidence.Claim, Force).Take()
            .WriteExport(Result, Weights, Evidence, Graph, IndexFile);
        if (Evidence.FindDispute() is { } dispute)
            throw new FaultException(dispute with { Where = folder });

        foreach (var answer in Evidence.Answers.Where(answer => answer.Verdict == ResultVerdict.Unsigned))
            progress.Note(UntrustedText.Sanitize($"{answer.Hospital} has not signed the result. {answer.Detail}"));
        progress.Detail($"note: Anyone can verify the result of {Evidence.Claim.Job.Terms.FullName} offline: fedactors "
            + $"result verify {folder} --fingerprint {Evidence.Claim.Study.Federation}");
    }

    private enum Destination { Temporary, Own, Study }
}
