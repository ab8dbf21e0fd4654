using FedActors.Protocol.Faults;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Designs;

/// <summary>Gives a model its rows, through the selection and the design matrix of its <see cref="ModelDesign"/>.
/// </summary>
public static class ModelRows
{
    /// <summary>The records that have every value that the design needs.</summary>
    /// <param name="leftOut">Receives the patients without any usable record, by reason.</param>
    /// <param name="onlyLearnable">Whether to leave out a record whose target the model cannot learn. A trainer does
    /// so, because a refusal would reveal that record. Without differential privacy, the job's first sum reports such
    /// records.</param>
    public static PatientRecords KeepUsable(
        this PatientRecords records, ModelDesign design, IDictionary<string, int>? leftOut = null,
        bool onlyLearnable = false)
    {
        var selection = onlyLearnable ? design.Matrix.Learnable : design.Matrix.Usable;
        var usableRecords = selection.Keep(records);
        if (leftOut is null || usableRecords.Count == records.Count)
            return usableRecords;

        foreach (var (reason, patients) in selection.CountLeftOut(records))
            leftOut[reason] = leftOut.TryGetValue(reason, out var earlierCount) ? earlierCount + patients : patients;
        return usableRecords;
    }

    /// <summary>The inputs and outcomes of all records.</summary>
    /// <param name="records">As <see cref="KeepUsable"/> returns them.</param>
    /// <param name="where">The query, for faults.</param>
    /// <exception cref="FaultException">FA-2004, FA-2005: a value of the target cannot be used.</exception>
    public static PatientTable Tabulate(this ModelDesign design, PatientRecords records, string where) =>
        design.Tabulate([records], where)[0];

    /// <summary>The inputs and outcomes of several sets of records. The tables share one array, so
    /// <see cref="PatientTable.Concat"/> joins them without a copy.</summary>
    /// <inheritdoc cref="Tabulate(ModelDesign, PatientRecords, string)"/>
    public static PatientTable[] Tabulate(this ModelDesign design, IReadOnlyList<PatientRecords> records, string where)
    {
        var width = design.Features.Length;
        ArraySegment<double> remaining =
            new double[records.Sum(patientRecords => (long)patientRecords.Rows.Length) * width];
        var tables = new PatientTable[records.Count];
        foreach (var (k, one) in records.Index())
        {
            var length = one.Rows.Length * width;
            tables[k] = design.Matrix.Tabulate(one, design.Target.ReadOutcomes(one, where), remaining[..length]);
            remaining = remaining[length..];
        }
        return tables;
    }

    /// <summary>The inputs of patients whose outcome is not known. The outcomes of the table mean nothing.</summary>
    public static PatientTable TabulateInputs(this ModelDesign design, PatientRecords records)
    {
        var values = new double[(long)records.Rows.Length * design.Features.Length];
        return design.Matrix.Tabulate(records, Outcomes.Real(new double[records.Rows.Length]), values);
    }

    /// <summary>The target of these records, as the model sees it.</summary>
    /// <inheritdoc cref="Tabulate(ModelDesign, PatientRecords, string)"/>
    public static Outcomes ReadOutcomes(this TargetPlan target, PatientRecords records, string where)
    {
        if (target.Kind == OutcomeKind.Nothing)
            return Outcomes.None(records.Rows.Length);
        if (target.Kind == OutcomeKind.Labels)
            return ReadLabels(target, records);

        var column = records.Table.Find(target.Name)!;
        if (!Array.TrueForAll(records.InTableOrder.Rows, row => target.IsLearnable(column, row)))
            throw new FaultException(InputValues.DescribeUnlearnable(target.Kind!.Value, column.Name, where));
        return target.Kind switch
        {
            OutcomeKind.Binary => Outcomes.Binary(target.ReadOutcome().Evaluate(records)),
            OutcomeKind.Class => Outcomes.Class(target.ReadOutcome().Evaluate(records), target.Classes.Length),
            OutcomeKind.Real => Outcomes.Real(target.ReadOutcome().Evaluate(records), target.Scale!.Value),
            OutcomeKind.Survival => ReadSurvival(target, records),
            _ => throw new InvalidOperationException($"A model cannot learn {target.Kind}."),
        };
    }

    private static Outcomes ReadLabels(TargetPlan target, PatientRecords records)
    {
        var columns = target.Columns.Select(name => records.Table.Find(name)!).ToList();
        var labels = records.Rows.SelectMany(row => columns.Select(label => label.Number(row)));
        return Outcomes.SeveralLabels([.. labels], columns.Count);
    }

    private static Outcomes ReadSurvival(TargetPlan target, PatientRecords records)
    {
        var entries = target.Start is { } start ? Read(start) : null;
        return Outcomes.Survival(Read(target.Time), Read(target.Event), strata: null, entries);

        double[] Read(string name) => ValueReader.ReadNumbers(records.Table.Find(name)!).Read(records);
    }
}
