using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Reports.Papers;
using FedActors.Reports.Wording;
using FedActors.Statistics.Describe;
using FedActors.Statistics.FormulaFits.Hospitals;
using Spectre.Console;

namespace FedActors.Cli.Output;

/// <summary>Prints the tables of a result.</summary>
internal static class ResultTablePrinter
{
    /// <inheritdoc cref="PrintTables(IAnsiConsole, JobResult, bool)" path="/param"/>
    public static void Print(IAnsiConsole console, JobResult result, bool explains = false)
    {
        console.WriteLine(CountPatients(result));
        if (result.Formula is { } formula)
            console.WriteLine(UntrustedText.Sanitize(formula));
        if (result.IsWithinHospitals)
            console.WriteLine(ResultText.WithinHospitals);
        foreach (var (reason, patients) in result.Patients?.LeftOut ?? [])
            console.WriteLine(UntrustedText.Sanitize($"Left out: {result.FormatCount(patients)} ({reason})"));
        PrintDropped(console, result);
        PrintTables(console, result, explains);
        if (result.Privacy.Epsilon is { } epsilon)
            console.WriteLine(
                $"All figures include differential privacy noise (epsilon {ResultText.PrivacyBound(epsilon)}), and "
                    + "any confidence intervals account for it.");
    }

    /// <summary>Prints nothing for a result without differential privacy.</summary>
    public static void PrintDropped(IAnsiConsole console, JobResult result)
    {
        if (result.Patients?.Dropped is not null)
            console.WriteLine(
                $"Patients without usable data: {result.FormatDroppedPatients()} (a noisy count).");
    }

    /// <param name="explains">Whether to say how to read each table, as the report does.</param>
    public static void PrintTables(IAnsiConsole console, JobResult result, bool explains = false)
    {
        PrintTables(console, PaperTables.CreateAll(result), explains);
        if (result.SmallCounts.Minimum > 1 && !(explains && result.Description is not null))
            console.WriteLine(result.SmallCounts.Explanation);
    }

    /// <inheritdoc cref="PrintTables(IAnsiConsole, JobResult, bool)" path="/param"/>
    public static void PrintTables(IAnsiConsole console, IEnumerable<TextTable> tables, bool explains)
    {
        foreach (var table in tables.Where(table => !table.Rows.IsEmpty))
        {
            var printed = new Table().Border(TableBorder.Simple);
            foreach (var head in table.Head)
                printed.AddColumn(new Spectre.Console.TableColumn(new Text(UntrustedText.Sanitize(head))));
            foreach (var row in table.Rows)
                printed.AddRow(row.Select(cell => new Text(UntrustedText.Sanitize(cell))));
            console.WriteLine();
            console.WriteLine(table.Title);
            console.Write(printed);
            if (explains && table.Note.Length > 0)
                console.WriteLine(UntrustedText.Sanitize(table.Note));
        }
    }

    private static string CountPatients(JobResult result)
    {
        var hospitals = NumberText.Plural(result.CountHospitals(), "hospital");
        if (result.Description is null)
            return $"{ResultText.Capitalize(ResultText.DescribePatients(result))} from {hospitals}";
        var shown = PublishedStatistics.Read(result);
        var records = shown.Records == shown.Patients ? "" : $" with {ResultText.Count(shown.Records)} records";
        return Invariant($"{shown.Patients:#,0} patients{records} from {hospitals}");
    }
}
