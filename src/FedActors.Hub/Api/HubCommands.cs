using FedActors.Protocol.Faults;
using FedActors.Runtime.Api;
using FedActors.Runtime.Commands;
using static FedActors.Runtime.Commands.OperatorRequest;

namespace FedActors.Hub.Api;

/// <summary>Runs the commands of <see cref="OperatorPalette"/> at the hub.</summary>
public static class HubCommands
{
    /// <summary>Checks the caller's role, writes the trail, and gives the command's replies.</summary>
    /// <exception cref="FaultException">The command failed or was refused.</exception>
    public static IAsyncEnumerable<HubReply> RunAsync(
        OperatorHub hub, OperatorRequest request, CancellationToken cancellationToken) =>
        CommandGuard.RunAsync(hub, OperatorPalette.Find(request), request, () =>
            Reply(hub, request, cancellationToken), cancellationToken);

    private static IAsyncEnumerable<HubReply> Reply(
        OperatorHub hub, OperatorRequest request, CancellationToken cancellationToken) => request switch
        {
            WatchJob watch => RoundCommands.WatchAsync(hub, watch.Name, cancellationToken),
            WatchRounds watch => RoundCommands.WatchAsync(hub, watch.Job, cancellationToken),
            _ => Once(AnswerAsync(hub, request, cancellationToken)),
        };

    private static Task<HubReply> AnswerAsync(
        OperatorHub hub, OperatorRequest request, CancellationToken cancellationToken) => request switch
        {
            ListDatasets own => StudyCommands.ListDatasetsAsync(hub, own, cancellationToken),
            ShowDataset own => StudyCommands.ShowDatasetAsync(hub, own, cancellationToken),
            ProposeStudy own => StudyCommands.ProposeAsync(hub, own, cancellationToken),
            ListStudies own => StudyCommands.ListAsync(hub, own, cancellationToken),
            ShowStudy own => StudyCommands.ShowAsync(hub, own, cancellationToken),
            SubmitJob own => JobCommands.SubmitAsync(hub, own, cancellationToken),
            ListJobs own => JobCommands.ListAsync(hub, own, cancellationToken),
            ShowJob own => JobCommands.ShowAsync(hub, own, cancellationToken),
            AbortJob own => JobCommands.AbortAsync(hub, own, cancellationToken),
            PauseJob own => JobCommands.PauseAsync(hub, own, cancellationToken),
            ResumeJob own => JobCommands.ResumeAsync(hub, own, cancellationToken),
            ExportJob own => JobResults.ExportAsync(hub, own, cancellationToken),
            ListLetters own => JobResults.ListProgressAsync(hub, own, cancellationToken),
            ShowPrivacy own => JobCommands.PrivacyAsync(hub, own, cancellationToken),
            _ => AnswerOperatorAsync(hub, request, cancellationToken),
        };

    // The commands about rounds, nodes and members.
    private static Task<HubReply> AnswerOperatorAsync(
        OperatorHub hub, OperatorRequest request, CancellationToken cancellationToken) => request switch
        {
            ListRounds own => RoundCommands.ListAsync(hub, own, cancellationToken),
            ShowGrid own => GridReport.AnswerAsync(hub, own, cancellationToken),
            ShowRound own => RoundCommands.ShowAsync(hub, own, cancellationToken),
            ExplainRound own => RoundCommands.ExplainAsync(hub, own, cancellationToken),
            ListHospitals own => NodeCommands.ListHospitalsAsync(hub, own, cancellationToken),
            ShowHospital own => NodeCommands.ShowHospitalAsync(hub, own, cancellationToken),
            SuspendHospital own => NodeCommands.SuspendAsync(hub, own, cancellationToken),
            ResumeHospital own => NodeCommands.ResumeAsync(hub, own, cancellationToken),
            ShowCluster own => NodeCommands.ShowClusterAsync(hub, own, cancellationToken),
            VerifyAudit own => AuditCommands.VerifyAsync(hub, own, cancellationToken),
            ListTrail own => MemberCommands.ListTrailAsync(hub, own, cancellationToken),
            ListMembers own => MemberCommands.ListAsync(hub, own, cancellationToken),
            PullRequests own => MemberCommands.PullAsync(hub, own, cancellationToken),
            PushMembers own => MemberCommands.PushAsync(hub, own, cancellationToken),
            _ => throw new InvalidOperationException($"The hub has no command for {request.GetType().Name}."),
        };

    private static async IAsyncEnumerable<HubReply> Once(Task<HubReply> reply)
    {
        yield return await reply;
    }
}
