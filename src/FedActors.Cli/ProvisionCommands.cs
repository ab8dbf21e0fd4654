using System.CommandLine;
using System.Globalization;
using FedActors.Actors.Membership;
using FedActors.Actors.Storage;
using FedActors.Core.Faults;
using static FedActors.Cli.CommandOptions;

namespace FedActors.Cli;

/// <summary>
/// <c>fedactors provision</c>: certificates and signed kits. Each site makes its own private key and keeps it.
/// </summary>
internal static class ProvisionCommands
{
    public static Command Create(Terminal terminal, Option<bool> json) =>
        new("provision", "Makes certificates and signed kits for the nodes of a federation.")
    {
        Init(terminal, json),
        Request(terminal, json),
        Sign(terminal, json, "sign", isRotation: false, "At the office: issues the first certificate of a site.",
            "fedactors provision sign requests/berlin.csr --office office"),
        Package(terminal, json),
        Verify(terminal, json),
        Sign(terminal, json, "rotate", isRotation: true,
            "At the office: issues a new certificate for a site. If the key is new, revokes the old certificate.",
            "fedactors provision rotate requests/berlin.csr --office office"),
        Revoke(terminal, json),
    };

    private static CommandWithExample Init(Terminal terminal, Option<bool> json)
    {
        var office = Office();
        var federation = Required("--federation", "NAME", "The federation's name.");
        var hub = WithDefault("--hub", "NAME", "The hub's name.", "hub");
        var host = Required("--host", "HOST", "The hub's address for hospitals: a DNS name or an IPv4 address.");
        var port = Count("--port", "N", "The hub's port. Many hospital firewalls and proxies allow only 443.",
            usual: 7071, least: 1, most: 65_535);
        var command = new CommandWithExample(
            "init",
            "At the office: creates a federation with two root certificates, one for hubs and one for hospitals.",
            "fedactors provision init --office office --federation breast-tumour --host hub.example.org --port 443")
        { office, federation, hub, host, port };
        command.SetAction(parsed =>
        {
            var folder = parsed.GetValue(office)!;
            CertificateAuthority.Init(folder, parsed.GetValue(federation)!, parsed.GetValue(hub)!,
                parsed.GetValue(host)!, parsed.GetValue(port), terminal.Clock);
            terminal.Answer(parsed.GetValue(json),
                new { Office = folder, Federation = parsed.GetValue(federation) },
                $"The federation is created in {folder}. Keep this folder off the network: anyone with its keys can "
                    + "admit hubs and hospitals.");
        });
        return command;
    }

    private static CommandWithExample Request(Terminal terminal, Option<bool> json)
    {
        var name = Required("--name", "NAME", "The name of the hospital or the hub.");
        var folder = WithDefault("--dir", "DIR", "The folder for the key and the request.", ".");
        var command = new CommandWithExample(
            "csr",
            "At a site: makes the site's private key and a certificate request. Send only the request to the office.",
            "fedactors provision csr --name berlin --dir /etc/fedactors")
        { name, folder };
        command.SetAction(parsed =>
        {
            var request = CertificateAuthority.Request(parsed.GetValue(folder)!, parsed.GetValue(name)!);
            terminal.Answer(parsed.GetValue(json),
                new { Request = request, Key = Path.ChangeExtension(request, ".key") },
                $"Send {request} to the office. Keep {Path.ChangeExtension(request, ".key")} on this machine.");
        });
        return command;
    }

    private static CommandWithExample Sign(
        Terminal terminal, Option<bool> json, string verb, bool isRotation, string description, string example)
    {
        var request = new Argument<string>("REQUEST.csr") { Description = "The site's certificate request." };
        var office = Office();
        var days = Count("--days", "N", "Days until the certificate expires.", usual: 365, least: 1, most: 3_650);
        var command = new CommandWithExample(verb, description, example) { request, office, days };
        command.SetAction(parsed =>
        {
            var (name, hasNewKey) = CertificateAuthority.Open(parsed.GetValue(office)!, terminal.Clock)
                .Sign(parsed.GetValue(request)!, isRotation, TimeSpan.FromDays(parsed.GetValue(days)));
            terminal.Answer(parsed.GetValue(json), new { Site = name, Days = parsed.GetValue(days) },
                $"'{name}' has a certificate for {parsed.GetValue(days)} days. " + (hasNewKey
                    ? "Its key is new. Package the kits of all sites again, because each kit holds the list of members."
                    : "Its key is the same as before. Package only its own kit again."));
        });
        return command;
    }

    private static CommandWithExample Package(Terminal terminal, Option<bool> json)
    {
        var site = Required("--site", "NAME", "The site.");
        var office = Office();
        var to = Required("--out", "DIR", "The kit's folder.");
        var command = new CommandWithExample(
            "package",
            "At the office: writes a site's signed kit. The kit holds no private key.",
            "fedactors provision package --office office --site berlin --out kits/berlin")
        { site, office, to };
        command.SetAction(parsed =>
        {
            CertificateAuthority.Open(parsed.GetValue(office)!, terminal.Clock)
                .Package(parsed.GetValue(site)!, parsed.GetValue(to)!);
            var kit = Kit.Open(parsed.GetValue(to)!);
            terminal.Answer(parsed.GetValue(json), new { Kit = kit.Folder, kit.Manifest.Version, kit.Fingerprint },
                $"The kit of '{kit.Manifest.Site}' is in {kit.Folder}. Read this fingerprint to the site by "
                    + $"telephone:\n{kit.Fingerprint}");
        });
        return command;
    }

    private static CommandWithExample Verify(Terminal terminal, Option<bool> json)
    {
        var folder = new Argument<string>("KIT") { Description = "The kit's folder." };
        var key = Optional<string?>("--key", "FILE",
            "The site's private key. The command checks that the key matches the certificate.");
        var fingerprint = Optional<string?>("--fingerprint", "HEX",
            "The fingerprint that the office read out by telephone.");
        var command = new CommandWithExample(
            "verify",
            "At a site: checks a kit before the first start, and warns if the certificate expires soon.",
            "fedactors provision verify /etc/fedactors/kit --key /etc/fedactors/berlin.key")
        { folder, key, fingerprint };
        command.SetAction(parsed =>
        {
            var kit = Kit.Open(parsed.GetValue(folder)!);
            using var own = parsed.GetValue(key) is { } file ? PrivateFile.Read(file) : null;
            var faults = kit.Faults(own, terminal.Clock.GetUtcNow()).ToList();
            if (parsed.GetValue(fingerprint) is { } expected && expected != kit.Fingerprint)
                faults.Add(new Fault(FaultNumber.KitForged, $"The kit's fingerprint is {kit.Fingerprint}.",
                    kit.Folder, "The fingerprint differs from the office's. Fetch the kit again."));
            if (faults.Count > 0)
                throw new FaultException(ExitCode.VerificationFailed, faults);
            var until = new DateTimeOffset(kit.Certificate.NotAfter).ToUniversalTime();
            if (kit.NoticeOf(terminal.Clock.GetUtcNow()) is { } notice)
                terminal.ProgressText.WriteLine(notice);
            terminal.Answer(parsed.GetValue(json),
                new
                {
                    kit.Manifest.Federation,
                    kit.Manifest.Site,
                    kit.Manifest.Version,
                    Until = until,
                    kit.Fingerprint
                },
                string.Create(CultureInfo.InvariantCulture,
                    $"The kit of '{kit.Manifest.Site}' in '{kit.Manifest.Federation}' is valid. Its certificate "
                        + $"expires on {until:u}. Fingerprint:\n{kit.Fingerprint}"));
        });
        return command;
    }

    private static CommandWithExample Revoke(Terminal terminal, Option<bool> json)
    {
        var site = Required("--site", "NAME", "The site whose certificate is revoked.");
        var office = Office();
        var command = new CommandWithExample(
            "revoke",
            "At the office: revokes a site's certificate and removes the site from the list of members.",
            "fedactors provision revoke --office office --site berlin")
        { site, office };
        command.SetAction(parsed =>
        {
            CertificateAuthority.Open(parsed.GetValue(office)!, terminal.Clock).Revoke(parsed.GetValue(site)!);
            terminal.Answer(parsed.GetValue(json), new { Site = parsed.GetValue(site) },
                $"'{parsed.GetValue(site)}' is revoked in all kits that you package from now on. Package a new kit for "
                    + "every other site. Replace the hub's kit first, then the others. No node needs a restart. A "
                    + "hospital takes part in no secure sum until it has the new kit.");
        });
        return command;
    }

    private static Option<string> Office() => WithDefault("--office", "DIR", "The federation's folder.", "office");
}
