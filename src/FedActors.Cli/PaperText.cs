using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Reports.Papers;
using FedActors.Reports.Wording;
using Spectre.Console;

namespace FedActors.Cli;

/// <summary>Prints the tables of a result.</summary>
internal static class PaperText
{
    public static void Print(IAnsiConsole console, JobResult result)
    {
        var used = result.Patients is { } counts ? $"{ResultText.Count(counts.Used)} patients" : "Patients";
        console.WriteLine($"{used} of {ResultText.Plural(result.CountHospitals(), "hospital")}");
        if (result.Formula is { } formula)
            console.WriteLine(PeerText.Safe(formula));
        foreach (var (reason, patients) in result.Patients?.LeftOut ?? [])
            console.WriteLine(PeerText.Safe($"Left out: {ResultText.Count(patients)} ({reason})"));
        PrintTables(console, result);
    }

    public static void PrintTables(IAnsiConsole console, JobResult result)
    {
        foreach (var table in PaperTables.List(result))
        {
            var printed = new Table().Border(TableBorder.Simple);
            foreach (var head in table.Head)
                printed.AddColumn(new TableColumn(new Text(PeerText.Safe(head))));
            foreach (var row in table.Rows)
                printed.AddRow(row.Select(cell => new Text(PeerText.Safe(cell))));
            console.WriteLine();
            console.WriteLine(table.Title);
            console.Write(printed);
        }
    }
}
