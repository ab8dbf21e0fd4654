using System.CommandLine;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Faults;
using FedActors.Runtime.Hocon;
using FedActors.Runtime.Membership;
using FedActors.Runtime.Transport;
using static FedActors.CommandLine.CommandOptions;

namespace FedActors.Cli;

/// <summary><c>fedactors join</c>: the only enrolment command of a hub, a hospital or a person.</summary>
internal static class JoinCommand
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private enum Progress
    {
        /// <summary>Somebody must carry the request to the office, or the hub must get it later.</summary>
        Unsent,
        Waiting,
        Admitted,
    }

    public static Command Create(Terminal terminal, Option<bool> json)
    {
        var file = new Argument<string>("FILE.invite") { Description = "The invitation from the federation's office." };
        var site = WithDefault("--dir", "DIR", "The folder for a node's files.", ".");
        var identity = Optional<string?>("--identity", "DIR",
            $"The folder for the key. Default: DIR/identity, or a person's variable {HubOptions.IdentityVariable}.");
        var proxy = Optional<string?>("--proxy", "URL",
            "A hospital's proxy, such as http://proxy.example.org:3128. Default: the variable HTTPS_PROXY.");
        var wait = Switch("--wait",
            "Waits for the admission. Otherwise the node, or a person's next command, completes it.");
        var command = new CommandWithExample("join",
            "Makes this member's key, and asks the office for admission. A hub or hospital also gets its node file, "
                + "and a hospital its policy and ledger. The command can be repeated.",
            "fedactors join berlin.invite --dir /var/lib/fedactors")
        { file, site, identity, proxy, wait };
        command.SetAction(async (parsed, cancel) =>
        {
            var invitation = InvitationFile.Read(parsed.GetValue(file)!);
            var proxyPlan = ProxyPlan.OfSystem with { Address = ParseProxy(parsed.GetValue(proxy)) };
            var files = new SiteFiles(parsed.GetValue(site)!);
            var folder = new IdentityFolder(
                parsed.GetValue(identity) ?? ChooseFolder(invitation, parsed.GetValue(site)!, terminal));
            MembersCommands.WriteFiles(folder.Location, () =>
            {
                folder.Join(invitation, terminal.Clock.GetUtcNow());
                if (IsNode(invitation))
                    files.Write(invitation, folder, proxyPlan.Address, terminal.Clock.GetUtcNow());
            });
            var fingerprint = Digest.Parse(folder.ReadOwner().Fingerprint);
            var code = folder.ReadRequest().ComputeCode(fingerprint);
            var progress = await AskAsync(folder, invitation, proxyPlan, terminal, cancel);
            if (parsed.GetValue(wait) && progress != Progress.Admitted)
            {
                terminal.ProgressText.WriteLine($"Waiting for the office. Read it this code by telephone: {code}");
                progress = await WaitAsync(folder, invitation, proxyPlan, terminal, cancel);
            }
            var document = new
            {
                invitation.Name,
                Role = Names.Of(invitation.Role),
                Code = code,
                Fingerprint = $"{fingerprint}",
                State = Names.Of(progress),
                Identity = folder.Location,
                Request = folder.RequestFile,
                Config = IsNode(invitation) ? files.NodeFile : null,
            };
            terminal.Answer(parsed.GetValue(json), document, $"""
                {DescribeProgress(progress, invitation, folder)}
                Compare this code with the office by telephone: {code}
                {DescribeNextSteps(invitation, folder, files)}
                """);
        });
        return command;
    }

    private static bool IsNode(InvitationFile invitation) => invitation.Role is Role.Hub or Role.Hospital;

    private static string ChooseFolder(InvitationFile invitation, string site, Terminal terminal)
    {
        if (!IsNode(invitation) && terminal.Variable(HubOptions.IdentityVariable) is { Length: > 0 } named)
            return named;
        return Path.Combine(site, IdentityFolder.UsualName);
    }

    private static Uri? ParseProxy(string? text)
    {
        if (text is null)
            return null;
        if (Uri.TryCreate(text, UriKind.Absolute, out var address) && address is { Scheme: "http", UserInfo: "" })
            return address;
        throw new FaultException(new Fault(RuntimeFaults.AddressMalformed, "This is not the address of a proxy.",
            "--proxy", "Write an address such as http://proxy.example.org:3128. A login belongs in the node file."));
    }

    private static async Task<Progress> AskAsync(
        IdentityFolder folder, InvitationFile invitation, ProxyPlan proxy, Terminal terminal, CancellationToken cancel)
    {
        if (folder.ReadMembers() is { } members)
            folder.FinishJoining(members);
        if (invitation.Role == Role.Hub)
            return folder.IsWaiting ? Progress.Unsent : Progress.Admitted;
        try
        {
            var isAdmitted = await MembershipClient.JoinAsync(folder, [], proxy, terminal.Clock, cancel);
            return isAdmitted ? Progress.Admitted : Progress.Waiting;
        }
        catch (FaultException away) when (away.ExitCode == ExitCode.CannotConnect)
        {
            terminal.Notes([$"{away.Faults[0]}"]);
            return Progress.Unsent;
        }
    }

    private static async Task<Progress> WaitAsync(
        IdentityFolder folder, InvitationFile invitation, ProxyPlan proxy, Terminal terminal, CancellationToken cancel)
    {
        while (folder.IsWaiting)
        {
            await Task.Delay(Interval, terminal.Clock, cancel);
            try
            {
                if (invitation.Role != Role.Hub)
                    await MembershipClient.JoinAsync(folder, [], proxy, terminal.Clock, cancel);
            }
            catch (FaultException away) when (away.Faults[0].Number == RuntimeFaults.HubUnreachable)
            {
                // The hub may start later.
            }
        }
        return Progress.Admitted;
    }

    private static string DescribeProgress(Progress progress, InvitationFile invitation, IdentityFolder folder)
    {
        var member = $"'{invitation.Name}' ({Names.Of(invitation.Role)})";
        if (progress == Progress.Admitted)
            return $"{member} is a member of {invitation.Federation}.";
        if (progress == Progress.Waiting)
            return $"The hub has the request of {member}. The office must admit it.";
        if (invitation.Role == Role.Hub)
            return $"Carry {folder.RequestFile} to the office, which runs 'fedactors office admit' with it.";
        return $"The hub does NOT have the request of {member} yet. The node, or your next command, sends it again. "
            + $"Or carry {folder.RequestFile} to the office.";
    }

    private static string DescribeNextSteps(InvitationFile invitation, IdentityFolder folder, SiteFiles files)
    {
        var start = $"fedactors-node --config {files.NodeFile}";
        return invitation.Role switch
        {
            Role.Hub => $"""
                Then carry the members file back, and run:
                  fedactors members import {MembersFile.UsualName} --identity {folder.Location}
                  {start}
                """,
            Role.Hospital => $"""
                Next, describe your dataset in {files.NodeFile}, and start the node. It waits for the admission.
                  {start}
                The data officer must check the values marked CHECK in {files.Policy}.
                Take backups regularly: fedactors backup --config {files.NodeFile}
                """,
            _ => $"Name your key in each command: --identity {folder.Location}, or {HubOptions.IdentityVariable}.",
        };
    }
}
