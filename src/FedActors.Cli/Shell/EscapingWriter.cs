using System.Text;
using FedActors.Protocol.Text;

namespace FedActors.Cli.Shell;

/// <summary>Writes text that cannot command the terminal. See <see cref="UntrustedText.EscapeForTerminal"/>.</summary>
internal sealed class EscapingWriter(TextWriter terminal) : TextWriter(terminal.FormatProvider)
{
    public override Encoding Encoding => terminal.Encoding;

    public override void Write(char value) => Write($"{value}");

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void Write(string? value) => terminal.Write(UntrustedText.EscapeForTerminal(value ?? ""));

    // One call keeps the lines of several threads apart.
    public override void WriteLine(string? value) => terminal.WriteLine(UntrustedText.EscapeForTerminal(value ?? ""));

    public override void Flush() => terminal.Flush();
}
