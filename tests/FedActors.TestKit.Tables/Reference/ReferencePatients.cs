using System.Collections.Immutable;
using System.Globalization;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.TestKit;

/// <summary>Made-up patients of three hospitals, and what R computes from them. <c>regression.R</c> makes both
/// files.</summary>
public static class ReferencePatients
{
    private static readonly string[][] Patients = Read("patients.csv");
    private static readonly string[][] Numbers = Read("regression.csv");

    public static ImmutableArray<string> Inputs { get; } = ["age", "marker", "female"];

    public static double[] Column(string name) => Column(name, Patients);

    /// <summary>R's value and standard error.</summary>
    public static (double Value, double Error) Of(string what, string name)
    {
        var row = Numbers.Single(row => row[0] == what && row[1] == name);
        return (Number(row[2]), Number(row[3]));
    }

    public static double ReadP(string what, string name) =>
        Number(Numbers.Single(row => row[0] == what && row[1] == name)[4]);

    /// <summary>R's names of the terms, in R's order.</summary>
    public static IEnumerable<string> ListNames(string what) =>
        Numbers.Where(row => row[0] == what).Select(row => row[1]);

    /// <summary>One table for each hospital.</summary>
    /// <param name="knowsPatients">Whether the tables know which rows are of one patient.</param>
    public static PatientTable[] Hospitals(OutcomeKind outcome, bool knowsPatients = false, bool entersLate = false) =>
        [.. Patients.Skip(1).GroupBy(row => row[0])
            .Select(rows => TableOf([Patients[0], .. rows], outcome, knowsPatients, entersLate))];

    private static PatientTable TableOf(string[][] rows, OutcomeKind outcome, bool knowsPatients, bool entersLate)
    {
        var ids = Column("patient", rows);
        var columns = Inputs.Select(name => Column(name, rows)).ToArray();
        double[] values = [.. columns[0].SelectMany((_, row) => columns.Select(column => column[row]))];
        double[] entries =
            [.. Column("days", rows).Zip(columns[0], (days, age) => 10 * Math.Floor(days * (age % 4) / 40))];
        return new PatientTable(Inputs, values, outcome switch
        {
            OutcomeKind.Binary => Outcomes.Binary(Column("sick", rows)),
            OutcomeKind.Real => Outcomes.Real(Column("pressure", rows)),
            OutcomeKind.Class =>
                Outcomes.Class([.. Column("sick", rows).Zip(Column("died", rows), (a, b) => a + b)], 3),
            _ => Outcomes.Survival(Column("days", rows), Column("died", rows), null, entersLate ? entries : null),
        }, knowsPatients ? [.. ids.Select(id => ids.Distinct().ToList().IndexOf(id))] : null);
    }

    private static double[] Column(string name, string[][] rows) =>
        [.. rows.Skip(1).Select(row => Number(row[Array.IndexOf(rows[0], name)]))];

    private static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    private static string[][] Read(string name) =>
        [.. File.ReadLines(Path.Combine(Checkout.Root, "tests", "FedActors.TestKit.Tables", "Reference", name))
            .Select(line => line.Split(','))];
}
