using FedActors.Reports;
using FedActors.Reports.Wording;
using Spectre.Console;

namespace FedActors.Cli;

/// <summary>Prints the result of the analysis <c>describe</c>.</summary>
internal static class DescriptionText
{
    public static void Print(IAnsiConsole console, DescribedPatients patients)
    {
        var shown = patients.Shown;
        var records = shown.Records == shown.Patients ? "" : $" with {ResultText.Count(shown.Records)} records";
        console.WriteLine($"{patients.Count} patients{records} of {ResultText.Plural(shown.Hospitals, "hospital")}");
        if (shown.Patients < 0)
            console.WriteLine("These are too few to describe. Check which patients the job leaves out.");
        if (!shown.Columns.IsEmpty)
        {
            PaperText.PrintTables(console, patients.Result);
            console.WriteLine($"A dash hides a number that tells of fewer than {patients.Minimum} patients.");
        }
        if (shown.Survival is not { } curve)
            return;
        var shares = patients.SurvivalTimes
            .Select(time => $"{ResultText.Percent(curve.ShareAt(time.At))} after {time.Text}");
        console.WriteLine($"Survival: {string.Join(", ", shares)} (times as in '{curve.Time}').");
    }
}
