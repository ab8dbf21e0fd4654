using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Groups;

/// <summary>The rules for rows whose images or masks a network cannot use.</summary>
public static class SkippedFiles
{
    /// <summary>A job stops if it loses more than this share of its rows.</summary>
    public const double MaxShare = 0.2;

    /// <summary>One rule for each <see cref="FileDefect"/>. The last one also covers rows that name no file.</summary>
    public static IEnumerable<RowRule> ListRules(string column)
    {
        yield return Exclude(FileDefect.WrongShape, $"the file in '{column}' has other channels or dimensions",
            "Check the shape that the job declares for this column.");
        yield return Exclude(FileDefect.Misaligned, $"the file in '{column}' does not fit its row's first image",
            "A mask needs the coordinates of its image, or the same proportions if either file has no coordinates. "
            + "Further volumes must cover the same field as the first.");
        yield return Exclude(FileDefect.UnexpectedLabels, $"the mask in '{column}' has unexpected values",
            $"Declare the values to segment, as in fa.Mask(\"{column}\", labels=[1, 2, 4]), and store them as whole "
            + "numbers in a PNG, NIfTI or DICOM file.");
        yield return Exclude(FileDefect.FeaturesNotFinite, $"the features of the image in '{column}' are not finite",
            "Check the frozen layers for a division by zero or a logarithm of zero, which a blank image can cause.");
        yield return new RowRule($"the file in '{column}' is missing or unreadable",
            Expression.FromPredicate(column, (files, row) => !IsUnreadable(files, row)), Warns: true);

        RowRule Exclude(FileDefect defect, string reason, string advice) =>
            new(reason, Expression.FromPredicate(column, (files, row) => files.GetDefect(row) != defect), Warns: true)
            {
                Advice = advice,
            };
    }

    /// <summary>The error for a job that has lost too many rows.</summary>
    /// <param name="rows">Says how many, as in "120 of 400 selected rows".</param>
    /// <param name="broken">The rules that these rows break.</param>
    public static FaultException Refuse(string rows, IReadOnlyList<RowRule> broken)
    {
        var reasons = string.Join(", or ", broken.Select(rule => rule.Reason));
        var remedies = broken.Select(rule => rule.Advice).Where(advice => advice.Length > 0).Distinct()
            .Append("Each hospital's log describes the problem. Once the files are corrected, or job.where "
                + "excludes their rows, submit the job under a different name.");
        return new FaultException(new Fault(AnalysisFaults.TooManyLost,
            $"The job would skip {rows}, because {reasons}. It was stopped because it may lose at most a fifth.",
            "job.inputs", string.Join(' ', remedies)));
    }

    /// <summary>Counts one hospital's selected rows, and then those that lack a usable file.</summary>
    internal static double[] Count(Selection selection, params PatientRecords[] sets)
    {
        if (selection.Files.IsEmpty)
            return [];
        var skipped = sets.Sum(records =>
        {
            var columns = selection.Files.Select(name => records.Table.Find(name)!).ToList();
            return records.Rows.Count(row => columns.Exists(column => column.IsMissing(row)));
        });
        return [sets.Sum(records => records.Rows.Length), skipped];
    }

    /// <exception cref="FaultException">FA-4154: the totals show too many skipped rows.</exception>
    internal static void RequireFew(Selection selection, CohortCounts counts, SmallCounts smallCounts)
    {
        if (counts.FileRows is not [var selected, var skipped] || skipped <= MaxShare * selected)
            return;
        var broken = counts.Losses.Where(loss => loss.Patients + loss.LostRows > 0).Select(loss => loss.Rule)
            .Where(rule => rule.Warns && rule.Keeps.Columns.Any(selection.Files.Contains));
        throw Refuse($"{Write(skipped)} of {Write(selected)} selected rows", [.. broken]);

        string Write(double rows) => smallCounts.WriteRounded(smallCounts.Round(rows));
    }

    private static bool IsUnreadable(Column files, int row) =>
        files.IsMissing(row) && files.GetDefect(row) is FileDefect.None or FileDefect.Unreadable;
}
