using System.Collections.Immutable;
using System.Text.Json.Nodes;
using FedActors.Analyses;
using FedActors.Client.Connection;
using FedActors.Client.JobFiles;
using FedActors.Client.Results;
using FedActors.Client.Signing;
using FedActors.Client.Verification;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Client.Notebooks;

/// <summary>A researcher's work in a federation, from Python, R or C#. A job here needs no name and no dictionary.
/// </summary>
/// <param name="catalog">Null for the built-in analyses.</param>
public sealed class RemoteStudy(HubEndpoint hub, ProgressLog progress, AnalysisCatalog? catalog = null)
{
    private readonly Researcher _researcher = new(hub, progress) { Analyses = catalog ?? AnalysisCatalog.BuiltIn };

    private AnalysisCatalog Analyses => _researcher.Analyses;

    /// <summary>Signs and submits the request's job. If the hub knows it already, nothing changes.</summary>
    /// <exception cref="FaultException">The job has faults, or the hub refuses it.</exception>
    public async Task<JobAccepted> SubmitAsync(NotebookRequest request, CancellationToken cancellationToken)
    {
        var study = await _researcher.FetchStudyAsync($"{request.Study}", cancellationToken);
        return await SubmitAsync(study, NotebookRequest.ReadJob(request.Job), cancellationToken);
    }

    /// <summary>Signs and submits a job. If the hub knows it already, nothing changes.</summary>
    /// <exception cref="FaultException">The job has faults, or the hub refuses it.</exception>
    public async Task<JobAccepted> SubmitAsync(
        VerifiedStudy study, JobSource source, CancellationToken cancellationToken)
    {
        var plan = study.Plan;
        var columns = source.Has(DictionaryFile.Key) ? [] : await FetchColumnsAsync(plan, cancellationToken);
        var completedSource = PlanCompiler.Complete(source, columns);
        var submission = await _researcher.PrepareAsync(completedSource, study, cancellationToken);
        var job = PlanCompiler.Trim(submission.Compiled, source, plan, Analyses);
        var namedJob = KnownJobs.Recognise(ContentBasedName.Apply(job), study);
        // An amendment can plan a job that the hub has already. A second run would spend its budget again.
        var mayHaveRun = job.Terms.Name == ContentBasedName.None
            && study.FindSubmission(namedJob) is { } earlier && study.MayHaveBegun(earlier);
        var planned = mayHaveRun
            ? null
            : ContentBasedName.FindPlanned(
                WithPlannedModelReference(job, completedSource, source, plan), plan, Analyses);
        job = planned ?? namedJob;
        return (await _researcher.SubmitAsync(
            study, submission with { Compiled = job }, source.Path, cancellationToken))
            .Document;
    }

    /// <summary>Waits for a job's end, and fetches its result.</summary>
    /// <exception cref="FaultException">The fault with which the job has failed.</exception>
    public async Task<NotebookResult> FetchAsync(
        JobAccepted submitted, NotebookRequest request, CancellationToken cancellationToken)
    {
        await _researcher.AwaitAsync(submitted, cancellationToken);
        var folder = GetResultFolder(request, submitted.Job);
        var result =
            await ResultExport.SaveAsync(hub, submitted.Job, folder, progress, force: false, cancellationToken);
        return new NotebookResult(result, folder);
    }

    /// <summary>The folder for a job or a study. Two federations can have the same names, so each has a folder.
    /// </summary>
    public string GetResultFolder(NotebookRequest request, string name)
    {
        var federation = ContentBasedName.Write("federation", hub.RequirePerson().Roster.Federation);
        return Path.GetFullPath(Path.Combine(request.Folder, federation, name));
    }

    /// <summary>Signs the request's study, and sends it to the data officers. With a reason, it is an amendment.
    /// </summary>
    /// <exception cref="FaultException">The study or one of its jobs has faults, or the hub refuses it.</exception>
    public async Task<StudyDetails> ProposeAsync(NotebookRequest request, CancellationToken cancellationToken)
    {
        if (request.Study is JsonValue path)
            return await ProposeAsync(
                begun => _researcher.ReadStudy($"{path}", begun), request.Reason, cancellationToken);
        var draft = new StudyDraft(request.Study, hub.RequirePerson().Name);
        var columns = draft.NeedsDictionary ? await FetchColumnsAsync(draft.WithoutJobs, cancellationToken) : [];
        return await ProposeAsync(begun => draft.Compile(columns, begun), request.Reason, cancellationToken);
    }

    /// <summary>Signs a study, and sends it to the data officers.</summary>
    /// <param name="compile">Compiles the study, given the planned jobs that may have begun.</param>
    /// <param name="reason">Why the study is amended; null for a new study.</param>
    /// <exception cref="FaultException">The study or one of its jobs has faults, or the hub refuses it.</exception>
    public async Task<StudyDetails> ProposeAsync(
        Func<ImmutableArray<CompiledJob>, StudyPlan> compile, string? reason, CancellationToken cancellationToken)
    {
        var signed = reason is not null
            ? await _researcher.SignAmendmentAsync(compile, HoconReader.Notebook, reason, cancellationToken)
            : _researcher.Sign(compile([]));
        await _researcher.CheckBudgetsAsync(signed, cancellationToken);
        var reply = await OperatorClient.RunSingleAsync(hub, signed, cancellationToken);
        if (reply.UnverifiedNotice is { } notice)
            progress.Note(notice);
        return (StudyDetails)reply.Document;
    }

    /// <summary>Describes the network's inputs, for a study at the hub or for the draft of a new study.</summary>
    public async Task<object> DescribeAsync(NotebookNetworkInputs terms, CancellationToken cancellationToken)
    {
        var plan = terms.Request.Study is JsonValue name
            ? (await _researcher.FetchStudyAsync($"{name}", cancellationToken)).Plan
            : new StudyDraft(terms.Request.Study, hub.RequirePerson().Name).WithoutJobs;
        return terms.Describe(plan, await FetchColumnsAsync(plan, cancellationToken));
    }

    /// <summary>The dictionary that most hospitals have for a dataset, with the keys of its file.</summary>
    public async Task<JsonObject> FetchDictionaryAsync(string name, CancellationToken cancellationToken) =>
        DictionaryFile.Describe(await FetchColumnsAsync(new OperatorRequest.ShowDataset(name), cancellationToken));

    /// <summary>The dictionary of a study's hospitals, with the labels that this machine has first seen.</summary>
    public async Task<ImmutableArray<DeclaredColumn>> FetchColumnsAsync(
        StudyPlan study, CancellationToken cancellationToken)
    {
        var request = new OperatorRequest.ShowDataset(study.Dataset, string.Join(',', study.Hospitals));
        return hub.StudyStore!.GetOrStoreLabels(study.Name, await FetchColumnsAsync(request, cancellationToken));
    }

    // A planned evaluation refers to its model by the name of the source job, not by a result. This rewrites the job in
    // the same way, so that it can be compared with the plan.
    private CompiledJob WithPlannedModelReference(
        CompiledJob job, JobSource completedSource, JobSource source, StudyPlan plan)
    {
        if (job.Terms.StartFrom is not { } sourceJob || source.FindModel().Length == 0)
            return job;
        var isPlanned = plan.Jobs.Any(planned => planned.Terms.Name == sourceJob);
        if (!isPlanned || !plan.Jobs.Any(planned => planned.Terms.StartFrom == sourceJob))
            return job;
        var linked = completedSource.Set(JobSource.ModelKey, HoconWriter.FormatText(sourceJob));
        var file = linked.OpenPlanned(plan, Analyses);
        return PlanCompiler.Trim(JobSubmission.Prepare(file, plan).Compiled, source, plan, Analyses);
    }

    private async Task<ImmutableArray<DeclaredColumn>> FetchColumnsAsync(
        OperatorRequest.ShowDataset request, CancellationToken cancellationToken)
    {
        var dataset = await OperatorClient.AskAsync<DatasetDetails>(hub, request, cancellationToken);
        foreach (var difference in dataset.Differences)
            progress.Note(difference);
        return dataset.Columns;
    }
}
