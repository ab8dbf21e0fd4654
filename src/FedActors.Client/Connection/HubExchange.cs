using System.Net;
using System.Net.Http.Json;
using System.Runtime.CompilerServices;
using System.Text.Json;
using FedActors.Client.Verification;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Api;
using FedActors.Runtime.Commands;
using FedActors.Runtime.Faults;
using FedActors.Runtime.Transport;

namespace FedActors.Client.Connection;

/// <summary>
/// One HTTP request to the hub's leader. After a failover, the static methods repeat it at the new leader, unless it
/// could act twice. The replies are not checked, so only <see cref="OperatorClient"/> may use this class.
/// </summary>
internal sealed class HubExchange(HubEndpoint hub, LeaderCall call)
{
    private const int PieceBytes = 1 << 18;
    private const string NotAnEndpoint = "the program at this address is not a management endpoint";
    private const string ClosedEarly = "the connection was closed before the answer was complete";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    private enum Wait { Question, Change, Transfer }

    /// <summary>Sends a command, and returns the hub's replies one by one.</summary>
    /// <exception cref="FaultException">The node cannot be reached, or it refused the command.</exception>
    public static async IAsyncEnumerable<OperatorReply> AskAsync(
        OperatorRequest request, HubEndpoint hub, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        // The hub knows a signed study or job by its hash. KnownEnds keeps a repeated submission from undoing an abort.
        var isIdempotent = !OperatorPalette.Find(request).IsChange
            || request is OperatorRequest.ProposeStudy or OperatorRequest.SubmitJob;
        var rounds = new HashSet<string>();
        IAsyncEnumerator<OperatorReply>? replies = null;
        try
        {
            while (await hub.RetryAsync(isIdempotent, MoveNextAsync, cancellationToken))
            {
                // A new leader tells a job's rounds from the beginning.
                var reply = replies!.Current;
                if (reply.Document is not (CommittedRound or FailedAttempt) || rounds.Add($"{reply.Document.ToJson()}"))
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
            throw Unreachable(hub, Explain(e));
        }
    }

    private async IAsyncEnumerable<OperatorReply> SendAsync(OperatorRequest request)
    {
        var command = OperatorPalette.Find(request);
        var wait = command.IsChange ? Wait.Change : Wait.Question;
        using var http = hub.CreateClient();
        using var message = WriteMessage(command, request);
        message.Version = http.DefaultRequestVersion;
        using var response = await ReachAsync(
            http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead, call.Token), wait);
        await ThrowIfFailedAsync(response);
        using var lines = new StreamReader(await ReachAsync(response.Content.ReadAsStreamAsync(call.Token), wait));
        if (response.Content.Headers.ContentType?.MediaType != "text/event-stream")
        {
            yield return ReadReply(hub, await ReachAsync(lines.ReadToEndAsync(call.Token), Wait.Transfer));
            yield break;
        }
        var hasFailed = false;
        while (true)
        {
            var line = await ReachAsync(lines.ReadLineAsync(call.Token).AsTask(), wait)
                ?? throw Unreachable(hub, ClosedEarly);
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
        using var content = new Upload(bytes, progress);
        var address = hub.Locate(call.Address, path);
        using var response = await ReachAsync(http.PutAsync(address, content, call.Token), Wait.Transfer);
        await ThrowIfFailedAsync(response);
    }

    private async Task<ByteString> DownloadAsync(string path, TransferProgress? progress)
    {
        using var http = hub.CreateClient();
        var address = hub.Locate(call.Address, path);
        using var response = await ReachAsync(
            http.GetAsync(address, HttpCompletionOption.ResponseHeadersRead, call.Token), Wait.Transfer);
        await ThrowIfFailedAsync(response);
        if (response.Content.Headers.ContentLength is not { } length || length > Array.MaxLength)
            throw Unreachable(hub, NotAnEndpoint);
        var file = await ReachAsync(ReadAsync(response.Content, (int)length, progress, call.Token), Wait.Transfer);
        return ByteString.Own(file);
    }

    private static async Task<byte[]> ReadAsync(
        HttpContent content, int length, TransferProgress? progress, CancellationToken cancellationToken)
    {
        await using var body = await content.ReadAsStreamAsync(cancellationToken);
        var bytes = new byte[length];
        for (var done = 0; done < length;)
        {
            var piece = bytes.AsMemory(done, Math.Min(PieceBytes, length - done));
            await body.ReadExactlyAsync(piece, cancellationToken);
            done += piece.Length;
            progress?.Report(done, length);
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
            throw new FaultException(new Fault(RuntimeFaults.EndpointFailed,
                $"The program at this address failed with the HTTP status {(int)response.StatusCode}, and gave no "
                    + "reason.", $"{call.Address}", "Read the hub's log. Check that --node names the hub."));
        throw ReadFailure(hub, await ReachAsync(response.Content.ReadAsStringAsync(call.Token), Wait.Question));
    }

    // A command can take long, for example the export of a large model. A frozen hub does not even answer /livez.
    private async Task<T> WhileAliveAsync<T>(Task<T> answer, Wait wait)
    {
        var cancellationToken = call.Token;
        while (await Task.WhenAny(answer, Task.Delay(Timeout, cancellationToken)) != answer)
        {
            using var http = hub.CreateClient();
            // On a slow line, the probe would wait behind the weights. HTTP/1.1 gives it another connection.
            if (wait == Wait.Transfer)
                http.DefaultRequestVersion = HttpVersion.Version11;
            try
            {
                (await http.GetAsync(hub.Locate(call.Address, "livez"), cancellationToken)
                    .WaitAsync(Timeout, cancellationToken)).Dispose();
            }
            catch (TimeoutException) when (answer.IsCompleted)
            {
                break;
            }
            catch (TimeoutException)
            {
                hub.RetireConnection();
                throw Unreachable(hub, "the hub accepted the connection, but does not answer"
                    + (wait == Wait.Change ? ". The hub may still run the command if it wakes up" : ""));
            }
        }
        return await answer;
    }

    private HttpRequestMessage WriteMessage(OperatorCommand command, OperatorRequest request)
    {
        var address = hub.Locate(call.Address, command.Path);
        var values = JsonSerializer.SerializeToNode(request, command.RequestType, JsonSerializerOptions.Web)!;
        if (command.IsChange)
            return new HttpRequestMessage(HttpMethod.Post, address) { Content = JsonContent.Create(values) };
        var query = values.AsObject().Where(pair => pair.Value is not null)
            .Select(pair => $"{pair.Key}={Uri.EscapeDataString($"{pair.Value}")}");
        return new HttpRequestMessage(HttpMethod.Get, new UriBuilder(address) { Query = string.Join('&', query) }.Uri);
    }

    // A person's connection ends at the hub itself. So a reply that cannot be read is a false one.
    private static OperatorReply ReadReply(HubEndpoint hub, string json)
    {
        if (TryRead(() => UnverifiedReply.Parse<OperatorReply>(json)) is { } reply)
            return reply;
        throw hub.Person is null ? DescribeStranger(hub) : UnverifiedReply.Refuse(
            "The hub has sent a reply that cannot be read. It may run another version of FedActors.");
    }

    private static FaultException ReadFailure(HubEndpoint hub, string json)
    {
        var isMarked = hub.Person is not null;
        return TryRead(() => UnverifiedReply.Quote(UnverifiedReply.Parse<FailureReply>(json), isMarked).ToException())
            ?? DescribeStranger(hub);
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

    private async Task<T> ReachAsync<T>(Task<T> answer, Wait wait)
    {
        try
        {
            return await WhileAliveAsync(answer, wait);
        }
        catch (OperationCanceledException) when (call.IsReplaced)
        {
            throw Unreachable(hub, "its leader was replaced before it answered");
        }
        // The client cancels a connection that nobody answers. That is no interruption by the user.
        catch (OperationCanceledException e) when (e.InnerException is TimeoutException)
        {
            throw Unreachable(hub, "nobody answers at this address");
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            throw Unreachable(hub, Explain(e));
        }
    }

    // The exception's own message is for programmers. It may also quote the hub, or the proxy's password.
    private static string Explain(Exception failure) => (failure as HttpRequestException)?.HttpRequestError switch
    {
        HttpRequestError.ProxyTunnelError => "the proxy does not connect to it",
        HttpRequestError.NameResolutionError => "this machine finds no address for it, or for its proxy",
        HttpRequestError.ConnectionError => "nobody accepts a connection at this address",
        HttpRequestError.SecureConnectionError => "the TLS handshake has failed, or its certificate is not valid",
        HttpRequestError.InvalidResponse => NotAnEndpoint,
        _ => ClosedEarly,
    };

    /// <summary>The fault for an answer that no hub gives.</summary>
    public static FaultException DescribeStranger(HubEndpoint hub) => Unreachable(hub, NotAnEndpoint);

    private static FaultException Unreachable(HubEndpoint hub, string reason)
    {
        var endpoint = hub.Person is null ? "The hub's management endpoint" : "The hub";
        return new FaultException(new Fault(RuntimeFaults.EndpointUnreachable,
            $"{endpoint} cannot be reached: {reason}.", string.Join(", ", hub.Leader.ListNodes()), hub.Advice));
    }

    /// <summary>Sends bytes piece by piece, and reports each piece.</summary>
    private sealed class Upload(ReadOnlyMemory<byte> bytes, TransferProgress progress) : HttpContent
    {
        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            for (var done = 0; done < bytes.Length;)
            {
                var piece = bytes.Slice(done, Math.Min(PieceBytes, bytes.Length - done));
                await stream.WriteAsync(piece);
                done += piece.Length;
                progress.Report(done, bytes.Length);
            }
        }

        protected override bool TryComputeLength(out long length)
        {
            length = bytes.Length;
            return true;
        }
    }
}
