using System.Collections.Immutable;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Evaluation.BySubgroup;

/// <summary>A category that divides the cases of a test. Each case is in exactly one of its levels.</summary>
public sealed class SubgroupVariable
{
    /// <summary>The level of the cases without a value.</summary>
    public const string Missing = "(missing)";

    // For each level of the expression: its place in Levels.
    private readonly int[] _indices;

    /// <param name="possible">The levels of <paramref name="value"/> that the job's filter can keep.</param>
    internal SubgroupVariable(Expression value, ImmutableArray<int> possible)
    {
        Value = value;
        Levels = [.. possible.Select(level => value.Levels[level])];
        if (!StudyPlan.IsHospital(value.Name) || Levels.IsEmpty)
            Levels = Levels.Add(Missing);
        _indices = [.. value.Levels.Select((_, level) => possible.IndexOf(level))];
    }

    public Expression Value { get; }

    /// <summary>As R writes it.</summary>
    public string Name => Value.Name;

    /// <summary>The declared levels that the job's filter can keep, then <see cref="Missing"/>. The column
    /// <c>hospital</c> is never missing.</summary>
    public ImmutableArray<string> Levels { get; }

    /// <summary>Whether all cases of a hospital have the same level.</summary>
    public bool IsHospitalLevel => Value.Columns.All(StudyPlan.IsHospital);

    /// <summary>The level of each case, as a place in <see cref="Levels"/>. It never throws because of a value.
    /// </summary>
    /// <param name="rows">With their <see cref="Predictions.TableRows"/>.</param>
    /// <param name="table">With the columns that the variable reads.</param>
    public int[] Assign(Predictions rows, Table table) => rows.Truth.Rows == 0 ? [] : Assign(rows.TableRows, table);

    /// <summary>The same for some rows of the table. A script with its own metrics need not predict them.</summary>
    public int[] Assign(ReadOnlyMemory<int> rows, Table table)
    {
        var read = Value.Bind(table);
        return Array.ConvertAll(rows.ToArray(), row => FindIndex(read(row)));
    }

    /// <summary>The same as an expression.</summary>
    public Expression BindLevelIndex() => Expression.Combine(ValueKind.Number, level => FindIndex(level[0]), Value);

    private int FindIndex(double level)
    {
        var index = level >= 0 ? _indices[(int)level] : -1;
        return index >= 0 ? index : Levels.Length - 1;
    }
}
