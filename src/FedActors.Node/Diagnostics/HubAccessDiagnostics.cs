using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Connection;
using FedActors.Hospital.Faults;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Monitoring;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Configuration;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Node.Diagnostics;

/// <summary>Checks that a hospital reaches each node of the hub, and that the hub accepts its identity.</summary>
internal sealed class HubAccessDiagnostics(DoctorReport report, HospitalOptions hospital, TimeProvider clock)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    public async Task CheckAsync(NodeOptions options, MemberIdentity? identity, bool isRunning)
    {
        if (isRunning)
            CheckContact(new HubConnectivity(options.Data));
        // The check of the identity has already reported these problems.
        if (identity is null || identity.CheckCertificate(clock.GetUtcNow()) is not null)
            return;
        foreach (var hub in hospital.ChooseHubs(identity.Members.List.Hubs))
            await CheckHubAsync(hub, identity);
    }

    private void CheckContact(HubConnectivity connectivity)
    {
        if (connectivity.FindFault(clock.GetUtcNow()) is { } fault)
            report.Warn("connection to the hub", fault);
        else
            report.Add("connection to the hub", "the node is in contact with the hub");
    }

    private async Task CheckHubAsync(HostPort hub, MemberIdentity identity)
    {
        try
        {
            using var client = new HubClient(identity, [hub], hospital.Proxy, clock);
            var me = new HospitalId(identity.Name);
            if (hospital.Cluster is not null && (await client.ProbeAsync(hub)).Cluster is null)
                throw new HubException(ClusterHubClient.ExplainUnlisted(me, hub));
            var asked = clock.GetUtcNow();
            var answer =
                await client.AskAsync(new SessionProtocol.SessionHello(me, Digest.Of(Guid.NewGuid().ToByteArray())),
                Timeout, CancellationToken.None);
            if (ProtocolVersion.CheckAnswer(answer) is { } mismatch)
            {
                report.Add("access to the hub", Health.Fail, mismatch.What, mismatch.Number, mismatch.Fix);
                return;
            }
            report.Add("access to the hub", $"{hub} is the hub and accepts this site");
            if (answer is not SessionProtocol.Challenge challenge)
                return;
            if (challenge.At is { } said)
                new ClockDiagnostics(report, clock).Compare("the hub's", asked, said);
            var version = challenge.MembersVersion;
            if (version < identity.Roster.Version)
                report.Add("members file of the hub", Health.Warn,
                    $"the hub has version {version}, and this hospital has version {identity.Roster.Version}",
                    HospitalFaults.MembersDiffer, "Ask the hub's operator to run 'fedactors members push'.");
        }
        catch (HubException problem) when (problem.Fault.Number == JobFaults.HubNotReady)
        {
            report.Add("access to the hub", Health.Warn, $"{hub} accepts this site, but does not lead the hub",
                JobFaults.HubNotReady,
                    "No action is needed if another hub node is the leader. Otherwise, try again in a moment.");
        }
        catch (HubException trouble)
        {
            var fault = trouble.Fault;
            // A hub that is away can come back by itself. A refusal or an unknown name needs a person.
            var isAway =
                fault.Number == InfrastructureFaults.HubUnreachable && trouble is { IsFinal: false, WasCut: false }
                && trouble.InnerException is not HttpRequestException
                {
                    HttpRequestError: HttpRequestError.NameResolutionError,
                };
            report.Add("access to the hub", isAway ? Health.Warn : Health.Fail,
                $"{hub}: {fault.What}", fault.Number, $"{fault.Fix} The hospital will keep trying.");
        }
        catch (FaultException refused)
        {
            report.Fail("proxy", refused.Faults);
        }
    }
}
