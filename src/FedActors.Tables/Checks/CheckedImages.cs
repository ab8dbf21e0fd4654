using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Tables.Groups;

namespace FedActors.Tables.Checks;

/// <summary>One column of images or one class of masks. Each file gives the checks its mean. Of the tests for numbers,
/// only "far" applies, because heaps and gaps are normal here: most slices of a scan have an empty mask.</summary>
/// <param name="IsCompared">False if the column has too few patients or a small group.</param>
internal sealed record CheckedImages(WatchedImages Column, bool IsCompared)
{
    // Images of one kind can be so alike that a harmless difference spans many deviations.
    private const double MinFactor = 1.25;

    public string Name => Column.Name;

    /// <summary>The length of <see cref="Sum"/>.</summary>
    public int Length => IsCompared ? NumberProfile.Length : 0;

    /// <summary>The kind of finding that <see cref="Compare"/> gives.</summary>
    public DataDiscrepancy Kind => Column.IsMask ? DataDiscrepancy.MaskArea : DataDiscrepancy.Brightness;

    /// <summary>Decides from the job's first sum which of its columns of images are compared.</summary>
    public static List<CheckedImages> Plan(Selection selection, CohortCounts totals, SmallCounts smallCounts)
    {
        var patients = totals.Used + totals.HeldOut + totals.Validation;
        var hasEnough = patients >= CheckedColumn.MinPatients && totals.HospitalsWithPatients > 1;
        // The moments of masks describe only the patients with a lesion, who can be a small group.
        return [.. selection.Images.Zip(totals.PatientsWithContent,
            (column, withContent) => new CheckedImages(column, hasEnough && !smallCounts.IsSmall(withContent)))];
    }

    /// <summary>One hospital's part of the moments.</summary>
    public double[] Sum(PatientSample sample) =>
        IsCompared ? NumberProfile.AddByPatient(sample, Column.ReadMeans(sample.Records)).ToNumbers() : [];

    /// <summary>Compares a hospital's <see cref="Sum"/> with that of the others; null if they agree.</summary>
    public DataFinding? Compare(double[] localSum, double[] otherSum, SignificanceLevel significance)
    {
        if (!IsCompared)
            return null;
        var local = NumberProfile.Read(localSum);
        var others = NumberProfile.Read(otherSum);
        if (significance.IsAbsent(local.NonZero, others.NonZero))
            return new DataFinding(Kind, DescribeAbsence());
        // The logarithms leave out empty masks, so the share of healthy patients alone causes no finding.
        var logFactor = Math.Abs(local.Logarithms.Mean - others.Logarithms.Mean);
        if (logFactor < Math.Log(MinFactor) || !local.LiesFar(others, significance))
            return null;
        var maskName = Column.Class is null ? "A mask" : $"Class {Column.Class}";
        var measure = Column.IsMask ? $"{maskName} covers on average" : "The mean brightness is";
        var whole = Column.IsMask ? "its image" : "white";
        return new DataFinding(Kind,
            $"{measure} {FormatMean(local)} of {whole} here, compared with {FormatMean(others)} at the other "
                + "hospitals.");
    }

    /// <summary>Says for the methods which checks ran.</summary>
    public string Describe()
    {
        var masks = Column.Class is null ? "its masks" : $"class {Column.Class}";
        var measure = Column.IsMask ? $"area of {masks} in '{Name}'" : $"mean brightness of its images in '{Name}'";
        var comparison = IsCompared
            ? $"Each hospital compared the {measure} with that of the other hospitals."
            : $"No hospital compared the {measure} with that of the others, which needs several hospitals, "
                + $"{CheckedColumn.MinPatients} patients and no small group.";
        if (Column.IsMask)
            return comparison;
        return $"{comparison} Each hospital checked whether any of its patients have the same image.";
    }

    private string DescribeAbsence()
    {
        if (Column.Class is not null)
            return $"No mask here has class {Column.Class}.";
        return Column.IsMask ? "All masks here are empty." : "All images here are black.";
    }

    private static string FormatMean(NumberProfile profile) =>
        $"{NumberText.Of(NumberText.Round(100 * profile.Values.Mean, DataFinding.Digits))}%";
}
