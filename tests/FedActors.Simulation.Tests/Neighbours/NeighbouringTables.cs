using FedActors.Analyses.Tables;
using FedActors.Core.Dictionaries;
using FedActors.Data;
using FedActors.Data.Queries;
using FedActors.Protocol.Studies;

namespace FedActors.Simulation.Tests.Neighbours;

/// <summary>One hospital's patients, with and without one hostile patient. She is extreme, has missing values or many
/// rows, lies between the steps of a column, or is alone in her level or hospital.</summary>
internal sealed record NeighbouringTables(Snapshot With, Snapshot Without)
{
    public const string Dictionary = """
        dictionary {
          age { type = number, minimum = 0, maximum = 110, step = 1 }
          crea { type = number, minimum = 0, maximum = 2000, step = 1 }
          days { type = number, minimum = -1, maximum = 2000, step = 1 }
          stage { type = number, minimum = 1, maximum = 3, step = 1 }
          died.type = boolean
          sex { type = category, values = [F, M] }
          ward { type = category, values = [a, b, rare] }
        }
        """;

    private const double Missing = double.NaN;

    public static NeighbouringTables Draw(Random random, DataDictionary dictionary)
    {
        var others = Enumerable.Range(0, (int)Pick(0, 1, 200, 200, 200, 200)).Select(DrawOrdinary).ToList();
        var her = $"her-{random.Next()}";
        var own = Enumerable.Range(0, (int)Pick(1, 1, 1, 3, 40)).Select(_ => DrawHostile(her));
        var with = Take([.. own, .. others], dictionary);
        return new(with, others.Count == 0 ? with.WithoutPatients() : Take(others, dictionary));

        Row DrawOrdinary(int number) => new($"p{number}",
            [random.Next(20, 91), random.Next(40, 250), random.Next(1, 900), Pick(1, 2, 3), Pick(0, 1)],
            Sex: random.Next(2), Ward: random.Next(2));

        Row DrawHostile(string id) => new(id,
            [97, Pick(0, 1e-300, 2000, Missing), Pick(-1, 0, 2, 2000, Missing), Pick(1.5, 3), Pick(0, 1, 1, Missing)],
            Sex: random.Next(-1, 2), Ward: random.Next(-1, 3));

        double Pick(params double[] values) => values[random.Next(values.Length)];
    }

    private static Snapshot Take(List<Row> rows, DataDictionary dictionary)
    {
        string[] numbers = ["age", "crea", "days", "stage", "died"];
        var ids = rows.Select(row => row.Id).Distinct().ToList();
        var table = new Table(
        [
            new Column("patient", [.. rows.Select(row => ids.IndexOf(row.Id))], [.. ids]),
            .. numbers.Select((name, k) => new Column(name, [.. rows.Select(row => row.Numbers[k])])),
            CreateCategory("sex", row => row.Sex),
            CreateCategory("ward", row => row.Ward),
        ], rows.Count);
        var dataset = new DatasetRows(table, new PatientSource("FROM ward", "node.conf"), dictionary);
        return Snapshot.Take(PaperStudy.Plan("ward"), dataset, holdoutKey: new byte[32]);

        Column CreateCategory(string name, Func<Row, int> code) =>
            new(name, [.. rows.Select(code)], dictionary.Find(name)!.Values) { Declared = ColumnType.Category };
    }

    // The code -1 is a missing value.
    private sealed record Row(string Id, double[] Numbers, int Sex, int Ward);
}
