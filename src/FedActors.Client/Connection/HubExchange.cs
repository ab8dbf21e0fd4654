using System.Net;
using System.Net.Http.Json;
using System.Runtime.CompilerServices;
using System.Text.Json;
using FedActors.Client.Verification;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;

namespace FedActors.Client.Connection;

/// <summary>
/// One HTTP request to the hub's leader. After a failover, the static methods repeat it at the new leader, unless it
/// could act twice. The replies are not checked, so only <see cref="OperatorClient"/> may use this class.
/// </summary>
internal sealed class HubExchange(HubEndpoint hub, LeaderCall call)
{
    private const int ChunkBytes = 1 << 18;
    private const string NotAnEndpoint = "the program at this address is not a management endpoint";
    private const string ClosedEarly = "the connection was closed before the answer was complete";

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(15);

    private enum RequestKind { Query, Change, Transfer }

    /// <summary>Sends a command, and returns the hub's replies one by one.</summary>
    /// <exception cref="FaultException">The node cannot be reached, or it refused the command.</exception>
    public static async IAsyncEnumerable<OperatorReply> AskAsync(
        OperatorRequest request, HubEndpoint hub, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // The hub knows a signed study or job by its hash. KnownEnds keeps a repeated submission from undoing an abort.
        var isIdempotent = !OperatorPalette.Find(request).IsChange
            || request is OperatorRequest.ProposeStudy or OperatorRequest.SubmitJob;
        var seenRounds = new HashSet<string>();
        IAsyncEnumerator<OperatorReply>? replies = null;
        try
        {
            while (await hub.RetryAsync(isIdempotent, MoveNextAsync, cancellationToken))
            {
                // After a failover, the new leader streams a job's rounds from the start. Skip the duplicates.
                var reply = replies!.Current;
                if (reply.Document is not (CommittedRound or FailedAttempt)
                    || seenRounds.Add($"{reply.Document.ToJson()}"))
                    yield return reply;
            }
        }
        finally
        {
            if (replies is not null)
                await replies.DisposeAsync();
        }

        async Task<bool> MoveNextAsync()
        {
            replies ??= AskOnceAsync().GetAsyncEnumerator(cancellationToken);
            try
            {
                return await replies.MoveNextAsync();
            }
            catch (FaultException)
            {
                replies = null;
                throw;
            }
        }

        async IAsyncEnumerable<OperatorReply> AskOnceAsync()
        {
            using var call = await BeginAsync(hub, cancellationToken);
            await foreach (var reply in new HubExchange(hub, call).SendAsync(request))
                yield return reply;
        }
    }

    /// <summary>Uploads bytes to a path of the hub.</summary>
    /// <exception cref="FaultException">The node cannot be reached, or it refused the bytes.</exception>
    public static Task PutAsync(
        HubEndpoint hub, string path, ReadOnlyMemory<byte> bytes, TransferProgress progress,
        CancellationToken cancellationToken) =>
        hub.RetryAsync(isIdempotent: true, async () =>
        {
            using var call = await BeginAsync(hub, cancellationToken);
            await new HubExchange(hub, call).UploadAsync(path, bytes, progress);
            return true;
        }, cancellationToken);

    /// <summary>Downloads the bytes at a path of the hub.</summary>
    /// <exception cref="FaultException">The node cannot be reached, or it refused the request.</exception>
    public static Task<ByteString> GetAsync(
        HubEndpoint hub, string path, TransferProgress? progress, CancellationToken cancellationToken) =>
        hub.RetryAsync(isIdempotent: true, async () =>
        {
            using var call = await BeginAsync(hub, cancellationToken);
            return await new HubExchange(hub, call).DownloadAsync(path, progress);
        }, cancellationToken);

    private static async Task<LeaderCall> BeginAsync(HubEndpoint hub, CancellationToken cancellationToken)
    {
        try
        {
            return await hub.Leader.BeginAsync(cancellationToken);
        }
        catch (HttpRequestException e)
        {
            throw CreateUnreachableFault(hub, DescribeNetworkError(e));
        }
    }

    private async IAsyncEnumerable<OperatorReply> SendAsync(OperatorRequest request)
    {
        var command = OperatorPalette.Find(request);
        var kind = command.IsChange ? RequestKind.Change : RequestKind.Query;
        using var http = hub.CreateClient();
        using var message = CreateHttpRequest(command, request);
        message.Version = http.DefaultRequestVersion;
        using var response = await AwaitResponseAsync(
            http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead, call.Token), kind);
        await ThrowIfFailedAsync(response);
        using var lines =
            new StreamReader(await AwaitResponseAsync(response.Content.ReadAsStreamAsync(call.Token), kind));
        if (response.Content.Headers.ContentType?.MediaType != "text/event-stream")
        {
            yield return ReadReply(
                hub, await AwaitResponseAsync(lines.ReadToEndAsync(call.Token), RequestKind.Transfer));
            yield break;
        }
        // The rest of the response is a stream of server-sent events.
        var hasFailed = false;
        while (true)
        {
            var line = await AwaitResponseAsync(lines.ReadLineAsync(call.Token).AsTask(), kind)
                ?? throw CreateUnreachableFault(hub, ClosedEarly);
            if (line == "event: end")
                yield break;
            hasFailed |= line == "event: fault";
            if (!line.StartsWith("data: ", StringComparison.Ordinal))
                continue;
            var data = line["data: ".Length..];
            if (hasFailed)
                throw ReadFailure(hub, data);
            yield return ReadReply(hub, data);
        }
    }

    private async Task UploadAsync(string path, ReadOnlyMemory<byte> bytes, TransferProgress progress)
    {
        using var http = hub.CreateClient();
        using var content = new ProgressContent(bytes, progress);
        var address = hub.GetUri(call.Address, path);
        using var response =
            await AwaitResponseAsync(http.PutAsync(address, content, call.Token), RequestKind.Transfer);
        await ThrowIfFailedAsync(response);
    }

    private async Task<ByteString> DownloadAsync(string path, TransferProgress? progress)
    {
        using var http = hub.CreateClient();
        var address = hub.GetUri(call.Address, path);
        using var response = await AwaitResponseAsync(
            http.GetAsync(address, HttpCompletionOption.ResponseHeadersRead, call.Token), RequestKind.Transfer);
        await ThrowIfFailedAsync(response);
        if (response.Content.Headers.ContentLength is not { } length || length > Array.MaxLength)
            throw CreateUnreachableFault(hub, NotAnEndpoint);
        var file =
            await AwaitResponseAsync(
                ReadAsync(response.Content, (int)length, progress, call.Token), RequestKind.Transfer);
        return ByteString.Wrap(file);
    }

    private static async Task<byte[]> ReadAsync(
        HttpContent content, int length, TransferProgress? progress, CancellationToken cancellationToken)
    {
        await using var body = await content.ReadAsStreamAsync(cancellationToken);
        var bytes = new byte[length];
        for (var transferred = 0; transferred < length;)
        {
            var chunk = bytes.AsMemory(transferred, Math.Min(ChunkBytes, length - transferred));
            await body.ReadExactlyAsync(chunk, cancellationToken);
            transferred += chunk.Length;
            progress?.Report(transferred, length);
        }
        return bytes;
    }

    // A hub explains a failure in JSON. A server error without JSON means that the hub could not even do that.
    private async Task ThrowIfFailedAsync(HttpResponseMessage response)
    {
        if (response.IsSuccessStatusCode)
            return;
        var isJson = response.Content.Headers.ContentType?.MediaType == "application/json";
        if (!isJson && response.StatusCode >= HttpStatusCode.InternalServerError)
            throw new FaultException(new Fault(InfrastructureFaults.EndpointFailed,
                $"The program at this address failed with HTTP status {(int)response.StatusCode} and gave no "
                    + "reason.", $"{call.Address}", "Read the hub's log, and check that --node points to the hub."));
        throw ReadFailure(
            hub, await AwaitResponseAsync(response.Content.ReadAsStringAsync(call.Token), RequestKind.Query));
    }

    // Waits without a deadline, because a command such as a large export can be slow. Probes /livez periodically to
    // detect a frozen hub.
    private async Task<T> AwaitWhileHubIsAliveAsync<T>(Task<T> pending, RequestKind kind)
    {
        var cancellationToken = call.Token;
        while (await Task.WhenAny(pending, Task.Delay(ProbeTimeout, cancellationToken)) != pending)
        {
            using var http = hub.CreateClient();
            // On a slow line, the probe would wait behind the weights. HTTP/1.1 gives it another connection.
            if (kind == RequestKind.Transfer)
                http.DefaultRequestVersion = HttpVersion.Version11;
            try
            {
                (await http.GetAsync(hub.GetUri(call.Address, "livez"), cancellationToken)
                    .WaitAsync(ProbeTimeout, cancellationToken)).Dispose();
            }
            catch (TimeoutException) when (pending.IsCompleted)
            {
                break;
            }
            catch (TimeoutException)
            {
                hub.RetireConnection();
                throw CreateUnreachableFault(hub, "the hub accepted the connection, but is not responding"
                    + (kind == RequestKind.Change ? ". The hub may still run the command if it wakes up" : ""));
            }
        }
        return await pending;
    }

    private HttpRequestMessage CreateHttpRequest(OperatorCommand command, OperatorRequest request)
    {
        var address = hub.GetUri(call.Address, command.Path);
        var values = JsonSerializer.SerializeToNode(request, command.RequestType, JsonSerializerOptions.Web)!;
        if (command.IsChange)
            return new HttpRequestMessage(HttpMethod.Post, address) { Content = JsonContent.Create(values) };
        var query = values.AsObject().Where(pair => pair.Value is not null)
            .Select(pair => $"{pair.Key}={Uri.EscapeDataString($"{pair.Value}")}");
        return new HttpRequestMessage(HttpMethod.Get, new UriBuilder(address) { Query = string.Join('&', query) }.Uri);
    }

    // A user's connection is authenticated end to end, so an unreadable reply must come from the hub itself.
    private static OperatorReply ReadReply(HubEndpoint hub, string json)
    {
        if (TryRead(() => UnverifiedReply.Parse<OperatorReply>(json)) is { } reply)
            return reply;
        throw hub.Person is null ? CreateNotAHubFault(hub) : UnverifiedReply.CreateVerificationFault(
            "The hub sent a reply that cannot be read. It may be running a different version of FedActors.");
    }

    private static FaultException ReadFailure(HubEndpoint hub, string json)
    {
        var isMarked = hub.Person is not null;
        return TryRead(
            () => UnverifiedReply.SanitizeFailure(UnverifiedReply.Parse<FailureReply>(json), isMarked).ToException())
            ?? CreateNotAHubFault(hub);
    }

    private static T? TryRead<T>(Func<T> read) where T : class
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is JsonException or FormatException or OverflowException or ArgumentException)
        {
            return null;
        }
    }

    private async Task<T> AwaitResponseAsync<T>(Task<T> pending, RequestKind kind)
    {
        try
        {
            return await AwaitWhileHubIsAliveAsync(pending, kind);
        }
        catch (OperationCanceledException) when (call.IsReplaced)
        {
            throw CreateUnreachableFault(hub, "its leader was replaced before it answered");
        }
        // The client cancels a connection that nobody answers. That is no interruption by the user.
        catch (OperationCanceledException e) when (e.InnerException is TimeoutException)
        {
            throw CreateUnreachableFault(hub, "there is no response from this address");
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            throw CreateUnreachableFault(hub, DescribeNetworkError(e));
        }
    }

    // The exception's own message is for programmers. It may also quote the hub, or the proxy's password.
    private static string DescribeNetworkError(Exception failure) =>
        (failure as HttpRequestException)?.HttpRequestError switch
        {
            HttpRequestError.ProxyTunnelError => "the proxy could not connect to it",
            HttpRequestError.NameResolutionError => "this machine cannot resolve its address or its proxy's",
            HttpRequestError.ConnectionError => "nothing is accepting connections at this address",
            HttpRequestError.SecureConnectionError =>
                "the TLS handshake failed. Its certificate is not valid, or this system lacks TLS 1.3",
            HttpRequestError.InvalidResponse => NotAnEndpoint,
            _ => ClosedEarly,
        };

    /// <summary>Creates the fault for a response that cannot have come from a hub.</summary>
    public static FaultException CreateNotAHubFault(HubEndpoint hub) => CreateUnreachableFault(hub, NotAnEndpoint);

    private static FaultException CreateUnreachableFault(HubEndpoint hub, string reason)
    {
        var endpoint = hub.Person is null ? "The hub's management endpoint" : "The hub";
        return new FaultException(new Fault(InfrastructureFaults.EndpointUnreachable,
            $"{endpoint} cannot be reached: {reason}.", string.Join(", ", hub.Leader.ListNodes()), hub.Advice));
    }

    /// <summary>Uploads bytes in chunks, and reports progress after each chunk.</summary>
    private sealed class ProgressContent(ReadOnlyMemory<byte> bytes, TransferProgress progress) : HttpContent
    {
        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            for (var transferred = 0; transferred < bytes.Length;)
            {
                var chunk = bytes.Slice(transferred, Math.Min(ChunkBytes, bytes.Length - transferred));
                await stream.WriteAsync(chunk);
                transferred += chunk.Length;
                progress.Report(transferred, bytes.Length);
            }
        }

        protected override bool TryComputeLength(out long length)
        {
            length = bytes.Length;
            return true;
        }
    }
}
