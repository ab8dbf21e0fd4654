using System.Collections.Concurrent;
using FedActors.Analyses;
using FedActors.Client.Connection;
using FedActors.Client.Notebooks;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FedActors;

/// <summary>A researcher's connection to a real federation. The client signs studies and jobs and decrypts results on
/// this machine, so the private keys never leave it.</summary>
/// <example><code>
/// using var client = await FederationClient.ConnectAsync("identity");
/// var study = await client.ProposeAsync(proposal);
/// await study.WaitForApprovalAsync();
/// var result = await study.RunAsync(job);
/// </code></example>
public sealed partial class FederationClient : IDisposable
{
    private FederationClient(HubEndpoint hub, ProgressLog log, AnalysisCatalog analyses)
    {
        Hub = hub;
        Log = log;
        Analyses = analyses;
    }

    /// <summary>The federation's fingerprint from the identity folder, for <see cref="FederatedResult.Verify"/>.
    /// </summary>
    public string Fingerprint => $"{Hub.RequirePerson().Roster.Federation}";

    internal HubEndpoint Hub { get; }

    internal ProgressLog Log { get; }

    internal AnalysisCatalog Analyses { get; }

    /// <summary>Connects to the federation's hub.</summary>
    /// <param name="identityFolder">The researcher's folder, created by <c>fedactors join</c>.</param>
    /// <param name="options">Null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the attempt.</param>
    /// <exception cref="FedActorsException">The identity cannot be used, or the hub cannot be reached.</exception>
    /// <exception cref="ArgumentException">The name of an analysis is taken or invalid.</exception>
    public static async Task<FederationClient> ConnectAsync(
        string identityFolder, FederationClientOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(identityFolder);
        options ??= new FederationClientOptions();
        var analyses = options.Analyses.Aggregate(AnalysisCatalog.BuiltIn, (catalog, kind) => catalog.With(kind));
        var logger = options.Logger ?? NullLogger.Instance;
        var log = new ProgressLog(line => LogLine(logger, line), TimeProvider.System);
        var identity = new IdentityFolder(identityFolder) { Keys = new KeyFiles(() => options.Passphrase) };
        var hub = await Task.Run(
            () => HubEndpoint.ConnectAsync(identity, ProxyOptions.OfSystem, null, log, cancellationToken),
            cancellationToken).ConfigureAwait(false);
        return new FederationClient(hub, log, analyses);
    }

    /// <summary>Signs a study and sends it to the data officers. Proposing the same study again changes nothing.
    /// </summary>
    /// <param name="proposal">The study and its planned jobs.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <exception cref="FedActorsException">The study or a job is invalid, or another study has its name.</exception>
    public Task<Study> ProposeAsync(StudyProposal proposal, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(proposal);
        return Task.Run(() => SendAsync(proposal, reason: null, cancellationToken), cancellationToken);
    }

    /// <summary>Proposes the next version of a study, which needs new approvals.</summary>
    /// <param name="proposal">The complete revised study, under its existing name.</param>
    /// <param name="reason">Why the study changes, for the data officers.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <exception cref="FedActorsException">The study is unknown, unchanged or invalid.</exception>
    public Task<Study> AmendAsync(StudyProposal proposal, string reason, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(proposal);
        ArgumentException.ThrowIfNullOrWhiteSpace(reason);
        return Task.Run(() => SendAsync(proposal, reason, cancellationToken), cancellationToken);
    }

    /// <summary>Refers to a study that was proposed earlier, without contacting the hub.</summary>
    /// <param name="name">The study's name.</param>
    public Study GetStudy(string name)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        return new Study(this, name, notes: []);
    }

    /// <summary>Closes the connection. Running jobs continue at the hub.</summary>
    public void Dispose() => Hub.Dispose();

    [LoggerMessage(Level = LogLevel.Information, Message = "{Line}")]
    private static partial void LogLine(ILogger logger, string line);

    private async Task<Study> SendAsync(StudyProposal proposal, string? reason, CancellationToken cancellationToken)
    {
        var notes = new ConcurrentQueue<string>();
        var researcher = new RemoteStudy(Hub, Log with { OnNote = notes.Enqueue }, Analyses);

        // The study says which dictionary to fetch, and that dictionary says how the study's columns are spelled.
        var dictionary = await researcher.FetchColumnsAsync(Draft(new ColumnNames([])).WithoutJobs, cancellationToken);
        var columns = new ColumnNames(dictionary.Select(column => column.Name));
        var jobs = proposal.Jobs.Select(job => job.ToSource(columns)).ToList();
        var draft = Draft(columns);
        await researcher.ProposeAsync(
            begun => draft.Compile(dictionary, jobs, Analyses, begun), reason, cancellationToken);
        return new Study(this, draft.WithoutJobs.Name, notes);

        StudyDraft Draft(ColumnNames names) => new(proposal.ToSection(names).Keys, Hub.RequirePerson().Name);
    }
}
