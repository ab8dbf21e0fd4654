using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using FedActors.Cli.Commands.Operators;
using FedActors.Cli.Commands.Options;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Records;
using FedActors.Infrastructure.Commands;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.DataOfficers;

/// <summary>
/// <c>fedactors privacy create|holdout-key|status|reconcile</c>: manages a hospital's privacy ledger.
/// </summary>
internal static class LedgerCommands
{
    private static Option<string> LedgerOption =>
        new("--ledger") { Description = "The privacy ledger file.", Required = true, HelpName = "FILE" };

    private static Option<string> PolicyOption =>
        new("--policy") { Description = "The hospital's policy file.", HelpName = "FILE" };

    public static Command Create(Terminal terminal, Option<bool> json)
    {
        var ledger = LedgerOption;
        var policy = PolicyOption;
        policy.Required = true;
        var command = new CommandWithExample(
            "create",
            "Creates a privacy ledger and a holdout key for patients that no job has used yet. Back up both files. An "
                + "existing ledger is never overwritten.",
            "fedactors privacy create --ledger stroke-unit.ledger --policy policy.conf") { ledger, policy };
        command.SetAction(parsed =>
        {
            var rules = PolicyFile.Read(parsed.GetValue(policy)!);
            var created = new LedgerMaintenance(parsed.GetValue(ledger)!).Create(rules, terminal.Clock.GetUtcNow());
            Show(terminal, parsed.GetValue(json), created, null);
        });
        return command;
    }

    public static Command CreateHoldoutKey(Terminal terminal)
    {
        var file = Required("--file", "FILE",
            "The path where the node expects the key, as shown in its error message.");
        var command = new CommandWithExample(
            "holdout-key",
            "Creates a holdout key, which determines which patients are held out of training. If a key is lost, "
                + "restore it from the ledger's backup if you can, because a new key holds out different patients.",
            "fedactors privacy holdout-key --file stroke-unit.ledger.holdout-key") { file };
        command.SetAction(parsed =>
        {
            var path = parsed.GetValue(file)!;
            LedgerMaintenance.CreateHoldoutKey(path);
            terminal.OutputText.WriteLine($"Wrote the holdout key to {path}. Back it up together with the ledger.");
        });
        return command;
    }

    public static Command CreateStatus(Terminal terminal, Option<bool> json)
    {
        var ledger = LedgerOption;
        var policy = PolicyOption;
        ledger.Required = false;
        var command = new CommandWithExample(
            "status",
            "Shows the privacy budget that each job has spent and how much remains. The hospital's node may be "
                + "running. Without --ledger, shows the privacy guarantee of each job at a hub.",
            "fedactors privacy status --ledger stroke-unit.ledger") { ledger, policy };
        var hub = new HubOptions(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            if (parsed.GetValue(ledger) is not { } path)
            {
                using var endpoint = await hub.ConnectAsync(parsed, terminal, cancellationToken);
                return await OperatorCommands.RunAsync(
                    new OperatorRequest.ShowPrivacy(), endpoint, terminal, parsed.GetValue(json), cancellationToken);
            }
            var rules = parsed.GetValue(policy) is { } file ? PolicyFile.Read(file) : null;
            var (loadedLedger, refusal) = new LedgerMaintenance(path).Read(rules);
            Show(terminal, parsed.GetValue(json), loadedLedger, rules?.Lifetime, refusal);
            var fault = refusal?.ToFault(path);
            if (fault is not null && !parsed.GetValue(json))
                throw new FaultException(fault);
            return (int)(fault?.ExitCode ?? ExitCode.Done);
        });
        return command;
    }

    public static Command CreateReconcile(Terminal terminal, Option<bool> json)
    {
        var ledger = LedgerOption;
        var operatorName = Required("--operator", "NAME", "The name of the person responsible.");
        var reason = Required("--reason", "TEXT", "Why the ledger needs this correction.");
        var witness = Optional<string?>("--witness", "HEAD",
            "The newest ledger head that the hub or another hospital knows: number, hash, epsilon and delta, "
                + "joined by ':'. Default: the head that the ledger recorded.");
        var sharedUpTo = Optional<long?>("--shared-up-to", "N",
            "The last record that this ledger shares with the missing one, such as the last record of the backup. "
                + "Default: no record is shared, and the whole amount of the head is charged.");
        var epsilon = Optional<double>("--epsilon", "E",
            "An extra charge for spending that no witness knows about.");
        var delta = Optional<double>("--delta", "D", "The delta of the extra charge.");
        var command = new CommandWithExample(
            "reconcile",
            "Corrects a ledger that was restored, forked, damaged or undercharged, by charging the budget that may be "
                + "missing. The hospital then takes part in jobs again, unless its privacy budget is used up.",
            "fedactors privacy reconcile --ledger stroke-unit.ledger --operator 'Dr. Ode' "
                + "--reason 'restored after a fire' --shared-up-to 60")
        {
            ledger, operatorName, reason, witness, sharedUpTo, epsilon, delta,
        };
        command.SetAction(parsed =>
        {
            var path = parsed.GetValue(ledger)!;
            var witnessHead = parsed.GetValue(witness) is { } text ? ParseLedgerHead(text) : (LedgerHead?)null;
            var charge = new PrivacyBudget(parsed.GetValue(epsilon), parsed.GetValue(delta));
            if (!(charge.Epsilon is >= 0 and <= PrivacyRange.MaxEpsilon && charge.Delta is >= 0 and < 1))
                throw new FaultException(new Fault(InputFaults.Usage, "The extra charge is out of range. Epsilon and "
                    + "delta must be at least 0, and delta must be below 1.",
                    "command line", "Correct --epsilon and --delta."));
            foreach (var option in new[] { operatorName, reason })
                if (string.IsNullOrWhiteSpace(parsed.GetValue(option)) || parsed.GetValue(option)!.Length > 1000)
                    throw new FaultException(new Fault(InputFaults.Usage, $"{option.Name} is empty or too long.",
                        "command line", "Use 1 to 1,000 characters."));
            var correction = new LedgerCorrection(
                parsed.GetValue(operatorName)!, parsed.GetValue(reason)!, witnessHead, parsed.GetValue(sharedUpTo),
                charge);
            var repaired = new LedgerMaintenance(path).Reconcile(correction, terminal.Clock.GetUtcNow());
            Show(terminal, parsed.GetValue(json), repaired, null);
        });
        return command;
    }

    private static LedgerHead ParseLedgerHead(string text)
    {
        var parts = text.Split(':');
        if (parts.Length == 4
            && long.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out var sequence)
            && Digest.TryParse(parts[1], out var hash)
            && double.TryParse(parts[2], NumberStyles.Float, CultureInfo.InvariantCulture, out var epsilon)
            && epsilon >= 0 && double.IsFinite(epsilon)
            && double.TryParse(parts[3], NumberStyles.Float, CultureInfo.InvariantCulture, out var delta)
            && delta is >= 0 and < 1)
            return new LedgerHead(sequence, hash, new PrivacyBudget(epsilon, delta));
        throw new FaultException(new Fault(InputFaults.Usage, $"'{text}' is not a ledger head.",
            "--witness", "Use the form number:hash:epsilon:delta, as printed by 'fedactors privacy status'."));
    }

    private static void Show(
        Terminal terminal, bool isJson, PrivacyLedger ledger, PrivacyBudget? policy, PrivacyRefusal? refusal = null)
    {
        var cap = policy ?? ledger.Limit;
        terminal.WriteResult(isJson, ToJson(ledger, cap, refusal),
            () => Print(terminal.OutputText, ledger, cap, policy is null));
    }

    private static JsonObject ToJson(PrivacyLedger ledger, PrivacyBudget cap, PrivacyRefusal? refusal) => new()
    {
        ["scope"] = ledger.Scope,
        ["spent"] = BudgetToJson(ledger.SpentUnder(cap)),
        ["cap"] = BudgetToJson(cap),
        ["left"] = LeftToJson(ledger.OpenAccount(cap).Describe()),
        ["roundsLeft"] = ledger.Grants.Any() ? ledger.Grants.Sum(grant => grant.RemainingReleases) : null,
        ["headHash"] = ledger.Head.Hash.ToString(),
        ["headSequence"] = ledger.Head.Sequence,
        ["head"] = $"{ledger.Head}",
        ["composition"] = ledger.Rule.RenyiOrder is { } order ? $"renyi order {order}" : "basic",
        ["exactGaussian"] = ledger.Rule.IsExact,
        ["jobs"] = new JsonArray([.. ledger.Grants.Select(grant => new JsonObject
        {
            ["job"] = grant.Job,
            ["planHash"] = grant.PlanHash.ToString(),
            ["granted"] = grant.At.ToString("O", CultureInfo.InvariantCulture),
            ["epsilon"] = grant.CountedTerms?.Cost.Epsilon ?? 0,
            ["delta"] = grant.CountedTerms?.Cost.Delta ?? 0,
            ["declaredOnly"] = grant.Terms.Release is DpEvent.DeclaredGaussian,
            ["charged"] = grant.Charged,
            ["returned"] = grant.ReturnedAt is null ? 0 : grant.Terms.Releases - grant.Charged,
            ["roundsLeft"] = grant.RemainingReleases,
            ["lastRound"] = grant.Round,
        })]),
        ["reconciled"] = new JsonArray([.. ledger.Reconciliations.Select(BudgetToJson)]),
        ["refusal"] = refusal?.ToString(),
    };

    private static JsonObject BudgetToJson(PrivacyBudget budget) =>
        new() { ["epsilon"] = budget.Epsilon, ["delta"] = budget.Delta };

    // Epsilon and delta are those of the largest job that fits.
    private static JsonObject LeftToJson(BudgetLeft left)
    {
        var document = BudgetToJson(left.LargestJob);
        document["usedShare"] = left.UsedShare;
        document["jobsOfEpsilonOne"] = left.JobsOfEpsilonOne;
        return document;
    }

    private static void Print(TextWriter output, PrivacyLedger ledger, PrivacyBudget cap, bool isCapFromLedger)
    {
        void PrintLine(string name, string value) => output.WriteLine($"{name,-14}{value}");
        PrintLine("scope", ledger.Scope);
        var spent = ledger.SpentUnder(cap);
        PrintLine("spent", $"{spent}");
        var capSource = "set by the policy";
        if (isCapFromLedger)
            capSource = ledger.Grants.Any() ? "as of the last grant" : "as of the ledger's creation";
        PrintLine("cap", $"{cap}, {capSource}");
        PrintLine("budget", $"{ledger.OpenAccount(cap).Describe()}");
        if (spent.Epsilon > cap.Epsilon || spent.Delta > cap.Delta)
            PrintLine("above the cap",
                "No new job with differential privacy can run until the data officer raises epsilon-lifetime or "
                + "delta-lifetime above the spent amount.");
        PrintLine("budget units", ledger.Grants.Any()
            ? Invariant($"{ledger.Grants.Sum(grant => grant.RemainingReleases)} unused in the jobs below")
            : "no job has used this ledger yet");
        PrintLine("head", $"{ledger.Head}");
        foreach (var grant in ledger.Grants)
        {
            var cost = grant switch
            {
                { CountsAgainstLimit: false } => "given back",
                { Terms.Release: DpEvent.DeclaredGaussian } =>
                    $"{grant.Terms.Cost} ({DpEvent.DeclaredGaussian.Caveat})",
                _ => $"{grant.CountedTerms!.Cost}",
            };
            var closed = grant switch
            {
                { IsClosed: true } => ", closed",
                { ReturnedAt: not null } => ", the rest returned",
                _ => "",
            };
            PrintLine("job", $"{grant.Job}: {cost}, {grant.Charged} of {grant.Terms.Releases} units charged{closed}, "
                + Invariant($"granted {grant.At:yyyy-MM-dd}"));
        }
        foreach (var loss in ledger.Reconciliations)
            PrintLine("reconciled", loss == default ? "without a charge" : $"{loss}");
    }
}
