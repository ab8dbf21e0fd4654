using System.Collections.Immutable;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;
using FedActors.Core.Rounds;
using FedActors.Data.Programs;

namespace FedActors.Data;

/// <summary>
/// The datasets of a hospital's node. A new job takes a snapshot, and keeps it across restarts. Only the hospital's
/// log says what is wrong with a dataset, because a column or a count would tell the hub about patients.
/// Thread-safe: jobs open at the same time, and no job waits for the query of another.
/// </summary>
internal sealed class HospitalDatasets(
    ImmutableArray<DatasetPlan> datasets, HospitalTrainers trainers, byte[] holdoutKey, SnapshotStore snapshots,
    Action<string> log) : IHospitalData
{
    /// <summary>Tries to take a snapshot, and keeps nothing.</summary>
    /// <param name="notes">Receives advice for the hospital.</param>
    public CheckedDataset Check(DatasetPlan dataset, List<string> notes)
    {
        try
        {
            var advice = new List<string>();
            var (own, hasIds) = Snapshot.Take(dataset.Source, dataset.ReadDictionary(), new(holdoutKey), advice);
            if (trainers.HasPrograms)
                advice.AddRange(new PatientFolder(own.Train, own.Test, dataset.Source).Unlisted());
            notes.AddRange(advice.Select(note => $"Dataset {dataset.Name}: {note}"));
            return new CheckedDataset(dataset.Name, own.Train.Count, own.Test.Count, hasIds, []);
        }
        catch (FaultException e)
        {
            return new CheckedDataset(dataset.Name, 0, 0, HasPatientIds: false, e.Faults);
        }
    }

    public async ValueTask<IJobData> OpenAsync(JobPlan job, CancellationToken stop)
    {
        var plan = PlanHash.Of(job);
        using var turn = await trainers.Jobs.TakeTurnAsync(job, stop);
        try
        {
            var patients = Read(job);
            var trainer = (ChosenTrainer)patients.Trainer;
            var open = await trainers.Jobs.AddAsync(job, trainer, () => snapshots.Release(plan));
            return patients with { Close = open.CloseAsync };
        }
        catch (FaultException)
        {
            snapshots.Release(plan);
            throw;
        }
    }

    public ValueTask DisposeAsync() => trainers.DisposeAsync();

    private JobPatients Read(JobPlan job)
    {
        var dataset = Find(job.Dataset);
        var dictionary = HideFaults(dataset, dataset.ReadDictionary);
        var columns = JobColumns.Admit(job, dictionary);
        var snapshot = snapshots.Find(PlanHash.Of(job)) ?? HideFaults(dataset, () => Begin(job, dataset, dictionary));
        if (job.Privacy is { Mode: not PrivacyMode.Off, PatientId: not null } && !snapshot.HasPatientIds)
            throw new FaultException(new Fault(FaultNumber.HospitalUnfit,
                $"The dataset '{dataset.Name}' does not say which rows belong to one patient.",
                "job.privacy.patient-id", "Let the hospital's query return the column patient."));
        var filter = RowFilter.Parse(job);
        // A pattern also declares columns that the query does not return.
        if (PreparedTable.Missing(filter.Columns, snapshot.Table) is { } missing)
            throw new FaultException(missing with { Where = "job.where" });
        var own = snapshot.Records.Select(filter.Apply, snapshot.Table.Keep(columns));
        var tables = new TabularTrainer(own.Train, own.Test, log, dataset.Source.Query);
        var trainer = trainers.Open(job, tables, () => new PatientFolder(own.Train, own.Test, dataset.Source));
        return new JobPatients(own.Train, own.Test, trainer) { Excluded = own.Excluded, WantsAdvice = true };
    }

    private Snapshot Begin(JobPlan job, DatasetPlan dataset, DataDictionary dictionary)
    {
        var holdout = new KeyedHoldout(holdoutKey) { Share = job.Evaluation.HeldOut };
        var snapshot = Snapshot.Take(dataset.Source, dictionary, holdout);
        // Checks the names of all files, so that no refusal depends on the patients that the job selects.
        if (job.Model.Kind == ModelKind.External)
            _ = new PatientFolder(snapshot.Records.Train, snapshot.Records.Test, dataset.Source);
        try
        {
            snapshots.Keep(PlanHash.Of(job), snapshot);
            return snapshot;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(FaultNumber.OutputUnwritable,
                $"The snapshot cannot be written: {e.Message.TrimEnd('.')}.", "node.data", "Make room on this disk."));
        }
    }

    private DatasetPlan Find(string name) => datasets.FirstOrDefault(dataset => dataset.Name == name)
        ?? throw new FaultException(new Fault(FaultNumber.DatasetUnavailable,
            $"This hospital has no dataset '{PeerText.Safe(name)}'.", "job.dataset",
            $"Its datasets are: {string.Join(", ", datasets.Select(dataset => dataset.Name))}."));

    private T HideFaults<T>(DatasetPlan dataset, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (FaultException e) when (e.Faults is not [{ Where: Snapshot.ShareKey }])
        {
            foreach (var fault in e.Faults)
                log($"New jobs cannot use dataset {dataset.Name}: {fault}");
            throw new FaultException(new Fault(FaultNumber.DatasetUnavailable,
                $"This hospital cannot take a snapshot of its dataset '{dataset.Name}'.", "job.dataset",
                "The hospital's log and 'fedactors data check' say why. Its node needs no restart for new data."));
        }
    }
}
