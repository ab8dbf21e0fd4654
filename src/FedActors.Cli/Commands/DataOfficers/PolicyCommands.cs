using System.CommandLine;
using System.Text.Json.Nodes;
using FedActors.Analyses;
using FedActors.Cli.Commands.Options;
using FedActors.Client.JobFiles;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Policy;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.DataOfficers;

/// <summary><c>fedactors policy</c>: checks a study or a job against a hospital's policy beforehand.</summary>
internal static class PolicyCommands
{
    public static Command Create(Terminal terminal, Option<bool> json) =>
        new("policy", "Checks studies and jobs against a hospital's policy.") { CreateTest(terminal, json) };

    private static CommandWithExample CreateTest(Terminal terminal, Option<bool> json)
    {
        var policy = Required("--policy", "FILE", "The hospital's policy file.");
        var study = Optional<string?>("--study", "STUDY.conf", "The study's HOCON file.");
        var job = Optional<string?>("--job", "JOB.conf", "A job's HOCON file. The job gets a study of its own.");
        var ledger = Optional<string?>("--ledger", "FILE",
            "The hospital's privacy ledger. Without this option, the budget counts as unspent.");
        var jobOptions = new JobFileOptions(terminal);
        var command = new CommandWithExample(
            "test",
            "Checks a study or a job against a policy. Exit code 0: an officer could approve the study, or the "
                + "hospital would take part in the job. Exit code 2: the policy refuses it.",
            "fedactors policy test --policy policy.conf --job samples/breast-tumour/job.conf")
        { policy, study, job, ledger, jobOptions.Data, jobOptions.Set };
        command.SetAction((parsed, cancellationToken) =>
        {
            Option[] jobOnlyOptions = [job, ledger, jobOptions.Data, jobOptions.Set];
            var isAboutJob = jobOnlyOptions.Any(option => parsed.GetResult(option) is { Implicit: false });
            var hasStudy = parsed.GetValue(study) is not null;
            if (hasStudy && isAboutJob || !hasStudy && parsed.GetValue(job) is null)
                throw new FaultException(new Fault(InputFaults.Usage,
                    "Specify either --study or --job.", "command line",
                    "The options --ledger, --data and --set require --job."));
            var rules = PolicyFile.Read(parsed.GetValue(policy)!);
            if (parsed.GetValue(study) is { } file)
                return Task.FromResult((int)TestStudy(rules, file, terminal, parsed.GetValue(json)));
            var sizedJob = jobOptions.Read(parsed, parsed.GetValue(job)!, cancellationToken);
            var plan = sizedJob.Run;
            var test = new PolicyTest(rules, plan)
            {
                Invited = sizedJob.Size?.Hospitals,
                Hospitals = sizedJob.Hospitals,
                ResolvedModel = sizedJob.Decided,
                Ledger = parsed.GetValue(ledger),
            };
            var verdicts = test.Evaluate(terminal.Clock.GetUtcNow());
            var isAllowed = verdicts.All(verdict => verdict.Refusal is null);
            terminal.WriteResult(parsed.GetValue(json), ToJson(rules, plan, test.Access, isAllowed, verdicts),
                () => Print(terminal.OutputText, rules, plan, isAllowed, verdicts));
            return Task.FromResult((int)(isAllowed ? ExitCode.Done : ExitCode.Refused));
        });
        return command;
    }

    private static ExitCode TestStudy(HospitalPolicy rules, string file, Terminal terminal, bool isJson)
    {
        var plan = StudyFile.Read(file);
        var planned = StudyFile.Check(plan, AnalysisCatalog.BuiltIn);
        var access = StudyAccess.Derive(plan, planned, rules.Updates!.MinimumCount);
        var refusal = access.Check(rules.Updates.MaximumAccess);
        var warnings = planned.SelectMany(job => PolicyTest.ListRefusals(rules, job, plan.Hospitals.Length)
            .Select(reason => $"The hospital would decline job {job.Context.ShortName}. {reason}")).ToList();
        var document = new
        {
            Allowed = refusal is null,
            rules.Scope,
            Study = plan.Name,
            Access = EnumText.Of(access.Level),
            Refusal = refusal?.ToString(),
            Warnings = warnings,
        };
        var verdict = refusal is null
            ? $"The data officer for '{rules.Scope}' could approve study '{plan.Name}'."
            : $"Nobody at '{rules.Scope}' can approve study '{plan.Name}'. {refusal}";
        terminal.WriteResult(isJson, document, $"{access}\n{verdict}");
        terminal.Warn(warnings);
        return refusal is null ? ExitCode.Done : ExitCode.Refused;
    }

    private static JsonObject ToJson(
        HospitalPolicy rules, AnalysisRun plan, StudyAccess access, bool isAllowed, List<RuleVerdict> verdicts) => new()
        {
            ["allowed"] = isAllowed,
            ["scope"] = rules.Scope,
            ["job"] = plan.Context.Name,
            ["access"] = EnumText.Of(access.Level),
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
        {
            var status = verdict.Refusal?.Number.Code() ?? "holds";
            output.WriteLine($"{status,-8} {verdict.Rule,-28} policy: {verdict.Allowed}; job: {verdict.Asked}");
        }
        output.WriteLine();
        if (verdicts[0].Refusal is { } firstRefusal)
            output.WriteLine(firstRefusal);
        var violations = verdicts.Count(verdict => verdict.Refusal is not null);
        output.WriteLine(isAllowed
            ? $"'{rules.Scope}' would take part in '{plan.Context.Name}'."
            : $"'{rules.Scope}' would decline '{plan.Context.Name}': {violations} of {verdicts.Count} rules "
                + $"{(violations == 1 ? "is" : "are")} violated.");
        output.WriteLine($"plan hash {plan.Hash} (changes when the job is added to a study)");
    }
}
