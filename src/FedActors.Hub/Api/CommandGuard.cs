using System.Collections.Immutable;
using System.Data.Common;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Text;

namespace FedActors.Hub.Api;

/// <summary>The kind of action that a caller wants to perform at the hub.</summary>
/// <param name="Command">Such as <c>job abort</c>.</param>
/// <param name="Object">What the command acts on.</param>
/// <param name="Roles">Who may do it.</param>
/// <param name="IsJournaled">Whether it changes or exports something. Otherwise only a refusal is journaled.</param>
public sealed record HubAction(string Command, string Object, ImmutableArray<Role> Roles, bool IsJournaled)
{
    /// <summary>Whether it pauses or aborts a job. No quota prevents that.</summary>
    public bool IsStop { get; init; }
}

/// <summary>
/// Checks the caller's role and writes the <see cref="AuditTrail"/> for every command, however it reaches the hub.
/// Changes and exports are journaled before they run, and their outcome is journaled before the reply is sent.
/// </summary>
public static class CommandGuard
{
    private const int MaxValueLength = 200;

    /// <summary>Authorizes, audits and runs one action for <see cref="OperatorHub.Caller"/>.</summary>
    /// <param name="describe">Returns what the result adds to the action's object.</param>
    /// <exception cref="FaultException">FA-7206: the caller's role may not do this. FA-7098: the trail cannot be
    /// written. Or the action's own fault.</exception>
    public static async Task<T> RunAsync<T>(
        OperatorHub hub, HubAction action, Func<Task<T>> run, Func<T, string>? describe = null)
    {
        var caller = hub.Caller;
        var entry = new TrailEntry(hub.Clock.GetUtcNow(), caller.Name, EnumNames.Of(caller.Role), action.Command,
            UntrustedText.Sanitize(action.Object), "begun");
        if (FindRefusal(hub, action) is { } refusal)
        {
            await WriteWithQuotaAsync(hub, entry with { Outcome = $"refused {refusal.Code}" });
            throw new FaultException(refusal);
        }
        if (action.IsStop && CountEntry(hub, entry) > UserQuota.MaxEntriesInHour)
            return await StopBeyondQuotaAsync(hub, entry, run);
        if (action.IsJournaled)
            await (action.IsStop ? WriteAsync(hub, entry) : WriteWithQuotaAsync(hub, entry));
        T result;
        try
        {
            result = await run();
        }
        catch (FaultException refused) when (ShouldRecordRefusal(refused, action))
        {
            var outcome = entry with { Outcome = $"refused {refused.Faults[0].Code}" };
            await (action.IsJournaled ? WriteAsync(hub, outcome) : WriteWithQuotaAsync(hub, outcome));
            throw;
        }
        if (action.IsJournaled)
        {
            var fullObject = $"{UntrustedText.Sanitize(describe?.Invoke(result) ?? "")} {entry.Object}".Trim();
            await WriteAsync(hub, entry with { Object = fullObject, Outcome = "accepted" });
        }
        return result;
    }

    /// <summary>Runs a command. Its first reply, or its fault, is the outcome.</summary>
    internal static async IAsyncEnumerable<HubReply> RunAsync(
        OperatorHub hub, OperatorCommand command, OperatorRequest request,
        Func<IAsyncEnumerable<HubReply>> handle, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var action = new HubAction($"{command.Group} {command.Name}", DescribeArguments(command, request),
            command.Roles, command.IsChange || command.IsExport)
        {
            IsStop = request is OperatorRequest.PauseJob or OperatorRequest.AbortJob,
        };
        IAsyncEnumerator<HubReply>? replies = null;
        try
        {
            yield return await RunAsync(hub, action, StartAsync, reply => DescribeSubject(reply, action));
            while (await replies!.MoveNextAsync())
                yield return replies.Current;
        }
        finally
        {
            if (replies is not null)
                await replies.DisposeAsync();
        }

        async Task<HubReply> StartAsync()
        {
            replies = handle().GetAsyncEnumerator(cancellationToken);
            await replies.MoveNextAsync();
            return replies.Current;
        }
    }

    /// <summary>Runs a call that blocks on the hub's database.</summary>
    /// <exception cref="FaultException">FA-7098: the database has failed, or does not answer.</exception>
    internal static async Task<T> UseDatabaseAsync<T>(OperatorHub hub, Func<T> call)
    {
        try
        {
            return await StateDatabase.RunOnOwnThread(call).WaitAsync(OperatorHub.Timeout);
        }
        catch (Exception e) when (e is DbException or TimeoutException)
        {
            var problem = hub.Storage();
            throw new FaultException(new Fault(JobFaults.HubNotReady,
                $"The hub is not responding. {problem?.What ?? "Its database cannot be used."}", "node.storage",
                problem?.Fix ?? "Check that the database is running and has free space, then try again."));
        }
    }

    private static Fault? FindRefusal(OperatorHub hub, HubAction action)
    {
        var caller = hub.Caller;
        if (!action.Roles.Contains(caller.Role))
            return new Fault(InfrastructureFaults.RoleRefused,
                $"The role {EnumNames.Of(caller.Role)} may not run '{action.Command}'.", caller.Name,
                $"Use the identity of a person with one of these roles: {ListRoles(action)}.");
        // An expired members file may still list a revoked person. So people may then run only the 'members' commands,
        // which replace that file.
        if (caller == Caller.Machine || action.Command.StartsWith("members ", StringComparison.Ordinal))
            return null;
        return hub.Identity?.Members.CheckExpiry(hub.Clock.GetUtcNow());
    }

    private static string ListRoles(HubAction action) => string.Join(", ", action.Roles.Select(EnumNames.Of));

    // Whether the audit trail records this fault as the outcome of the action. A timeout is not recorded: the change
    // may still take effect, so its entry stays "begun". A node that is not the leader records its refusal only for a
    // journaled action, which has a "begun" entry to close.
    private static bool ShouldRecordRefusal(FaultException refused, HubAction action)
    {
        if (refused.Faults[0].Number == InfrastructureFaults.NodeNotLeading)
            return action.IsJournaled;
        return refused.Faults[0].Number != JobFaults.HubNotReady;
    }

    // Only a stop that has changed its job is recorded, so a stolen key still cannot fill the trail.
    private static async Task<T> StopBeyondQuotaAsync<T>(OperatorHub hub, TrailEntry entry, Func<Task<T>> run)
    {
        var result = await run();
        if (result is JobChanged { New: true })
            await WriteAsync(hub, entry with { Outcome = "accepted" });
        return result;
    }

    private static int CountEntry(OperatorHub hub, TrailEntry entry) =>
        hub.Caller == Caller.Machine ? 0 : hub.IncrementAuditCount(entry);

    // Writes an entry unless the caller has exceeded the hourly quota of audit entries. The first excess is recorded as
    // a refusal. Each excess throws, until the hour ends.
    private static async Task WriteWithQuotaAsync(OperatorHub hub, TrailEntry entry)
    {
        var count = CountEntry(hub, entry);
        if (UserQuota.CheckTrail(entry.Person, count) is not { } fault)
        {
            await WriteAsync(hub, entry);
            return;
        }
        if (count == UserQuota.MaxEntriesInHour + 1)
            await WriteAsync(hub, entry with { Outcome = $"refused {fault.Code}" });
        throw new FaultException(fault);
    }

    private static async Task WriteAsync(OperatorHub hub, TrailEntry entry)
    {
        if (hub.Trail is not { } trail)
            return;
        await UseDatabaseAsync(hub, () =>
        {
            trail.Write(entry);
            return entry;
        });
    }

    // A long value, such as the text of a file, appears as the beginning of its hash.
    private static string DescribeArguments(OperatorCommand command, OperatorRequest request)
    {
        var values = JsonSerializer.SerializeToNode(request, command.RequestType, JsonSerializerOptions.Web)!;
        var parts = new List<string>();
        foreach (var (name, value) in values.AsObject())
        {
            var text = $"{value}";
            if (text.Length > MaxValueLength || text.Contains('\n'))
                text = $"sha256:{Digest.Of(Encoding.UTF8.GetBytes(text)).ToString()[..16]}";
            if (text.Length > 0)
                parts.Add($"{name}={text}");
        }
        return string.Join(' ', parts);
    }

    // For a submitted file, the arguments do not contain the name of the job or study. Take it from the reply.
    private static string DescribeSubject(HubReply reply, HubAction action)
    {
        if (action.Object.StartsWith("name=", StringComparison.Ordinal))
            return "";
        return reply switch
        {
            StudyDetails study => $"study={study.Name}",
            JobAccepted accepted => $"job={accepted.Job}",
            MembersPushed pushed => $"version={pushed.Version}",
            _ => "",
        };
    }
}
