using System.Numerics;
using System.Runtime.InteropServices;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Trainers;

/// <summary>
/// Trains regressions, survival models and perceptrons on a table of patients, in this process.
/// The same job, round and patients give the same bits.
/// </summary>
public sealed class TabularTrainer : ITrainer
{
    private readonly PatientRecords? _records;
    private readonly PatientRecords? _heldOutRecords;
    private readonly PatientRecords? _validationRecords;
    private PatientTable _table = null!;
    private PatientTable? _heldOut;
    private PatientTable? _validation;
    private ModelDesign? _preparedFor;
    private SortedDictionary<string, int> _leftOut = new(StringComparer.Ordinal); // patients, by reason
    private IModel? _model;
    private ElementType _element;
    private readonly string? _query;                                            // null in a simulation

    /// <param name="records">The patients that the hospital trains on.</param>
    /// <param name="heldOut">The patients that it evaluates on. If there are none, it uses the training
    /// patients.</param>
    public TabularTrainer(PatientRecords records, PatientRecords heldOut) =>
        (_records, _heldOutRecords) = (records, heldOut.Rows.Length > 0 ? heldOut : null);

    /// <param name="table">The patients that the hospital trains on, already prepared for every job.</param>
    /// <param name="heldOut">The patients that it evaluates on; null to evaluate on the training patients.</param>
    /// <param name="validation">Its validation patients; null if it has none.</param>
    public TabularTrainer(PatientTable table, PatientTable? heldOut = null, PatientTable? validation = null) =>
        (_table, _heldOut, _validation) = (table, heldOut, validation);

    /// <summary>With all three sets of a hospital's patients.</summary>
    /// <param name="query">For the advice in the log of a hospital's node; null in a simulation.</param>
    public TabularTrainer(HospitalRecords records, string? query = null) : this(records.Train, records.Test)
    {
        _validationRecords = records.Validation;
        _query = query;
    }

    /// <summary>The training patients, after <see cref="PrepareAsync"/>.</summary>
    internal PatientTable Table => _table;

    /// <inheritdoc />
    public ValueTask<Readiness> PrepareAsync(ITableModel job, CancellationToken cancellationToken) =>
        ValueTask.FromResult(Prepare((TrainingPlan)job));

    private Readiness Prepare(TrainingPlan plan)
    {
        _model = null;
        _element = plan.Model.Element;
        if (plan.HasNoise)
            return new Readiness(CheckWithoutRows(plan), 1);
        if (PrepareTablesOrFault(plan.Model) is { } mismatch)
            return new Readiness(mismatch, 0);
        _model = ModelCatalog.Create(plan.Model);
        return new Readiness(null, _table.Rows) { Notes = [.. ListAdvice(plan.Model)] };
    }

    // With differential privacy, no row may be read before the budget is charged. So the memory check uses the public
    // number of patients.
    private static Fault? CheckWithoutRows(TrainingPlan plan) =>
        CheckWidth(plan.Model.Design, Math.Min(plan.Patients, plan.SecureAggregation.WeightCap));

    /// <summary>The training patients of a job without differential privacy. There may be none.</summary>
    /// <exception cref="FaultException">The hospital's columns do not fit the model.</exception>
    internal PatientTable PrepareTable(ModelPlan model) =>
        PrepareTablesOrFault(model) is { } mismatch ? throw new FaultException(mismatch) : _table;

    /// <summary>Whether <see cref="PrepareTable"/> will succeed.</summary>
    /// <param name="givesAdvice">Whether the hospital writes its warnings about the table to its own log.</param>
    internal Readiness CheckTable(ModelPlan model, bool givesAdvice)
    {
        if (PrepareTablesOrFault(model) is { } mismatch)
            return new Readiness(mismatch, 1);
        return new Readiness(null, 1) { Notes = givesAdvice && _table.Rows > 0 ? [.. ListAdvice(model)] : [] };
    }

    // Warnings about the prepared table, for the hospital's own log.
    private IEnumerable<string> ListAdvice(ModelPlan model) =>
        _query is null || _records!.Table.Rows == 0 ? [] : ListNotes(model.Design);

    private IEnumerable<string> ListNotes(ModelDesign design) =>
        new[]
            {
                ColumnChecks.DescribeMissingTargets(design.Target, _records!.Table, mayQuote: false),
                ColumnChecks.FindInvertedEventWarning(design.Target, _query!),
            }.OfType<string>()
            .Concat(_leftOut.Select(pair =>
                Invariant($"Patients left out: {pair.Value:#,0}. Reason: {pair.Key}.")))
            .Concat(new InputNotes(design, _records!.KeepUsable(design)).ListUnknownWords())
            .Concat(ColumnChecks.ListSuspicions(design.Columns, design.Target, _records!));

    // Builds the training, held-out and validation tables for the model's design, unless they are cached. Returns the
    // fault if the hospital's data do not fit; otherwise null.
    private Fault? PrepareTablesOrFault(ModelPlan plan)
    {
        if (_records is null)
            return CheckPreparedTable(plan);
        if (_preparedFor?.IsSameAs(plan.Design) == true)
            return null;
        var design = plan.Design;
        if (!design.IsDecided)
            return new Fault(AnalysisFaults.HospitalUnfit,
                "The job does not say how to prepare its inputs.", "job.inputs",
                "A sum must decide the inputs before the first round.");
        if (TableRules.FindMismatch(design.Columns, design.Target, _records.Table) is { } mismatch)
            return mismatch;
        if (CheckWidth(design, _records.Table.Rows) is { } tooWide)
            return tooWide;
        var leftOut = new SortedDictionary<string, int>(StringComparer.Ordinal);
        var usable = _records.KeepUsable(design, leftOut, onlyLearnable: true);
        // If this fails halfway, the tables belong to no job.
        _preparedFor = null;
        try
        {
            _table = design.Tabulate(usable, "the hospital's query");
            _heldOut = Tabulate(_heldOutRecords, design, leftOut);
            _validation = Tabulate(_validationRecords, design, leftOut);
        }
        catch (FaultException e)
        {
            return e.Faults[0] with { Number = AnalysisFaults.HospitalUnfit };
        }
        _preparedFor = design;
        _leftOut = leftOut;
        return null;
    }

    // Null if no record is usable.
    private static PatientTable? Tabulate(
        PatientRecords? records, ModelDesign design, IDictionary<string, int> leftOut) =>
        records?.KeepUsable(design, leftOut, onlyLearnable: true) is { Rows.Length: > 0 } usable
            ? design.Tabulate(usable, "the hospital's query")
            : null;

    private Fault? CheckPreparedTable(ModelPlan plan)
    {
        var hasSameClasses = plan.Outcome != OutcomeKind.Class || plan.Classes.Length == _table.Outcomes.Classes;
        if (hasSameClasses && plan.Outcome == _table.Outcomes.Kind && plan.Features.SequenceEqual(_table.FeatureNames))
            return null;
        return new Fault(AnalysisFaults.HospitalUnfit, "The job differs from this table in its inputs or target.",
            "job.inputs", "Make sure that every hospital prepares the same columns.");
    }

    // Counts all rows, rounded up. If only the job's rows counted, a lack of memory would tell the hub their number.
    private static Fault? CheckWidth(ModelDesign design, long rows)
    {
        // A row also needs memory for the prediction of each class.
        var width = (long)design.Features.Length + design.Target.Classes.Length;
        var numbers = BitOperations.RoundUpToPowerOf2((uint)rows) * width;
        if (numbers <= Math.Min(1 << 30, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / (3 * sizeof(double))))
            return null;
        return new Fault(AnalysisFaults.HospitalUnfit, "The job has too many inputs for this hospital's memory.",
            "job.inputs", "Use fewer inputs, or categories with fewer values.");
    }

    /// <inheritdoc />
    public ValueTask<TrainingResult> TrainAsync(
        TrainingTask task, Memory<byte> update, CancellationToken cancellationToken)
    {
        // A refusal would tell the hub that this hospital has none of the selected patients.
        if (_table.Rows == 0)
        {
            update.Span.Clear();
            return ValueTask.FromResult(TrainingResult.WithoutPatients);
        }
        var element = task.Plan.Model.Element;
        var numbers = element == ElementType.Float64
            ? MemoryMarshal.Cast<byte, double>(update.Span)
            : new double[Model.Layout.Length];
        var start = ReadParameters(task.Model, element);
        var trained = task.Plan.Algorithm.TrainTable(task, Model, start, _table, numbers, cancellationToken);
        if (element != ElementType.Float64)
            element.Write(numbers, update.Span);
        return ValueTask.FromResult(trained);
    }

    /// <inheritdoc />
    public ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken) =>
        ValueTask.FromResult(Model.Predict(ReadParameters(model, _element), _heldOut ?? _table));

    /// <inheritdoc />
    public ValueTask<Predictions> ValidateAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken) =>
        ValueTask.FromResult(_validation is null
            ? new Predictions(default, Outcomes.None(0))
            : Model.Predict(ReadParameters(model, _element), _validation));

    /// <inheritdoc />
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private IModel Model => _model ?? throw new InvalidOperationException("The trainer was not prepared for a job.");

    private static ReadOnlySpan<double> ReadParameters(ReadOnlyMemory<byte> model, ElementType element)
    {
        if (element == ElementType.Float64)
            return MemoryMarshal.Cast<byte, double>(model.Span);
        var numbers = new double[model.Length / element.Size()];
        element.Read(model.Span, numbers);
        return numbers;
    }
}
