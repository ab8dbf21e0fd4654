using System.Collections.Concurrent;
using FedActors.Client.Connection;
using FedActors.Client.Notebooks;
using FedActors.Client.Results;
using FedActors.Client.Signing;
using FedActors.Client.Verification;
using FedActors.Protocol.Faults;

namespace FedActors;

/// <summary>A study in a real federation. The hub stores its state, so another process can continue the work with
/// <see cref="FederationClient.GetStudy"/>.</summary>
public sealed class Study
{
    private static readonly TimeSpan FirstPollInterval = TimeSpan.FromSeconds(0.25);
    private static readonly TimeSpan MaxPollInterval = TimeSpan.FromSeconds(30);

    private readonly FederationClient _client;

    internal Study(FederationClient client, string name, IEnumerable<string> notes)
    {
        _client = client;
        Name = name;
        Notes = [.. notes.Distinct()];
    }

    /// <summary>The study's name.</summary>
    public string Name { get; }

    /// <summary>Remarks on the proposal, such as the access level that it requires.</summary>
    public IReadOnlyList<string> Notes { get; }

    /// <summary>Fetches each hospital's signed decision on the study's newest version.</summary>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <exception cref="FedActorsException">The study is unknown, or the hub cannot be reached.</exception>
    public Task<IReadOnlyList<HospitalDecision>> GetDecisionsAsync(CancellationToken cancellationToken = default) =>
        Task.Run(async () => ListDecisions(await FetchAsync(cancellationToken)), cancellationToken);

    /// <summary>Waits until every hospital has approved the study's newest version. This can take days, so the method
    /// keeps waiting while the hub is offline.</summary>
    /// <remarks>A hospital that lacks the analysis of one planned job can still approve the others. Its
    /// <see cref="HospitalDecision.Reason"/> then says so.</remarks>
    /// <param name="progress">Receives all decisions at first, and again whenever one of them changes.</param>
    /// <param name="cancellationToken">Stops waiting. The proposal stays with the data officers.</param>
    /// <exception cref="FedActorsException">FA-8107: a hospital has refused or withdrawn. FA-8108: the study has ended.
    /// </exception>
    public Task WaitForApprovalAsync(
        IProgress<IReadOnlyList<HospitalDecision>>? progress = null, CancellationToken cancellationToken = default) =>
        Task.Run(() => PollAsync(progress, cancellationToken), cancellationToken);

    /// <summary>Submits a job, waits for it, and downloads its result. A job runs only once, so calling this method
    /// again returns the same result and spends no further privacy budget.</summary>
    /// <param name="job">Usually one of the study's planned jobs. Any other job may wait for the data officers.</param>
    /// <param name="progress">Receives a report after each aggregation, and whenever the job has to wait.</param>
    /// <param name="cancellationToken">Stops waiting. The job continues at the hub.</param>
    /// <exception cref="FedActorsException">The job is invalid, was declined or has failed, or the hub has been
    /// unreachable for five minutes.</exception>
    public Task<FederatedResult> RunAsync(
        FederatedJob job, IProgress<JobProgress>? progress = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(job);
        return Task.Run(() => SubmitAndExportAsync(job, progress, cancellationToken), cancellationToken);
    }

    private static IReadOnlyList<HospitalDecision> ListDecisions(VerifiedStudy study) =>
        [.. study.Approvals.Select(HospitalDecision.From)];

    private Task<VerifiedStudy> FetchAsync(CancellationToken cancellationToken) =>
        OperatorClient.FetchStudyAsync(_client.Hub, Name, cancellationToken);

    private async Task PollAsync(
        IProgress<IReadOnlyList<HospitalDecision>>? progress, CancellationToken cancellationToken)
    {
        IReadOnlyList<HospitalDecision> known = [];
        for (var interval = FirstPollInterval; ; interval = interval < MaxPollInterval ? interval * 1.2 : interval)
        {
            try
            {
                var decisions = ListDecisions(await FetchAsync(cancellationToken));
                if (!decisions.SequenceEqual(known))
                    progress?.Report(known = decisions);
                if (HospitalDecision.AreAllApproved(decisions, Name))
                    return;
            }
            catch (FaultException e) when (e.ExitCode is ExitCode.CannotConnect or ExitCode.NotReady)
            {
                _client.Log.WriteLine($"{e.Faults[0].What} Trying again.");
            }
            await Task.Delay(interval, _client.Log.Clock, cancellationToken);
        }
    }

    private async Task<FederatedResult> SubmitAndExportAsync(
        FederatedJob job, IProgress<JobProgress>? progress, CancellationToken cancellationToken)
    {
        var notes = new ConcurrentQueue<string>();
        var log = _client.Log with { OnNote = notes.Enqueue, OnProgress = progress is null ? null : progress.Report };
        var submitter = new RemoteStudy(_client.Hub, log, _client.Analyses);
        var study = await FetchAsync(cancellationToken);
        var dictionary = await submitter.FetchColumnsAsync(study.Plan, cancellationToken);
        var source = job.ToSource(new ColumnNames(dictionary.Select(column => column.Name)));
        var accepted = await submitter.SubmitAsync(study, source, cancellationToken);
        await new Researcher(_client.Hub, log).AwaitAsync(accepted, cancellationToken);
        using var folder = new TemporaryFolder();
        await ResultExport.ExportAsync(
            _client.Hub, accepted.Job, folder.Path, log with { IsBrief = true }, cancellationToken);
        return new FederatedResult(folder.Path, notes);
    }
}
