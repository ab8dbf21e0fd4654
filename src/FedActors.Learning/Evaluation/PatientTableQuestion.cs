using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Describe;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Designs;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Evaluation;

/// <summary>Describes the columns of the patients who trained a model.</summary>
internal sealed class PatientTableQuestion : ITableQuestion
{
    public const int UsedOffset = 0, HeldOutOffset = 1, RowsOffset = 2, EventRowsOffset = 3;

    // Nobody reads a longer table.
    public const int MaxInputs = 100;

    private const int FilledOffset = 4;

    private readonly ModelDesign _design;
    private readonly bool _isOfScript;

    public PatientTableQuestion(TrainingPlan decided)
    {
        _design = decided.Model.Design;
        _isOfScript = decided.Model.IsScript;
        HasEvents = decided.Model.Outcome is OutcomeKind.Binary or OutcomeKind.Survival;
        Table = new TableCounts(ListColumns(), by: null);
        Filled = new FilledValueCounts(decided.Model);
    }

    /// <summary>Its counts follow the sum vector. Its first column is the outcome, or the time of survival.</summary>
    public TableCounts Table { get; }

    /// <summary>Their counts are the last ones of the sum vector.</summary>
    public FilledValueCounts Filled { get; }

    public bool HasEvents { get; }

    public int InputsLeftOut => Math.Max(0, _design.Columns.Length - MaxInputs);

    public int Length => CreateTally().Length + Table.Length;

    // Sums of distances from the centre lose fewer digits.
    private double Centre => _design.Target.Centre ?? 0;

    /// <summary>The most <see cref="Length"/>. If sums remove inputs, later ones with more values enter the table.
    /// </summary>
    public static long MeasureMaxLengths(TrainingPlan plan)
    {
        var later = plan.Model.IsScript ? [] : plan.Model.Design.Columns.Skip(MaxInputs);
        var ofLater = later.Sum(input => input.Values.Length + 1L + MomentSums.Length);
        return new PatientTableQuestion(plan).Length + ofLater;
    }

    public SumVector CreateTally() => SumVector.Create(FilledOffset + Filled.Length, reals: 2);

    /// <summary>Of the first column, over rows: the tests of a model count rows too.</summary>
    public MeanAndSd ReadOutcome(SumVector vector)
    {
        if (Table.Columns.IsEmpty)
            return new MeanAndSd(0, 1);
        var rows = Math.Max(1, vector.Counts[RowsOffset]);
        var distance = vector.Reals[0] / rows;
        var squares = Math.Max(0, vector.Reals[1] - rows * distance * distance);
        return new MeanAndSd(Centre + distance, Math.Sqrt(squares / Math.Max(1, rows - 1)));
    }

    public Readiness Check(JobPatients patients) =>
        new(TableRules.FindMissing(ListNeededColumns(), patients.Train.Table), 1);

    public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken cancellationToken)
    {
        var vector = CreateTally();
        var used = patients.Train.KeepUsable(_design);
        var heldOut = patients.Test.KeepUsable(_design);
        vector.Counts[UsedOffset] = used.Count;
        vector.Counts[HeldOutOffset] = heldOut.Count;
        vector.Counts[RowsOffset] = used.Rows.Length;
        if (HasEvents && used.Table.Find(_design.Target.Name) is { } outcome)
            vector.Counts[EventRowsOffset] = used.Rows.Count(row => outcome.Number(row) == 1);
        if (Table.Columns is [{ IsCategory: false } first, ..])
            AddOutcomes(ValueReader.ReadNumbers(used.Table.Find(first.Input.Name)!).Read(used), vector);
        Filled.Count(PatientRecords.All([used, heldOut]), vector.Counts.AsSpan(^Filled.Length));
        vector.Write(answer.Span);
        Table.Count(used).CopyTo(answer[vector.Length..]);
        return ValueTask.CompletedTask;
    }

    private void AddOutcomes(double[] values, SumVector vector)
    {
        foreach (var value in values.Where(double.IsFinite))
        {
            vector.Reals[0] += value - Centre;
            vector.Reals[1] += (value - Centre) * (value - Centre);
        }
    }

    private IEnumerable<string> ListNeededColumns() =>
        _isOfScript ? _design.Target.Columns : _design.ListColumns();

    private IEnumerable<DeclaredColumn> ListColumns()
    {
        var target = _design.Target;
        if (target.Time.Length > 0)
            yield return new DeclaredColumn(target.Time, ColumnType.Number);
        foreach (var label in target.Kind == OutcomeKind.Labels ? target.Columns : [])
            yield return new DeclaredColumn(label, ColumnType.Number);
        if (target.Kind == OutcomeKind.Class)
            yield return target.AsInput();
        else if (target.Name.Length > 0)
            yield return new DeclaredColumn(target.Name, ColumnType.Number);
        // Only a script knows what its columns mean.
        if (_isOfScript)
            yield break;
        foreach (var input in _design.Columns.Take(MaxInputs))
            yield return input;
    }
}
