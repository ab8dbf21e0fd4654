using System.Text.Json;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Configuration;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FedActors.Node.Monitoring;

/// <summary>Posts one message for each <see cref="Alert"/> to <c>node.webhook</c>. A file remembers what the receiver
/// has accepted. So a restart loses no message. A restarted hub may report a stuck job again.</summary>
internal sealed class Webhook(
    NodeOptions node, MemberIdentity identity, IAlertSource needs, TimeProvider clock, ILogger<Webhook> log)
        : BackgroundService
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private readonly string _file = Path.Combine(node.Data, "webhook.told");

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // A redirection could lead to an address without TLS.
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false, Proxy = new HubProxy(ProxyOptions.OfSystem) };
        using var http = new HttpClient(handler) { Timeout = Timeout };
        string? lastFailure = null;
        while (true)
        {
            var failure = await TryTellAsync(http, stoppingToken);
            if (failure is not null && failure != lastFailure)
                log.LogWarning("{Fault}", new Fault(NodeFaults.WebhookFailed,
                    $"The node cannot send to its webhook: {failure}.", "node.webhook",
                    "The node will retry every minute."));
            lastFailure = failure;
            await Task.Delay(failure is null ? Pause : PauseAfterFailure, clock, stoppingToken);
        }
    }

    // Returns the reason of a failure. It never holds the address, which may be a secret.
    private async Task<string?> TryTellAsync(HttpClient http, CancellationToken cancellationToken)
    {
        try
        {
            var due = (await needs.ListAsync(cancellationToken)).Where(alert => alert.IsDue).ToList();
            var told = File.Exists(_file) ? (await File.ReadAllLinesAsync(_file, cancellationToken)).ToHashSet() : [];
            foreach (var need in due.Where(need => !told.Contains(Identify(need))))
            {
                using var answer = await http.PostAsync(node.Webhook, Describe(need), cancellationToken);
                if (!answer.IsSuccessStatusCode)
                    return $"HTTP status {(int)answer.StatusCode}";
                told.Add(Identify(need));
                PrivateFile.WriteAllText(_file, string.Join('\n', due.Select(Identify).Where(told.Contains)));
            }
            return null;
        }
        // A node that is still starting has nothing to tell.
        catch (FaultException e) when (e.ExitCode == ExitCode.NotReady)
        {
            return null;
        }
        // No failure here may stop the node.
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            return e switch
            {
                HttpRequestException request => $"{request.HttpRequestError}",
                FaultException fault => $"The node cannot tell what is pending ({fault.Faults[0].Code})",
                _ => e.GetType().Name,
            };
        }
    }

    private static string Identify(Alert alert) => Invariant($"{alert.Kind} {alert.Name} {alert.Since:O}");

    // Slack, Mattermost and Rocket.Chat show the key text.
    private StringContent Describe(Alert alert)
    {
        var message = new
        {
            Text = $"FedActors at {identity.Name}: {alert.Text}",
            Site = identity.Name,
            alert.Kind,
            alert.Name,
            alert.Since,
        };
        return new StringContent(
            JsonSerializer.Serialize(message, JsonSerializerOptions.Web), null, "application/json");
    }
}
