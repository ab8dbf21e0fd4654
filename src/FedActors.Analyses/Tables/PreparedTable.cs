//  From the columns of a query to the inputs of a model
//      number:    (transform(value) - centre) / scale. A missing value becomes the fill, and a further input marks it.
//      category:  one input for each value but the first: 1 if the row has it, else 0.

using System.Runtime.CompilerServices;
using FedActors.Analyses.Faults;
using FedActors.Analyses.Inputs;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Numerics;

namespace FedActors.Analyses.Tables;

/// <summary>Applies a job's preparation to records.</summary>
public static class PreparedTable
{
    // This many rows with a few dozen inputs fit into the processor's second-level cache.
    private const int RowsInPart = 256;

    // No input is larger. Its square is far from the limits of binary64.
    private const double Largest = 1e30;

    // Writes one column's inputs for some rows. "inputs" has all inputs of these rows, row after row, and begins with
    // zeros.
    private delegate void Fill(ReadOnlySpan<int> rows, Span<double> inputs);

    /// <summary>Why these columns cannot be prepared; null if they can.</summary>
    /// <param name="isPrivate">Whether the job has noise. The answer then depends on the names only, because it leaves
    /// the hospital, and the values of one patient can change the kind of a column.</param>
    public static Fault? Misfit(Preparation preparation, Table table, bool isPrivate = false)
    {
        var wanted = preparation.Inputs.Select(input => input.Column).Concat(preparation.Target.Columns);
        if (Missing(wanted, table) is { } missing)
            return missing;
        if (isPrivate)
            return null;
        foreach (var input in preparation.Inputs.Where(input => input.Kind == ColumnKind.Number))
        {
            if (table.Find(input.Column) is { IsText: true } text && text.NumbersOfWords.All(double.IsNaN)
                && !text.Words.All(ColumnChecks.IsGapAmongNumbers))
                return new Fault(AnalysisFaults.HospitalUnfit,
                    $"'{input.Column}' is a number in the job and a word here.",
                    "job.inputs", "Let the query of every hospital return the same kind of value.");
        }
        foreach (var input in preparation.Inputs.Where(input => input.Kind == ColumnKind.Category))
        {
            if (table.Find(input.Column) is { IsText: false }
                && input.Values.CountBy(Column.NumberOf).Any(same => !double.IsNaN(same.Key) && same.Value > 1))
                return new Fault(AnalysisFaults.HospitalUnfit,
                    $"'{input.Column}' is read as numbers here, so two of the job's values would be one.", "job.inputs",
                    $"Read it as text: read_csv('FILE', types = {{'{input.Column}': 'VARCHAR'}}).");
            if (table.Find(input.Column) is { IsText: false }
                && input.Values.All(value => double.IsNaN(Column.NumberOf(value))))
                return new Fault(AnalysisFaults.HospitalUnfit,
                    $"'{input.Column}' is a word in the job and a number here.",
                    "job.inputs", "Let the query of every hospital return the same kind of value. Words such as F can "
                    + $"be read as false: read_csv('FILE', types = {{'{input.Column}': 'VARCHAR'}}).");
        }
        return null;
    }

    /// <summary>The fault of the columns that the table lacks, or of one that holds dates; else null.</summary>
    public static Fault? Missing(IEnumerable<string> columns, Table table)
    {
        if (columns.Where(name => table.Find(name) is null).Distinct().ToList() is not [var missing, .. var others])
            return ColumnChecks.DateFault(columns.Select(name => table.Find(name)!), "job.inputs");
        var nearest = NearestName.Of(
            missing, table.Columns.Select(column => column.Name).Except(columns, StringComparer.OrdinalIgnoreCase));
        return new Fault(AnalysisFaults.HospitalUnfit,
            $"The job needs a column '{missing}', which the query does not return."
                + (others is [] ? "" : $" Also missing: {HospitalChecks.Some([.. others.Select(one => $"'{one}'")])}."),
            "job.inputs",
            nearest is not null ? $"Did you mean '{nearest}'?"
                : $"Add the {(others is [] ? "column" : "columns")} to the query.");
    }

    /// <summary>The inputs and outcomes of all records.</summary>
    /// <param name="records">As <see cref="Records.Usable"/> returns them.</param>
    /// <param name="where">The query, for faults.</param>
    /// <exception cref="FaultException">FA-2004, FA-2005: a value of the target cannot be used, or a value is missing
    /// that the job needs.</exception>
    public static PatientTable Of(Preparation preparation, Records records, string where) =>
        Of(preparation, [records], where)[0];

    /// <summary>The inputs and outcomes of several sets of records. The tables share one array, so
    /// <see cref="PatientTable.Concat"/> joins them without a copy.</summary>
    /// <inheritdoc cref="Of(Preparation, Records, string)"/>
    public static PatientTable[] Of(Preparation preparation, IReadOnlyList<Records> records, string where)
    {
        var width = WidthOf(preparation);
        ArraySegment<double> free = new double[records.Sum(one => (long)one.Rows.Length) * width];
        var tables = new PatientTable[records.Count];
        foreach (var (k, one) in records.Index())
        {
            var length = one.Rows.Length * width;
            tables[k] = Of(preparation, one, OutcomesOf(preparation.Target, one, where), free[..length], where);
            free = free[length..];
        }
        return tables;
    }

    /// <summary>The inputs of patients whose outcome is not known. The outcomes of the table mean nothing.</summary>
    public static PatientTable InputsOf(Preparation preparation, Records records, string where) => Of(
        preparation, records, Outcomes.Real(new double[records.Rows.Length]),
        new double[(long)records.Rows.Length * WidthOf(preparation)], where);

    private static int WidthOf(Preparation preparation) => preparation.Inputs.Sum(input => input.Inputs.Length);

    private static PatientTable Of(
        Preparation preparation, Records records, Outcomes outcomes, ArraySegment<double> values, string where)
    {
        var names = preparation.Inputs.SelectMany(input => input.Inputs).ToArray();
        var rows = records.InTableOrder.Rows;
        var places = records.InTableOrder.Places;
        var width = names.Length;
        var fills = new List<Fill>();
        var shares = new List<(int, double)>();
        var at = 0;
        foreach (var input in preparation.Inputs)
        {
            shares.AddRange(input.Shares.Take(input.Inputs.Length).Select((share, k) => (at + k, share)));
            var column = records.Table.Find(input.Column)!;
            var first = at;
            fills.Add(input.Kind == ColumnKind.Number
                ? (some, inputs) => FillNumbers(input, column, first, width, some, inputs)
                : CategoryFillOf(input, column, first, width));
            at += input.Inputs.Length;
        }
        // A thread fills the rows of one part in a small buffer. Then it copies each whole row to its place.
        var step = Math.Min(RowsInPart, rows.Length);
        var parts = (rows.Length + RowsInPart - 1) / RowsInPart;
        Parallel.For(0, parts, () => new double[step * width], (part, _, inputs) =>
        {
            var some = rows.AsSpan(part * step, Math.Min(step, rows.Length - part * step));
            Array.Clear(inputs);
            foreach (var fill in fills)
                fill(some, inputs);
            for (var i = 0; i < some.Length; i++)
                inputs.AsSpan(i * width, width).CopyTo(values.AsSpan(places[part * step + i] * width));
            return inputs;
        }, _ => { });
        return new PatientTable([.. names], outcomes, values, records.HasSeveralRows ? records.Patients : null)
        {
            Shares = [.. shares],
            OutcomeShare = preparation.Target.Share,
        };
    }

    /// <summary>The number of a row after the transform; NaN if it is missing, or outside the column's range.</summary>
    public static double NumberOf(InputPlan input, Column column, int row) => Transformed(input, column.Number(row));

    /// <summary>Whether a row has no value that this input can use.</summary>
    internal static bool IsMissing(InputPlan input, Column column, int row) =>
        column.IsMissing(row) || input.Kind == ColumnKind.Number && double.IsNaN(NumberOf(input, column, row));

    /// <summary>Whether some row of the table has no value for this input.</summary>
    public static bool HasGap(InputPlan input, Table table)
    {
        var column = table.Find(input.Column)!;
        return Enumerable.Range(0, table.Rows).Any(row => IsMissing(input, column, row));
    }

    /// <summary>The numbers of some rows, as <see cref="NumberOf"/> gives them.</summary>
    /// <param name="into">As long as <paramref name="rows"/>; overwritten.</param>
    internal static void NumbersOf(InputPlan input, Column column, ReadOnlySpan<int> rows, Span<double> into)
    {
        column.Numbers(rows, into);
        if (input is { Minimum: null, Maximum: null, Transform: Transform.None })
            return;
        foreach (ref var value in into)
            value = Transformed(input, value);
    }

    private static double Transformed(InputPlan input, double value)
    {
        if (value < input.Minimum || value > input.Maximum)
            return double.NaN;
        if (input.Transform == Transform.None)
            return value;
        if (value > 0)
            return Math.Log(value);
        return double.NaN;
    }

    // Code that is compiled ahead calls a method for each small step, such as Math.Abs.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void FillNumbers(
        InputPlan input, Column column, int at, int width, ReadOnlySpan<int> rows, Span<double> inputs)
    {
        var centre = input.Centre!.Value;
        var scale = input.Scale!.Value;
        Span<double> numbers = stackalloc double[RowsInPart];
        NumbersOf(input, column, rows, numbers[..rows.Length]);
        for (var i = 0; i < rows.Length; i++)
        {
            var number = numbers[i];
            var place = i * width + at;
            if (double.IsNaN(number))
            {
                number = input.Fill;
                if (input.MarksMissing)
                    inputs[place + 1] = 1;
            }
            inputs[place] = Scaled(number, centre, scale);
        }
    }

    // A job can set centre and scale. If one patient's value could overflow, the refusal would reveal this patient.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static double Scaled(double number, double centre, double scale)
    {
        if ((number - centre) / scale is var value && Math.Abs(value) <= Largest)
            return value;
        if (double.IsNaN(value))
            return 0;
        return Math.CopySign(Largest, value);
    }

    private static Fill CategoryFillOf(InputPlan input, Column column, int at, int width)
    {
        var codes = CodesOf(input, column);
        var length = input.Inputs.Length;
        return (rows, inputs) =>
        {
            for (var i = 0; i < rows.Length; i++)
            {
                var row = rows[i];
                var into = inputs.Slice(i * width + at, length);
                var isMissing = column.IsMissing(row);
                var value = 0;
                if (!isMissing)
                    value = column.IsText ? codes[column.Code(row)] : IndexOf(input, column.Number(row));
                if (value == input.Values.Length)
                    isMissing = true;
                else if (value > 0)
                    into[value - 1] = 1;
                if (isMissing && input.MarksMissing)
                    into[^1] = 1;
            }
        };
    }

    /// <summary>Finds the rows with a value that the input does not list.</summary>
    internal static Func<int, bool> IsUnlisted(InputPlan input, Column column)
    {
        var codes = CodesOf(input, column);
        return row => !column.IsMissing(row)
            && (column.IsText ? codes[column.Code(row)] : IndexOf(input, column.Number(row))) == input.Values.Length;
    }

    // For each word of the column, its place among the input's values. Another word gets the place after the last one.
    private static int[] CodesOf(InputPlan input, Column column) =>
    [
        .. column.Words.Select(word => input.Values.IndexOf(word) is >= 0 and var place ? place : input.Values.Length),
    ];

    private static int IndexOf(InputPlan input, double number)
    {
        for (var k = 0; k < input.Values.Length; k++)
        {
            if (Column.NumberOf(input.Values[k]) == number)
                return k;
        }
        return input.Values.Length;
    }

    /// <summary>Whether a model can learn from the target of this row. It is not missing.</summary>
    internal static bool IsLearnable(TargetPlan target, Column column, int row) => target.Kind switch
    {
        OutcomeKind.Real => double.IsFinite(column.Number(row)),
        OutcomeKind.Class => target.Classes.Contains(column.Text(row)!),
        // A job with a network may leave the kind open. A network learns yes or no.
        null or OutcomeKind.Binary or OutcomeKind.Survival => column.Number(row) is 0 or 1,
        _ => throw new InvalidOperationException($"A model cannot learn {target.Kind}."),
    };

    /// <summary>The target of these records, as the model sees it.</summary>
    /// <exception cref="FaultException">FA-2004, FA-2005: a value of the target cannot be used.</exception>
    public static Outcomes OutcomesOf(TargetPlan target, Records records, string where)
    {
        if (target.Kind == OutcomeKind.Nothing)
            return Outcomes.None(records.Rows.Length);
        if (target.Kind == OutcomeKind.Labels)
        {
            var columns = target.Columns.Select(name => records.Table.Find(name)!).ToList();
            return Outcomes.SeveralLabels(
                [.. records.Rows.SelectMany(row => columns.Select(label => label.Number(row)))], columns.Count);
        }
        var column = records.Table.Find(target.Column.Length > 0 ? target.Column : target.Event)!;
        var labels = new double[records.Rows.Length];
        var rows = records.InTableOrder.Rows;
        var places = records.InTableOrder.Places;
        for (var i = 0; i < rows.Length; i++)
            labels[places[i]] = target.Kind switch
            {
                _ when !IsLearnable(target, column, rows[i]) =>
                    throw new FaultException(TargetFault(target.Kind!.Value, column.Name, where)),
                OutcomeKind.Real => Scaled(column.Number(rows[i]), target.Centre!.Value, target.Scale!.Value),
                OutcomeKind.Class => target.Classes.IndexOf(column.Text(rows[i])!),
                OutcomeKind.Binary or OutcomeKind.Survival => column.Number(rows[i]),
                _ => throw new InvalidOperationException($"A model cannot learn {target.Kind}."),
            };
        return target.Kind switch
        {
            OutcomeKind.Binary => Outcomes.Binary(labels),
            OutcomeKind.Class => Outcomes.Class(labels, target.Classes.Length),
            OutcomeKind.Real => Outcomes.Real(labels, target.Scale!.Value),
            OutcomeKind.Survival => Outcomes.Survival(
                Array.ConvertAll(records.Rows, records.Table.Find(target.Time)!.Number), labels, strata: null,
                target.Start is null ? null : Array.ConvertAll(records.Rows, records.Table.Find(target.Start)!.Number)),
            _ => throw new InvalidOperationException($"A model cannot learn {target.Kind}."),
        };
    }

    /// <summary>The target's column has values that a model of this kind cannot learn.</summary>
    public static Fault TargetFault(OutcomeKind kind, string column, string where) => kind switch
    {
        OutcomeKind.Real =>
            new Fault(AnalysisFaults.NotANumber, $"The target '{column}' is not a number in every row.",
                where, "'fedactors data describe' shows the words. To leave their rows out, write: "
                    + $"{Sql.Replacing(column, $"TRY_CAST({Sql.Name(column)} AS DOUBLE)")}. "
                    + "If the words are classes, choose the model softmax."),
        OutcomeKind.Class => new Fault(AnalysisFaults.ValueNotAllowed,
            $"The target '{column}' has a value that is not one of the job's classes.", where,
            "Let the classes be the declared values of the column."),
        OutcomeKind.Binary or OutcomeKind.Survival => new Fault(AnalysisFaults.ValueNotAllowed,
            $"The target '{column}' has other values than true and false, or 1 and 0.", where,
            $"Write a condition in the query: {Sql.Replacing(column, $"{Sql.Name(column)} = VALUE")}."),
        _ => throw new ArgumentOutOfRangeException(nameof(kind), kind, "A model cannot learn this kind of target."),
    };
}
