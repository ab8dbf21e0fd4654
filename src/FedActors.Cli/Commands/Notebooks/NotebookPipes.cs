using System.Text;
using System.Text.Json;

namespace FedActors.Cli.Commands.Notebooks;

/// <summary>
/// The messages between a package and <see cref="NotebookServer"/>. Both sides send lines of JSON.
/// <code>
///   package                                                     program
///      │ ── { arguments, folder, length }, then the request ──────▶ │   the request has that many bytes
///      │ ◀───────────────────────────────────── { kind: begun } ─── │   before the call can act
///      │ ◀──────────────────────────── { kind: progress, text } ─── │   for each line of standard error
///      │ ◀─────────── { kind: answer, exitCode, output, stays } ─── │
/// </code>
/// A line of the program begins with the record separator of RFC 7464. So a package can read the program's own
/// standard error from the same pipe. The first line also has <c>passphrase</c>, if the person has given one.
/// </summary>
internal sealed class NotebookPipes(Stream input, Stream output)
{
    private readonly Lock _writing = new();

    /// <summary>Blocks until the next call has arrived. Returns null if the input has ended.</summary>
    /// <exception cref="JsonException">The input is no call.</exception>
    public Call? ReadCall()
    {
        using var line = new MemoryStream();
        for (var next = input.ReadByte(); next != '\n'; next = input.ReadByte())
        {
            if (next < 0)
                return null;
            line.WriteByte((byte)next);
        }
        var header = JsonSerializer.Deserialize<Header>(line.ToArray(), JsonSerializerOptions.Web);
        if (header is not { Arguments: not null, Length: >= 0 })
            throw new JsonException();
        var request = new byte[header.Length];
        if (input.ReadAtLeast(request, request.Length, throwOnEndOfStream: false) < request.Length)
            return null;
        return new Call(header.Arguments, header.Folder, request, header.Passphrase);
    }

    public void SendBegun() => Write(new { Kind = "begun" });

    /// <summary>Standard error of one call. After its disposal, it says nothing more.</summary>
    public TextWriter OpenProgress() => TextWriter.Synchronized(new ProgressWriter(this));

    /// <param name="text">What the command has written to standard output.</param>
    /// <param name="stays">Whether the program waits for another call.</param>
    public void Answer(int exitCode, string text, bool stays) =>
        Write(new { Kind = "answer", ExitCode = exitCode, Output = text, Stays = stays });

    private void Write(object message)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(message, JsonSerializerOptions.Web);
        // The first line break ends any text on standard error.
        byte[] line = [.. "\n\u001e"u8, .. json, (byte)'\n'];
        lock (_writing)
            output.Write(line);
    }

    /// <param name="Folder">The notebook's working folder; null if that is deleted.</param>
    /// <param name="Passphrase">Of the person's key; null if the package has none.</param>
    public sealed record Call(string[] Arguments, string? Folder, byte[] Request, string? Passphrase);

    private sealed record Header(string[]? Arguments, string? Folder, int Length, string? Passphrase);

    private sealed class ProgressWriter(NotebookPipes pipes) : TextWriter
    {
        private readonly StringBuilder _line = new();
        private bool _isClosed;

        public override Encoding Encoding => Encoding.UTF8;

        public override void Write(char value)
        {
            if (_isClosed)
                return;
            if (value == '\n')
                SendLine();
            else if (value != '\r')
                _line.Append(value);
        }

        protected override void Dispose(bool disposing)
        {
            if (_line.Length > 0)
                SendLine();
            _isClosed = true;
            base.Dispose(disposing);
        }

        private void SendLine()
        {
            pipes.Write(new { Kind = "progress", Text = _line.ToString() });
            _line.Clear();
        }
    }
}
