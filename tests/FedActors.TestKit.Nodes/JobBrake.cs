using System.Collections.Concurrent;
using FedActors.Hospital.Site;
using FedActors.Hospital.Steps;
using FedActors.Protocol.Cryptography;

namespace FedActors.TestKit;

/// <summary>
/// Holds jobs at a known round, so that a test never races its job. The round is open at the hub, and the hospitals
/// wait before they compute. The brake's state lies in a folder. So it also reaches other processes, and survives
/// their restarts.
/// </summary>
public sealed class JobBrake(string folder)
{
    /// <summary>The environment variable that gives a child process the brake's folder.</summary>
    public const string Variable = "FEDACTORS_TEST_BRAKE";

    private const string Any = "*";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);
    private static readonly ConcurrentDictionary<Digest, JobBrake> ByFederation = [];

    public string Folder => folder;

    /// <summary>The round of the last <see cref="HoldAt"/>.</summary>
    public int Round { get; private set; }

    private string RuleFile => Path.Combine(folder, "rule");

    /// <summary>Lets the brake act on the hospitals of one federation in this process.</summary>
    public void Attach(Digest federation)
    {
        ByFederation[federation] = this;
        StepWorker.BeforeRound = (site, task) =>
            ByFederation.GetValueOrDefault(site.Security.Roster.Federation)?.PassAsync(site, task)
                ?? Task.CompletedTask;
    }

    /// <summary>Lets the brake act on all hospitals in this process.</summary>
    public void AttachToProcess() => StepWorker.BeforeRound = PassAsync;

    /// <summary>Holds this round and all later ones. It replaces the last hold.</summary>
    /// <param name="round">Counts all sums of a job, from 1.</param>
    /// <param name="job">The job's name at the nodes; by default, all jobs.</param>
    /// <param name="hospital">By default, all hospitals wait.</param>
    public void HoldAt(int round, string job = Any, string hospital = Any)
    {
        Round = round;
        Directory.CreateDirectory(folder);
        File.WriteAllLines($"{RuleFile}.new", [$"{round}", job, hospital]);
        File.Move($"{RuleFile}.new", RuleFile, overwrite: true);
    }

    /// <summary>Completes once a hospital has waited at <see cref="Round"/>. All earlier rounds are then committed.
    /// </summary>
    public async Task WhenHeldAsync(string job = Any, string hospital = Any)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        using var polls = new PeriodicTimer(PollInterval);
        while (Directory.GetDirectories(folder, $"{job}#{Round}#{hospital}").Length == 0)
        {
            if (timeout.IsCancellationRequested)
                throw new TimeoutException($"No hospital has reached round {Round} of job {job}.");
            await polls.WaitForNextTickAsync();
        }
    }

    /// <summary>Lets the job run up to a later round, and holds it there.</summary>
    public Task AdvanceToAsync(int round, string job = Any)
    {
        HoldAt(round, job);
        return WhenHeldAsync(job);
    }

    public void Release() => HoldAt(int.MaxValue);

    private async Task PassAsync(HospitalSite site, StepExecutor.RunStep task)
    {
        // The hub offers the round to nobody until all hospitals have said that they are ready.
        if (task.IsDryRun || !Holds(site, task))
            return;
        Directory.CreateDirectory(Path.Combine(folder, $"{task.Offer.Id.Job}#{task.Offer.Id.Round}#{site.Hospital}"));
        using var polls = new PeriodicTimer(PollInterval);
        while (!task.CancellationToken.IsCancellationRequested && Holds(site, task))
            await polls.WaitForNextTickAsync();
    }

    private bool Holds(HospitalSite site, StepExecutor.RunStep task)
    {
        if (!File.Exists(RuleFile) || File.ReadAllLines(RuleFile) is not [var round, var job, var hospital])
            return false;
        var isJob = job == Any || job == task.Offer.Id.Job;
        var isHospital = hospital == Any || hospital == $"{site.Hospital}";
        return isJob && isHospital && task.Offer.Id.Round >= int.Parse(round);
    }
}
