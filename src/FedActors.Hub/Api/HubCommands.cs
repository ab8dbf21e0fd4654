using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Protocol.Faults;
using static FedActors.Infrastructure.Commands.OperatorRequest;

namespace FedActors.Hub.Api;

/// <summary>Runs the commands of <see cref="OperatorPalette"/> at the hub.</summary>
public static class HubCommands
{
    /// <summary>Checks the caller's role, writes the trail, and gives the command's replies.</summary>
    /// <exception cref="FaultException">The command failed or was refused.</exception>
    public static IAsyncEnumerable<HubReply> RunAsync(
        OperatorHub hub, OperatorRequest request, CancellationToken cancellationToken) =>
        CommandGuard.RunAsync(hub, OperatorPalette.Find(request), request, () =>
            StreamReplies(hub, request, cancellationToken), cancellationToken);

    private static IAsyncEnumerable<HubReply> StreamReplies(
        OperatorHub hub, OperatorRequest request, CancellationToken cancellationToken) => request switch
        {
            WatchJob watch => RoundCommands.WatchAsync(hub, watch.Name, cancellationToken),
            WatchRounds watch => RoundCommands.WatchAsync(hub, watch.Job, cancellationToken),
            _ => ToSingleReplyStream(AnswerAsync(hub, request, cancellationToken)),
        };

    private static Task<HubReply> AnswerAsync(
        OperatorHub hub, OperatorRequest request, CancellationToken cancellationToken) => request switch
        {
            ListDatasets command => StudyCommands.ListDatasetsAsync(hub, command, cancellationToken),
            ShowDataset command => StudyCommands.ShowDatasetAsync(hub, command, cancellationToken),
            ProposeStudy command => StudyCommands.ProposeAsync(hub, command, cancellationToken),
            ListStudies command => StudyCommands.ListAsync(hub, command, cancellationToken),
            ShowStudy command => StudyCommands.ShowAsync(hub, command, cancellationToken),
            SubmitJob command => JobCommands.SubmitAsync(hub, command, cancellationToken),
            ListJobs command => JobCommands.ListAsync(hub, command, cancellationToken),
            ShowJob command => JobCommands.ShowAsync(hub, command, cancellationToken),
            AbortJob command => JobCommands.AbortAsync(hub, command, cancellationToken),
            PauseJob command => JobCommands.PauseAsync(hub, command, cancellationToken),
            ResumeJob command => JobCommands.ResumeAsync(hub, command, cancellationToken),
            ExportJob command => JobResults.ExportAsync(hub, command, cancellationToken),
            ListLetters command => JobResults.ListProgressAsync(hub, command, cancellationToken),
            ShowPrivacy command => JobCommands.ShowPrivacyAsync(hub, command, cancellationToken),
            _ => AnswerOperatorAsync(hub, request, cancellationToken),
        };

    // The commands about rounds, nodes and members.
    private static Task<HubReply> AnswerOperatorAsync(
        OperatorHub hub, OperatorRequest request, CancellationToken cancellationToken) => request switch
        {
            ListRounds command => RoundCommands.ListAsync(hub, command, cancellationToken),
            ShowGrid command => GridReport.AnswerAsync(hub, command, cancellationToken),
            ShowRound command => RoundCommands.ShowAsync(hub, command, cancellationToken),
            ExplainRound command => RoundCommands.ExplainAsync(hub, command, cancellationToken),
            ListHospitals command => NodeCommands.ListHospitalsAsync(hub, command, cancellationToken),
            ShowHospital command => NodeCommands.ShowHospitalAsync(hub, command, cancellationToken),
            SuspendHospital command => NodeCommands.SuspendAsync(hub, command, cancellationToken),
            ResumeHospital command => NodeCommands.ResumeAsync(hub, command, cancellationToken),
            ShowCluster command => NodeCommands.ShowClusterAsync(hub, command, cancellationToken),
            VerifyAudit command => AuditCommands.VerifyAsync(hub, command, cancellationToken),
            ListTrail command => MemberCommands.ListTrailAsync(hub, command, cancellationToken),
            ListMembers command => MemberCommands.ListAsync(hub, command, cancellationToken),
            ListApplicants => MemberCommands.ListApplicantsAsync(hub),
            PullRequests command => MemberCommands.PullAsync(hub, command, cancellationToken),
            PushMembers command => MemberCommands.PushAsync(hub, command, cancellationToken),
            _ => throw new InvalidOperationException($"The hub has no command for {request.GetType().Name}."),
        };

    private static async IAsyncEnumerable<HubReply> ToSingleReplyStream(Task<HubReply> reply)
    {
        yield return await reply;
    }
}
