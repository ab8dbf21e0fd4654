using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;

namespace FedActors.Cli.Commands.Options;

/// <summary>
/// Gets the passphrase of a key or of a backup: from the environment, else from the keyboard.
/// </summary>
internal static class Passphrase
{
    public const string Variable = "FEDACTORS_PASSPHRASE";
    public const string FileVariable = Variable + FileEnding;
    public const string NewVariable = "FEDACTORS_NEW_PASSPHRASE";

    /// <summary>In characters. A key with a shorter passphrase gets a warning, and a backup is refused.</summary>
    public const int MinLength = 12;

    private const string FileEnding = "_FILE";

    private static readonly string[] AllVariables = [Variable, FileVariable, NewVariable, NewVariable + FileEnding];

    /// <summary>Moves the passphrases from this process's environment into the terminal. So no child process, such as
    /// a training program, inherits one.</summary>
    public static Terminal HideFromChildren(Terminal terminal)
    {
        var hidden = AllVariables.ToDictionary(name => name, terminal.Variable);
        foreach (var name in AllVariables)
            Environment.SetEnvironmentVariable(name, null);
        return terminal with { Variable = name => hidden.GetValueOrDefault(name) ?? terminal.Variable(name) };
    }

    public static KeyFiles CreateKeyFiles(Terminal terminal) => new(() => Read(terminal));

    public static bool IsInEnvironment(Terminal terminal) => ReadVariables(terminal, Variable) is not null;

    /// <summary>The passphrase of an existing key. Null if there is neither a variable nor a keyboard.</summary>
    public static string? Read(Terminal terminal) =>
        ReadVariables(terminal, Variable) ?? Prompt(terminal, "Passphrase: ");

    /// <summary>The passphrase of a new key; null for none.</summary>
    /// <param name="isWanted">Whether to ask if the environment has no passphrase.</param>
    public static string? Choose(Terminal terminal, bool isWanted) =>
        isWanted || IsInEnvironment(terminal) ? Choose(terminal) : null;

    /// <summary>The passphrase of a new key that must have one.</summary>
    public static string Choose(Terminal terminal) => Choose(terminal, Variable);

    /// <summary>The passphrase that replaces the present one.</summary>
    public static string ChooseAnother(Terminal terminal) => Choose(terminal, NewVariable);

    private static string Choose(Terminal terminal, string variable)
    {
        var passphrase = ReadNew(terminal, variable);
        if (passphrase.Length < MinLength)
            terminal.Warn([$"Anyone who steals the file could guess a passphrase of fewer than {MinLength} "
                + "characters."]);
        return passphrase;
    }

    private static string ReadNew(Terminal terminal, string variable)
    {
        if (ReadVariables(terminal, variable) is { } known)
            return known;
        if (Prompt(terminal, "New passphrase: ") is { Length: > 0 } typed && Prompt(terminal, "Repeat it: ") == typed)
            return typed;
        throw new FaultException(new Fault(InfrastructureFaults.PassphraseWrong,
            "The new passphrase is empty, or the two entries do not match.", "",
            $"Type it twice at a terminal, or set {variable} or {variable}{FileEnding}."));
    }

    private static string? ReadVariables(Terminal terminal, string variable)
    {
        if (terminal.Variable(variable) is { Length: > 0 } passphrase)
            return passphrase;
        return terminal.Variable(variable + FileEnding) is { Length: > 0 } file ? PrivateFile.ReadPassword(file) : null;
    }

    private static string? Prompt(Terminal terminal, string prompt)
    {
        if (Console.IsInputRedirected)
            return null;
        // This turns the terminal's echo off. Otherwise it would show a passphrase that is pasted at once.
        _ = Console.KeyAvailable;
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
