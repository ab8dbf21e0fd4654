using FedActors.Protocol.Faults;
using FedActors.Runtime.Faults;
using FedActors.Runtime.Storage;

namespace FedActors.Cli;

/// <summary>
/// Gets the passphrase of the office's key or of a backup: from the environment, else from the keyboard.
/// </summary>
internal static class Passphrase
{
    public const string Variable = "FEDACTORS_PASSPHRASE";
    public const string FileVariable = "FEDACTORS_PASSPHRASE_FILE";

    /// <summary>The passphrase of an existing key. Null if there is neither a variable nor a keyboard.</summary>
    public static string? Read(Terminal terminal) => ReadVariables(terminal) ?? Ask(terminal, "Passphrase: ");

    /// <summary>The passphrase of a new key; null for none.</summary>
    /// <param name="isWanted">Whether to ask if the environment has no passphrase.</param>
    public static string? Choose(Terminal terminal, bool isWanted)
    {
        if (ReadVariables(terminal) is { } known)
            return known;
        if (!isWanted)
            return null;
        if (Ask(terminal, "New passphrase: ") is { Length: > 0 } typed && Ask(terminal, "Repeat it: ") == typed)
            return typed;
        throw new FaultException(new Fault(RuntimeFaults.PassphraseWrong,
            "The passphrase is empty, or its repetition differs.", "--passphrase",
            $"Type it twice at a terminal, or set {Variable} or {FileVariable}."));
    }

    private static string? ReadVariables(Terminal terminal)
    {
        if (terminal.Variable(Variable) is { Length: > 0 } passphrase)
            return passphrase;
        return terminal.Variable(FileVariable) is { Length: > 0 } file ? PrivateFile.ReadPassword(file) : null;
    }

    private static string? Ask(Terminal terminal, string prompt)
    {
        if (Console.IsInputRedirected)
            return null;
        terminal.ProgressText.Write(prompt);
        var typed = "";
        while (Console.ReadKey(intercept: true) is { Key: not ConsoleKey.Enter } key)
        {
            if (key.Key != ConsoleKey.Backspace)
                typed += key.KeyChar;
            else if (typed.Length > 0)
                typed = typed[..^1];
        }
        terminal.ProgressText.WriteLine();
        return typed;
    }
}
