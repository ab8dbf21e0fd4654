using FedActors.Client.Connection;
using FedActors.Client.Tracking;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Client.Consoles;

/// <summary>The person in whose name a console runs commands.</summary>
public sealed class ConsoleUser(HubEndpoint hub)
{
    private readonly Role _role = hub.Person?.Role ?? Caller.Machine.Role;

    /// <summary>Their connection. The console disposes it.</summary>
    public HubEndpoint Hub { get; set; } = hub;

    public string Name { get; } = hub.Person?.Name ?? Caller.Machine.Name;

    public string Federation { get; } = hub.Person?.Members.List.Federation ?? "hub";

    /// <summary>Whether the person's role may run this command.</summary>
    public bool Allows<TRequest>() where TRequest : OperatorRequest =>
        OperatorPalette.All.Single(command => command.RequestType == typeof(TRequest)).Roles.Contains(_role);

    /// <summary>Runs a command, and returns its reply.</summary>
    /// <exception cref="FaultException">The hub cannot be reached, or it has refused.</exception>
    public Task<TReply> AskAsync<TReply>(OperatorRequest request, CancellationToken cancellationToken)
        where TReply : HubReply =>
        OperatorClient.AskAsync<TReply>(Hub, request, cancellationToken);

    /// <summary>A job's progress, as far as this person may know it.</summary>
    /// <param name="grid">Fetching it has also decrypted the hospitals' latest reports, for a researcher.</param>
    public async Task<JobProgress> ReadProgressAsync(JobStatus job, RoundGrid grid, CancellationToken cancellationToken)
    {
        var records = Hub.Decryptor is { } decryptor
            ? await decryptor.ListRecordsAsync(grid.Job, after: 0, grid.Committed, cancellationToken)
            : [];
        return JobProgressTracker.Summarize(job, grid, records);
    }
}
