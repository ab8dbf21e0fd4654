using FedActors.Core.Dictionaries;
using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.TestKit;

/// <summary>Made-up patients. Until something is planted, no group is small.</summary>
internal sealed class PlantedTable
{
    public const string Missing = "";
    public const int LastDay = 90;

    public const string Dictionary = """
        dictionary {
          arm { type = category, values = [A, B] }
          sex { type = category, values = [F, M] }
          stage { type = category, values = [I, II, III, IV] }
          grade { type = category, values = [low, mid, high, worst] }
          cause { type = category, values = [none, relapse, death, other] }
          sick.type = boolean, died.type = boolean, diabetes.type = boolean, hypertension.type = boolean
          crp { type = number, minimum = 0, maximum = 200, step = 1 }
          score { type = number, minimum = 0, maximum = 200, step = 1 }
          visits { type = number, minimum = 0, maximum = 200, step = 1 }
          ecog { type = number, minimum = 0, maximum = 2, step = 1 }
          days { type = number, minimum = 0, maximum = 200, step = 1 }
        }
        """;

    private readonly Random _random;
    private readonly List<Dictionary<string, string>> _rows = [];

    public PlantedTable(Random random)
    {
        _random = random;
        string[] hospitals = ["east", "north", "south", "west"], stages = ["I", "II", "III"];
        var cells =
            from hospital in hospitals
            from stage in stages
            from arm in "AB"
            from sex in "FM"
            from sick in "01"
            select new { hospital, stage, arm, sex, sick };
        foreach (var cell in cells)
        {
            for (var left = random.Next(5, 9); left > 0; left--)
                _rows.Add(Draw(cell.hospital, cell.stage, $"{cell.arm}", $"{cell.sex}", $"{cell.sick}"));
        }
    }

    public int Rows => _rows.Count;

    public IEnumerable<string> Columns => _rows[0].Keys;

    /// <summary>All values, row by row.</summary>
    public string Write() => string.Join('\n', _rows.Select(row => string.Join(',', row.Values)));

    public IEnumerable<string> ListValues(string column) => _rows.Select(row => row[column]).Distinct().Order();

    /// <summary>Whether fewer than so many patients have one of a column's values.</summary>
    public bool HasRareValue(string column, int minimum) =>
        _rows.CountBy(row => row[column]).Any(value => value.Value < minimum);

    public void Remove(string column, string value) => _rows.RemoveAll(row => row[column] == value);

    /// <summary>Gives a value to a few patients.</summary>
    public void Give(int few, string column, string value)
    {
        foreach (var row in Shuffle(_rows).Take(few))
            row[column] = value;
    }

    /// <summary>Lets only a few patients keep a value.</summary>
    /// <param name="among">Conditions such as <c>arm=B</c>.</param>
    public void Thin(int few, string column, string value, string instead, params string[] among)
    {
        var conditions = among.Select(condition => condition.Split('=')).Append([column, value]).ToList();
        foreach (var row in Shuffle(_rows.Where(row => conditions.TrueForAll(one => row[one[0]] == one[1]))).Skip(few))
            row[column] = instead;
    }

    public Table ToTable(DataDictionary dictionary)
    {
        var hospital = new DeclaredColumn("hospital", ColumnType.Category) { Values = [.. ListValues("hospital")] };
        return new Table([.. dictionary.Entries.Append(hospital).Select(ToColumn)], Rows);
    }

    private Column ToColumn(DeclaredColumn declared)
    {
        var values = _rows.Select(row => row[declared.Name]);
        if (declared.Type != ColumnType.Category)
            return new Column(declared.Name, [.. values.Select(Column.ParseNumber)]);
        int[] codes = [.. values.Select(value => declared.Values.IndexOf(value))];
        return new Column(declared.Name, codes, declared.Values) { Declared = declared.Type };
    }

    private Dictionary<string, string>[] Shuffle(IEnumerable<Dictionary<string, string>> rows)
    {
        var all = rows.ToArray();
        _random.Shuffle(all);
        return all;
    }

    private string Pick(params string[] values) => values[_random.Next(values.Length)];

    // Half of those without an event are followed to the last day.
    private Dictionary<string, string> Draw(string hospital, string stage, string arm, string sex, string sick)
    {
        var cause = Pick("none", "none", "relapse", "death");
        var isFollowed = cause == "none" && _random.Next(2) == 0;
        return new()
        {
            ["hospital"] = hospital,
            ["stage"] = stage,
            ["arm"] = arm,
            ["sex"] = sex,
            ["sick"] = sick,
            ["grade"] = Pick("low", "mid", "high"),
            ["cause"] = cause,
            ["died"] = cause == "none" ? "0" : "1",
            ["days"] = $"{(isFollowed ? LastDay : _random.Next(1, LastDay))}",
            ["diabetes"] = Pick("0", "0", "1"),
            ["hypertension"] = Pick("0", "0", "1"),
            ["crp"] = $"{_random.Next(2, 150)}",
            ["score"] = $"{_random.Next(40, 160)}",
            ["visits"] = Pick("0", "0", "1", "2", "3", "9"),
            ["ecog"] = Pick("0", "1", "2"),
        };
    }
}
