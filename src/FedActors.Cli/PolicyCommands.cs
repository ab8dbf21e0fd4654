using System.CommandLine;
using System.Text.Json.Nodes;
using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Core.Privacy;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Records;
using FedActors.Protocol.Faults;
using static FedActors.CommandLine.CommandOptions;

namespace FedActors.Cli;

/// <summary><c>fedactors policy</c>: checks a job against a hospital's policy before the job is submitted.</summary>
internal static class PolicyCommands
{
    public static Command Create(Terminal terminal, Option<bool> json) =>
        new("policy", "Checks jobs against a hospital's policy.")
        {
            Test(terminal, json), ListEncoders(terminal, json),
        };

    private static CommandWithExample ListEncoders(Terminal terminal, Option<bool> json)
    {
        var policy = Required("--policy", "FILE", "The hospital's policy file.");
        var command = new CommandWithExample(
            "encoders",
            "Prints the hashes of the image encoders that a policy allows, for 'fedactors-images encode'.",
            "fedactors policy encoders --policy policy.conf") { policy };
        command.SetAction(parsed =>
        {
            var hashes = PolicyFile.Read(parsed.GetValue(policy)!).AllowedEncoders.Select(hash => $"{hash}").ToList();
            terminal.Answer(parsed.GetValue(json), new { AllowedEncoders = hashes }, string.Join(',', hashes));
        });
        return command;
    }

    private static CommandWithExample Test(Terminal terminal, Option<bool> json)
    {
        var policy = Required("--policy", "FILE", "The hospital's policy file.");
        var job = Required("--job", "JOB.conf", "The job's HOCON file.");
        var ledger = Optional<string?>("--ledger", "FILE",
            "The hospital's privacy ledger. Without this option, the budget counts as unspent.");
        var question = new JobQuestion();
        var command = new CommandWithExample(
            "test",
            "Checks a job against every rule of a policy. Exit code 0: the hospital would take part. Exit code 2: it "
                + "would decline.",
            "fedactors policy test --policy policy.conf --job samples/breast-tumour/job.conf")
        { policy, job, ledger, question.Data, question.Set };
        command.SetAction((parsed, cancel) =>
        {
            var rules = PolicyFile.Read(parsed.GetValue(policy)!);
            var (plan, size) = question.Read(parsed, parsed.GetValue(job)!, cancel);
            var terms = plan.Privacy.Mode == PrivacyMode.Off ? null
                : size is { } known ? JobPrivacy.Terms(plan, known.Hospitals) : JobPrivacy.Terms(plan);
            var verdicts = PolicyRules.Check(rules, plan, terms, size?.Hospitals)
                // The hub counts the patients before it offers the training.
                .Select(verdict => plan.Patients == 0 && verdict.Rule == "maximum-l2-per-patient"
                    ? verdict with { Asked = "no number of patients (job.patients)", Refusal = null }
                    : verdict)
                .ToList();
            if (PolicyRules.CheckWeight(rules, plan) is { Refusal: not null } weight)
                verdicts.Add(weight);
            if (rules.Updates is { } limits && (plan.IsSum || plan.IsExactFit) && !plan.Dictionary.IsEmpty)
                verdicts.Add(PolicyRules.CheckSize(limits, Analyses.AnalysisCatalog.Create(plan).Limits));
            var statistics = question.StatisticsBefore(parsed, parsed.GetValue(job)!);
            if (statistics is not null)
                verdicts.AddRange(PolicyRules.Check(rules, statistics, null, size?.Hospitals)
                    .Where(verdict => verdict.Refusal is not null && !verdicts.Contains(verdict))
                    .Select(verdict => verdict with { Asked = $"{verdict.Asked}, in the job's sums of counts" }).ToList());
            if (terms is not null)
                verdicts.Add(
                    Budget(rules, plan, terms, size is not null, parsed.GetValue(ledger), terminal.Clock.GetUtcNow()));
            var isAllowed = verdicts.All(verdict => verdict.Refusal is null);
            terminal.Answer(parsed.GetValue(json), Document(rules, plan, isAllowed, verdicts),
                () => Print(terminal.OutputText, rules, plan, plan.Patients > 0, isAllowed, verdicts));
            return Task.FromResult((int)(isAllowed ? ExitCode.Done : ExitCode.Refused));
        });
        return command;
    }

    // The ledger's answer to the job's first round.
    private static RuleVerdict Budget(
        HospitalPolicy rules, JobPlan plan, PrivacyTerms terms, bool knowsHospitals, string? path, DateTimeOffset now)
    {
        var reading = path is not null
            ? LedgerReading.Of(path)
            : new LedgerReading(
                PrivacyLedger.From(PrivacyLedger.Open(rules.Scope, rules.Rule, rules.Lifetime, now)), null, 0);
        var hash = PlanHash.Of(plan);
        // Shared noise depends on the number of hospitals. An earlier grant of this job was made for the true number.
        if (!knowsHospitals && reading.Ledger?.Grants.LastOrDefault(grant => grant.PlanHash == hash) is { } granted)
            terms = granted.Terms;
        var decision = reading.Damage is not null || reading.Ledger!.Scope != rules.Scope
            ? new LedgerDecision.Refused(reading.Damage
                ?? new PrivacyRefusal.LedgerOfAnotherScope(rules.Scope, reading.Ledger!.Scope))
            : reading.Ledger!.Charge(new ChargeRequest(plan.Name, hash, 1, 1, terms), rules.Lifetime, now);
        return new RuleVerdict(
            "epsilon-lifetime",
            $"{terms.Cost}; already spent: {reading.Ledger?.Spent.ToString() ?? "unknown"}",
            $"at most {rules.Lifetime}",
            (decision as LedgerDecision.Refused)?.Reason);
    }

    private static JsonObject Document(
        HospitalPolicy rules, JobPlan plan, bool isAllowed, List<RuleVerdict> verdicts) => new()
        {
            ["allowed"] = isAllowed,
            ["scope"] = rules.Scope,
            ["job"] = plan.Name,
            ["planHash"] = PlanHash.Of(plan).ToString(),
            ["rules"] = new JsonArray([.. verdicts.Select(Document)]),
        };

    private static JsonObject Document(RuleVerdict verdict) => new()
    {
        ["rule"] = verdict.Rule,
        ["holds"] = verdict.Refusal is null,
        ["asked"] = verdict.Asked,
        ["allowed"] = verdict.Allowed,
        ["refusal"] = verdict.Refusal?.ToString(),
    };

    private static void Print(
        TextWriter output, HospitalPolicy rules, JobPlan plan, bool isWhole, bool isAllowed, List<RuleVerdict> verdicts)
    {
        foreach (var verdict in verdicts)
            output.WriteLine(
                $"{(verdict.Refusal is null ? "holds" : verdict.Refusal.Number.Code()),-8} {verdict.Rule,-28} policy: "
                    + $"{verdict.Allowed}; job: {verdict.Asked}");
        output.WriteLine();
        var broken = verdicts.Count(verdict => verdict.Refusal is not null);
        output.WriteLine(isAllowed
            ? $"'{rules.Scope}' would take part in '{plan.Name}'."
            : $"'{rules.Scope}' would decline '{plan.Name}': {broken} of {verdicts.Count} rules "
                + $"{(broken == 1 ? "is" : "are")} violated.");
        var doubt = isWhole ? "" : ". The hash changes when the job file gives the number of patients (job.patients).";
        output.WriteLine($"plan hash {PlanHash.Of(plan)}{doubt}");
    }
}
