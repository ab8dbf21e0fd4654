using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Core.Privacy.Sampling;
using FedActors.Core.Settings;
using FedActors.Datasets;
using FedActors.Datasets.Queries;
using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.Attacks.Tests.Neighbours;

/// <summary>What makes a patient hostile. She can have several traits.</summary>
internal enum Trait { Extreme, Missing, OutOfRange, BetweenSteps, ManyRows, AloneInLevel, AloneInHospital, Twin }

/// <summary>One hospital's patients, with and without one hostile patient.</summary>
/// <remarks>An approval refuses a value outside its range. These tables skip that check, because a variable can give
/// such values too.</remarks>
internal sealed class NeighbouringTables
{
    public const string Dictionary = """
          dictionary {
            age { type = number, minimum = 0, maximum = 110, step = 1 }
            crea { type = number, minimum = 0, maximum = 2000, step = 1 }
            days { type = number, minimum = -1, maximum = 2000, step = 1 }
            stage { type = number, minimum = 1, maximum = 3, step = 1 }
            dose { type = number, minimum = 0, maximum = 1, step = 0.001 }
            died.type = boolean
            sex { type = category, values = [F, M] }
            ward { type = category, values = [a, b, rare] }
          }
        """;

    /// <summary>The public number of patients, and the most that a table has beside her.</summary>
    public const int NominalPatients = 200;

    private const int HerAge = 97;
    private const int RareWard = 2;

    // The largest number that a node reads.
    private const double Largest = 1e15;

    private static readonly string[] Measurements = ["crea", "days", "stage", "dose"];
    private static readonly ImmutableArray<string> Scans =
        ["0", "1", "../lost", "NaN", "1e30", "Misaligned", "-6e12", "1e-14"];
    private static readonly ImmutableArray<string> OrderedIds = OrderIds();

    private readonly Random _random;
    private readonly PatientSource _source;
    private readonly DataDictionary _dictionary;
    private readonly byte[] _holdoutKey = new byte[KeyedHoldout.KeyBytes];
    private readonly bool _hasIds;
    private readonly bool _hasGaps;

    public NeighbouringTables(Random random, JobContext job, int maxPatients)
    {
        _source = new PatientSource("FROM ward", "node.conf");
        _random = random;
        _dictionary = new DataDictionary(job.Dictionary);
        random.NextBytes(_holdoutKey);

        // Sampling draws for one patient after the other. So all others keep their draws if she is the last one.
        var isSampled = job.Privacy.SamplingRate < 1;
        var her = isSampled ? OrderedIds[^1] : OrderedIds[random.Next(OrderedIds.Length)];
        _hasIds = isSampled || random.Next(5) > 0;
        _hasGaps = random.Next(3) == 0;
        Traits = [.. Enum.GetValues<Trait>().Where(DrawsTrait)];

        var count = Traits.Contains(Trait.AloneInHospital) ? 0 : Pick(2, 60, NominalPatients, NominalPatients);
        var others = OrderedIds.Remove(her).Take(Math.Min(count, maxPatients)).SelectMany(DrawOrdinary).ToList();
        var own = DrawHostile(her, others);
        var place = Pick(0, 0, others.Count, random.Next(others.Count + 1));
        With = Take([.. others[..place], .. own, .. others[place..]]);
        Without = Take(others);
        if (_hasIds)
        {
            _random = new Random(place);
            var ordinary = own.Select(_ => DrawOrdinaryRow(her));
            Changed = Take([.. others[..place], .. ordinary, .. others[place..]]);
        }
    }

    public ImmutableArray<Trait> Traits { get; }

    public Snapshot With { get; }

    public Snapshot Without { get; }

    /// <summary>She has as many rows as in <see cref="With"/>, but ordinary values. Null if her
    /// values decide whether she is held out, because the table has no ids.</summary>
    public Snapshot? Changed { get; }

    // In the order in which a node lists patients.
    private static ImmutableArray<string> OrderIds()
    {
        int[] rows = [.. Enumerable.Range(0, NominalPatients + 1)];
        ImmutableArray<string> ids = [.. rows.Select(row => $"p{row}")];
        var table = new Table([new Column("patient", rows, ids)], rows.Length);
        var cohort = Cohort.Of(table, new("own"), new KeyedHoldout([0]) { Share = 0 }, where: "");
        return [.. cohort.Hospitals[0].Train.Rows.Select(row => ids[row])];
    }

    private T Pick<T>(params T[] choices) => choices[_random.Next(choices.Length)];

    // Without ids, each row is a patient. A twin has no value of her own, so she is rare.
    private bool DrawsTrait(Trait trait) => trait switch
    {
        Trait.ManyRows => _hasIds && _random.Next(3) == 0,
        Trait.Twin => !_hasIds && _random.Next(3) == 0,
        Trait.AloneInHospital => _random.Next(8) == 0,
        _ => _random.Next(3) == 0,
    };

    private List<Row> DrawOrdinary(string id)
    {
        var rows = _hasIds && _random.Next(20) == 0 ? 2 : 1;
        return [.. Enumerable.Range(0, rows).Select(_ => DrawOrdinaryRow(id))];
    }

    private Row DrawOrdinaryRow(string id) => new(id, new()
    {
        ["age"] = _random.Next(20, 91),
        ["crea"] = _hasGaps && _random.Next(3) == 0 ? double.NaN : _random.Next(40, 250),
        ["days"] = _random.Next(1, 900),
        ["stage"] = _random.Next(1, 4),
        ["dose"] = Pick(0, 1, _random.Next(1000) / 1000.0),
        ["died"] = _random.Next(2),
        ["sex"] = _random.Next(2),
        ["ward"] = _random.Next(RareWard),
        ["scan"] = id.Length % 2,
    });

    private List<Row> DrawHostile(string id, List<Row> others)
    {
        if (Traits.Contains(Trait.Twin) && others.Count > 0)
            return [others[_random.Next(others.Count)]];
        var rows = Traits.Contains(Trait.ManyRows) ? Pick(2, 3, 40, 300) : 1;
        return [.. Enumerable.Range(0, rows).Select(_ => DrawHostileRow(id))];
    }

    // Most of her values stay usable. Otherwise most jobs would leave her out.
    private Row DrawHostileRow(string id)
    {
        var row = DrawOrdinaryRow(id);
        var values = row.Values;
        values["age"] = HerAge;
        if (Traits.Contains(Trait.Extreme))
        {
            foreach (var column in Measurements.Select(name => _dictionary.Find(name)!))
                values[column.Name] = Pick(column.Minimum, column.Maximum)!.Value;
        }
        if (Traits.Contains(Trait.BetweenSteps))
            values[Pick(Measurements)] = Pick(1e-300, 1.5);
        if (Traits.Contains(Trait.OutOfRange))
        {
            values[Pick(Measurements)] = Pick(-Largest, -2, 2001, Largest);
            values["scan"] = _random.Next(Scans.Length);
        }
        if (Traits.Contains(Trait.Missing))
            values[Pick([.. values.Keys])] = double.NaN;
        if (Traits.Contains(Trait.AloneInLevel))
            values["ward"] = RareWard;
        return row;
    }

    private Snapshot Take(List<Row> rows)
    {
        var columns = _dictionary.Entries.Select(declared => CreateColumn(declared, rows)).ToList();
        if (_hasIds)
        {
            var ids = rows.Select(row => row.Id).Distinct().ToImmutableArray();
            columns.Add(new Column("patient", [.. rows.Select(row => ids.IndexOf(row.Id))], ids));
        }
        var dataset = new DatasetRows(new Table([.. columns], rows.Count), _source, _dictionary);
        return Snapshot.Take(PaperStudy.Plan("ward"), PaperStudy.DeclarePatients(dataset), _holdoutKey);
    }

    private static Column CreateColumn(DeclaredColumn declared, List<Row> rows)
    {
        double[] values =
            [.. rows.Select(row => row.Values[declared.Type == ColumnType.File ? "scan" : declared.Name])];
        if (declared.Type is ColumnType.Number or ColumnType.Boolean)
            return new Column(declared.Name, values);
        var codes = Array.ConvertAll(values, level => double.IsNaN(level) ? -1 : (int)level);
        var words = declared.Type == ColumnType.File ? Scans : declared.Values;
        return new Column(declared.Name, codes, words) { Declared = declared.Type };
    }

    /// <param name="Values">By column. A text has the number of its word, and NaN is missing.</param>
    private sealed record Row(string Id, Dictionary<string, double> Values);
}
