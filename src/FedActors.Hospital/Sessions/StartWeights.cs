using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Sessions;

/// <summary>
/// Builds a job's analysis at a hospital, and finds its first state. A job starts from its seed, from weights that it
/// brings, or from the released result of an earlier job. Chosen weights can steer a model, so the hospital must know
/// them. Each method throws <see cref="ObjectionException"/> if the job cannot begin here.
/// </summary>
/// <param name="nominalPatients">What the hub has added.</param>
internal sealed class StartWeights(long nominalPatients, SessionCall call)
{
    // The hospital has not seen the result that it imports. So it knows only a limit of its length.
    private const long LongestImport = 128 << 20;

    // The weights, and the state of an optimiser.
    private const int ModelsPerImport = 3;

    private JobTerms Terms => call.Job.Job.Terms;

    /// <summary>The hospital's stored state, or else the job's first state. Null if the hub must send something.
    /// </summary>
    public JobHistory? TryBegin()
    {
        if (Terms.EarlierJob is not { } name)
        {
            var run = Open(new JobStart(NominalPatients: nominalPatients));
            RequireKnown(run);
            RequireSeen(run.NameStart());
            return Load(run) ?? (Terms.Weights is null ? Begin(run, GlobalModel.None) : null);
        }

        return EarlierResult.Find(name, call) is { IsLast: true } earlier ? Inherit(earlier) : null;
    }

    /// <summary>Whether the job's start can be a file with this name and this length.</summary>
    public bool Expects(Payload file)
    {
        if (Terms.StartFrom is not null)
        {
            var longest = LongestImport + ModelsPerImport * call.Job.Outline.ModelBytes;
            return file.Length <= Math.Min(longest, Array.MaxLength);
        }

        var run = Open(new JobStart(NominalPatients: nominalPatients));
        return file.File == Terms.Weights && file.Length == run.Model!.Bytes;
    }

    /// <summary>The first state of a job that brings its weights.</summary>
    public JobHistory BeginWith(Payload sent)
    {
        var run = Open(new JobStart(NominalPatients: nominalPatients));
        var bytes = sent.TakeBytes();
        var weights = GlobalModel.Unread(bytes, Digest.Of(bytes));
        if (weights.Hash != Terms.Weights || bytes.Length != run.Model!.Bytes)
            throw Refuse("The hub has not sent the weights that the job names, or they do not fit its model.");
        return Begin(run, run.Model.ReadParameters(weights));
    }

    private static ObjectionException Refuse(string what) =>
        new(DropReason.Refused, SumFaults.SecaggStartUnknown, what);

    private static ObjectionException Refuse(Fault fault) => new(Objection.Of(fault));

    private JobHistory Inherit(EarlierResult earlier)
    {
        RequireSeen(brought: null);
        var asSigned = Open(JobStart.None, checksHospitals: false);
        if (asSigned.Heir!.Inherit(earlier.Result) is not { } inherited)
            throw Refuse(new Fault(JobFaults.NoModelToStartFrom,
                $"Job '{Terms.EarlierJob}' has no model, or one with other layers or other inputs.",
                "job.start-from",
                "Both jobs need the same model, target and inputs."));
        var run = Open(new JobStart(asSigned.Model is null ? null : earlier.Parameters, inherited, nominalPatients));
        return Load(run) ?? Begin(run, run.Model?.ReadParameters(earlier.ReadWeights(call)) ?? GlobalModel.None);
    }

    private AnalysisRun Open(JobStart start, bool checksHospitals = true)
    {
        try
        {
            var run = AnalysisRun.Open(call.Job.Job with { Start = start }, call.Site.Analyses);
            if (checksHospitals && run.FindFaults(call.StudyHospitals, Terms.Name) is [var fault, ..])
                throw Refuse(fault);
            return run;
        }
        catch (FaultException e)
        {
            throw Refuse(e.Faults[0]);
        }
    }

    private JobHistory Begin(AnalysisRun run, GlobalModel weights)
    {
        try
        {
            return JobHistory.Begin(run, weights, call.StudyHospitals.Length);
        }
        catch (FaultException e)
        {
            throw Refuse(e.Faults[0]);
        }
    }

    private JobHistory? Load(AnalysisRun run) =>
        call.Read(call.JobName, KeptFile.State) is { } parts
            ? JobHistory.Read(run, parts, call.StudyHospitals.Length)
            : null;

    private void RequireKnown(AnalysisRun run)
    {
        if (run.NameStart() is not { } start || new ModelSources(call).IsKnown(start))
            return;
        if (run.Model is { Rounds: 0 })
            throw Refuse($"This hospital does not know the model in job.model.from, whose SHA-256 is {start}. The hash "
                + "covers the weights, the inputs and the target. Use an unchanged result. For a model from elsewhere, "
                + "add the hash to the policy's allowed-starts.");
        throw Refuse($"This hospital does not know the job's start weights, whose SHA-256 is {start}. Name their file "
            + "as start beside the trainer's command; the node needs no restart for this. Or add the hash to the "
            + "policy's allowed-starts.");
    }

    private void RequireSeen(Digest? brought)
    {
        if (!new ModelSources(call).AreSeenEnough(brought))
            throw Refuse("The job has no noise, and its model comes from a job that the data officer has not seen. She "
                + "can approve that job by its name. Then submit this job again.");
    }
}
