using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Tables.PrivateQueries;

/// <summary>The selection and the columns of a private query. They follow from the job and the public state.</summary>
/// <param name="Context">Its population and its filter select the rows.</param>
public sealed record QueryColumns(JobContext Context)
{
    /// <summary>The limit on the work for one row. A weight of a model counts as one operation.</summary>
    public const long MaxOperations = 1_000_000;

    /// <summary>The operations of a function such as a logarithm, or of a neuron.</summary>
    public const int OperationsOfFunction = 20;

    // The sums of a job read one set of patients again and again. Only its latest columns are kept.
    private static readonly ConditionalWeakTable<PatientRecords, QueryTable> Computed = [];

    /// <summary>A selected row is used only if it meets all of them.</summary>
    public ImmutableArray<RowRule> Rules { get; init; } = [];

    /// <summary>A patient with more usable rows is dropped.</summary>
    public int MaxRows { get; init; } = Context.Privacy.RowsPerPatient;

    /// <summary>Null if the query reads no design matrix.</summary>
    public Design? Design { get; init; }

    /// <summary>How each column of the <see cref="Design"/> is filled and scaled; empty to leave them.</summary>
    public ImmutableArray<Feature> Features { get; init; } = [];

    public Expression Outcome { get; init; } = Expression.Zero;

    /// <summary>Whatever else the query reads.</summary>
    public ImmutableArray<Expression> Values { get; init; } = [];

    /// <summary>What the job's model costs for one row, as <see cref="MaxOperations"/> counts it.</summary>
    public long ModelOperations { get; init; }

    internal Expression Filter { get; } = RowFilter.Parse(Context).Condition ?? Expression.Zero.ToCondition(_ => true);

    private IEnumerable<DesignFactor> Factors => (Design?.Columns ?? []).SelectMany(column => column.Factors);

    // Each of them is computed once for each row.
    private List<Expression> Expressions =>
    [
        Filter, Outcome, .. Values, .. Rules.Select(rule => rule.Keeps),
        .. Factors.Select(factor => factor.Variable).Distinct().Select(variable => variable.Value),
    ];

    /// <summary>FA-4141 if one row needs more than <see cref="MaxOperations"/>; otherwise empty.</summary>
    public IEnumerable<Fault> FindFaults()
    {
        var variables = Context.Columns.Entries.OfType<DerivedColumn>().Select(variable => variable.Value);
        var functions = Expressions.Concat(variables).Sum(expression => expression.OperationCount);
        var operations = OperationsOfFunction * functions + Factors.Count() + ModelOperations;
        if (operations > MaxOperations)
            yield return new Fault(JobFaults.RowTooCostly,
                Invariant($"One row needs {operations:#,0} operations. With differential privacy, the limit is ")
                + Invariant($"{MaxOperations:#,0}."), "job", "Use fewer or shorter expressions, or a smaller model.");
    }

    /// <summary>Why a hospital cannot compute these columns; null if it can. This reads no row.</summary>
    internal Fault? Check(Table table) =>
        FindFaults().FirstOrDefault()
            ?? TableRules.FindMissing(Expressions.SelectMany(expression => expression.Columns), table);

    internal QueryTable Compute(PatientRecords records)
    {
        if (Computed.TryGetValue(records, out var known) && ReferenceEquals(known.Columns, this))
            return known;
        Computed.Remove(records);
        var table = new QueryTable(this, records);
        Computed.AddOrUpdate(records, table);
        return table;
    }
}
