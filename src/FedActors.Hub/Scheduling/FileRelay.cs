using FedActors.Protocol.Faults;
using FedActors.Protocol.Machines;
using static FedActors.Hub.Blobs.BlobProtocol;
using static FedActors.Hub.Scheduling.SchedulerProtocol;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// Decides who may store and read the files attached to jobs, and how long the hub keeps them. The files are in the
/// journal database, so a new leader has them too, and only the blob store knows which have arrived.
/// </summary>
internal sealed class FileRelay(SchedulerMachine scheduler)
{
    private SchedulerState State => scheduler.State;

    /// <summary>Passes a request on to the blob store, or refuses it.</summary>
    public void Answer(FileRequest request, Peer sender)
    {
        object? question = request switch
        {
            _ when !IsInStudy(request) => null,
            MissingFilesRequested => new ListMissingBlobs(ListNeeded(request.Study)),
            KeepFile keep when IsNamed(keep) => new PutFile(keep.Sha256, keep.Content, ListNeeded(keep.Study)),
            FilePartRequested wanted => new GetPart(wanted.Sha256, wanted.Part, OwnedBlobs.Files(wanted.Study)),
            _ => null,
        };
        if (question is not null)
        {
            scheduler.Effects.Forward(Peer.Blobs, question, sender);
            return;
        }
        var fault = new Fault(JobFaults.FileNotAtHub, $"{request.Member} has no such study, or it needs no such file.",
            "", "Send the study or the job again.");
        scheduler.Effects.Send(sender, new CommandRefused([fault]));
    }

    /// <summary>Deletes the files that no study needs any more.</summary>
    public void DeleteUnneeded()
    {
        var jobs =
            State.Studies.SelectMany(study => study.Plan.Jobs).Concat(State.Jobs.Select(job => job.Signed.Compiled));
        var withFiles = jobs.Where(job => !job.Terms.Files.IsEmpty).Select(job => job.Terms.Study);
        var studies = State.Studies.Select(study => study.Plan.Name).Intersect(withFiles).ToList();
        if (studies.Count > 0)
            scheduler.Effects.Send(Peer.Blobs, new Prune([.. studies.Select(ListNeeded)]));
    }

    private bool IsInStudy(FileRequest request) => State.ListVersions(request.Study) is [.., { Plan: var plan }]
        && plan.People.Concat(plan.ListHospitalNames()).Contains(request.Member);

    private bool IsNamed(KeepFile keep) => State.ListNeededFiles(keep.Study, scheduler.Now)
        .Any(file => file.Sha256 == keep.Sha256 && file.Bytes == keep.Bytes);

    private OwnedBlobs ListNeeded(string study) => OwnedBlobs.Files(study) with
    {
        Needed = [.. State.ListNeededFiles(study, scheduler.Retention.ConfirmedTime).Select(file => file.Sha256)],
    };
}
