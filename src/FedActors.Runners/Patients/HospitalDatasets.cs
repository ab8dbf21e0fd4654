using System.Collections.Concurrent;
using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Datasets;
using FedActors.Datasets.Queries;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Runners.Jobs;
using FedActors.Runners.Scripts.Folders;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Checks;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Runners.Patients;

/// <summary>The patients of a hospital's node. A job reads only the snapshot of its study, so it never runs a query.
/// Thread-safe.</summary>
internal sealed class HospitalDatasets(HospitalTrainers trainers, SnapshotStore snapshots, Action<string> log)
    : IHospitalData
{
    /// <summary>Makes the trainer of a network. Tests replace its runner.</summary>
    public Func<ITableModel, PatientSource, HospitalRecords, NetworkTrainer> OpenNetwork { get; init; } =
        (job, source, records) => new NetworkTrainer(trainers.OpenRunner(job, source), job.Metadata, records);

    /// <summary>Tries a dataset's query, and keeps nothing.</summary>
    /// <param name="notes">Receives advice for the hospital.</param>
    public static CheckedDataset Check(DatasetOptions dataset, byte[] holdoutKey, List<string> notes)
    {
        try
        {
            var advice = new List<string>();
            var rows = DatasetRows.Read(dataset.Source, dataset.ReadDictionary());
            var localData = rows.Divide(new(holdoutKey), advice).Hospitals[0];
            notes.AddRange(advice.Select(note => $"Dataset {dataset.Name}: {note}"));
            return new CheckedDataset(dataset.Name, localData.Train.Count, localData.Test.Count, [])
            {
                ObstacleToOptOuts = rows.FindObstacleToOptOuts(),
            };
        }
        catch (FaultException e)
        {
            return new CheckedDataset(dataset.Name, 0, 0, e.Faults);
        }
    }

    public async ValueTask<IJobData> OpenAsync(
        HospitalId hospital, AnalysisRun job, Digest snapshot, CancellationToken cancellationToken)
    {
        using var lease = await trainers.Jobs.AcquireAsync(job, cancellationToken);
        var stored = snapshots.Open(snapshot);
        var patients = job.Context.HasNoise
            ? OpenWithoutPatients(hospital, job, stored, snapshot)
            : WithFindingHandlers(Open(hospital, job, stored), job.Context, snapshot);
        var openJob = await trainers.Jobs.AddAsync(job, patients.Trainer);
        if (patients.Trainer is NetworkTrainer network)
            await StartAsync(network.Runner, openJob, cancellationToken);
        return patients with { Close = CloseAsync };

        async Task CloseAsync()
        {
            await openJob.CloseAsync();
            await patients.Close();
        }
    }

    public ValueTask DisposeAsync() => trainers.DisposeAsync();

    // The runner checks the network before any charge, and before it gets a patient.
    private static async Task StartAsync(INetworkRunner runner, OpenJob job, CancellationToken cancellationToken)
    {
        try
        {
            await runner.StartAsync(cancellationToken);
        }
        catch (FaultException)
        {
            await job.CloseAsync();
            throw;
        }
    }

    private ModelPatients Open(HospitalId hospital, AnalysisRun run, Snapshot snapshot)
    {
        var localData = Read(hospital, run, snapshot);
        if (run.Model is ITableModel { Metadata.Network: not null } job)
        {
            var records =
                new HospitalRecords(hospital, localData.Train, localData.Test) { Validation = localData.Validation };
            return localData with { Trainer = OpenNetwork(job, snapshot.Source, records) };
        }
        if (run.Model is not ITableModel { Metadata.Script: not null } script)
            return localData;
        var patients =
            PatientFolder.Create(script, localData.Train, localData.Test, snapshot.Source, localData.Validation);
        return localData with { Trainer = trainers.OpenScript(run, patients) };
    }

    // With differential privacy, all checks that can refuse the job see an empty view, so that no refusal depends on
    // patient data. The rows are read only after the budget is charged.
    private ModelPatients OpenWithoutPatients(HospitalId hospital, AnalysisRun run, Snapshot snapshot, Digest hash)
    {
        var emptyView = Open(hospital, run, snapshot.WithoutPatients());
        var logged = new HashSet<string>();
        Action? deferred = null;
        Action? checkImages = null;
        return emptyView with { ReadLater = ReadAfterCharge, Close = () => RunDeferredAsync(deferred + checkImages) };

        JobPatients ReadAfterCharge()
        {
            var patients = WithFindingHandlers(Read(hospital, run, snapshot), run.Context, hash);
            LocalChecks.Run(run, patients);
            var tables = new ConcurrentQueue<Table>();
            checkImages = () => LocalChecks.ReportSharedImages(patients, tables.SelectMany(table => table.Images));
            return patients with
            {
                OnFinding = Log,
                OnFilesRead = tables.Enqueue,
                Defer = work => deferred = work,
                // With differential privacy, a trainer holds no patients. Each sum takes them from its step's view.
                Trainer = emptyView.Trainer,
            };
        }

        // A single patient can cause a finding, and a disk write would show in the round's duration. So the finding is
        // only logged.
        void Log(LocalFinding finding)
        {
            if (logged.Add(finding.Text))
                log($"Job {run.Context.Name}: {finding.Text} {finding.Details}");
        }
    }

    private async Task RunDeferredAsync(Action? work)
    {
        try
        {
            if (work is not null)
                await Task.Run(work);
        }
        catch (Exception e)
        {
            log($"Could not save a model's metrics for this hospital's own patients: {e.GetType().Name}.");
        }
    }

    private ModelPatients Read(HospitalId hospital, AnalysisRun run, Snapshot snapshot)
    {
        var job = run.Context;
        var columns = JobColumns.Admit(run, snapshot.Dictionary);
        if (job.Privacy is { Mode: not PrivacyMode.Off, PatientId: not null } && !snapshot.HasPatientIds)
            throw new FaultException(new Fault(AnalysisFaults.HospitalUnfit,
                $"The dataset '{job.Settings.Dataset}' does not say which rows belong to one patient.",
                "job.privacy.patient-id", "Make the hospital's query return the column patient."));
        var filter = RowFilter.Parse(job);
        var table = HospitalColumn.Add(snapshot.Table, run, [snapshot.HoldOut(share: 0) with { Hospital = hospital }]);
        // A pattern also declares columns that the query does not return.
        if (TableRules.FindMissing(filter.Columns, table) is { } missing)
            throw new FaultException(missing with { Where = "job.where" });
        // A private query applies the filter itself, and does the same work for every patient.
        var localData = snapshot.HoldOut(run.Limits.HeldOut).Select(records => records, table)
            .Select(records => job.HasNoise ? records : filter.Apply(records), table.Keep(columns).AddVariables(run),
                job.HasNoise ? null : filter.CountUnjudged)
            .SetAside(run.Limits.Validation);
        var trainer = new TabularTrainer(localData, snapshot.Source.Query);
        return new ModelPatients(localData.Train, localData.Test, trainer)
        {
            Validation = localData.Validation,
            Excluded = localData.Excluded,
            Unjudged = localData.Unjudged,
            WantsAdvice = true,
            OnEvaluated = (evaluatedModel, weights, predictions) =>
                StoreEvaluation(evaluatedModel, weights, predictions, isHeldOut: evaluatedModel.OnlyEvaluates
                    || localData.Test.Count > 0),
        };
    }

    private ModelPatients WithFindingHandlers(ModelPatients patients, JobContext job, Digest snapshot) => patients with
    {
        OnFinding = finding => StoreFinding(job, snapshot, finding),
        IsChecked = finding => IsChecked(job, snapshot, finding),
    };

    // Only a hospital with a finding reads a mark, so an unreadable one must not end the round. The result still warns.
    private bool IsChecked(JobContext job, Digest snapshot, LocalFinding finding)
    {
        try
        {
            return snapshots.Findings.IsChecked(snapshot, finding);
        }
        catch (FaultException e)
        {
            log($"Job {job.Name} cannot tell whether a data officer has checked a finding. {e.Faults[0]}");
            return false;
        }
    }

    // Only a hospital with a finding writes a file. So a write failure must have no effect that the hub can observe.
    private void StoreFinding(JobContext job, Digest snapshot, LocalFinding finding)
    {
        try
        {
            if (snapshots.Findings.Keep(snapshot, job.Name, finding))
                log($"Job {job.Name} found a difference in this hospital's data: {finding.Text} See the console.");
        }
        catch (FaultException e)
        {
            log($"Job {job.Name}: {finding.Text} The details could not be saved. {e.Faults[0]}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            log($"Job {job.Name}: {finding.Text} The details could not be saved: {e.GetType().Name}.");
        }
    }

    // A failure here may depend on the patients. So it must change nothing that the hub can see.
    private void StoreEvaluation(ITableModel job, GlobalModel weights, Predictions predictions, bool isHeldOut)
    {
        try
        {
            var model = $"{weights.As(job.Metadata.Layout).ParametersHash}";
            snapshots.SaveEvaluation(job.Context.Name, LocalEvaluation.Compute(model, predictions, isHeldOut));
        }
        catch (FaultException e) when (e.Faults[0].Number == FileFaults.RecordUnreadable)
        {
            log($"Could not save the metrics of {job} for this hospital's own patients. {e.Faults[0]}");
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            log($"Could not save the metrics of {job} for this hospital's own patients: {e.GetType().Name}.");
        }
    }
}
