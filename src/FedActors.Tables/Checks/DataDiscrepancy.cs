using System.Globalization;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Tables.Questions;

namespace FedActors.Tables.Checks;

/// <summary>A way in which one hospital's column can differ from that of the others. Only a kind that has tested a swap
/// speaks of one.</summary>
/// <param name="Key">As <paramref name="Says"/>, for <see cref="LocalFinding.Key"/>. It never changes.</param>
/// <param name="Says">Follows "the column". {0} stands for the outcome.</param>
/// <param name="Cause">What usually causes it, as a sentence.</param>
public sealed record DataDiscrepancy(string Key, string Says, string Cause)
{
    public static DataDiscrepancy Empty { get; } = new(
        "is-empty-or-nearly-empty",
        "is empty or nearly empty",
        "The column may not be measured there, or the query may lose its values.");

    public static DataDiscrepancy Constant { get; } = new(
        "is-constant",
        "is constant",
        "That value may be a default, or a missing-value code that the dictionary does not declare.");

    public static DataDiscrepancy Heap { get; } = new(
        "has-a-spike-at-one-value",
        "has a spike at one value",
        "That value may be a default, or a missing-value code that the dictionary does not declare.");

    public static DataDiscrepancy Far { get; } = new(
        "is-far-from-the-values-at-the-other-hospitals",
        "is far from the values at the other hospitals",
        "The patients may differ, or the column may have a different unit or meaning there.");

    public static DataDiscrepancy Mirrored { get; } = new(
        "differs-from-the-other-hospitals-in-the-distribution-of-its-values",
        "differs from the other hospitals in the distribution of its values",
        "The patients may differ, or the codes may have a different meaning there.");

    /// <summary>Both sides of such a difference notice it, so the number of hospitals says nothing.</summary>
    public static DataDiscrepancy Shares { get; } = new(
        "has-values-that-are-frequent-at-some-hospitals-and-rare-at-others",
        "has values that are frequent at some hospitals and rare at others",
        "The patients may differ, or some hospitals may use a default value or different codes.");

    /// <summary>This compares a hospital's values only with each other.</summary>
    public static DataDiscrepancy Outliers { get; } = new(
        "has-values-that-are-far-from-the-rest",
        "has values that are far from the rest",
        "They are used unchanged, but may be errors, missing-value codes or values in a different unit.");

    public static DataDiscrepancy Relation { get; } = new(
        "does-not-relate-to-{0}-as-it-does-at-the-other-hospitals",
        "does not relate to {0} as it does at the other hospitals",
        "The codes of such a column or of the outcome may have a different meaning there, or rows may be mixed up.");

    public static DataDiscrepancy Contradiction { get; } = new(
        "contradicts-the-model-of-the-other-hospitals",
        "contradicts the model of the other hospitals",
        "Its values may be swapped.");

    /// <summary>Replaces <see cref="Contradiction"/> if the model reads images.</summary>
    public static DataDiscrepancy ImageContradiction { get; } = Contradiction with
    {
        Cause = "Its values may be swapped, or that hospital's images may be inverted or scaled differently.",
    };

    public static DataDiscrepancy Timing { get; } = new(
        "has-different-event-times-from-the-other-hospitals",
        "has different event times from the other hospitals",
        "The codes for event and censoring, or for two causes, may be swapped there.");

    /// <summary>As <see cref="Far"/>, for images.</summary>
    public static DataDiscrepancy Brightness { get; } = new(
        "has-images-that-are-much-darker-or-brighter-than-those-of-the-other-hospitals",
        "has images that are much darker or brighter than those of the other hospitals",
        "They may be inverted or have a different scale, such as 12-bit values in 16-bit files, and need a new "
            + "export.");

    /// <summary>As <see cref="Far"/>, for masks.</summary>
    public static DataDiscrepancy MaskArea { get; } = new(
        "has-masks-that-cover-much-more-or-much-less-than-those-of-the-other-hospitals",
        "has masks that cover much more or much less than those of the other hospitals",
        "The patients may differ, or the masks may be empty, be inverted or use other labels.");

    /// <summary>This compares a hospital's images only with each other.</summary>
    public static DataDiscrepancy SharedImage { get; } = new(
        "has-the-same-image-for-different-patients",
        "has the same image for different patients",
        "An image that is in both the training set and the test set makes the metrics look too good. Give all rows of "
        + "one person the same value in the column 'patient', or remove the copies.");

    /// <summary>A hospital's answer has places for each of these, for each column.</summary>
    public static IReadOnlyList<DataDiscrepancy> ColumnKinds { get; } =
        [Empty, Constant, Heap, Far, Mirrored, Shares, Outliers, Relation];

    /// <summary>It also has places for each of these, for the outcome.</summary>
    public static IReadOnlyList<DataDiscrepancy> OutcomeKinds { get; } = [Contradiction, Timing];

    /// <summary>Whether it only says how often a hospital has its values, and nothing about their size.</summary>
    public bool IsOfShares => this == Constant || this == Heap || this == Mirrored || this == Shares;

    /// <summary>The number of its warning.</summary>
    public FaultNumber Number
    {
        get
        {
            if (this == Outliers)
                return CheckFaults.ColumnDoubtful;
            if (this == SharedImage)
                return CheckFaults.IdentifierShared;
            return this == Relation || this == ImageContradiction || OutcomeKinds.Contains(this)
                ? CheckFaults.OutcomeContradicts
                : CheckFaults.HospitalDiffers;
        }
    }

    /// <summary>The words for an outcome, within a sentence.</summary>
    /// <param name="name">Empty if the outcome has none.</param>
    public static string NameOutcome(string name) => name.Length > 0 ? $"the outcome '{name}'" : "the outcome";

    /// <summary>Adds a warning. A checked finding gets a sentence of the methods instead. Neither names a hospital.
    /// </summary>
    /// <param name="subject">Names the columns, and is followed by a verb in the singular.</param>
    /// <param name="outcome">As in <see cref="NameOutcome"/>.</param>
    /// <param name="isChecked">Whether the officers of these hospitals have marked the finding.</param>
    public JobResult Report(
        JobResult result, double hospitals, string subject, string outcome, bool isChecked,
        params IEnumerable<string> columns)
    {
        var place = hospitals == 1 ? "At one hospital" : Invariant($"At {hospitals} hospitals");
        var finding = Describe(subject, outcome);
        var sentence = this == Shares ? $"The column {finding}" : $"{place}, {finding}";
        if (!isChecked)
            return result.Warn(Number,
                $"{sentence} {Cause} Ask the data officers: each hospital's console shows its own findings.", columns);
        sentence += " A data officer has marked this finding as checked.";
        return result.Methods.Contains(sentence) ? result : result.Explain(sentence);
    }

    /// <summary>The sentence that names the subject and this kind.</summary>
    /// <inheritdoc cref="Report" path="/param[@name='subject' or @name='outcome']"/>
    public string Describe(string subject, string outcome) =>
        $"{subject} {string.Format(CultureInfo.InvariantCulture, Says, NameOutcome(outcome))}.";
}

/// <summary>One difference at this hospital.</summary>
/// <param name="Figures">The hospital's own figures beside those of the others, as sentences.</param>
public sealed record DataFinding(DataDiscrepancy Kind, string Figures)
{
    /// <summary>The significant digits of a figure.</summary>
    public const int Digits = 2;

    /// <param name="outcome">The name of the job's outcome; empty if it has none.</param>
    public LocalFinding DescribeColumn(string column, string outcome = "") =>
        Describe($"'{column}'", subjectKey: $"'{column}'", column, outcome);

    /// <param name="column">The column that holds the outcome.</param>
    /// <inheritdoc cref="DescribeColumn" path="/param"/>
    public LocalFinding DescribeOutcome(string column, string outcome) =>
        Describe(DataDiscrepancy.NameOutcome(outcome), subjectKey: GetOutcomeKey(outcome), column, outcome);

    private static string GetOutcomeKey(string name) => name.Length > 0 ? $"the-outcome-'{name}'" : "the-outcome";

    private static string Capitalise(string text) => char.ToUpperInvariant(text[0]) + text[1..];

    private LocalFinding Describe(string subject, string subjectKey, string column, string outcome) =>
        new(Capitalise(Kind.Describe(subject, outcome)), Capitalise($"{Figures} {Kind.Cause}".Trim()))
        {
            Column = column,
            Key = Capitalise($"{subjectKey}-{Kind.Key.Replace("{0}", GetOutcomeKey(outcome))}."),
        };
}
