using System.CommandLine;
using FedActors.Client.Results;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.Researchers;

/// <summary><c>fedactors result</c>: checks an exported result without a hub, and writes its pages again.</summary>
internal static class ResultCommands
{
    public static Command Create(Terminal terminal, Option<bool> json) =>
        new("result", "Checks exported results.") { Verify(terminal, json), Report(terminal, json) };

    private static CommandWithExample Verify(Terminal terminal, Option<bool> json)
    {
        var command = new CommandWithExample(
            "verify",
            "Shows who requested a result and which hospitals computed it. Works offline. Exit code 6: a data file "
                + "was changed, or not all of the result's hospitals confirm it.",
            "fedactors result verify out/heparin --fingerprint $FINGERPRINT");
        return RunAfterVerification(command, (parsed, verified, _) =>
            terminal.WriteResult(parsed.GetValue(json), verified.ToDocument(), string.Join('\n', verified.Describe())));
    }

    private static CommandWithExample Report(Terminal terminal, Option<bool> json)
    {
        var command = new CommandWithExample(
            "report",
            "Verifies a result, and then replaces the report, model card and plots in its folder with new ones. The "
                + "signatures do not cover these pages. Works offline.",
            "fedactors result report out/heparin --fingerprint $FINGERPRINT");
        return RunAfterVerification(command, (parsed, verified, path) =>
        {
            var pages = verified.WritePages(path);
            terminal.WriteResult(parsed.GetValue(json), new { Folder = path, Files = pages },
                $"The result is verified. These pages were written from it: {string.Join(", ", pages)}.");
        });
    }

    private static CommandWithExample RunAfterVerification(
        CommandWithExample command, Action<ParseResult, VerifiedResult, string> run)
    {
        var folder = new Argument<string>("DIR") { Description = "The folder of an exported result." };
        var fingerprint = Required("--fingerprint", "HEX",
            "The federation's fingerprint. Get it from the federation's office, not from the folder.");
        var missingSigners = Switch(VerifiedResult.AcceptMissingSigners,
            "Accepts a result that some of its hospitals have not signed. One of them may have computed a different "
                + "result.");
        command.Add(folder);
        command.Add(fingerprint);
        command.Add(missingSigners);
        command.SetAction(parsed =>
        {
            var federation = ReadFingerprint(parsed.GetValue(fingerprint)!);
            var path = parsed.GetValue(folder)!;
            var verified = VerifiedResult.Check(path, federation);
            if (!parsed.GetValue(missingSigners))
                verified.RequireAllSigners(path);
            run(parsed, verified, path);
        });
        return command;
    }

    private static Digest ReadFingerprint(string text) => Digest.TryParse(text, out var fingerprint)
        ? fingerprint
        : throw new FaultException(new Fault(InputFaults.Usage, $"'{text}' is not a fingerprint.", "--fingerprint",
            "Enter the 64 hex digits that the federation's office gave you."));
}
