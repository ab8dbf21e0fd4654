using System.Collections.Immutable;

namespace FedActors.Core.Results;

/// <summary>A job's patient counts, which count people rather than rows.</summary>
/// <param name="Total">All patients of the hospitals' datasets: used, held out and left out.</param>
/// <param name="Used">Those that the fit or the description is made of. This count is never rounded.</param>
/// <param name="Events">Used patients with the outcome; null unless the outcome is an event.</param>
public sealed record PatientCounts(
    PublishedCount Total, double Used, PublishedCount HeldOut, PublishedCount? Events,
    ImmutableArray<LeftOutPatients> LeftOut)
{
    /// <summary>For a job that has counted nobody.</summary>
    public static PatientCounts Unknown { get; } =
        new(PublishedCount.Hidden, double.NaN, PublishedCount.Hidden, Events: null, []);

    /// <summary>The validation patients of a training. They are neither used nor held out. Null if there are none.
    /// </summary>
    public PublishedCount? Validation { get; init; }

    /// <summary>The hospitals that gave a used patient. With noise: those that the filter names, or null.</summary>
    public int? Hospitals { get; init; }

    /// <summary>The rows of the used patients; null if each has one row.</summary>
    public double? Rows { get; init; }

    /// <summary>Roughly the standard deviation of the noise in a count; null if the counts are exact.</summary>
    public double? Noise { get; init; }

    /// <summary>With differential privacy: the noisy number of selected patients who added nothing. Otherwise null.
    /// </summary>
    public double? Dropped { get; init; }

    /// <summary>The standard deviation of the noise in <see cref="Dropped"/>.</summary>
    public double? DroppedNoise { get; init; }
}

/// <param name="Reason"><c>where</c>, or the value that these patients lack.</param>
public sealed record LeftOutPatients(string Reason, PublishedCount Patients)
{
    /// <summary>The labels of the columns that the reason is about; null if they have none.</summary>
    public string? Label { get; init; }

    /// <summary>The reason for readers.</summary>
    public string Describe() => Label is null ? Reason : $"{Reason} ({Label})";
}

/// <summary>
/// A published table as stored in the result file, written and read through a <see cref="TableSchema{TRow}"/>.
/// </summary>
/// <param name="Name">Also names its CSV file.</param>
/// <param name="Columns">The names of a row's labels, then those of its values.</param>
public sealed record ResultTable(string Name, ImmutableArray<string> Columns, ImmutableArray<ResultRow> Rows)
{
    /// <summary>A table that has only texts.</summary>
    public static ResultTable FromTexts(string name, ImmutableArray<string> columns, IEnumerable<string[]> rows) =>
        new(name, columns, [.. rows.Select(row => new ResultRow([.. row], []))]);

    /// <summary>The points of curves of one name, each behind the group of its curve.</summary>
    public static ResultTable FromCurves(IReadOnlyList<ResultCurve> curves)
    {
        var first = curves[0];
        if (first.Group is null)
            return new(first.Name, first.Columns, [.. first.Points.Select(point => new ResultRow([], point))]);
        var rows = curves.SelectMany(curve => curve.Points.Select(point => new ResultRow([curve.Group!], point)));
        return new(first.Name, ["group", .. first.Columns], [.. rows]);
    }

    /// <summary>Every row with all its cells, for code that prints any table without knowing its columns.</summary>
    public IEnumerable<TCell[]> ConvertCells<TCell>(Func<string, TCell> label, Func<double, TCell> number) =>
        Rows.Select(TCell[] (row) => [.. row.Labels.Select(label), .. row.Values.Select(number)]);
}

/// <param name="Values">NaN for a hidden or undefined number.</param>
public sealed record ResultRow(ImmutableArray<string> Labels, double[] Values);

/// <summary>
/// A published curve as stored in the result file, written and read through a <see cref="CurveSchema{TPoint}"/>.
/// </summary>
/// <param name="Name">Also names its CSV file.</param>
/// <param name="Points">Each has one number for each column: x, y, and further ones.</param>
public sealed record ResultCurve(string Name, ImmutableArray<string> Columns, double[][] Points)
{
    /// <summary>Tells curves of the same name apart, such as <c>sex=F</c>; null if there is only one.</summary>
    public string? Group { get; init; }
}

/// <summary>The result of a statistical test. Undefined numbers are NaN.</summary>
/// <param name="Statistic">Chi-square, unless the test has a <see cref="ResidualDf"/> or its name says otherwise.
/// </param>
/// <param name="P">Two-sided.</param>
public sealed record ResultTest(string Name, double Statistic, double Df, double P)
{
    /// <summary>The second degrees of freedom, if the statistic is F.</summary>
    public double? ResidualDf { get; init; }
}

/// <summary>How many rounds one step took, and which hospitals took part in them.</summary>
/// <param name="Hospitals">Those in at least one of its sums, sorted.</param>
public sealed record StepHospitals(string Name, int Rounds, ImmutableArray<string> Hospitals);

/// <param name="Enabled">False only in a simulation that has left out the masks.</param>
/// <param name="Threshold">The least number of hospitals in a sum that can be opened.</param>
/// <param name="ToleratedDropouts">A round still succeeds if this many hospitals drop out.</param>
/// <param name="ToleratedColluders">This many hospitals can collude with the coordinator without learning the update of
/// another hospital.</param>
public sealed record SecureAggregationSummary(
    bool Enabled, int Threshold, int RingBits, int ToleratedDropouts, int ToleratedColluders);

/// <summary>The privacy guarantee for a whole job. Without differential privacy, only the mode is set.</summary>
public sealed record ResultPrivacy(string Mode)
{
    public double? Epsilon { get; init; }

    public double? Delta { get; init; }

    public double? NoiseMultiplier { get; init; }

    public double? SamplingRate { get; init; }

    /// <summary>The equal parts of the job's budget, including those for spare attempts.</summary>
    public long? Releases { get; init; }

    /// <summary>The number of hospitals whose noise the bound relies on.</summary>
    public int? Shares { get; init; }

    /// <summary>The share of the budget that the job has offered for the final test.</summary>
    public double? EvaluationShare { get; init; }

    /// <summary>What people must read beside epsilon.</summary>
    public string? Caveat { get; init; }
}
