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
        OperatorHub hub, OperatorRequest request, CancellationToken cancel) =>
        CommandGuard.RunAsync(hub, OperatorPalette.Find(request), request, () => Reply(hub, request, cancel), cancel);

    private static IAsyncEnumerable<HubReply> Reply(
        OperatorHub hub, OperatorRequest request, CancellationToken cancel) => request switch
        {
            WatchJob watch => RoundCommands.WatchAsync(hub, watch.Name, cancel),
            WatchRounds watch => RoundCommands.WatchAsync(hub, watch.Job, cancel),
            _ => Once(AnswerAsync(hub, request, cancel)),
        };

    private static Task<HubReply> AnswerAsync(
        OperatorHub hub, OperatorRequest request, CancellationToken cancel) => request switch
        {
            ListDatasets own => StudyCommands.ListDatasetsAsync(hub, own, cancel),
            ShowDataset own => StudyCommands.ShowDatasetAsync(hub, own, cancel),
            ProposeStudy own => StudyCommands.ProposeAsync(hub, own, cancel),
            ListStudies own => StudyCommands.ListAsync(hub, own, cancel),
            ShowStudy own => StudyCommands.ShowAsync(hub, own, cancel),
            SubmitJob own => JobCommands.SubmitAsync(hub, own, cancel),
            ListJobs own => JobCommands.ListAsync(hub, own, cancel),
            ShowJob own => JobCommands.ShowAsync(hub, own, cancel),
            AbortJob own => JobCommands.AbortAsync(hub, own, cancel),
            PauseJob own => JobCommands.PauseAsync(hub, own, cancel),
            ResumeJob own => JobCommands.ResumeAsync(hub, own, cancel),
            ExportJob own => JobResults.ExportAsync(hub, own, cancel),
            ListLetters own => JobResults.ListLettersAsync(hub, own, cancel),
            ShowPrivacy own => JobCommands.PrivacyAsync(hub, own, cancel),
            _ => AnswerOperatorAsync(hub, request, cancel),
        };

    // The commands about rounds, nodes and members.
    private static Task<HubReply> AnswerOperatorAsync(
        OperatorHub hub, OperatorRequest request, CancellationToken cancel) => request switch
        {
            ListRounds own => RoundCommands.ListAsync(hub, own, cancel),
            ShowGrid own => GridReport.AnswerAsync(hub, own, cancel),
            ShowRound own => RoundCommands.ShowAsync(hub, own, cancel),
            ExplainRound own => RoundCommands.ExplainAsync(hub, own, cancel),
            ListHospitals own => NodeCommands.ListHospitalsAsync(hub, own, cancel),
            ShowHospital own => NodeCommands.ShowHospitalAsync(hub, own, cancel),
            SuspendHospital own => NodeCommands.SuspendAsync(hub, own, cancel),
            ResumeHospital own => NodeCommands.ResumeAsync(hub, own, cancel),
            ShowCluster own => NodeCommands.ShowClusterAsync(hub, own, cancel),
            VerifyAudit own => AuditCommands.VerifyAsync(hub, own, cancel),
            ListTrail own => MemberCommands.ListTrailAsync(hub, own, cancel),
            ListMembers own => MemberCommands.ListAsync(hub, own, cancel),
            PullRequests own => MemberCommands.PullAsync(hub, own, cancel),
            PushMembers own => MemberCommands.PushAsync(hub, own, cancel),
            _ => throw new InvalidOperationException($"The hub has no command for {request.GetType().Name}."),
        };

    private static async IAsyncEnumerable<HubReply> Once(Task<HubReply> reply)
    {
        yield return await reply;
    }
}
