using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Client.Results;
using FedActors.Core.Dictionaries;
using FedActors.Core.Privacy.Sampling;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Datasets;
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
    private const string LeakageMessage =
        "This run would evaluate the model on patients that the earlier job trained on.";

    private readonly List<string> _notes = [];

    /// <exception cref="FaultException">The job or its data have faults.</exception>
    public OpenedJob Open(CancellationToken cancellationToken)
    {
        var source = ReadSource();
        var requested = ReadJob();
        string[] jobNotes = [.. _notes, SimulatedColumns.DraftedDictionaryNote];
        var training = file.Trains ? new TrainingRequest(requested) : null;
        var queried = options.Queried
            ?? PatientSqlQuery.Read(source, new DataDictionary(requested.Dictionary), cancellationToken);
        var job = training is not null && MustKeepHoldout(training, queried) ? training.KeepHeldOut() : requested;
        var warmStart = training is null ? null : ReadWarmStart(training, job, queried);

        var columns = new SimulatedColumns(file, job, queried, source);
        NoteTarget(columns.RequestedColumns.Target, columns.Table, source);

        // The dictionary is inferred from a provisional split, because only the checked job knows the final one.
        var provisionalShare = training?.HeldOut ?? 0;
        var provisional = SplitCohort(columns.Table, job, provisionalShare, source);
        _notes.AddRange(provisional.Notes);
        if (training is not null)
            CheckHoldout(columns.Table, provisionalShare);
        var run = DeclareAndCheck(job, columns, provisional, warmStart);
        var dataset = run.Limits.HeldOut == provisionalShare
            ? provisional
            : SplitCohort(columns.Table, job, run.Limits.HeldOut, source);

        var cohort = SelectCohort(dataset, run);
        PrivacyUnit.RequireInSimulation(cohort, dataset.Table, source, columns.HiddenPatientId);
        if (!file.RunsScript && AnalysisCatalog.BuiltIn.FindListed(job) is not null)
            NoteHospitalSpecificValues(cohort, run.Limits.Columns.RemoveAll(StudyPlan.IsHospital));
        return new OpenedJob(file, run, source, cohort, [.. _notes])
        {
            DataNotes = [.. _notes.Except(jobNotes)],
            Dataset = dataset,
            Queried = queried,
            Start = warmStart?.Weights ?? file.InitialWeights,
        };
    }

    private PatientSource ReadSource()
    {
        var faults = file.Faults.ToList();
        var source = options.Frame?.ToSource()
            ?? file.ReadPatients(faults, options.DataDirectory) with { MayQuote = true };
        if (options.Frame is not null && file.DeclaresOneRowPerPatient(faults))
            source = source with { HasOneRowPerPatient = true };
        return faults.Count == 0 ? source : throw new FaultException(faults);
    }

    // Finds the errors that need no patients before the query runs, because that can take minutes.
    private JobContext ReadJob()
    {
        var job = file.Read();
        _notes.AddRange(file.ListNotes());
        if (file.RunsScript && !EnvironmentCheck.HasSandbox)
            _notes.Add("The script runs without a sandbox, because this machine has no working bubblewrap. A hospital "
                + "will hide its network and its other files from the script.");
        if (job.Dictionary.IsEmpty)
            file.CheckWithoutTable();
        return job;
    }

    private WarmStart? ReadWarmStart(TrainingRequest training, JobContext job, Table table)
    {
        if (job.Terms.StartFrom is null)
            return null;
        var model = ReadSourceModel(job.Terms.StartFrom, job, table);
        return new WarmStart(model, file.WithFileInFaults(() => training.TakeWeights(model)));
    }

    // Gives the job its dictionary, and checks it as the researcher's client would before signing it.
    private AnalysisRun DeclareAndCheck(JobContext job, SimulatedColumns columns, Cohort dataset, WarmStart? warmStart)
    {
        var trainsBuiltInModel = file.Trains && !file.RunsScript && file.Network is null;
        var dictionary = columns.ChooseDictionary(dataset, trainsBuiltInModel, _notes);
        var declared = job with { Settings = job.Settings with { Dictionary = dictionary.Entries } };
        var run = file.Check(declared, dataset.Hospitals.Select(records => $"{records.Hospital}"));
        return warmStart is null ? run : WithWarmStart(run, warmStart);
    }

    // Keeps the job's columns, adds its derived variables, applies its filter, and sets the validation patients aside.
    private Cohort SelectCohort(Cohort dataset, AnalysisRun run)
    {
        var fullTable = HospitalColumn.Add(dataset.Table, run, dataset.Hospitals);
        var usedTable = fullTable.Keep(file.RunsScript ? JobColumns.ListUsed(run) : run.Context.DeclareColumns());
        var filter = RowFilter.Parse(run.Context);
        return dataset.Select(records => records, fullTable)
            .Select(filter.Apply, usedTable.AddVariables(run), filter.CountUnjudged).SetAside(run.Limits.Validation);
    }

    private static bool HasHeldOut(Table table) => table.Find(PatientRoles.HeldOut) is not null;

    // The holdout stays if the table defines it, if cross-validation or repeats need it, or if the job cannot be
    // evaluated with differential privacy.
    private bool MustKeepHoldout(TrainingRequest training, Table table) =>
        HasHeldOut(table) || options.Fold is not null || options.IsRepeated || !training.MayEvaluateWithNoise;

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
        var key = KeyedHoldout.DeriveSimulationKey(job.Terms.Seed);
        if (options.Fold is not { } fold)
            return Cohort.Of(table, only: null, new KeyedHoldout(key) { Share = heldOutProportion }, source.Where);
        var (parts, part) = fold;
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
            _notes.Add(
                "In cross-validation, every patient is in the test set once, so the column held_out is ignored.");
        else if (options.IsRepeated)
            _notes.Add("The column held_out determines the test set, so it is the same for every seed. To draw "
                + "different test sets, remove the column.");
    }

    private TrainedModel ReadSourceModel(string name, JobContext job, Table table)
    {
        var isHoldoutRandom = !HasHeldOut(table);
        if (options.Fold is not null || options.IsRepeated && isHoldoutRandom)
            throw CreateWarmStartFault(LeakageMessage, "Remove either start-from, or --folds and --repeat.");
        var folder = OutputFolder.GetSiblingPath(options.FolderOf(job.ShortName), name);
        var sourceModel = TrainedModel.Read(folder);
        if (sourceModel.ContainsPatientData)
            throw new FaultException(PatientDataMark.CreateFault($"{file.Path}: job.start-from"));
        if (isHoldoutRandom && new ResultFolder(folder).Read()?.Summary.Seed is { } seed && seed != job.Terms.Seed)
            throw CreateWarmStartFault(
                $"The seed determines who is held out, and the earlier job used a different seed. {LeakageMessage}",
                Invariant($"Set job.seed to {seed}."));
        return sourceModel;
    }

    private AnalysisRun WithWarmStart(AnalysisRun run, WarmStart warmStart)
    {
        var folder = OutputFolder.GetSiblingPath(options.FolderOf(run.Context.ShortName), run.Context.Terms.StartFrom!);
        var path = Path.Combine(folder, "result.json");
        var result = File.Exists(path) ? JobResult.Parse(File.ReadAllBytes(path)) : null;
        var start =
            file.WithFileInFaults(() =>
                TrainingRequest.Inherit(run.Context, warmStart.Model, warmStart.Weights, result));
        return file.Check(run.Context with { Start = start });
    }

    private FaultException CreateWarmStartFault(string what, string fix) =>
        new(new Fault(JobFaults.NoModelToStartFrom, what, $"{file.Path}: job.start-from", fix));

    /// <summary>The earlier model that a job starts from, and the weights that the job takes from it.</summary>
    private sealed record WarmStart(TrainedModel Model, GlobalModel Weights);
}
