namespace FedActors.Infrastructure.Commands;

/// <summary>Formats columns of text, two spaces apart. The last column has no trailing spaces.</summary>
public static class TerminalTable
{
    public static string Of(string[] head, IEnumerable<string[]> rows)
    {
        string[][] all = [head, .. rows];
        var widths = head.Select((_, column) => all.Max(row => row[column].Length)).ToArray();
        return string.Join('\n', all.Select(row =>
            string.Join("  ", row.Select((text, column) => text.PadRight(widths[column]))).TrimEnd()));
    }
}
