using System.Text;
using System.Text.Json;
using FedActors.Protocol.Text;
using Microsoft.Win32.SafeHandles;
using Spectre.Console;

namespace FedActors.Cli.Shell;

/// <summary>
/// Standard output for results, standard error for everything else, environment variables and the clock.
/// </summary>
/// <param name="Output">Results.</param>
/// <param name="Progress">Progress, notes and faults.</param>
/// <param name="IsLive">Standard error is a terminal, so progress may move the cursor.</param>
/// <param name="Variable">Reads an environment variable.</param>
public record Terminal(
    IAnsiConsole Output, IAnsiConsole Progress, bool IsLive, Func<string, string?> Variable, TimeProvider Clock)
{
    // Lines in a file or a pipe must not wrap.
    private const int WidthOfPipes = 10_000;

    private const int StandardOutput = 1;

    /// <summary>Wraps the HTTP handler of each connection to the hub. A test puts a lying hub there.</summary>
    public Func<HttpMessageHandler, HttpMessageHandler>? Intercept { get; init; }

    /// <summary>Standard input is a terminal, so a person can answer a question.</summary>
    public bool HasKeyboard { get; init; }

    public TextWriter OutputText => new EscapingWriter(Output.Profile.Out.Writer);

    public TextWriter ProgressText => new EscapingWriter(Progress.Profile.Out.Writer);

    /// <summary>Sends the program's own escape sequence to standard error, followed by text. One write avoids flicker.
    /// </summary>
    public void Redraw(string sequence, string text = "") =>
        Progress.Profile.Out.Writer.Write(sequence + UntrustedText.EscapeForTerminal(text));

    /// <summary>Writes a command's result: the document for <c>--json</c>, else the text for people.</summary>
    public void WriteResult(bool isJson, object document, Action print)
    {
        if (isJson)
            OutputText.WriteLine(JsonSerializer.Serialize(document, AnswerJson.Options));
        else
            print();
    }

    public void WriteResult(bool isJson, object document, string text) =>
        WriteResult(isJson, document, () => OutputText.WriteLine(text));

    public void WriteNotes(IEnumerable<string> notes)
    {
        foreach (var note in notes)
            ProgressText.WriteLine($"note: {note}");
    }

    public void Warn<T>(IEnumerable<T> warnings)
    {
        foreach (var warning in warnings)
            ProgressText.WriteLine($"warning: {warning}");
    }

    /// <summary>The process's own streams. NO_COLOR and the terminal's capabilities decide about colours.</summary>
    public static Terminal CreateForProcess()
    {
        Console.OutputEncoding = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        var colours = string.IsNullOrEmpty(Environment.GetEnvironmentVariable("NO_COLOR"));
        var progress = CreateConsole(Console.Error, Console.IsErrorRedirected, colours);
        return new Terminal(
            CreateConsole(OpenStandardOutput(), Console.IsOutputRedirected, colours),
            progress,
            !Console.IsErrorRedirected && progress.Profile.Capabilities.Ansi,
            Environment.GetEnvironmentVariable,
            TimeProvider.System)
        {
            HasKeyboard = !Console.IsInputRedirected,
        };
    }

    // .NET's console ignores a closed pipe, so 'rounds watch | head -1' would never end. A separate stream reports the
    // closed pipe. A file keeps .NET's console: a separate stream would overwrite what standard error writes to the
    // same file.
    private static TextWriter OpenStandardOutput()
    {
        if (!Console.IsOutputRedirected || OperatingSystem.IsWindows())
            return Console.Out;
        var stream = new FileStream(new SafeFileHandle(StandardOutput, ownsHandle: false), FileAccess.Write, 0);
        return stream.CanSeek ? Console.Out : new StreamWriter(stream) { AutoFlush = true };
    }

    /// <param name="plain">No colours, no cursor, no wrapping.</param>
    /// <param name="colours">Use colours if the terminal supports them. False if NO_COLOR is set
    /// (no-color.org).</param>
    public static IAnsiConsole CreateConsole(TextWriter writer, bool plain, bool colours)
    {
        var console = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Out = new AnsiConsoleOutput(writer),
            Ansi = plain ? AnsiSupport.No : AnsiSupport.Detect,
            ColorSystem = plain || !colours ? ColorSystemSupport.NoColors : ColorSystemSupport.Detect,
            Interactive = InteractionSupport.No,
        });
        if (plain)
            console.Profile.Width = WidthOfPipes;
        console.Pipeline.Attach(new EscapingRenderHook());
        return console;
    }
}
