//  The pipes to a script in a job with noise for patients
//      The node writes one frame, and the script answers with one frame. So the script never has two patients at once,
//      and the node knows the patient at hand.
//  Frame:    two lengths as 32-bit numbers, a JSON message, and a body. See docs/trainers.md.
//  Trust:    the script can write anything. The node reads only a body of the length that it expects.

using System.Buffers.Binary;
using System.Diagnostics;
using System.Text.Json;

namespace FedActors.Data.Programs;

/// <summary>A script's answer to one frame. Other fields are ignored.</summary>
/// <param name="Error">Why a patient has failed. It can quote one of her values.</param>
/// <param name="Predicts">After a model: whether the script has a function for predictions.</param>
internal sealed record ScriptReply(string? Type, string? Error, bool Predicts)
{
    public const string Numbers = "numbers", OutOfMemory = "out-of-memory";
}

/// <summary>Exchanges frames with one process. After any exception, the process must be ended.</summary>
internal sealed class PatientPipes : IDisposable
{
    private const int HeadBytes = 2 * sizeof(int);

    private readonly Stream _toScript;
    private readonly Stream _fromScript;
    private readonly CancellationTokenSource _exited = new();
    private readonly CancellationToken _exit;
    private readonly MemoryStream _frame = new();
    private readonly byte[] _head = new byte[HeadBytes];

    /// <param name="process">Its standard input and output are redirected.</param>
    public PatientPipes(Process process)
    {
        _toScript = process.StandardInput.BaseStream;
        _fromScript = new BufferedStream(process.StandardOutput.BaseStream, 1 << 16);
        _exit = _exited.Token;
        _ = NoticeExitAsync(process);
    }

    /// <summary>Whether the process has answered for a patient.</summary>
    public bool HasServed { get; set; }

    /// <param name="numbers">Receives the body of a reply of the type <see cref="ScriptReply.Numbers"/>.</param>
    /// <exception cref="EndOfStreamException">The script has ended.</exception>
    /// <exception cref="TimeoutException">It has not answered within <paramref name="timeout"/>.</exception>
    /// <exception cref="FormatException">Its answer does not fit.</exception>
    public async ValueTask<ScriptReply> AskAsync(
        object message, ReadOnlyMemory<byte> body, Memory<byte> numbers, TimeSpan timeout, CancellationToken stop)
    {
        // A child of the script can keep the pipes open after the script's end.
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop, _exit);
        limit.CancelAfter(timeout);
        try
        {
            await _toScript.WriteAsync(BuildFrame(message, body.Span), limit.Token);
            await _toScript.FlushAsync(limit.Token);
            return await ReadReplyAsync(numbers, limit.Token);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException or OperationCanceledException)
        {
            stop.ThrowIfCancellationRequested();
            if (e is OperationCanceledException && !_exit.IsCancellationRequested)
                throw new TimeoutException();
            throw new EndOfStreamException();
        }
        catch (JsonException)
        {
            throw new FormatException("A message is no JSON object.");
        }
    }

    /// <summary>Tells the script that there is no further patient.</summary>
    public void EndInput() => _toScript.Dispose();

    /// <summary>Call this after the end of the process.</summary>
    public void Dispose()
    {
        _toScript.Dispose();
        _fromScript.Dispose();
        _frame.Dispose();
        _exited.Dispose();
    }

    private async Task NoticeExitAsync(Process process)
    {
        await process.WaitForExitAsync();
        try
        {
            await _exited.CancelAsync();
        }
        catch (ObjectDisposedException)
        {
            // The node has ended the process, and asks nothing more.
        }
    }

    private ReadOnlyMemory<byte> BuildFrame(object message, ReadOnlySpan<byte> body)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(message);
        BinaryPrimitives.WriteInt32LittleEndian(_head, json.Length);
        BinaryPrimitives.WriteInt32LittleEndian(_head.AsSpan(sizeof(int)), body.Length);
        _frame.SetLength(0);
        _frame.Write(_head);
        _frame.Write(json);
        _frame.Write(body);
        return _frame.GetBuffer().AsMemory(0, (int)_frame.Length);
    }

    private async ValueTask<ScriptReply> ReadReplyAsync(Memory<byte> numbers, CancellationToken stop)
    {
        await _fromScript.ReadExactlyAsync(_head, stop);
        var messageBytes = BinaryPrimitives.ReadUInt32LittleEndian(_head);
        var bodyBytes = BinaryPrimitives.ReadUInt32LittleEndian(_head.AsSpan(sizeof(int)));
        if (messageBytes > ProgramMessage.Longest)
            throw new FormatException("A message is too long.");
        var json = new byte[messageBytes];
        await _fromScript.ReadExactlyAsync(json, stop);
        var reply = JsonSerializer.Deserialize<ScriptReply>(json, JsonSerializerOptions.Web)
            ?? throw new JsonException();

        var expected = reply.Type == ScriptReply.Numbers ? numbers.Length : 0;
        if (bodyBytes != expected)
            throw new FormatException($"A frame has a body of {bodyBytes:#,0} bytes instead of {expected:#,0}.");
        await _fromScript.ReadExactlyAsync(numbers[..expected], stop);
        return reply;
    }
}
