namespace FedActors.Tables.Patients;

/// <summary>Reads the codes that a dictionary declares for missing values.</summary>
public static class MissingCodes
{
    /// <summary>Finds the rows that are empty, or have one of these codes.</summary>
    public static Func<int, bool> FindMissingValues(Column column, IReadOnlyList<string> codes)
    {
        Func<string, double> read = column.IsText ? ReadCode : Column.ParseNumber;
        var numbers = codes.Select(read).Where(double.IsFinite).ToHashSet();
        if (!column.IsText)
            return row => column.IsMissing(row) || numbers.Contains(column.Number(row));
        bool[] isCode =
            [.. column.DistinctValues.Select(word => codes.Contains(word) || numbers.Contains(ReadCode(word)))];
        return row => column.IsMissing(row) || isCode[column.Code(row)];
    }

    /// <summary>The number of a code; NaN if it is none. 1.0 is the code 1, but 01 is another code.</summary>
    public static double ReadCode(string word) =>
        word is ['0', >= '0' and <= '9', ..] ? double.NaN : Column.ParseNumber(word);
}
