using System.CommandLine;
using FedActors.Cli.Commands.Options;
using FedActors.Cli.Output;
using FedActors.Client.Connection;
using FedActors.Client.Office;
using FedActors.Core.Studies;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Records;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Text;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.Membership;

/// <summary><c>fedactors join</c>: the only enrolment command of a hub, a hospital or a person.</summary>
internal static class JoinCommand
{
    public static Command Create(Terminal terminal, Option<bool> json)
    {
        var file = new Argument<string>("FILE.invite") { Description = "The invitation from the federation's office." };
        var site = WithDefault("--dir", "DIR", "The folder for a node's files.", ".");
        var identity = Optional<string?>("--identity", "DIR",
            "The folder for the key. Default: DIR/identity, or for a person the variable "
                + $"{HubEndpoint.IdentityVariable}.");
        var proxy = Optional<string?>("--proxy", "URL",
            "A hospital's proxy, such as http://proxy.example.org:3128. Default: the variable HTTPS_PROXY.");
        var access = WithDefault("--maximum-access", "LEVEL",
            "The highest access level in a hospital's new policy: private, planned or trusted.",
            SiteFiles.DefaultAccess);
        access.AcceptOnlyFromAmong([.. Enum.GetValues<AccessLevel>().Select(level => EnumText.Of(level))]);
        var wait = Switch("--wait",
            "Waits for admission. Without this option, the node or a person's next command completes the process.");
        var passphrase = Switch("--passphrase",
            $"Prompts for a passphrase to encrypt a person's keys. In scripts, set {Passphrase.Variable} instead.");
        var command = new CommandWithExample("join",
            "Creates this member's key and requests admission from the office. It also writes the node file for a hub "
                + "or hospital, and a hospital's policy and ledger. The command is safe to repeat.",
            "fedactors join berlin.invite --dir /var/lib/fedactors")
        { file, site, identity, proxy, access, wait, passphrase };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var invitation = InvitationFile.Read(parsed.GetValue(file)!);
            var options = terminal.ToProxy() with { Address = ParseProxy(parsed.GetValue(proxy)) };
            var files = new SiteFiles(parsed.GetValue(site)!) { MaximumAccess = parsed.GetValue(access)! };
            if (parsed.GetResult(access) is { Implicit: false })
                RequireLevel(files, invitation);
            var path = parsed.GetValue(identity) ?? ChooseFolder(invitation, parsed.GetValue(site)!, terminal);
            var folder = new IdentityFolder(path) { Keys = Passphrase.CreateKeyFiles(terminal) };
            // On a node, the passphrase variable is meant for backups, so it does not apply to the key.
            var isPerson = !Enrolment.IsNode(invitation);
            var wantsPassphrase = parsed.GetValue(passphrase) || isPerson && Passphrase.IsInEnvironment(terminal);
            var enrolment = new Enrolment(invitation, folder, options, terminal.ToProgress())
            {
                ChoosePassphrase = wantsPassphrase ? () => Passphrase.Choose(terminal) : null,
            };
            enrolment.WriteFiles(files, () =>
                PrivacyLedgerFile.CreateWithKey(
                    files.Ledger, PolicyFile.Read(files.Policy), terminal.Clock.GetUtcNow()));
            var code = enrolment.Code;
            var stage = await enrolment.AskAsync(cancellationToken);
            if (parsed.GetValue(wait) && stage != EnrolmentStage.Admitted)
            {
                await enrolment.WaitAsync(cancellationToken);
                stage = EnrolmentStage.Admitted;
            }

            var document = new
            {
                invitation.Name,
                Role = EnumNames.Of(invitation.Role),
                Code = code,
                Fingerprint = $"{enrolment.Fingerprint}",
                State = EnumNames.Of(stage),
                Identity = folder.Location,
                Request = folder.RequestFile,
                Config = Enrolment.IsNode(invitation) ? files.NodeFile : null,
            };
            terminal.WriteResult(parsed.GetValue(json), document, $"""
                {DescribeProgress(stage, invitation, folder)}
                Compare this code with the office by telephone: {code}
                {DescribeNextSteps(invitation, folder, files)}
                """);
        });
        return command;
    }

    // Existing files are never overwritten. So fail if --maximum-access would otherwise be silently ignored.
    private static void RequireLevel(SiteFiles files, InvitationFile invitation)
    {
        if (invitation.Role != Role.Hospital)
            throw CreateUsageFault("Only a hospital has a policy.", "Remove the option.");
        if (!File.Exists(files.NodeFile) && !File.Exists(files.Policy))
            return;
        var limits = File.Exists(files.Policy) ? PolicyFile.Read(files.Policy).Updates : null;
        if (limits is null || EnumText.Of(limits.MaximumAccess) != files.MaximumAccess)
            throw CreateUsageFault("This hospital already has its files, which are never overwritten.",
                "Remove the option and set maximum-access in the hospital's policy.");

        static FaultException CreateUsageFault(string what, string fix) =>
            new(new Fault(InputFaults.Usage, what, "--maximum-access", fix));
    }

    private static string ChooseFolder(InvitationFile invitation, string site, Terminal terminal)
    {
        if (!Enrolment.IsNode(invitation)
            && terminal.Variable(HubEndpoint.IdentityVariable) is { Length: > 0 } configuredFolder)
            return configuredFolder;
        return Path.Combine(site, IdentityFolder.DefaultName);
    }

    private static Uri? ParseProxy(string? text)
    {
        if (text is null)
            return null;
        if (Uri.TryCreate(text, UriKind.Absolute, out var address) && address is { Scheme: "http", UserInfo: "" })
            return address;
        throw new FaultException(new Fault(InfrastructureFaults.AddressMalformed, "This is not a valid proxy address.",
            "--proxy", "Write an address such as http://proxy.example.org:3128. Credentials go in the node file."));
    }

    private static string DescribeProgress(EnrolmentStage stage, InvitationFile invitation, IdentityFolder folder)
    {
        var member = $"'{invitation.Name}' ({EnumNames.Of(invitation.Role)})";
        if (stage == EnrolmentStage.Admitted)
            return $"{member} is a member of {invitation.Federation}.";
        if (stage == EnrolmentStage.Waiting)
            return $"The hub has received the request from {member}, which the office must now admit.";
        if (invitation.Role == Role.Hub)
            return $"Take {folder.RequestFile} to the office, which runs 'fedactors office admit' with it.";
        return $"The hub does NOT have the request from {member} yet. The node, or your next command, will send it "
            + $"again, or you can take {folder.RequestFile} to the office.";
    }

    private static string DescribeNextSteps(InvitationFile invitation, IdentityFolder folder, SiteFiles files)
    {
        var start = $"fedactors-node --config {files.NodeFile}";
        return invitation.Role switch
        {
            Role.Hub => $"""
                Then bring the members file back and run:
                  fedactors members import {MembersFile.DefaultName} --identity {folder.Location}
                  {start}
                """,
            Role.Hospital => $"""
                Next, describe your dataset in {files.NodeFile}, and start the node. It waits for the admission.
                  {start}
                The data officer must check the values marked CHECK in {files.Policy}.
                Take backups regularly: fedactors backup --config {files.NodeFile}
                """,
            _ => $"Pass --identity {folder.Location} to each command, or set {HubEndpoint.IdentityVariable}.",
        };
    }
}
