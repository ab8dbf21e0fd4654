using System.Collections.Immutable;
using System.Security.Cryptography;
using CsvHelper;
using FedActors.Datasets.Queries;
using FedActors.Files;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Runners.Scripts.Evaluation;
using FedActors.Tables.Designs;
using FedActors.Tables.Patients;

namespace FedActors.Runners.Scripts.Folders;

/// <summary>
/// The input folder of a training script: a hospital's patients as <c>patients.csv</c>, and the
/// <see cref="ReferencedFiles"/> that this table names. A script gets no test patient while it trains. Its held-out
/// rows are then the validation patients.
/// </summary>
/// <remarks>
/// The table has the declared columns that the job may read, and then <c>held_out</c> (0 or 1). Missing values are
/// empty. If a patient has several rows, the column <c>patient</c> numbers the patients from 1. It holds no id.
/// </remarks>
public sealed class PatientFolder
{
    private const string TableFile = "patients.csv";

    private readonly PatientRecords _train;
    private readonly PatientRecords _validation;
    private readonly PatientSource _source;
    private ImmutableArray<string> _shuffledColumns = [];

    /// <param name="train">The patients to train on.</param>
    /// <param name="heldOut">The patients to evaluate on; of the same table.</param>
    /// <param name="source">Its folders contain the files that the table names.</param>
    /// <param name="validation">The validation patients, of the same table; null for none.</param>
    /// <exception cref="FaultException">FA-2005: the name of a file leaves the folder.</exception>
    public PatientFolder(
        PatientRecords train, PatientRecords heldOut, PatientSource source, PatientRecords? validation = null)
    {
        _validation = validation ?? new PatientRecords(train.Table, [], []);
        _train = train;
        HeldOut = heldOut;
        _source = source;
        Files = new ReferencedFiles(source, train.Table, train.Rows.Concat(heldOut.Rows).Concat(_validation.Rows));
    }

    /// <summary>The patients for a job. If it only tests a finished model, all patients are held out. They also appear
    /// as training patients, because most scripts fail without any. <see cref="EvaluatedWeights"/> refuses a script
    /// that learns from them.</summary>
    public static PatientFolder Create(
        ITableModel job, PatientRecords train, PatientRecords heldOut, PatientSource source,
        PatientRecords? validation = null)
    {
        var withheld = job.WithheldColumns.Select(train.Table.Find).OfType<Column>();
        var table = train.Table with { Columns = train.Table.Columns.RemoveRange(withheld) };
        train = train with { Table = table };
        var tested = job.OnlyEvaluates ? train : heldOut with { Table = table };
        if (validation is not null)
            validation = validation with { Table = table };
        return new PatientFolder(train, tested, source, validation);
    }

    public ReferencedFiles Files { get; }

    /// <inheritdoc cref="PatientSource.MayQuote"/>
    public bool MayQuote => _source.MayQuote;

    /// <summary>The number of patients to train on.</summary>
    public int Trained => _train.Count;

    /// <summary>The number of rows to train on. A patient can have several.</summary>
    internal int TrainedRows => _train.Rows.Length;

    /// <summary>The rows to evaluate on.</summary>
    internal PatientRecords HeldOut { get; }

    /// <summary>The patients of a task that trains or validates. The validation patients are its held-out rows.
    /// </summary>
    internal PatientFolder ForValidation => field ??= new(_train, _validation, _source);

    /// <summary>The patients of a task that tests. It gets no validation patient, and none of their files.</summary>
    internal PatientFolder ForTest => field ??= _validation.Count == 0 ? this : new(_train, HeldOut, _source);

    /// <summary>Keeps the patients that have the job's target. The new folder looks for their files again.</summary>
    /// <exception cref="FaultException">FA-4010: the query does not return the target.</exception>
    public PatientFolder SelectUsable(ModelMetadata model)
    {
        var design = model.Design;
        if (TableRules.FindMissing(design.ListColumns(), _train.Table) is { } fault)
            throw new FaultException(fault);
        return new PatientFolder(
            _train.KeepUsable(design), HeldOut.KeepUsable(design), _source, _validation.KeepUsable(design));
    }

    /// <summary>All rows of the table, also those that a job does not select.</summary>
    internal PatientFolder WithAllRows()
    {
        int[] rows = [.. Enumerable.Range(0, _train.Table.Rows)];
        return new PatientFolder(
            new PatientRecords(_train.Table, rows, rows), new PatientRecords(_train.Table, [], []), _source);
    }

    /// <inheritdoc cref="ColumnChecks.DescribeMissingTargets"/>
    internal string? WithoutTarget(ModelMetadata model) =>
        ColumnChecks.DescribeMissingTargets(model.Design.Target, _train.Table, MayQuote);

    /// <summary>The same patients, but with these columns permuted among the training rows.</summary>
    internal PatientFolder Shuffle(ImmutableArray<string> columns)
    {
        var shuffled = new PatientFolder(_train, HeldOut, _source) { _shuffledColumns = columns };
        shuffled.Files.ReuseLocations(Files);
        return shuffled;
    }

    /// <summary>
    /// Writes the patients. Files that are already there stay, because a script may be reading them.
    /// </summary>
    /// <returns>The SHA-256 of the table.</returns>
    internal Digest WriteTo(string folder)
    {
        Directory.CreateDirectory(folder);
        var needed = Files.ListExisting().ToHashSet();
        foreach (var old in Directory.EnumerateFiles(folder, "*", SearchOption.AllDirectories))
        {
            var name = ReferencedFiles.GetRelativeName(folder, old);
            if (name != TableFile && !needed.Contains(name))
                File.Delete(old);
        }
        Files.LinkInto(folder);
        var table = Path.Combine(folder, TableFile);
        AtomicFile.Write(table, WriteTable, isFlushed: false, isPrivate: false);
        using var written = File.OpenRead(table);
        return new Digest(SHA256.HashData(written));
    }

    private ScriptColumn[] Columns => field ??= [.. _train.Table.Columns.Select(column => new ScriptColumn(column))];

    private void WriteTable(Stream file)
    {
        using var csv = CsvWriter.Create(file, new CsvWriterOptions { NewLine = "\n" }, leaveOpen: true);
        var hasPatientColumn = _train.HasSeveralRows || HeldOut.HasSeveralRows;
        foreach (var column in Columns)
            csv.WriteField(column.Name);
        if (hasPatientColumn)
            csv.WriteField(PatientSource.PatientColumn);
        csv.WriteField(PatientRoles.HeldOut);
        csv.EndRecord();

        var isShuffled = Array.ConvertAll(
            Columns, column => _shuffledColumns.Contains(column.Name, StringComparer.OrdinalIgnoreCase));
        var permutation = _train.Rows.ToArray();
        new Random(1).Shuffle(permutation);
        WriteRows(_train, shuffledRows: permutation, firstPatient: 1, heldOutFlag: "0");
        WriteRows(HeldOut, shuffledRows: HeldOut.Rows, firstPatient: _train.Count + 1, heldOutFlag: "1");

        void WriteRows(PatientRecords records, int[] shuffledRows, int firstPatient, string heldOutFlag)
        {
            foreach (var (index, patient) in records.Patients.Index())
            {
                for (var column = 0; column < Columns.Length; column++)
                {
                    var row = isShuffled[column] ? shuffledRows[index] : records.Rows[index];
                    csv.WriteField(Columns[column].Write(row));
                }
                if (hasPatientColumn)
                    csv.WriteField(firstPatient + patient);
                csv.WriteField(heldOutFlag);
                csv.EndRecord();
            }
        }
    }
}
