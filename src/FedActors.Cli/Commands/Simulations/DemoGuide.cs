using FedActors.Client.Connection;
using FedActors.Client.Consoles;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;
using FedActors.Reports.Wording;
using FedActors.Simulation.Rehearsals;
using FedActors.Statistics.Evaluation;

namespace FedActors.Cli.Commands.Simulations;

/// <summary>Tells the demo's visitor what the job and the killed nodes are doing, and finally the result.</summary>
internal sealed class DemoGuide(Rehearsal rehearsal, ConsoleUser user, ProgressLog progress)
{
    /// <summary>The visitor's hospital. The job file requires it in every round.</summary>
    public const string Visited = "amsterdam";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private readonly Dictionary<string, int> _processes = rehearsal.ListNodes().ToDictionary(
        node => node.Name, node => node.Pid);
    private readonly LoginLinks _links =
        LoginLinks.ForNode(HospitalNode.Read(rehearsal.LocateNodeFile(Visited)).Data, progress.Clock);
    private string? _status;
    private int _restarts;
    private int _restartsAtSubmission;
    private bool _hasConcluded;

    public static string WriteKillCommand(int process) =>
        OperatingSystem.IsWindows() ? $"taskkill /F /PID {process}" : $"kill -9 {process}";

    // Null if there is nothing to tell.
    private static string? DescribeStatus(string stage, string[] down) => (stage, down) switch
    {
        ("running", []) => "The job is running.",
        ("running", [not Visited and var one]) => $"The job is continuing without {one}.",
        ("running" or "waiting", [Visited] or [_, _, ..]) =>
            $"The job is waiting, because it needs {Visited} and three other hospitals.",
        _ => null,
    };

    /// <summary>Null while the visitor's hospital is down.</summary>
    public Uri? IssueOfficerLink() =>
        rehearsal.Federation.Nodes[Visited].Ended.IsCompleted ? null : _links.Issue("visitor");

    /// <summary>Runs until it is cancelled.</summary>
    public async Task FollowAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await Task.Delay(PollInterval, progress.Clock, cancellationToken);
            // A killed node leaves its console's address behind.
            if (rehearsal.Federation.Nodes[Visited].Ended.IsCompleted)
                _links.Announce(null);
            try
            {
                await PollAsync(cancellationToken);
            }
            catch (FaultException e) when (e.ExitCode is ExitCode.CannotConnect or ExitCode.NotReady)
            {
                // The visitor has killed the hub. Repeat the job's status when it is back.
                _status = null;
            }
        }
    }

    private async Task PollAsync(CancellationToken cancellationToken)
    {
        var job = (await user.AskAsync<JobListing>(new OperatorRequest.ListJobs(), cancellationToken)).Jobs[0];
        var listing = await user.AskAsync<HospitalListing>(new OperatorRequest.ListHospitals(), cancellationToken);
        foreach (var hospital in listing.Hospitals.Where(hospital => hospital.Attached))
            AnnounceReturn(rehearsal.Federation.Nodes[hospital.Name]);
        string[] down = [.. listing.Hospitals.Select(hospital => hospital.Name).Where(IsDown)];
        var status = job is { IsOver: true, IsDone: false }
            ? $"The job has stopped. {job.Reason}"
            : DescribeStatus(job.Stage, down);
        if (status is not null && status != _status)
            progress.WriteLine(_status = status);
        // Enough kills in one aggregation use up the job's attempts.
        if (job.HasFailed && down is [] && _restarts > _restartsAtSubmission)
        {
            await rehearsal.ResubmitAsync(user.Hub, cancellationToken);
            _restartsAtSubmission = _restarts;
            progress.WriteLine("The demo has resubmitted the job, which will resume where it stopped.");
        }
        if (job.IsDone && !_hasConcluded)
        {
            var decrypted = await OperatorClient.FetchResultAsync(user.Hub, job.Name, cancellationToken);
            progress.WriteLine(Conclude(decrypted.RequireResult()));
            _hasConcluded = true;
        }
    }

    // A node counts as down until its return has been announced.
    private bool IsDown(string name) =>
        rehearsal.Federation.Nodes[name] is var node && (node.Ended.IsCompleted || node.Id != _processes[name]);

    private void AnnounceReturn(LocalNode node)
    {
        if (node.Ended.IsCompleted || _processes[node.Name] == node.Id)
            return;
        var link = node.Name == Visited ? IssueOfficerLink() : null;
        if (node.Name == Visited && link is null)
            return;
        _processes[node.Name] = node.Id;
        _restarts++;
        progress.WriteLine($"{node.Name} is back. To kill it again: {WriteKillCommand(node.Id)}");
        if (link is not null)
            progress.WriteLine($"The restart has logged you out of its console. Here is a new link:\n   {link}");
        AcknowledgeIncidents(node.Name);
    }

    // Three crashes while a hospital reads its patients stop its private jobs until an officer has seen them.
    private void AcknowledgeIncidents(string hospital)
    {
        var officer = new DataOfficer(HospitalNode.Read(rehearsal.LocateNodeFile(hospital)), "demo", progress.Clock);
        foreach (var incident in officer.ListIncidents().Stopping)
        {
            officer.Acknowledge(incident.Number, "The demo's visitor killed the node.");
            progress.WriteLine($"{hospital} logged its crashes as an incident. The demo has acknowledged it.");
        }
    }

    private string Conclude(JobResult result)
    {
        var estimate = result.Metrics?.Auroc;
        var quality = NoisyMetric.FindMain(result) is { } metric
            ? Invariant($"""
                Its {metric.Name} on {result.FormatEvaluatedPatients()} test patients is {estimate:0.00} (95% CI {metric.Range}).
                That is how often it ranks a patient who died above one who survived.
                """)
            : "The evaluation is too noisy to report. The report explains why.";
        var wasKilled = _restarts > 0 || _processes.Keys.Any(IsDown);
        if (result.Warnings.Any(warning => warning.Code == PrivacyFaults.EndedEarly.Code()))
            quality += "\nThe job skipped some steps, because the interruptions used up its spare budget.";
        return Invariant($"""

            The job has finished{(wasKilled ? ", despite your attempts to break it" : "")}.
            Five hospitals trained one model on {ResultText.DescribePatients(result)}.
            {quality}
            No patient record left a hospital, and the hub could not read any update.
            Differential privacy (epsilon {result.Privacy.Epsilon:0.##}) limits what the model reveals about anyone.

            Read the report in the researcher's console, then press Ctrl+C to end the demo.
            """);
    }
}
