using System.Numerics;
using FedActors.Core.Results;
using FedActors.Tables.Groups;

namespace FedActors.Simulation.Tests.SmallGroups;

/// <summary>A published result, with the true patients behind its names.</summary>
internal sealed class AttackedResult
{
    private readonly PlantedTable _table;
    private readonly Dictionary<string, List<NamedSet>> _groups = [];

    public AttackedResult(ExactJob job, PlantedTable table, JobResult result)
    {
        Job = job;
        Result = result;
        _table = table;
        Used = table.All;
        foreach (var reason in result.Patients?.LeftOut ?? [])
        {
            LeftOut.Add(Used & FindLeftOut(reason.Reason));
            Used ^= LeftOut[^1];
        }
    }

    public ExactJob Job { get; }

    public JobResult Result { get; }

    public BigInteger All => _table.All;

    public BigInteger Used { get; }

    /// <summary>For each reason in the result.</summary>
    public List<BigInteger> LeftOut { get; } = [];

    /// <summary>The used patients with the event; none if the outcome is no event.</summary>
    public BigInteger Events => Job.Outcome switch
    {
        "sick" or "died" => Select(Job.Outcome, "1"),
        "cause" => Used & ~Select("cause", "none"),
        _ => 0,
    };

    /// <summary>The used patients of each value of a column, and of each level that the result has joined.</summary>
    public List<NamedSet> ListGroups(string column)
    {
        if (_groups.TryGetValue(column, out var known))
            return known;
        var joined = Result.Joined.Where(level => level.Variable == column)
            .Select(level => new NamedSet($"{column}={level.Level}", Used & _table.Select(column, level.Values)));
        var plain = _table.ListValues(column).Select(value => new NamedSet($"{column}={value}", Select(column, value)));
        return _groups[column] = [.. joined, .. plain];
    }

    /// <summary>The used patients with a value of the table.</summary>
    public BigInteger Select(string column, string value) => Used & _table.Select(column, value);

    /// <summary>The used patients with a name such as <c>arm=A, sex=F</c>. Any other name stands for all.</summary>
    public BigInteger Find(string name)
    {
        var patients = Used;
        foreach (var condition in name.Split([", ", "; "], StringSplitOptions.None))
        {
            if (condition.Split('=') is not [var column, var value] || !Job.ListFactors().Contains(column))
                continue;
            var spelt = value switch { "yes" => "1", "no" => "0", _ => value };
            patients &= ListGroups(column).Find(group => group.Name == $"{column}={spelt}")?.Patients ?? 0;
        }
        return patients;
    }

    /// <summary>The cells of up to three of the job's columns, and the patients who are left out. The adversary
    /// knows each empty cell of these tables. A Table 1 crosses only two columns, so it tells no reader of three.
    /// </summary>
    public IEnumerable<NamedSet> ListCells()
    {
        var groups = Job.ListFactors().SelectMany(ListGroups).Append(new NamedSet("used", Used)).ToList();
        var cells =
            from first in Enumerable.Range(0, groups.Count)
            from second in Enumerable.Range(first, groups.Count - first)
            from third in groups.Skip(second).Take(Job.Analysis == "describe" ? 1 : groups.Count)
            select groups[first].And(groups[second]).And(third);
        return cells.Concat(LeftOut.Select(patients => new NamedSet("those left out", patients)));
    }

    private BigInteger FindLeftOut(string reason)
    {
        if (reason == "where")
            return All ^ Job.Select(_table);
        if (reason.StartsWith("their hospital", StringComparison.Ordinal))
            return _table.Select("hospital", "yard");
        string[] columns = ["sex", "crp"];
        var named = columns.Where(column => reason.Contains(column, StringComparison.Ordinal)).ToArray();
        return (named.Length > 0 ? named : columns.Intersect(Job.Columns))
            .Aggregate(BigInteger.Zero, (all, column) => all | _table.Select(column, PlantedTable.Missing));
    }
}
