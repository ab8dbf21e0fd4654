using FedActors.Client.Connection;
using FedActors.Client.Consoles;
using FedActors.Core.Results;
using FedActors.Hospital.Officer;
using FedActors.Hospital.Setup;
using FedActors.Protocol.Faults;
using FedActors.Reports.Wording;
using FedActors.Runtime.Api;
using FedActors.Runtime.Commands;
using FedActors.Runtime.Membership;
using FedActors.Simulation.Rehearsals;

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
        LoginLinks.OfNode(HospitalNode.Read(rehearsal.LocateNodeFile(Visited)).Data, progress.Clock);
    private string? _status;
    private int _restarts;
    private int _resubmissions;
    private bool _hasConcluded;

    public static string WriteKillCommand(int process) =>
        OperatingSystem.IsWindows() ? $"taskkill /F /PID {process}" : $"kill -9 {process}";

    /// <summary>What the job is doing; null if there is nothing to tell.</summary>
    public static string? DescribeStatus(string stage, string[] offline) => (stage, offline) switch
    {
        ("running", []) => "The job is running, and all five hospitals are connected.",
        ("running", [not Visited and var one]) => $"The job continues without {one}.",
        ("running" or "waiting", [Visited] or [_, _, ..]) =>
            $"The job is waiting, because it needs {Visited} and at least three other hospitals.",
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
                await LookAsync(cancellationToken);
            }
            catch (FaultException e) when (e.ExitCode is ExitCode.CannotConnect or ExitCode.NotReady)
            {
                // The visitor has killed the hub.
            }
        }
    }

    private async Task LookAsync(CancellationToken cancellationToken)
    {
        var (hospitals, jobs) = (
            await user.AskAsync<HospitalListing>(new OperatorRequest.ListHospitals(), cancellationToken),
            await user.AskAsync<JobListing>(new OperatorRequest.ListJobs(), cancellationToken));
        var online = hospitals.Hospitals.Where(hospital => hospital.Attached).Select(hospital => hospital.Name)
            .Where(name => !rehearsal.Federation.Nodes[name].Ended.IsCompleted).ToList();
        online.ForEach(AnnounceReturn);
        string[] offline = [.. hospitals.Hospitals.Select(hospital => hospital.Name).Except(online)];
        var job = jobs.Jobs[0];
        if (job.IsDone && !_hasConcluded)
        {
            var decrypted = await OperatorClient.FetchResultAsync(user.Hub, job.Name, cancellationToken);
            progress.Say(Conclude(decrypted.RequireResult()));
            _hasConcluded = true;
        }
        else if (job.HasFailed && offline is [] && _resubmissions < _restarts)
            await RescueAsync(online, cancellationToken);
        else if ((job is { IsOver: true, IsDone: false } ? $"The job has stopped. {job.Reason}"
            : DescribeStatus(job.Stage, offline)) is { } status && status != _status)
            progress.Say(_status = status);
    }

    private void AnnounceReturn(string hospital)
    {
        var process = rehearsal.Federation.Nodes[hospital].Id;
        if (_processes[hospital] == process)
            return;
        var link = hospital == Visited ? IssueOfficerLink() : null;
        if (hospital == Visited && link is null)
            return;
        _processes[hospital] = process;
        _restarts++;
        progress.Say($"{hospital} is back. To kill it again: {WriteKillCommand(process)}");
        if (link is not null)
            progress.Say($"The restart has logged you out of its console. Here is a new link:\n   {link}");
    }

    // Many kills in one round fail the job. Three while a hospital reads its patients are an incident there.
    private async Task RescueAsync(List<string> hospitals, CancellationToken cancellationToken)
    {
        foreach (var hospital in hospitals)
        {
            var officer =
                new DataOfficer(HospitalNode.Read(rehearsal.LocateNodeFile(hospital)), "demo", progress.Clock);
            foreach (var incident in officer.ListIncidents().Stopping)
            {
                officer.Acknowledge(incident.Number, "The demo's visitor killed the node.");
                progress.Say($"{hospital} has reported its crashes as an incident, which the demo acknowledges.");
            }
        }
        await rehearsal.ResubmitAsync(user.Hub, cancellationToken);
        _resubmissions++;
        progress.Say(_status = "The demo has resubmitted the job, which resumes from its last completed round.");
    }

    private string Conclude(JobResult result)
    {
        var quality = NoisyMetric.FindMain(result) is { } metric
            ? $"""
                On {result.FormatEvaluatedPatients()} test patients, its {metric.Name} is {metric.Range} (95% interval).
                That is how often it ranks a patient who died above one who survived.
                """
            : "The noise left too little of the evaluation to report. The report explains why.";
        var wasKilled = _restarts > 0 || rehearsal.Federation.Nodes.Values.Any(node => node.Ended.IsCompleted);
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
