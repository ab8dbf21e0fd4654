using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Hospital.Site;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>
/// Builds a job's analysis at a hospital and determines its initial state, which comes from the job's seed, from
/// weights supplied with the job, or from an earlier job's released result. Every method throws
/// <see cref="RoundRefusedException"/> if the job cannot start here.
/// </summary>
/// <param name="nominalPatients">What the hub has added.</param>
/// <param name="revision">Of the job's rounds; null for the signed one.</param>
internal sealed class StartWeights(long nominalPatients, int? revision, AggregationContext context)
{
    // The hospital has not seen the result that it imports. So it knows only a limit of its length.
    private const long ImportTimeout = 128 << 20;

    // The weights, and the state of an optimiser.
    private const int ModelsPerImport = 3;

    private JobTerms Terms => context.SignedJob.Terms;

    /// <summary>The hospital's stored state, or else the job's first state. Null if the hub must send something.
    /// </summary>
    public JobHistory? TryBegin()
    {
        if (Terms.EarlierJob is not { } name)
        {
            var run = Open(new JobStart(NominalPatients: nominalPatients));
            return Load(run) ?? Begin(run, ReadAttached(run));
        }

        return WarmStartResult.Find(name, context) is { IsFinal: true } earlier ? Inherit(earlier) : null;
    }

    /// <summary>Whether the earlier job's result can have the length of this file.</summary>
    public bool Expects(Payload file) =>
        file.Length <= Math.Min(
            ImportTimeout + ModelsPerImport * context.SignedJob.Outline.ModelBytes, Array.MaxLength);

    private static RoundRefusedException Refuse(string what) =>
        new(DropReason.Refused, SumFaults.SecaggStartUnknown, what);

    private static RoundRefusedException Refuse(Fault fault) => new(RoundRefusal.Of(fault));

    private GlobalModel ReadAttached(AnalysisRun run)
    {
        if (Terms.FindFile(AttachedFile.Start) is not { } file)
            return GlobalModel.None;
        if (context.Site.ReadFile(Terms.Study, file) is not { } bytes || bytes.Length != run.Model!.Bytes)
            throw Refuse("The job's initial weights are damaged, or they do not fit its model.");
        return run.Model.ReadParameters(GlobalModel.WithUnknownLayout(bytes, file.Sha256));
    }

    private JobHistory Inherit(WarmStartResult earlier)
    {
        var asSigned = Open(JobStart.None, checksHospitals: false);
        if (asSigned.WarmStart!.Inherit(earlier.Result) is not { } inherited)
            throw Refuse(new Fault(JobFaults.NoModelToStartFrom,
                $"Job '{Terms.EarlierJob}' has no model, or one with different layers or inputs.",
                "job.start-from",
                "Both jobs need the same model, target and inputs."));
        var run = Open(new JobStart(asSigned.Model is null ? null : earlier.Parameters, inherited, nominalPatients));
        return Load(run) ?? Begin(run, run.Model?.ReadParameters(earlier.ReadWeights(context)) ?? GlobalModel.None);
    }

    private AnalysisRun Open(JobStart start, bool checksHospitals = true)
    {
        try
        {
            var run = AnalysisRun.Open(context.SignedJob.Compiled with { Start = start }, context.Site.Analyses);
            if (checksHospitals && run.FindFaults(context.StudyHospitals, Terms.Name) is [var fault, ..])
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
            return JobHistory.Begin(run, weights, context.StudyHospitals.Length, GetRevision(run));
        }
        catch (FaultException e)
        {
            throw Refuse(e.Faults[0]);
        }
    }

    private int GetRevision(AnalysisRun run) =>
        revision == context.Authorization.Revision ? run.Limits.Revision : revision ?? run.Context.Settings.Revision;

    private JobHistory? Load(AnalysisRun run)
    {
        if (context.Read(context.JobName, JobFileKind.State) is not { } parts)
            return null;
        try
        {
            return JobHistory.Read(run, parts, context.StudyHospitals.Length, GetRevision(run));
        }
        catch (InvalidDataException)
        {
            throw context.RefuseStorage(JobStoreReader.CreateUnreadableException(context.JobName, JobFileKind.State));
        }
    }
}
