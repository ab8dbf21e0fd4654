using System.Net;
using System.Net.Http.Json;
using System.Runtime.CompilerServices;
using System.Text.Json;
using FedActors.Client.Sealed;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Api;
using FedActors.Runtime.Commands;
using FedActors.Runtime.Faults;
using FedActors.Runtime.Transport;

namespace FedActors.Client.Connection;

/// <summary>Speaks HTTP with the hub. Its replies are not checked, so only <see cref="OperatorClient"/> may use it.
/// </summary>
internal static class HubExchange
{
    private const int PieceBytes = 1 << 18;
    private const string NotAnEndpoint = "the program at this address is not a management endpoint";
    private const string ClosedEarly = "the connection was closed before the answer was complete";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    private enum Wait { Question, Change, Transfer }

    /// <summary>Sends a command, and returns the hub's replies one by one.</summary>
    /// <exception cref="FaultException">The node cannot be reached, or it refused the command.</exception>
    public static async IAsyncEnumerable<OperatorReply> AskAsync(
        OperatorRequest request, HubEndpoint node, [EnumeratorCancellation] CancellationToken cancel)
    {
        var command = OperatorPalette.Find(request);
        var wait = command.IsChange ? Wait.Change : Wait.Question;
        using var http = node.CreateClient();
        using var message = WriteMessage(command, node, request);
        message.Version = http.DefaultRequestVersion;
        using var response = await ReachAsync(node, () => WhileAliveAsync(
            http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead, cancel), node, wait, cancel));
        await ThrowIfFailedAsync(node, response, cancel);
        await using var stream = await ReachAsync(node, () => response.Content.ReadAsStreamAsync(cancel));
        if (response.Content.Headers.ContentType?.MediaType != "text/event-stream")
        {
            var body = await ReachAsync(node, () => new StreamReader(stream).ReadToEndAsync(cancel));
            yield return ReadReply(node, body);
            yield break;
        }
        using var lines = new StreamReader(stream);
        var hasFailed = false;
        while (true)
        {
            var line = await ReachAsync(
                    node, () => WhileAliveAsync(lines.ReadLineAsync(cancel).AsTask(), node, wait, cancel))
                ?? throw Unreachable(node, ClosedEarly);
            if (line == "event: end")
                yield break;
            hasFailed |= line == "event: fault";
            if (!line.StartsWith("data: ", StringComparison.Ordinal))
                continue;
            var data = line["data: ".Length..];
            if (hasFailed)
                throw ReadFailure(node, data);
            yield return ReadReply(node, data);
        }
    }

    /// <summary>Uploads the weights that a submitted job waits for.</summary>
    /// <exception cref="FaultException">The node cannot be reached, or it refused the weights.</exception>
    public static async Task SendWeightsAsync(
        HubEndpoint node, string job, GlobalModel weights, TransferProgress progress, CancellationToken cancel)
    {
        using var http = node.CreateClient();
        using var content = new Upload(weights.ParameterBytes(), progress);
        var address = new Uri(node.Address, $"weights/{Uri.EscapeDataString(job)}");
        using var response = await ReachAsync(node, () => WhileAliveAsync(
            http.PutAsync(address, content, cancel), node, Wait.Transfer, cancel));
        await ThrowIfFailedAsync(node, response, cancel);
    }

    /// <summary>Downloads the encrypted weights of a job's result.</summary>
    /// <exception cref="FaultException">The node cannot be reached, or the job has no model.</exception>
    public static async Task<ByteString> FetchModelAsync(
        HubEndpoint node, string job, TransferProgress progress, CancellationToken cancel)
    {
        using var http = node.CreateClient();
        var address = new Uri(node.Address, $"models/{Uri.EscapeDataString(job)}");
        using var response = await ReachAsync(node, () => WhileAliveAsync(
            http.GetAsync(address, HttpCompletionOption.ResponseHeadersRead, cancel), node, Wait.Transfer, cancel));
        await ThrowIfFailedAsync(node, response, cancel);
        if (response.Content.Headers.ContentLength is not { } length || length > Array.MaxLength)
            throw Unreachable(node, NotAnEndpoint);
        var file = await ReachAsync(node, () => WhileAliveAsync(
            ReadAsync(response.Content, (int)length, progress, cancel), node, Wait.Transfer, cancel));
        return ByteString.Own(file);
    }

    private static async Task<byte[]> ReadAsync(
        HttpContent content, int length, TransferProgress progress, CancellationToken cancel)
    {
        await using var body = await content.ReadAsStreamAsync(cancel);
        var bytes = new byte[length];
        for (var done = 0; done < length;)
        {
            var piece = bytes.AsMemory(done, Math.Min(PieceBytes, length - done));
            await body.ReadExactlyAsync(piece, cancel);
            done += piece.Length;
            progress.Report(done, length);
        }
        return bytes;
    }

    // A hub explains a failure in JSON. A server error without JSON means that the hub could not even do that.
    private static async Task ThrowIfFailedAsync(
        HubEndpoint node, HttpResponseMessage response, CancellationToken cancel)
    {
        if (response.IsSuccessStatusCode)
            return;
        var isJson = response.Content.Headers.ContentType?.MediaType == "application/json";
        if (!isJson && response.StatusCode >= HttpStatusCode.InternalServerError)
            throw new FaultException(new Fault(RuntimeFaults.EndpointFailed,
                $"The program at this address failed with the HTTP status {(int)response.StatusCode}, and gave no "
                    + "reason.", node.Address.Authority, "Read the hub's log. Check that --node names the hub."));
        throw ReadFailure(node, await ReachAsync(node, () => response.Content.ReadAsStringAsync(cancel)));
    }

    // A command can take long, for example the export of a large model. A frozen hub does not even answer /livez.
    private static async Task<T> WhileAliveAsync<T>(
        Task<T> answer, HubEndpoint node, Wait wait, CancellationToken cancel)
    {
        while (await Task.WhenAny(answer, Task.Delay(Timeout, cancel)) != answer)
        {
            using var http = node.CreateClient();
            // On a slow line, the probe would wait behind the weights. HTTP/1.1 gives it another connection.
            if (wait == Wait.Transfer)
                http.DefaultRequestVersion = HttpVersion.Version11;
            try
            {
                (await http.GetAsync(new Uri(node.Address, "livez"), cancel).WaitAsync(Timeout, cancel)).Dispose();
            }
            catch (TimeoutException) when (answer.IsCompleted)
            {
                break;
            }
            catch (TimeoutException)
            {
                node.RetireConnection();
                throw Unreachable(node, "the hub accepted the connection, but does not answer"
                    + (wait == Wait.Change ? ". The hub may still run the command if it wakes up" : ""));
            }
        }
        return await answer;
    }

    private static HttpRequestMessage WriteMessage(OperatorCommand command, HubEndpoint node, OperatorRequest request)
    {
        var address = new Uri(node.Address, command.Path);
        var values = JsonSerializer.SerializeToNode(request, command.RequestType, JsonSerializerOptions.Web)!;
        if (command.IsChange)
            return new HttpRequestMessage(HttpMethod.Post, address) { Content = JsonContent.Create(values) };
        var query = values.AsObject().Where(pair => pair.Value is not null)
            .Select(pair => $"{pair.Key}={Uri.EscapeDataString($"{pair.Value}")}");
        return new HttpRequestMessage(HttpMethod.Get, new UriBuilder(address) { Query = string.Join('&', query) }.Uri);
    }

    // A person's connection ends at the hub itself. So a reply that cannot be read is a false one.
    private static OperatorReply ReadReply(HubEndpoint node, string json)
    {
        if (TryRead(() => HubsWord.Parse<OperatorReply>(json)) is { } reply)
            return reply;
        throw node.Person is null ? DescribeStranger(node) : HubsWord.Refuse(
            "The hub has sent a reply that cannot be read. It may run another version of FedActors.");
    }

    private static FaultException ReadFailure(HubEndpoint node, string json)
    {
        var isMarked = node.Person is not null;
        return TryRead(() => HubsWord.Quote(HubsWord.Parse<FailureReply>(json), isMarked).ToException())
            ?? DescribeStranger(node);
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

    private static async Task<T> ReachAsync<T>(HubEndpoint node, Func<Task<T>> work)
    {
        try
        {
            return await work();
        }
        // The client cancels a connection that nobody answers. That is no interruption by the user.
        catch (OperationCanceledException e) when (e.InnerException is TimeoutException)
        {
            throw Unreachable(node, "nobody answers at this address");
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            throw Unreachable(node, Explain(e));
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
    public static FaultException DescribeStranger(HubEndpoint node) => Unreachable(node, NotAnEndpoint);

    private static FaultException Unreachable(HubEndpoint node, string reason)
    {
        var endpoint = node.Person is null ? "The hub's management endpoint" : "The hub";
        return new FaultException(new Fault(RuntimeFaults.EndpointUnreachable,
            $"{endpoint} cannot be reached: {reason}.", node.Address.Authority, node.Advice));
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
