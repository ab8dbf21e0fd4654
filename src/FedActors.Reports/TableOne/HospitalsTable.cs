using System.Globalization;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Studies;
using FedActors.Reports.Wording;
using FedActors.Tables.Designs;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Reports.TableOne;

/// <summary>The Table 1 of a simulation, with a column for each hospital. It reads the rows themselves.</summary>
public sealed class HospitalsTable
{
    // Nobody reads a larger table.
    private const int MaxHospitals = 8, MaxValues = 6, MaxInputs = 60;

    private readonly PatientRecords[] _groups;                                         // all patients come first
    private readonly TableOneRows _rows = new(count => ResultText.Count(count));

    private HospitalsTable(PatientRecords[] groups) => _groups = groups;

    /// <summary>Describes the records that train or test the model. With many hospitals, only all together.</summary>
    /// <param name="dictionary">Gives the labels, and the order of a category's values.</param>
    /// <param name="target">Stands for the target column if that has no label; empty to use its name.</param>
    public static TextTable Create(Cohort cohort, ModelDesign design, DataDictionary dictionary, string target)
    {
        var groups = ListGroups(cohort, design);
        var table = new HospitalsTable([.. groups.Select(group => cohort.Pool(group.Parts))]);
        var kind = design.Target.Kind == OutcomeKind.Class ? ColumnType.Category : ColumnType.Number;
        foreach (var column in design.Target.Columns)
        {
            var name = column == design.Target.Name && target.Length > 0 ? target : column;
            table.AddColumnRows(Declare(new DeclaredColumn(column, kind)) with { Type = kind }, name);
        }
        foreach (var input in design.Columns.Take(MaxInputs))
            table.AddColumnRows(Declare(input) with { Type = input.Type }, input.Name);
        var note = $"Only a simulation produces this table, and its counts are exact. {TableOneRows.Legend}";
        if (design.Columns.Length > MaxInputs)
            note += $" Columns that are not in this table: {ResultText.Count(design.Columns.Length - MaxInputs)}.";
        var headers = groups.Zip(table._groups, (group, records) => table._rows.NameGroup(group.Name, records.Count));
        var title = groups.Count > 1 ? "By hospital" : "All hospitals together";
        return table._rows.ToTable("hospitals-patients", title, headers) with { Note = note };

        DeclaredColumn Declare(DeclaredColumn column) => dictionary.Find(column.Name) ?? column;
    }

    private static List<Group> ListGroups(Cohort cohort, ModelDesign design)
    {
        var hospitals = cohort.Hospitals
            .Select(hospital => new Group(
                $"{hospital.Hospital}", [hospital.Train.KeepUsable(design), hospital.Validation.KeepUsable(design),
                    hospital.Test.KeepUsable(design)]))
            .Append(new Group("test only", [cohort.UnassignedRecords.KeepUsable(design)]))
            .Where(group => group.Parts.Any(records => records.Rows.Length > 0)).ToList();
        var allPatients = new Group("All patients", [.. hospitals.SelectMany(group => group.Parts)]);
        return hospitals.Count <= MaxHospitals + 1 ? [allPatients, .. hospitals] : [allPatients];
    }

    private void AddColumnRows(DeclaredColumn input, string unlabelled)
    {
        var name = input.Label.Length > 0 ? input.Label : unlabelled;
        var table = _groups[0].Table;
        var column = table.Find(input.Name)!;
        var isCategory = input.Type == ColumnType.Category;
        var nonMissingCounts = Array.ConvertAll(_groups, records => CountPatients(records, HasValue));
        if (isCategory)
            AddCategory(name, input, column, nonMissingCounts);
        else if (Enumerable.Range(0, table.Rows).All(row => column.IsMissing(row) || column.Number(row) is 0 or 1))
            _rows.AddPercentages(name, CountProportions(row => ReadNumber(row) == 1, nonMissingCounts));
        else
            _rows.AddMeans(TableOneRows.NameWithUnit(name, input.Unit), [.. _groups.Select(Summarise)]);
        double[] missing = [.. _groups.Zip(nonMissingCounts, (records, count) => (double)records.Count - count)];
        if (missing.Any(count => count > 0))
            _rows.AddMissing(missing);

        double ReadNumber(int row) => column.Number(row);

        bool HasValue(int row) => isCategory ? !column.IsMissing(row) : !double.IsNaN(ReadNumber(row));

        MeanAndDeviation Summarise(PatientRecords records) => ComputeMeanAndDeviation(records.Rows.Select(ReadNumber));
    }

    private void AddCategory(string name, DeclaredColumn declared, Column column, int[] nonMissingCounts)
    {
        var values = _groups[0].Rows.Where(row => !column.IsMissing(row)).CountBy(ReadValue)
            .OrderByDescending(pair => pair.Value).ThenBy(pair => pair.Key).Select(pair => pair.Key).ToList();
        // Of two values, it is enough to show the rarer one.
        if (values.Count == 2)
        {
            var rarer = values.Last();
            _rows.AddPercentages(
                $"{name}: {Label(rarer)}", CountProportions(row => ReadValue(row) == rarer, nonMissingCounts));
            return;
        }
        _rows.AddCategory(name);
        // Do not collapse a single remaining value into "others", because that saves no row.
        var shown = values.Count <= MaxValues + 1 ? values : values[..MaxValues];
        // Grades and stages have an order, also without a dictionary.
        var ordered = shown.OrderBy(value => declared.IsOrderGuessed ? 0 : declared.Values.IndexOf(Name(value)))
            .ThenBy(value => Column.ParseNumber(Name(value)))
            .ThenBy(Name, StringComparer.OrdinalIgnoreCase);
        foreach (var value in ordered)
            _rows.AddValue(Label(value), CountProportions(row => ReadValue(row) == value, nonMissingCounts));
        if (shown.Count < values.Count)
            _rows.AddValue(
                $"{ResultText.Count(values.Count - shown.Count)} others", CountProportions(IsOther, nonMissingCounts));

        bool IsOther(int row) => !column.IsMissing(row) && !shown.Contains(ReadValue(row));

        double ReadValue(int row) => column.IsText ? column.Code(row) : column.Number(row);

        string Label(double value) =>
            declared.Labels.ElementAtOrDefault(declared.Values.IndexOf(Name(value))) ?? Name(value);

        string Name(double value) =>
            column.IsText ? column.DistinctValues[(int)value] : value.ToString(CultureInfo.InvariantCulture);
    }

    private IEnumerable<CountAndShare> CountProportions(Func<int, bool> predicate, int[] nonMissingCounts) =>
        _groups.Select(records => CountPatients(records, predicate))
            .Zip(nonMissingCounts, (count, total) => new CountAndShare(count, (double)count / total));

    // The patients with at least one row that fits. The rows of a patient are adjacent.
    private static int CountPatients(PatientRecords records, Func<int, bool> predicate)
    {
        var count = 0;
        var lastCounted = -1;
        for (var i = 0; i < records.Rows.Length; i++)
        {
            if (records.Patients[i] == lastCounted || !predicate(records.Rows[i]))
                continue;
            count++;
            lastCounted = records.Patients[i];
        }
        return count;
    }

    // Welford's method.
    private static MeanAndDeviation ComputeMeanAndDeviation(IEnumerable<double> values)
    {
        var count = 0;
        var mean = 0.0;
        var sumOfSquares = 0.0;
        foreach (var value in values.Where(value => !double.IsNaN(value)))
        {
            count++;
            var delta = value - mean;
            mean += delta / count;
            sumOfSquares += delta * (value - mean);
        }
        if (count == 0)
            return new MeanAndDeviation(double.NaN, double.NaN);
        return new MeanAndDeviation(mean, Math.Sqrt(sumOfSquares / Math.Max(1, count - 1)));
    }

    private sealed record Group(string Name, PatientRecords[] Parts);
}
