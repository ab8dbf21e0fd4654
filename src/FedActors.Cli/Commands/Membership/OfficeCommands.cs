using System.Collections.Immutable;
using System.CommandLine;
using FedActors.Cli.Commands.Options;
using FedActors.Client.Files;
using FedActors.Client.Office;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.Membership;

/// <summary><c>fedactors office</c>: decides who belongs to a federation. No command uses the network.</summary>
internal static class OfficeCommands
{
    private const string HubName = FederationOffice.HubName;

    public static Command Create(Terminal terminal, Option<bool> json) =>
        new("office", "At the federation's office, offline: invites, admits and revokes members.")
        {
            CreateInit(terminal, json), CreateInvite(terminal, json), CreateAdmit(terminal, json),
            CreateRevoke(terminal, json),
            CreateCatchUp(terminal, json),
        };

    private static CommandWithExample CreateInit(Terminal terminal, Option<bool> json)
    {
        var office = CreateOfficeOption();
        var federation = Required("--federation", "NAME", "The federation's name.");
        var hubs = Optional<string[]>("--hub", "HOST:PORT",
            "The hub's address. Repeat the option for each hub node. Many firewalls allow only port 443.");
        hubs.Required = true;
        var passphrase = Switch("--passphrase",
            "Refuses to create the office's key without a passphrase. On a terminal, the command always asks for one. "
                + $"In scripts, set {Passphrase.Variable} or {Passphrase.FileVariable}.");
        var output = CreateInvitationOption();
        var force = Force();
        var command = new CommandWithExample("init", "Creates a federation and invites its hub.",
            "fedactors office init --federation stroke --hub hub.example.org:443")
        { office, federation, hubs, passphrase, output, force };
        command.SetAction(parsed =>
        {
            var folder = parsed.GetValue(office)!;
            FederationOffice.RequireOwnInvitations([HubName], parsed.GetValue(output)!, parsed.GetValue(force));
            var isProtected =
                parsed.GetValue(passphrase) || terminal.HasKeyboard || Passphrase.IsInEnvironment(terminal);
            var authority = FederationOffice.Create(folder, parsed.GetValue(federation)!, parsed.GetValue(hubs)!,
                () => Passphrase.Choose(terminal, isProtected), terminal.Clock);
            if (!isProtected)
                terminal.Warn(["The office's key is unprotected, so anyone who copies its folder can admit members. "
                    + $"To encrypt it, run: fedactors key passphrase --office {folder}"]);
            var invitation = authority.InviteHub(parsed.GetValue(output)!);
            var document = new
            {
                Office = folder,
                Federation = parsed.GetValue(federation),
                Fingerprint = $"{authority.Fingerprint}",
                Invitation = invitation,
            };
            terminal.WriteResult(parsed.GetValue(json), document, $"""
                The federation is created in {folder}. Keep this folder off the network, and away from the hub.
                Fingerprint: {authority.Fingerprint}
                Next, take {invitation} to the hub's machine and run: fedactors join {HubName}.invite
                """);
        });
        return command;
    }

    private static CommandWithExample CreateInvite(Terminal terminal, Option<bool> json)
    {
        var names = new Argument<string[]>("NAME") { Description = "Whom to invite.", Arity = ArgumentArity.OneOrMore };
        var role = Required("--role", "ROLE", "hub, hospital, researcher, operator or auditor.");
        role.AcceptOnlyFromAmong([.. Enum.GetValues<Role>().Select(EnumNames.Of)]);
        var office = CreateOfficeOption();
        var output = CreateInvitationOption();
        var force = Force();
        var days = Count("--days", "N", "Days until the invitation expires.",
            CertificateAuthority.InvitationDays, 1, 90);
        var fullName = WithDefault("--full-name", "TEXT", "The person's name, for the data officers.", "");
        var institution = WithDefault("--institution", "TEXT", "Where the person works, for the data officers.", "");
        var command = new CommandWithExample("invite",
            "Writes NAME.invite for each name and cancels any earlier invitation. If a member has lost its key, invite "
                + "it again.",
            "fedactors office invite berlin milan paris --role hospital")
        { names, role, fullName, institution, office, output, days, force };
        command.SetAction(parsed =>
        {
            FederationOffice.RequireOwnInvitations(
                parsed.GetValue(names)!, parsed.GetValue(output)!, parsed.GetValue(force));
            var authority = OpenOffice(parsed.GetValue(office)!, terminal);
            var chosenRole = Enum.Parse<Role>(parsed.GetValue(role)!, ignoreCase: true);
            var identity = new RealIdentity(parsed.GetValue(fullName)!.Trim(), parsed.GetValue(institution)!.Trim());
            var files = authority.Invite(parsed.GetValue(names)!, chosenRole, parsed.GetValue(output)!,
                parsed.GetValue(days), identity is ("", "") ? null : identity);
            terminal.WriteResult(parsed.GetValue(json), new { Invitations = files }, $"""
                {string.Join('\n', files)}
                Each invitation is a secret. Send it directly to its member, never through the hub's operator.
                """);
        });
        return command;
    }

    private static CommandWithExample CreateAdmit(Terminal terminal, Option<bool> json)
    {
        var files = new Argument<string[]>("REQUESTS")
        {
            Description = "Files from 'members pull' or from 'join'. Without one, only the members file is renewed.",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var codes = Optional<string[]>("--code", "CODE",
            "Admits only the request with this code, which the member has read out by telephone. May be repeated.");
        var days = Count("--certificate-days", "N",
            "The same as --days, because certificates expire with the file. If you pass both, the smaller value "
                + "applies.",
            CertificateAuthority.DefaultValidityDays, 1, 3_650);
        var hubs = Optional<string[]>("--hub", "HOST:PORT", "Replaces the hub's addresses. May be repeated.");
        var command = new CommandWithExample("admit",
            "Grants join requests and writes the next members file. Each file renews all certificates.",
            "fedactors office admit requests.json")
        { files, codes, days, hubs };
        var membersFile = new MembersFileOptions(command, days);
        command.SetAction(parsed =>
        {
            var authority = membersFile.Open(parsed, terminal);
            var verdicts = authority.Admit(
                parsed.GetValue(files)!, parsed.GetValue(codes) ?? [], parsed.GetValue(hubs) ?? []);
            var refused = verdicts.Where(verdict => verdict.Refusal is not null).ToList();
            foreach (var verdict in refused)
                terminal.ProgressText.WriteLine($"Refused the request with the code {verdict.Code}. {verdict.Refusal}");
            var path = membersFile.Write(parsed, authority);
            PrintAdmissions(verdicts, path, authority, terminal, parsed.GetValue(json));
            return (int)(refused.Count == 0 ? ExitCode.Done : ExitCode.VerificationFailed);
        });
        return command;
    }

    private static CommandWithExample CreateRevoke(Terminal terminal, Option<bool> json)
    {
        var name = new Argument<string>("NAME") { Description = "The member, or the invited name." };
        var command = new CommandWithExample("revoke",
            "Revokes a member's key or cancels its invitation, and writes the next members file.",
            "fedactors office revoke berlin")
        { name };
        var membersFile = new MembersFileOptions(command);
        command.SetAction(parsed =>
        {
            var authority = membersFile.Open(parsed, terminal);
            var revoked = parsed.GetValue(name)!;
            authority.Revoke(revoked);
            var path = membersFile.Write(parsed, authority);
            var document = new { Revoked = revoked, File = path, authority.Members.Version };
            terminal.WriteResult(parsed.GetValue(json), document,
                $"'{revoked}' will be revoked as soon as the hub has the new file.\n{DescribeFile(path, authority)}");
        });
        return command;
    }

    private static CommandWithExample CreateCatchUp(Terminal terminal, Option<bool> json)
    {
        var files = new Argument<string[]>("FILE")
        {
            Description = "The hub's identity/members.json, and that of any member that rejects the office's files.",
            Arity = ArgumentArity.OneOrMore,
        };
        var command = new CommandWithExample("catch-up",
            "Use this after restoring the office from a copy. It imports the members and revocations that the office "
                + "missed, and writes a members file that ends the fork.",
            "fedactors office catch-up hub-members.json")
        { files };
        var membersFile = new MembersFileOptions(command);
        command.SetAction(parsed =>
        {
            var authority = membersFile.Open(parsed, terminal);
            var report = authority.CatchUp(parsed.GetValue(files)!);
            var path = membersFile.Write(parsed, authority);
            var document = new
            {
                report.HadMissed,
                report.Joined,
                report.Revoked,
                report.Uninvited,
                File = path,
                authority.Members.Version,
            };
            var lines = DescribeCatchUp(report).Append(DescribeFile(path, authority));
            terminal.WriteResult(parsed.GetValue(json), document, string.Join('\n', lines));
        });
        return command;
    }

    private static IEnumerable<string> DescribeCatchUp(OfficeRecoveryReport report)
    {
        yield return report.HadMissed
            ? "The office has caught up. Repeat any revocations that it made after the newest of these files."
            : "The office already knew these files. If a member rejects the new file, catch up with that member's "
                + "file.";
        if (!report.Joined.IsEmpty)
            yield return $"Members that this copy did not know about: {string.Join(", ", report.Joined)}.";
        if (!report.Revoked.IsEmpty)
            yield return $"Revoked: {string.Join(", ", report.Revoked)}. To rejoin, a member needs a new invitation "
                + "and key.";
        if (!report.Uninvited.IsEmpty)
            yield return $"These invitations are no longer valid: {string.Join(", ", report.Uninvited)}. Reinvite "
                + "anyone who should still join.";
    }

    private static void PrintAdmissions(
        ImmutableArray<RequestOutcome> verdicts, string path, FederationOffice authority, Terminal terminal,
        bool isJson)
    {
        var admitted = verdicts.Where(verdict => verdict.Member is not null)
            .Select(verdict => new { verdict.Member!.Name, Role = EnumNames.Of(verdict.Member.Role), verdict.Code })
            .ToList();
        var refused = verdicts.Where(verdict => verdict.Refusal is not null)
            .Select(verdict => new { Name = verdict.Refusal!.Where, verdict.Code, Fault = verdict.Refusal.Code });
        var document = new
        {
            Admitted = admitted,
            Refused = refused,
            File = path,
            authority.Members.Version,
            Fingerprint = $"{authority.Fingerprint}",
        };
        var lines = admitted.Select(item => $"Admitted {item.Name} as {item.Role}. Code: {item.Code}").ToList();
        if (admitted.Count > 0)
            lines.Add("Confirm each code with the member by telephone. If one differs, revoke that member.");
        lines.Add(DescribeFile(path, authority));
        terminal.WriteResult(isJson, document, string.Join('\n', lines));
    }

    private static string DescribeFile(string path, FederationOffice authority)
    {
        var list = authority.Members;
        return Invariant(
            $"{path} is version {list.Version} and expires on {list.Expires.UtcDateTime:u}. Send it to the hub ")
            + "with 'fedactors members push', or with 'fedactors members import' if the hub is not running yet.";
    }

    private static FederationOffice OpenOffice(string folder, Terminal terminal) =>
        new(CertificateAuthority.Open(folder, () => Passphrase.Read(terminal), terminal.Clock));

    private static Option<string> CreateOfficeOption() =>
        WithDefault("--office", "DIR", "The office's folder.", "office");

    private static Option<string> CreateInvitationOption() =>
        WithDefault("--out", "DIR", "The folder for invitations.", ".");

    /// <summary>The options of a command that issues a members file.</summary>
    private sealed class MembersFileOptions
    {
        private readonly Option<string> _office = CreateOfficeOption();

        private readonly Option<string> _output =
            WithDefault("--out", "FILE", "The new members file.", MembersFile.DefaultName);

        private readonly Option<int> _days = Count("--days", "N",
            "Days until the members file and its certificates expire.", CertificateAuthority.DefaultValidityDays, 1,
            3_650);

        private readonly Option<bool> _force = Force();
        private readonly Option<int>[] _lifetimes;

        /// <param name="otherDays">The command's own options that mean the same as <c>--days</c>.</param>
        public MembersFileOptions(Command command, params Option<int>[] otherDays)
        {
            command.Add(_office);
            command.Add(_output);
            command.Add(_days);
            command.Add(_force);
            _lifetimes = [_days, .. otherDays];
        }

        /// <summary>Checks the output first, so that a refusal leaves the office as it was.</summary>
        public FederationOffice Open(ParseResult parsed, Terminal terminal)
        {
            var path = parsed.GetValue(_output)!;
            OutputFile.RequireOwn(path, parsed.GetValue(_force), () => MembersFile.HasSchema(File.ReadAllBytes(path)));
            return OpenOffice(parsed.GetValue(_office)!, terminal);
        }

        public string Write(ParseResult parsed, FederationOffice authority)
        {
            var path = parsed.GetValue(_output)!;
            var explicitOptions = _lifetimes.Where(option => parsed.GetResult(option) is { Implicit: false });
            authority.Issue(path, explicitOptions.DefaultIfEmpty(_days).Min(option => parsed.GetValue(option)));
            return path;
        }
    }
}
