using System.CommandLine;
using System.Text.Json.Nodes;
using FedActors.Core.Steps;
using FedActors.Hospital.Officer;
using FedActors.Hospital.Policy;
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
            var sized = question.Read(parsed, parsed.GetValue(job)!, cancel);
            var plan = sized.Run;
            var test = new PolicyTest(rules, plan)
            {
                Invited = sized.Size?.Hospitals,
                Decided = sized.Decided,
                Ledger = parsed.GetValue(ledger),
            };
            var verdicts = test.Judge(terminal.Clock.GetUtcNow());
            var isAllowed = verdicts.All(verdict => verdict.Refusal is null);
            terminal.Answer(parsed.GetValue(json), Document(rules, plan, isAllowed, verdicts),
                () => Print(terminal.OutputText, rules, plan, isAllowed, verdicts));
            return Task.FromResult((int)(isAllowed ? ExitCode.Done : ExitCode.Refused));
        });
        return command;
    }

    private static JsonObject Document(
        HospitalPolicy rules, AnalysisRun plan, bool isAllowed, List<RuleVerdict> verdicts) => new()
        {
            ["allowed"] = isAllowed,
            ["scope"] = rules.Scope,
            ["job"] = plan.Job.Name,
            ["planHash"] = plan.Hash.ToString(),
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
        TextWriter output, HospitalPolicy rules, AnalysisRun plan, bool isAllowed, List<RuleVerdict> verdicts)
    {
        foreach (var verdict in verdicts)
            output.WriteLine(
                $"{(verdict.Refusal is null ? "holds" : verdict.Refusal.Number.Code()),-8} {verdict.Rule,-28} policy: "
                    + $"{verdict.Allowed}; job: {verdict.Asked}");
        output.WriteLine();
        var broken = verdicts.Count(verdict => verdict.Refusal is not null);
        output.WriteLine(isAllowed
            ? $"'{rules.Scope}' would take part in '{plan.Job.Name}'."
            : $"'{rules.Scope}' would decline '{plan.Job.Name}': {broken} of {verdicts.Count} rules "
                + $"{(broken == 1 ? "is" : "are")} violated.");
        output.WriteLine($"plan hash {plan.Hash}. The hash changes when the job is put into a study.");
    }
}
