using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Datasets.Drafting;
using FedActors.Datasets.Faults;
using FedActors.Datasets.Queries;
using FedActors.Learning.Models;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Patients;

/// <summary>Provides a simulation's data dictionary: the one that the job declares, or else a draft inferred from the
/// table, with the job's overrides applied.</summary>
internal sealed class SimulatedColumns
{
    public const string DraftedDictionaryNote =
        "The ranges and categories of this job come from a dictionary that was drafted from the patients. Epsilon does "
        + "not cover them. For a real study, agree on a public dictionary.";

    // A category with more values becomes an input only if the job lists it.
    private const int MaxLevels = 100;

    private readonly JobContext _job;
    private readonly bool _listsInputs;
    private readonly string _where;
    private readonly HashSet<string> _referencedColumns;
    private readonly DataDictionary _dictionary;
    private readonly DictionaryOverrides _overrides;
    private readonly DataFrame? _frame;

    /// <exception cref="FaultException">The job names a column that cannot be used, or a row breaks the dictionary.
    /// </exception>
    public SimulatedColumns(JobFile file, JobContext job, Table table, PatientSource source)
    {
        _job = job.WithHospitals(table.Find(PatientRoles.Hospital)?.DistinctValues ?? []);
        var listed = file.WithFileInFaults(() => AnalysisCatalog.BuiltIn.FindListed(job));
        _listsInputs = listed is not null;
        RequestedColumns = listed ?? ListColumns(file.FinishedModel?.Design ?? ModelDesign.None);
        _where = source.Where;
        _frame = source.Frame;
        _overrides = new DictionaryOverrides(file);
        _referencedColumns = ListReferencedColumns(file, job, table);
        if (IsDrafted && file.RunsScript)
            table = DeclareFiles(table, source);
        if (IsDrafted && file.Network is { } network)
            table = DeclareImages(table, source, network);
        foreach (var name in _referencedColumns.Where(name => !StudyPlan.IsHospital(name)))
            RequireUsable(name, table);
        var dictionary = IsDrafted ? _overrides.Apply(Draft(table)) : new DataDictionary(job.Dictionary);
        _dictionary = dictionary.Expand(table.Columns.Select(column => column.Name));
        BindExpressions(file, table);

        var check = new DictionaryCheck(table, source);
        if (IsDrafted)
        {
            var keptEntries =
                dictionary.Entries.Where(
                    entry => IsRequested(entry.Name) || !IsInferred(entry.Name) || check.Passes(entry));
            dictionary = new DataDictionary(keptEntries);
        }
        table = check.Apply(dictionary);
        Table = table with { Columns = table.Columns.RemoveAll(column => IsUnusedAndOutOfRange(column, table.Rows)) };
    }

    /// <summary>The inputs and the target that the job lists; none if its analysis finds them elsewhere.</summary>
    public ListedColumns RequestedColumns { get; }

    /// <summary>The checked table.</summary>
    public Table Table { get; }

    /// <summary>All columns and variables that the job could use.</summary>
    public DataDictionary Declared => WithDictionary().Columns;

    /// <summary>An input whose values suggest that it identifies patients; null if <see cref="ChooseDictionary"/> has
    /// found none.</summary>
    public string? HiddenPatientId { get; private set; }

    private bool IsDrafted => _job.Dictionary.IsEmpty;

    /// <summary>The dictionary that the job runs with. A draft has only the columns that the job can use.</summary>
    /// <param name="trains">Whether FedActors trains a model. Ids and copies of the target would ruin it.</param>
    /// <param name="notes">Receives what the user should know.</param>
    public DataDictionary ChooseDictionary(Cohort cohort, bool trains, List<string> notes)
    {
        var selectedColumns = cohort.Table.Columns.Where(column => IsRequested(column.Name) || column.HoldsPaths)
            .ToList();
        var implicitInputs =
            selectedColumns.FindAll(column => !_referencedColumns.Contains(column.Name) && !column.HoldsPaths);
        var firstNewNote = notes.Count;
        foreach (var column in implicitInputs.Where(column => _dictionary.Find(column.Name) is null))
        {
            var reason = IsDrafted ? DictionaryDraft.ExplainUnusable(column, Table.Rows) : null;
            reason ??= $"'{column.Name}' is not in the dictionary.";
            notes.Add($"{reason} It is not an input.");
            selectedColumns.Remove(column);
        }
        foreach (var (column, reason) in trains
            ? FindSuspiciousInputs(cohort, [.. implicitInputs.Intersect(selectedColumns)]) : [])
        {
            var remedy = IsInferred(column.Name)
                ? $"It is not an input. To use it anyway, add it: inputs = [\"*\", \"{column.Name}\"]"
                : "To leave it out, list the job's inputs";
            notes.Add($"'{column.Name}' {reason}. {remedy}.");
            if (IsInferred(column.Name))
                selectedColumns.Remove(column);
        }
        if (trains && RequestedColumns.Formula is null && _job.Settings.Variables.IsEmpty
            && !_referencedColumns.Contains(StudyPlan.HospitalColumn)
            && selectedColumns.Count(column => !column.NamesFiles) == RequestedColumns.Target.Columns.Length)
            throw new FaultException(new Fault(AnalysisFaults.MissingColumn,
                string.Join(' ', notes.Skip(firstNewNote).Prepend("No columns are left to use as model inputs.")),
                _where,
                "Make the query return patient measurements as well as the target."));
        notes.AddRange(selectedColumns.AsParallel().AsOrdered()
            .Select(column => NumberChecks.FindWarning(column, Table.Rows)).OfType<string>());
        if (!IsDrafted)
            return _dictionary;
        var draft = _dictionary.Expand(selectedColumns.Select(column => column.Name));
        var inferred = draft.Entries.Where(entry => IsInferred(entry.Name)).ToList();
        notes.AddRange(inferred.SelectMany(DictionaryDraft.Advise));
        notes.AddRange(inferred.Select(entry => _frame?.ExplainLabels(entry)).OfType<string>());
        if (_job.HasNoise && inferred.Count > 0)
            notes.Add(DraftedDictionaryNote);
        return draft;
    }

    private void BindExpressions(JobFile file, Table table)
    {
        try
        {
            _referencedColumns.UnionWith(file.WithFileInFaults(() => RowFilter.Parse(WithDictionary()).Columns));
            if (RequestedColumns.Formula is { } formula)
                file.WithFileInFaults(() => Formula.Parse(formula, "formula", WithDictionary().Columns));
            if (!_listsInputs)
                _referencedColumns.UnionWith(ListAccessedColumns(file));
        }
        // A draft has no entry for an unusable column, so an expression would only call it undeclared.
        catch (FaultException e)
            when (e.Faults[0].Number.IsAnyOf(FormulaFaults.ExpressionRefused, JobFaults.ColumnNotDeclared))
        {
            var mentioned = MentionedColumns.ListWords(_job).Select(table.Find).OfType<Column>();
            foreach (var column in mentioned.Where(column => !PatientRoles.IsRole(column.Name)))
                RequireDrafted(column, table, e.Faults[0].Where);
            throw;
        }
    }

    // The columns that the job lists, or that its derived variables, subgroups and formula read.
    private HashSet<string> ListReferencedColumns(JobFile file, JobContext job, Table table)
    {
        var columns = new HashSet<string>(RequestedColumns.Names, StringComparer.OrdinalIgnoreCase);
        columns.ExceptWith(job.Settings.Variables.Select(variable => variable.Name));
        var subgroups = file.Trains ? new TrainingRequest(job).Subgroups : [];
        var names = job.Settings.Variables.Select(variable => variable.Is).Concat(subgroups)
            .Append(RequestedColumns.Formula ?? "").SelectMany(ExpressionText.ListNames).Concat(subgroups);
        columns.UnionWith(names.Where(name => table.Find(name) is not null && !PatientRoles.IsRole(name)));
        return columns;
    }

    // The design of a researcher's own network has only the names that its job lists.
    private static ListedColumns ListColumns(ModelDesign model) => model is { Columns.IsEmpty: true, Formula: null }
        ? model.Listed
        : new([.. model.Columns.Select(column => column.Name), .. model.Files], model.Target);

    private bool IsInferred(string column) => IsDrafted && !_overrides.Declares(column);

    // A value above the numeric limit would fail the job, even in a column that nothing declares or reads. Such a
    // column is dropped.
    private bool IsUnusedAndOutOfRange(Column column, int rows)
    {
        var isDeclared = _dictionary.Find(column.Name) is not null && !IsInferred(column.Name);
        if (isDeclared || IsRequested(column.Name) || PatientRoles.IsRole(column.Name) || column.IsCategorical)
            return false;
        var (min, max) = column.GetRange(rows);
        return min < -Cohort.MaxValue || max > Cohort.MaxValue;
    }

    private bool IsRequested(string column) =>
        _referencedColumns.Contains(column) || RequestedColumns.TakesAllColumns && _listsInputs;

    private ImmutableArray<string> ListAccessedColumns(JobFile file) => file.Check(WithDictionary()).Limits.Columns;

    private JobContext WithDictionary() =>
        _job with { Settings = _job.Settings with { Dictionary = _dictionary.Entries } };

    // A script gets the files of each such column, for example images and their masks.
    private Table DeclareFiles(Table table, PatientSource source)
    {
        var entries = FileColumns.Propose(table, source)
            .Where(entry => !RequestedColumns.Target.Columns.Contains(entry.Name));
        return new DictionaryCheck(table, source).Apply(new DataDictionary(entries));
    }

    private static Table DeclareImages(Table table, PatientSource source, NetworkDescription network)
    {
        var columns = network.Files.Select(file => table.Find(file.Column)).OfType<Column>().Distinct();
        var entries = columns.Select(column => new DeclaredColumn(column.Name, ColumnType.File));
        return new DictionaryCheck(table, source).Apply(new DataDictionary(entries));
    }

    private void RequireUsable(string name, Table table)
    {
        var key = RequestedColumns.Target.Columns.Contains(name) ? "job.target" : "job.inputs";
        if (PatientRoles.IsRole(name))
            throw new FaultException(new Fault(AnalysisFaults.InputUnusable,
                $"The column '{name}' has a special meaning, so jobs cannot access it.", key,
                $"Make the query return it under another name too: {name} AS {name}_code."));
        if (table.Find(name) is not { } column)
        {
            var columnNames = table.Columns.Select(item => item.Name).Concat(table.UnreadColumns)
                .Where(text => !PatientRoles.IsRole(text)).ToList();
            var hint = SpellingSuggestion.FindClosest(name, columnNames) is { } nearest
                ? $"Did you mean '{nearest}'? "
                : "";
            throw new FaultException(new Fault(DataFaults.UnknownColumn, $"The query returns no column '{name}'.",
                _where, $"{hint}Correct {key}. The columns are: {string.Join(", ", columnNames)}."));
        }
        RequireDrafted(column, table, key);
    }

    private void RequireDrafted(Column column, Table table, string where)
    {
        if (IsInferred(column.Name) && DictionaryDraft.ExplainUnusable(column, table.Rows) is { } reason)
            throw new FaultException(
                new Fault(AnalysisFaults.InputUnusable, $"The job cannot use '{column.Name}'.", where, reason));
    }

    // The job says what its target is, so nothing about the target's type is guessed.
    private DataDictionary Draft(Table table)
    {
        var draft = DictionaryDraft.Propose(table);
        draft = _frame?.WithFrameMetadata(draft) ?? draft;
        var target = RequestedColumns.Target;
        if (draft.Find(target.Name) is not { } inferred)
            return draft;
        var entry = target.Kind switch
        {
            OutcomeKind.Class when target.Classes.IsEmpty && inferred.Type == ColumnType.Category => inferred,
            OutcomeKind.Class when target.Classes.IsEmpty =>
                DictionaryDraft.ProposeCategory(table.Find(target.Name)!, table.Rows),
            OutcomeKind.Class => new DeclaredColumn(inferred.Name, ColumnType.Category)
            {
                Values = target.Classes,
                Missing = inferred.Missing.RemoveRange(target.Classes),
            },
            OutcomeKind.Binary or OutcomeKind.Survival =>
                new DeclaredColumn(inferred.Name, ColumnType.Boolean) { Missing = inferred.Missing },
            _ => inferred,
        };
        return new DataDictionary(draft.Entries.Replace(inferred, entry));
    }

    private List<KeyValuePair<Column, string>> FindSuspiciousInputs(Cohort cohort, List<Column> columns)
    {
        if (columns.Count == 0)
            return [];
        var trained = cohort.Hospitals.Select(records => records.Train).ToList();
        var hasSingleRows = cohort.Patients == Table.Rows;
        var rows = trained.SelectMany(records => records.Rows).Order().ToArray();
        var firstRows = hasSingleRows ? rows : cohort.Pool(trained).FirstRows;
        var rowsByHospital = trained.ConvertAll(records => records.Rows);
        var firstRowsByHospital = trained.ConvertAll(records => records.FirstRows);
        var reasons = columns.AsParallel().AsOrdered().Select(column => KeyValuePair.Create(column, Explain(column)!));
        var suspicious = reasons.Where(reason => reason.Value is not null).ToList();
        if (!cohort.HasPatientIds)
            HiddenPatientId = suspicious.Select(reason => reason.Key)
                .FirstOrDefault(column => HospitalChecks.FindHiddenPatientId(column, cohort.Table, rows) is not null)
                ?.Name;
        return suspicious;

        string? Explain(Column column)
        {
            if (ColumnChecks.FindSuspicion(
                column, RequestedColumns.Target, cohort.Table, rows, rowsByHospital) is { } suspicion)
                return suspicion;
            if (!cohort.HasPatientIds
                && HospitalChecks.FindHiddenPatientId(column, cohort.Table, rows) is { } identifiesPatients)
                return identifiesPatients;
            if (column.DistinctValues.Length > MaxLevels)
                return $"has more than {MaxLevels} distinct text values";
            if (hasSingleRows)
                return null;
            return ColumnChecks.FindPatientIdWarning(column, firstRows)
                ?? ColumnChecks.FindPatientIdWarning(column, firstRowsByHospital);
        }
    }
}
