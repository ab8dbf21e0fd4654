using System.Collections.Concurrent;
using FedActors.Client.JobFiles;
using FedActors.Client.Results;
using FedActors.Client.Tracking;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Datasets.Queries;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Reports;
using FedActors.Reports.Sections;
using FedActors.Runners.Processes;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Patients;
using FedActors.Tables.Checks;

namespace FedActors.Simulation.Runs;

/// <summary>
/// Runs any job on hospitals within this process, and writes its result and its report. If the job trains a model, a
/// <see cref="Comparison"/> keeps the run's journal and ledgers, and adds the models of each hospital alone and of the
/// pooled data. Any other job keeps nothing, so each run has new noise and a full budget.
/// </summary>
public sealed class SimulationRun
{
    private readonly SimulatedJob _job;
    private readonly SimulationOptions _options;
    private readonly Comparison? _comparison;
    private readonly UnseenHospitals? _leaveOneOut;
    private readonly FindingNotes _findings = new();
    private readonly ConcurrentQueue<string> _scriptWarnings = [];
    private readonly ConcurrentDictionary<string, bool> _logged = [];
    private readonly JobProgressTracker _tracker = new();

    private SimulationRun(
        SimulatedJob job, SimulationOptions options, Comparison? comparison = null, UnseenHospitals? leaveOneOut = null)
    {
        _job = job;
        _options = options;
        _comparison = comparison;
        _leaveOneOut = leaveOneOut;
    }

    // Null for a fold.
    private IRunObserver? Observer { get; init; }

    /// <exception cref="FaultException">The job, its data or the folder do not allow the run, or a sum ends the job.
    /// Most of these faults are found before round 1.</exception>
    public static Task<RunOutcome> RunAsync(
        SimulationOptions options, IRunObserver observer, CancellationToken cancellationToken) =>
        RunAsync(options.OpenFile(), options, observer, cancellationToken);

    /// <inheritdoc cref="RunAsync(SimulationOptions, IRunObserver, CancellationToken)"/>
    /// <param name="file">The file that the options name.</param>
    public static async Task<RunOutcome> RunAsync(
        JobFile file, SimulationOptions options, IRunObserver observer, CancellationToken cancellationToken)
    {
        FederationWarmUp.Begin(hasJournal: file.Trains);
        var opened = OpenedJob.Open(file, options, cancellationToken).FitMasks();
        await using var network = opened.OpenRunner(observer.Note);
        var job = SimulatedJob.Prepare(await opened.ReadFilesAsync(network?.Runner, cancellationToken), options);
        var leaveOneOut = options.LeavesHospitalsOut
            ? new UnseenHospitals(job, options, observer, TrainFoldAsync)
            : null;
        using var comparison = job.Training is { } training ? new Comparison(job, training, options, observer) : null;
        var run = new SimulationRun(job, options, comparison, leaveOneOut) { Observer = observer };
        var outcome = await run.RunAsync(cancellationToken);
        if (comparison is not null)
            await comparison.Folder.DeletePatientsAsync();
        return outcome;
    }

    // A fold keeps no journal and no ledger. Masks would take time, and change no sum.
    private static async Task<FinishedJob> TrainFoldAsync(
        SimulatedJob fold, SimulationOptions options, CancellationToken cancellationToken)
    {
        var run = new SimulationRun(fold, options);
        using var privacy = run.OpenLedgers();
        return await run.RunFederationAsync(privacy, usesMasks: false, cancellationToken);
    }

    private async Task<RunOutcome> RunAsync(CancellationToken cancellationToken)
    {
        var folder = _options.FolderOf(_job.Run.Context.ShortName);
        var claim = _comparison is null ? OutputFolder.ClaimForStatistics(folder, _options.Force) : null;
        _comparison?.Begin(cancellationToken);
        using var privacy = OpenLedgers();
        PageRenderer.WarmUp(_job.Training?.Model.Metadata);
        var finished = await RunFederationAsync(privacy, usesMasks: null, cancellationToken);

        var result = finished.Result;
        var outcome = new RunOutcome(result, _job.Source.Story, folder);
        _comparison?.AdoptImputedValues(result);
        if (_comparison?.FindStored(finished) is { } stored)
            return outcome with { Result = _comparison.WarnOfGap(result, stored.Summary), Comparison = stored };

        var notes = _job.Notes.Except(result.Warnings.Select(warning => warning.Text)).ToList();
        // The report of a statistic only counts its notes.
        List<string> dataNotes = _comparison is null ? [] : [.. notes.Intersect(_job.Opened.DataNotes)];
        var view = new ReportView(result, outcome.DataDescription)
        {
            IsSimulation = true,
            IndexFile = _options.IndexFile,
            Access = $"{_job.Opened.Access}",
            Notes = [.. notes.Except(dataNotes), .. _findings.List()],
            DataNotes = [.. dataNotes],
        };
        var results = claim?.Take() ?? new ResultFolder(folder);
        if (_comparison is null)
        {
            results.WriteResult(result);
            outcome = outcome with { Notes = view.Notes, DefaultAccess = _job.Opened.DescribeDefaultAccess() };
        }
        else
        {
            view = await _comparison.CompareAsync(view, finished, _findings.List(), privacy, cancellationToken);
            if (_leaveOneOut is not null)
                view = await _leaveOneOut.AddToAsync(view, _comparison.Folder.TrainerFolder, cancellationToken);
            var compared = _comparison.CreateComparedRun(view.Comparison!.Summary, finished);
            outcome = outcome with { Result = view.Result, Comparison = compared };
        }
        results.WriteReport(view);
        return outcome;
    }

    private SimulatedPrivacy OpenLedgers()
    {
        if (!_job.Run.Context.HasNoise)
            return SimulatedPrivacy.None;
        var patientId = _job.Cohort.HasPatientIds ? PatientSource.PatientColumn : null;
        return SimulatedPrivacy.Open(
            _comparison?.Folder.LedgerFolder, _job.CountPatients(), TimeProvider.System, patientId: patientId);
    }

    private async Task<FinishedJob> RunFederationAsync(
        SimulatedPrivacy privacy, bool? usesMasks, CancellationToken cancellationToken)
    {
        var setup = new FederationSetup
        {
            Analyses = _options.Catalog.Create,
            Privacy = privacy,
            Start = _job.Start,
            Masks = usesMasks,
            Outages = _options.Outages,
        };
        var scratch = Directory.CreateTempSubdirectory("fedactors-");
        try
        {
            var trainers = _comparison is null
                ? _job.CreateTrainers(scratch.FullName, Log, warn: null)
                : _job.CreateTrainers(_comparison.Folder.TrainerFolder, Log, _scriptWarnings.Enqueue);
            var hospitals = _job.Cohort.Hospitals.ToDictionary(
                records => records.Hospital, IHospitalData (records) =>
                    _findings.Watch(records, trainers[records.Hospital]));
            await using var federation = InProcessFederation.Start(
                _comparison?.Compiled ?? _job.Opened.Run.Compiled, hospitals, _comparison?.Configure(setup) ?? setup);
            var finished = await federation.RunAsync(Follow, cancellationToken);
            foreach (var warning in _scriptWarnings.Distinct())
                finished = finished with { Result = finished.Result.Warn(TrainingFaults.ScriptRemembers, warning) };
            return finished with { Result = WarnOfSharedImages(finished.Result) };
        }
        finally
        {
            UntrustedFiles.DeleteFolder(scratch.FullName);
        }
    }

    // With differential privacy, no sum reports shared images. The user of a simulation holds all the data, though.
    private JobResult WarnOfSharedImages(JobResult result)
    {
        if (!_job.Run.Context.HasNoise)
            return result;
        var findings = new FindingNotes();
        foreach (var own in _job.Cohort.Hospitals)
            LocalChecks.ReportSharedImages(findings.Watch(own, new TabularTrainer(own)), _job.Cohort.Table.Images);
        foreach (var note in findings.List())
            result = result.Warn(CheckFaults.IdentifierShared, note);
        return result;
    }

    private void Follow(FederationProgress progress)
    {
        _comparison?.Follow(progress);
        if (progress is FederationProgress.RoundEnded ended)
            Observer?.Progressed(_tracker.Add(ended.Round));
        foreach (var earlier in (progress as FederationProgress.Started)?.Rounds ?? [])
            _tracker.Add(earlier);
    }

    // Logs each distinct text once, because the scripts of all hospitals often print the same.
    private void Log(string text)
    {
        if (_logged.TryAdd(text, true))
            _comparison?.Note(text);
    }
}
