using System.Collections.Immutable;
using System.Runtime.InteropServices;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.Core.VectorCodes;
using FedActors.Hub.Adding;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// Loads the weights that a job starts from: none, uploaded ones, or the model of an earlier job. It then lets the
/// <see cref="JobLauncher"/> start the job, fail it, or try again. <see cref="JobCatalog"/> has checked that the job's
/// author may use them.
/// </summary>
internal sealed class StartLoader(SchedulerMachine scheduler, JobLauncher launcher)
{
    private Digest? _start;                                                     // the weights that are being loaded

    /// <summary>The actor that reads the earlier job's journal; null if there is none.</summary>
    public Peer? Reader { get; set; }

    /// <summary>Whether the job starts from an earlier job, and has no copy of that job's model yet.</summary>
    public bool HasToChooseStart => Terms.StartFrom is not null && launcher.Job.Start is null;

    private JobTerms Terms => launcher.Job.Signed.Job.Terms;

    private IJobModel Model => scheduler.Jobs.Get(launcher.Job).Model!;

    public void Load()
    {
        _start = null;
        if (HasToChooseStart)
            Reader = scheduler.ReadRoundsFor(launcher, Terms.EarlierJob!);
        else if ((launcher.Job.Start ?? Terms.Weights) is { } start)
            LoadWeights(start);
        else
            launcher.Start(GlobalModel.None);
    }

    /// <summary>Takes an answer of the blob store. It may be meant for another job.</summary>
    public void OnBlob(object answer)
    {
        switch (answer)
        {
            case BlobProtocol.Found found when found.Name == _start && !Fits(found.Bytes.Length):
                launcher.Fail(new Fault(JobFaults.NoModelToStartFrom,
                    "The weights to start from do not fit the job's model.", "job.model",
                    "Give the job the model that these weights belong to, and another name."));
                break;
            case BlobProtocol.Found found when found.Name == _start:
                var weights = GlobalModel.Unread(ImmutableCollectionsMarshal.AsArray(found.Bytes)!, found.Name);
                StartOrKeep(Model.ReadParameters(weights));
                break;
            case BlobProtocol.Stored stored when stored.Name == _start && HasToChooseStart:
                scheduler.Record(new SchedulerEvent.StartChosen(scheduler.Now, launcher.Name, stored.Name));
                Load();
                break;
            case BlobProtocol.Missing missing when missing.Name == _start:
                launcher.Fail(new Fault(FileFaults.BlobDamaged, "The model to start from is missing or damaged.", "",
                    "Restore the hub's database from a backup. Then submit the job again."));
                break;
            case BlobProtocol.Failed failed when failed.Name == _start:
                launcher.TryAgain($"The model to start from could not be read or kept: {failed.Reason}");
                break;
        }
    }

    /// <summary>Takes the answer of <see cref="Reader"/>.</summary>
    public void LoadEarlierModel(ImmutableArray<RoundRecord> rounds)
    {
        if (rounds.Any(record => record.Iteration > 0))
            LoadWeights(rounds[^1].Model);
        else
            launcher.Fail(new Fault(JobFaults.NoModelToStartFrom, $"Job {Terms.EarlierJob} has no model yet.",
                "job.start-from", "Let that job commit a round of training. Then submit this job again."));
    }

    // An earlier job's model may end with the state of its strategy. Weights that the job names have no such state.
    private bool Fits(int bytes) => Terms.Weights is null ? bytes >= Model.Bytes : bytes == Model.Bytes;

    private void LoadWeights(Digest weights)
    {
        _start = weights;
        scheduler.Effects.Send(Peer.Blobs, new BlobProtocol.Get(weights));
    }

    // The earlier job can be submitted again, and then replaces its model. So this job keeps its own copy.
    private void StartOrKeep(GlobalModel weights)
    {
        if (!HasToChooseStart)
        {
            launcher.Start(weights);
            return;
        }
        _start = weights.Hash;
        scheduler.KeepCopy(weights.Hash, weights.ToBytes());
    }
}
