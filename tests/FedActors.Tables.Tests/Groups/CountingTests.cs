using CsCheck;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Tables.Tests.Groups;

/// <summary>Compares the counts by column with counts that visit one row after the other.</summary>
public sealed class CountingTests
{
    private static readonly Expression Stage =
        Expression.FromColumn(new DeclaredColumn("stage", ColumnType.Category) { Values = ["a", "b", "c"] });

    private static readonly Expression Dose = Expression.FromColumn(new DeclaredColumn("dose", ColumnType.Number));
    private static readonly Expression Age = Expression.FromColumn(new DeclaredColumn("age", ColumnType.Number));

    private static readonly Variable[] Variables =
        [new(Stage), new(Dose), new(Age, new NaturalSpline(0, [1, 2], 4))];

    // Some patients have more rows than a word has bits.
    private static readonly Gen<PatientRecords> Hospitals =
        Gen.Select(Gen.ULong, Gen.Int[0, 400], Gen.OneOf(Gen.Const(1), Gen.Const(3), Gen.Const(150)), MakeUp);

    [Test]
    public void Groups_and_pairs_of_groups_count_each_patient_once() =>
        Hospitals.Sample(CheckGroups, iter: 60);

    [TestCase(1)]
    [TestCase(7)]
    public void A_hospital_of_several_parts_has_the_same_counts(int maxRowsOfPatient) =>
        CheckGroups(MakeUp(seed: 1, rows: 17_000, maxRowsOfPatient));

    [Test]
    public void A_patient_is_lost_to_the_first_rule_that_one_of_her_rows_breaks() => Hospitals.Sample(records =>
    {
        Expression[] needed = [Stage, Dose, Age];
        var selection = new Selection();
        selection.Require("formula", needed);
        var readers = Array.ConvertAll(needed, value => value.Bind(records.Table));
        var reasons = records.Rows.Select(row => Array.FindIndex(readers, read => double.IsNaN(read(row)))).ToList();
        var patients = records.Patients.Zip(reasons).ToLookup(row => row.First, row => row.Second);
        var staying = patients.Where(own => own.Contains(-1)).ToList();

        var counts = Count(selection, records);

        Assert.That(selection.Keep(records).Rows, Is.EqualTo(records.Rows.Where((_, i) => reasons[i] < 0)));
        Assert.That(counts.Used, Is.EqualTo(staying.Count));
        foreach (var (rule, loss) in counts.Losses.Index())
        {
            Assert.That(loss.Patients, Is.EqualTo(patients.Count(own => own.Min() == rule)));
            Assert.That(loss.LostRows, Is.EqualTo(staying.Sum(own => own.Count(reason => reason == rule))));
            Assert.That(loss.PatientsWithLostRows, Is.EqualTo(staying.Count(own => own.Contains(rule))));
        }
    }, iter: 60);

    [Test]
    public void A_column_of_values_equals_the_values_of_its_single_rows()
    {
        var records = MakeUp(seed: 2, rows: 1500, maxRowsOfPatient: 3);
        var ratio = Expression.Combine(ValueKind.Number, x => x[0] / x[1], Age, Dose);
        var choice = Expression.Combine(
            ValueKind.Number, Binder.EvaluateIfElse, Stage.ToCondition(level => level > 0), ratio, Age);

        Assert.That(choice.Evaluate(records), Is.EqualTo(records.Rows.Select(choice.Bind(records.Table))));
    }

    [Test]
    public void A_job_reads_a_column_once_for_its_rules_and_once_for_all_its_groups()
    {
        var records = MakeUp(seed: 3, rows: 2000, maxRowsOfPatient: 1);
        var reader = new CountingReader();
        var counted = new Variable(new Expression(ValueKind.Number, _ => reader) { Name = "counted" });
        var selection = new Selection { UsesHeldOut = true };
        selection.Require("formula", counted.Value);
        selection.Count(new Grouping("formula", counted));
        foreach (var other in Variables)
            selection.Count(new Grouping("formula", counted, other));
        var patients = new JobPatients(records.Where(row => row % 4 > 0), records.Where(row => row % 4 == 0));

        for (var sum = 0; sum < 3; sum++)
        {
            selection.CountPatients(patients);
            selection.Apply(patients);
        }

        Assert.That((reader.InColumns, reader.Alone), Is.EqualTo((2 * 2000, 0)));
    }

    private static CohortCounts Count(Selection selection, PatientRecords records) =>
        new(selection, selection.CountPatients(new JobPatients(records, new PatientRecords(records.Table, [], []))));

    private static void CheckGroups(PatientRecords records)
    {
        Grouping[] terms = [new("formula"), new("formula", Variables[1]), new("formula", Variables)];
        var selection = new Selection();
        Array.ForEach(terms, selection.Count);
        var members = new HashSet<(int Patient, int Group)>();
        foreach (var (row, patient) in records.Rows.Zip(records.Patients))
        {
            members.UnionWith(terms.SelectMany(
                term => FindCells(term, records.Table, row)
                    .Select(cell => (patient, selection.GetCellOffset(term) + cell))));
        }
        var alone = new double[selection.Cells];
        foreach (var (_, group) in members)
            alone[group]++;

        var counts = Count(selection, records);

        Assert.That(counts.ListGroups().SelectMany(groups => groups.Patients), Is.EqualTo(alone));
    }

    private static List<int> FindCells(Grouping term, Table table, int row)
    {
        List<int> cells = [0];
        foreach (var variable in term.Variables)
        {
            var classes = FindClasses(variable, table.Find(variable.Name)!, row);
            var width = variable == Variables[1] ? 2 : 3;
            cells = [.. cells.SelectMany(_ => classes, (cell, own) => cell * width + own)];
        }
        return cells;
    }

    private static int[] FindClasses(Variable variable, Column column, int row)
    {
        if (column.IsMissing(row))
            return [];
        if (variable.HasLevels)
            return [column.Code(row)];
        if (variable.Spline is { } spline)
            return [spline.InnerKnots.Count(knot => knot < column.Number(row))];
        return column.Number(row) switch { 0 => [0], 1 => [1], _ => [0, 1] };
    }

    // Most patients with several rows keep their values, so that some have no row in a group.
    private static PatientRecords MakeUp(ulong seed, int rows, int maxRowsOfPatient)
    {
        var random = new SplitMix64(seed);
        var order = random.Permutation(rows);
        var patientOf = new int[rows];
        int[][] codes = [new int[rows], new int[rows], new int[rows]];
        var left = 0;
        foreach (var (place, row) in order.Index())
        {
            var isFirst = left == 0;
            left = isFirst ? Draw(maxRowsOfPatient) : left - 1;
            patientOf[row] = isFirst ? place : patientOf[order[place - 1]];
            foreach (var column in codes)
                column[row] = isFirst || Draw(maxRowsOfPatient) == 0 ? Draw(4) - 1 : column[order[place - 1]];
        }
        Column[] columns =
        [
            new("stage", codes[0], Stage.Levels),
            new("dose", Array.ConvertAll(codes[1], code => code < 0 ? double.NaN : code)),
            new("age", Array.ConvertAll(codes[2], code => code < 0 ? double.NaN : code + 1)),
        ];
        return PatientRecords.Of(new Table([.. columns], rows), order, patientOf);

        int Draw(int values) => (int)(random.NextUInt64() % (ulong)values);
    }

    private sealed class CountingReader : ValueReader
    {
        public int InColumns { get; private set; }

        public int Alone { get; private set; }

        public override double ReadRow(int row)
        {
            Alone++;
            return 2;
        }

        public override void Read(ReadOnlySpan<int> rows, Span<double> into)
        {
            InColumns += rows.Length;
            into.Fill(2);
        }
    }
}
