using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.Versioning;
using System.Text.Json.Nodes;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.EndToEnd.Tests.Resilience;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Records;
using FedActors.Hospital.Releases;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.EndToEnd.Tests.Soak;

/// <summary>The researchers and the data officers. They remember everything that a node has acknowledged.</summary>
[SupportedOSPlatform("linux")]
internal sealed class SoakJobs(ProcessFederation federation)
{
    public static readonly string[] Hospitals = ["amsterdam", "berlin", "madrid", "milan", "paris"];

    private const string Noisy = "noisy";

    private const string Model = "target = y, inputs = [x]";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    // A formula with arithmetic waits for every officer.
    private static readonly OrderedDictionary<string, string> Kinds = new()
    {
        ["table"] = "analysis = describe, inputs = [x], by = y",
        ["regression"] = "analysis = regression, family = binomial, formula = \"y ~ x + I(x^2)\"",
        [Noisy] = $"{Model}, patients = 500, training.rounds = 10, "
            + "privacy { mode = patient-local, epsilon = 0.05, delta = 1e-8 }",
        ["network"] = $"{Model}, model.kind = mlp, training.rounds = 30",
        ["score"] = "analysis = validate, target = y, prediction = \"ifelse(x >= 5, 0.6, 0.3)\"",
    };

    private readonly ConcurrentDictionary<string, string> _undisturbed = [];
    private readonly ConcurrentQueue<Outcome> _outcomes = [];
    private readonly ConcurrentQueue<Approval> _approvals = [];
    private readonly string _auditor = federation.Office.Enrol(Role.Auditor, "auditor");
    private int _submitted;
    private long _charges;

    public void WriteFiles()
    {
        federation.Study.ApprovesAhead = false;
        federation.Write("patience = 10s, management.port = off", hasLedgers: true);
        foreach (var (place, hospital) in Hospitals.Index())
        {
            var rows = Enumerable.Range(0, 100)
                .Select(nr => $"{nr},{nr % 11},{((nr * 7 + place) % 17 < nr % 11 + 3 ? "a" : "b")}");
            File.WriteAllLines(federation.Office.PathOf(hospital, "p.csv"), rows.Prepend("nr,x,y"));
            File.WriteAllText(federation.Office.PathOf(hospital, "policy.conf"),
                "policy { scope = ward, nominal-patients = 100, maximum-access = trusted, "
                    + "epsilon-lifetime = 50 }");
        }
    }

    public async Task RunUndisturbedAsync()
    {
        foreach (var kind in Kinds.Keys)
        {
            var outcome = await RunAsync(kind, $"calm-{kind}");
            _undisturbed[kind] = outcome.Result ?? throw new InvalidOperationException(outcome.Failure);
        }
    }

    /// <summary>One researcher runs one job after another. She still waits for her last job after the end.</summary>
    public async Task RunAsync(CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            var number = Interlocked.Increment(ref _submitted);
            var kind = Kinds.GetAt(number % Kinds.Count).Key;
            _outcomes.Enqueue(await RunAsync(kind, $"{kind}-{number}"));
        }
    }

    /// <summary>Compares what the nodes have now with what they have acknowledged.</summary>
    public IEnumerable<string> ListLosses()
    {
        foreach (var outcome in _outcomes)
        {
            // A job with noise has only a few spare rounds. Faults can use them up.
            if (outcome.Result is null && !(outcome.Kind == Noisy && outcome.HasSpentItsRounds))
                yield return $"Job {outcome.Name} has failed: {outcome.Failure}";
            if (outcome.Result is not null && outcome.Kind != Noisy && outcome.Result != _undisturbed[outcome.Kind])
                yield return $"Job {outcome.Name} has another result than the undisturbed job.";
            if (outcome.Result is not null && Export(outcome.Name) != outcome.Result)
                yield return $"The hub has lost the result of job {outcome.Name}.";
        }
        if (_approvals.IsEmpty)
            yield return "No job has waited for an officer, so the check of approvals is blind.";
        foreach (var (hospital, job) in _approvals)
        {
            if (new StudyLogFile(ReadNode(hospital).Data).Read().FindJob(job)?.Decision is not { IsApproved: true })
                yield return $"{hospital} has lost its approval of {job}.";
        }
        foreach (var loss in Hospitals.SelectMany(ListLostCharges))
            yield return loss;
        if (Ask("audit", "verify", "--identity", _auditor) is null)
            yield return "The hub's journal does not verify.";
    }

    public IEnumerable<string> Describe()
    {
        yield return $"jobs submitted | {_submitted}";
        yield return $"exact jobs done | {_outcomes.Count(one => one.Kind != Noisy && one.Result is not null)}";
        yield return $"jobs with differential privacy done | "
            + $"{_outcomes.Count(one => one.Kind == Noisy && one.Result is not null)}";
        yield return $"jobs with noise that ran out of spare rounds | {_outcomes.Count(one => one.HasSpentItsRounds)}";
        yield return "longest job, seconds | "
            + $"{_outcomes.Select(one => one.Time).DefaultIfEmpty().Max().TotalSeconds:0}";
        yield return $"approvals of jobs | {_approvals.Count}";
        yield return $"charges in the ledgers | {_charges}";
    }

    // A charge is acknowledged by the release that follows it, and by its line in the log.
    private IEnumerable<string> ListLostCharges(string hospital)
    {
        var charges = federation.LedgerOf(hospital).Grants.ToLookup(grant => grant.Job, grant => grant.Charged);
        _charges += charges.Sum(job => job.Sum());
        var released = new List<string>();
        new ReleaseFile(ReadNode(hospital).Data, TimeProvider.System).Verify(line =>
        {
            if (line.Entry is { Kind: ReleaseKind.Vector, Epsilon: not null } entry)
                released.Add($"{entry.Study}.{entry.Job}");
        });
        var logged = File.ReadLines(federation.Office.Local.Nodes[hospital].LogFile)
            .Select(line => line.Split($"{hospital} charged ")).Where(parts => parts.Length > 1)
            .Select(parts => parts[1].Split('#')[0]).ToList();
        if (released.Count == 0 || logged.Count == 0)
            yield return $"{hospital} shows no charge, so this check is blind.";
        foreach (var (job, count) in released.CountBy(job => job).Concat(logged.CountBy(job => job)))
        {
            if (charges[job].Sum() < count)
                yield return $"The ledger of {hospital} has lost a charge of {job}.";
        }
    }

    private async Task<Outcome> RunAsync(string kind, string name)
    {
        var file = federation.Office.PathOf("hub", $"{name}.conf");
        await File.WriteAllTextAsync(file, $$"""
            job {
              name = {{name}}, dataset = ward, {{Kinds[kind]}}
              {{SmallFederation.Dictionary}}
              participation { minimum = 5, attempts = 1000, deadline = 30s }, secure-aggregation.phase-deadline = 10s
            }
            """);
        await federation.Study.SubmitAsync(file);
        var clock = Stopwatch.StartNew();
        using var polls = new PeriodicTimer(TimeSpan.FromSeconds(2));
        while (await polls.WaitForNextTickAsync())
        {
            ApproveIfWaiting(federation.Study.Qualify(name));
            // She never submits again. So a job that the hub has forgotten ends the test.
            var job = Ask("job", "show", name, "--identity", federation.Office.Researcher);
            if ($"{job?["stage"]}" == "done" && Export(name) is { } result)
                return new Outcome(kind, name, clock.Elapsed, result, Failure: "");
            if ($"{job?["stage"]}" is "failed" or "aborted" || clock.Elapsed > Timeout)
                return new Outcome(kind, name, clock.Elapsed, Result: null, $"{job?["stage"]}: {job?["reason"]}");
        }
        throw new UnreachableException();
    }

    private void ApproveIfWaiting(string job)
    {
        foreach (var hospital in Hospitals.Where(hospital => !_approvals.Contains(new Approval(hospital, job))))
        {
            var officer = new DataOfficer(ReadNode(hospital), "officer", TimeProvider.System);
            if (officer.ReviewWithoutSnapshot(federation.Study.Name).WaitingJobs.Any(waiting => waiting.Name == job))
            {
                officer.Decisions.DecideJob(federation.Study.Name, job.Split('.')[1], isApproved: true, reason: "");
                _approvals.Enqueue(new Approval(hospital, job));
            }
        }
    }

    // The result without the job's name; null if the hub does not answer now.
    private string? Export(string job)
    {
        var folder = federation.Office.PathOf("hub", "results", job);
        if (Ask("job", "export", job, "--out", folder, "--identity", federation.Office.Researcher) is null)
            return null;
        var result = JobResult.Parse(File.ReadAllBytes(Path.Combine(folder, "result.json")));
        return Convert.ToBase64String((result with { Job = "" }).ToBytes());
    }

    private static JsonNode? Ask(params string[] command)
    {
        var (exit, output, error) = Fedactors.RunHere([.. command, "--json"]);
        return (ExitCode)exit switch
        {
            ExitCode.Done => JsonNode.Parse(output),
            ExitCode.CannotConnect or ExitCode.NotReady => null,
            _ => throw new InvalidOperationException($"'{string.Join(' ', command)}' has failed: {output}{error}"),
        };
    }

    private HospitalNode ReadNode(string hospital) =>
        HospitalNode.Read(federation.Office.PathOf(hospital, "node.conf"));

    private sealed record Approval(string Hospital, string Job);

    private sealed record Outcome(string Kind, string Name, TimeSpan Time, string? Result, string Failure)
    {
        public bool HasSpentItsRounds =>
            Failure.Contains(PrivacyFaults.GrantExhausted.Code(), StringComparison.Ordinal);
    }
}
