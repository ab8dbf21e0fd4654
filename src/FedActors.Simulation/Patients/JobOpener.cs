using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Client.Results;
using FedActors.Core.Privacy.Sampling;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Datasets.Queries;
using FedActors.Learning.Export;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Runners.Networks;
using FedActors.Runners.Patients;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Patients;

/// <summary>Prepares a job for a simulation, as the researcher and the hospitals would: runs the query, determines the
/// dictionary, and splits off the held-out patients. Use each instance once.</summary>
internal sealed class JobOpener(JobFile file, SimulationOptions options)
{
    private const string LeakageMessage = "This run would test the model on patients that the earlier job trained on.";

    private readonly List<string> _notes = [];

    /// <exception cref="FaultException">The job or its data have faults.</exception>
    public OpenedJob Open(CancellationToken cancellationToken)
    {
        var faults = file.Faults.ToList();
        var source = options.Frame?.ToSource()
            ?? file.ReadPatients(faults, options.DataDirectory) with { MayQuote = true };
        if (faults.Count > 0)
            throw new FaultException(faults);
        var job = file.Read();
        _notes.AddRange(file.ListNotes());
        if (file.RunsScript && !EnvironmentCheck.HasSandbox)
            _notes.Add("The script runs without a sandbox, because this machine has no working bubblewrap. A hospital "
                + "will hide its network and its other files from the script.");
        // These faults need no patients, and a query can take minutes.
        if (job.Dictionary.IsEmpty)
            file.CheckWithoutTable();
        var training = file.Trains ? new TrainingRequest(job) : null;

        var queried = options.Queried ?? PatientSqlQuery.Read(source, PatientRoles.IsName, cancellationToken);
        var table = queried;
        if (training is not null && MustKeepHoldout(training, table))
            job = training.KeepHeldOut();
        var start = file.InitialWeights;
        TrainedModel? sourceModel = null;
        if (training is not null && job.Terms.StartFrom is { } name)
        {
            sourceModel = ReadSourceModel(name, job, table);
            start = file.WithFileInFaults(() => training.TakeWeights(sourceModel));
        }
        var columns = new SimulatedColumns(file, job, table, source);
        table = columns.Table;
        NoteTarget(columns.RequestedColumns.Target, table, source);

        var heldOutProportion = training?.HeldOut ?? 0;
        var dataset = SplitCohort(table, job, heldOutProportion, source);
        _notes.AddRange(dataset.Notes);
        if (training is not null)
            CheckHoldout(table, heldOutProportion);
        var isBuiltIn = !file.RunsScript && file.Network is null;
        var dictionary = columns.ChooseDictionary(dataset, trains: training is not null && isBuiltIn, _notes);
        var declared = job with { Settings = job.Settings with { Dictionary = dictionary.Entries } };
        var run = file.Check(declared, dataset.Hospitals.Select(records => $"{records.Hospital}"));
        if (sourceModel is not null)
            run = WithWarmStart(sourceModel, start!, run);
        if (run.Limits.HeldOut != heldOutProportion)
            dataset = SplitCohort(table, job, run.Limits.HeldOut, source);
        var cohort = SelectCohort(dataset, run);
        if (!file.RunsScript && AnalysisCatalog.BuiltIn.FindListed(job) is not null)
            NoteHospitalSpecificValues(cohort, run.Limits.Columns.RemoveAll(StudyPlan.IsHospital));
        return new OpenedJob(file, run, source, cohort, [.. _notes])
        {
            Dataset = dataset,
            Queried = queried,
            Start = start,
        };
    }

    // Keeps the job's columns, adds its derived variables, applies its filter, and sets the validation patients aside.
    private Cohort SelectCohort(Cohort dataset, AnalysisRun run)
    {
        var fullTable = HospitalColumn.Add(dataset.Table, run, dataset.Hospitals);
        var usedTable = fullTable.Keep(file.RunsScript ? JobColumns.ListUsed(run) : run.Job.DeclareColumns());
        return dataset.Select(records => records, fullTable)
            .Select(RowFilter.Parse(run.Job).Apply, usedTable.AddVariables(run)).SetAside(run.Limits.Validation);
    }

    private static bool HasHeldOut(Table table) => table.Find(PatientRoles.HeldOut) is not null;

    // The holdout stays if the table defines it, if cross-validation or repeats need it, or if the job cannot be
    // evaluated with differential privacy.
    private bool MustKeepHoldout(TrainingRequest training, Table table) =>
        HasHeldOut(table) || options.Fold is not null || options.IsRepeated || !training.MayBeTestedWithNoise;

    private void NoteTarget(TargetPlan target, Table table, PatientSource source)
    {
        // The count of patients who are left out does not cover single images of a patient.
        if (table.Files is not null && ColumnChecks.DescribeMissingTargets(target, table, mayQuote: true) is { } note)
            _notes.Add(note);
        if (ColumnChecks.FindInvertedEventWarning(target, source.Query) is { } censoringNote)
            _notes.Add(censoringNote);
    }

    // Notes columns in which a hospital uses different values from the others.
    private void NoteHospitalSpecificValues(Cohort cohort, IEnumerable<string> columns)
    {
        var hospitals = cohort.Hospitals
            .Select(records => ($"{records.Hospital}", (int[])[.. records.Train.Rows, .. records.Test.Rows]))
            .ToList();
        foreach (var column in columns.Select(cohort.Table.Find).OfType<Column>().Where(item => !item.HoldsPaths))
        {
            if (HospitalChecks.FindInconsistentCoding(column, hospitals) is { } difference)
                _notes.Add(difference);
        }
    }

    private Cohort SplitCohort(Table table, JobContext job, double heldOutProportion, PatientSource source)
    {
        var key = KeyedHoldout.PublicKey(job.Terms.Seed);
        if (options.Fold is not var (parts, part))
            return Cohort.Of(table, only: null, new KeyedHoldout(key) { Share = heldOutProportion }, source.Where);
        var columns = table.Columns.RemoveAll(
            column => string.Equals(column.Name, PatientRoles.HeldOut, StringComparison.OrdinalIgnoreCase));
        return Cohort.Of(
            table with { Columns = columns }, only: null, new KeyedHoldout(key, parts, part),
            source.Where, isFold: true);
    }

    private void CheckHoldout(Table table, double heldOutProportion)
    {
        var isColumnUsed = heldOutProportion > 0 && HasHeldOut(table);
        if (heldOutProportion != KeyedHoldout.DefaultShare && (options.Fold is not null || isColumnUsed))
        {
            var decider = options.Fold is null ? "the column held_out" : "--folds";
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                $"evaluation.held-out has no effect, because {decider} decides who is held out.",
                $"{file.Path}: job.evaluation.held-out", "Remove one of them."));
        }
        if (!HasHeldOut(table))
            return;
        if (options.Fold is not null)
            _notes.Add("In a cross-validation, each patient tests once. So the column held_out decides nothing.");
        else if (options.IsRepeated)
            _notes.Add("The column held_out decides who tests, so the test patients are the same with every seed. "
                + "To draw others, leave the column out.");
    }

    private TrainedModel ReadSourceModel(string name, JobContext job, Table table)
    {
        var isHoldoutRandom = !HasHeldOut(table);
        if (options.Fold is not null || options.IsRepeated && isHoldoutRandom)
            throw CreateWarmStartFault(LeakageMessage, "Leave out start-from, or --folds and --repeat.");
        var folder = OutputFolder.Beside(options.FolderOf(job.ShortName), name);
        var sourceModel = TrainedModel.Read(folder);
        if (sourceModel.ContainsPatientData)
            throw new FaultException(PatientDataMark.CreateFault($"{file.Path}: job.start-from"));
        if (isHoldoutRandom && new ResultFolder(folder).Read()?.Summary.Seed is { } seed && seed != job.Terms.Seed)
            throw CreateWarmStartFault(
                $"The seed decides who is held out, and the earlier job had another one. {LeakageMessage}",
                Invariant($"Set job.seed to {seed}."));
        return sourceModel;
    }

    private AnalysisRun WithWarmStart(TrainedModel sourceModel, GlobalModel weights, AnalysisRun run)
    {
        var folder = OutputFolder.Beside(options.FolderOf(run.Job.ShortName), run.Job.Terms.StartFrom!);
        var path = Path.Combine(folder, "result.json");
        var result = File.Exists(path) ? JobResult.Parse(File.ReadAllBytes(path)) : null;
        var start = file.WithFileInFaults(() => TrainingRequest.Inherit(run.Job, sourceModel, weights, result));
        return file.Check(run.Job with { Start = start });
    }

    private FaultException CreateWarmStartFault(string what, string fix) =>
        new(new Fault(JobFaults.NoModelToStartFrom, what, $"{file.Path}: job.start-from", fix));
}
