using System.CommandLine;
using FedActors.Cli.Commands.Options;
using FedActors.Client.Files;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.Membership;

/// <summary><c>fedactors key</c>: protects the key of a person or of the office.</summary>
internal static class KeyCommands
{
    public static Command Create(Terminal terminal, Option<bool> json) =>
        new("key", "Protects a person's key or the office's key.") { CreatePassphrase(terminal, json) };

    private static CommandWithExample CreatePassphrase(Terminal terminal, Option<bool> json)
    {
        var identity = MembersCommands.CreateFolderOption();
        var office = Optional<string?>("--office", "DIR", "The office's folder, instead of an identity folder.");
        var remove = Switch("--remove", "Stores the key without a passphrase.");
        var command = new CommandWithExample("passphrase",
            "Adds, changes or removes a key's passphrase. Earlier copies of the folder are not affected. In scripts, "
                + $"set {Passphrase.NewVariable}, and {Passphrase.Variable} for the current passphrase.",
            "fedactors key passphrase --identity ~/.fedactors")
        { identity, office, remove };
        command.SetAction(parsed =>
        {
            if (parsed.GetValue(office) is not null && parsed.GetValue(identity) is not null)
                throw new FaultException(new Fault(InputFaults.Usage, "Two folders were specified.", "--office",
                    "Specify either --identity or --office."));
            var keys = Passphrase.CreateKeyFiles(terminal);
            var isRemoved = parsed.GetValue(remove);
            var path = parsed.GetValue(office) ?? MembersCommands.ChooseFolder(parsed.GetValue(identity), terminal);
            OutputFile.Write(path, () =>
            {
                if (parsed.GetValue(office) is null)
                    new IdentityFolder(path) { Keys = keys }.SetPassphrase(Choose);
                else
                    CertificateAuthority.SetPassphrase(path, keys, Choose);
            });
            terminal.WriteResult(parsed.GetValue(json), new { Folder = path, HasPassphrase = !isRemoved }, isRemoved
                ? $"The key in {path} no longer has a passphrase."
                : $"The key in {path} has a new passphrase. It cannot be recovered, so keep it in a safe place.");

            string? Choose() => isRemoved ? null : Passphrase.ChooseAnother(terminal);
        });
        return command;
    }
}
