using FedActors.Protocol.Faults;
using FedActors.Tables.Questions;

namespace FedActors.Tables.Checks;

/// <summary>A way in which one hospital's column can differ from that of the others.</summary>
/// <param name="Says">Follows "the column".</param>
/// <param name="Cause">What usually causes it, as a sentence.</param>
public sealed record Difference(string Says, string Cause)
{
    public static Difference Empty { get; } = new("is empty, or nearly empty",
        "The column may be unmeasured there, or the query may lose its values.");

    public static Difference Constant { get; } = new("is constant",
        "That value may be a default, or a code for missing that the dictionary does not declare.");

    public static Difference Heap { get; } = new("has a heap at one value",
        "That value may be a default, or a code for missing that the dictionary does not declare.");

    public static Difference Far { get; } = new("lies far from the values of the other hospitals",
        "It may have another unit, or two columns may be swapped.");

    public static Difference Swapped { get; } = new("has two values whose shares look swapped",
        "Its codes may have another meaning there.");

    /// <summary>Both sides of such a difference notice it, so the number of hospitals says nothing.</summary>
    public static Difference Shares { get; } = new("has values that are frequent at some hospitals, and rare at others",
        "Some hospitals may have a heap at a default value, or use other codes.");

    /// <summary>This compares a hospital's values only with each other.</summary>
    public static Difference Outliers { get; } = new("has values that lie far from the rest",
        "They count as they are. They may be errors, codes for missing, or of another unit.");

    public static Difference Relation { get; } = new("does not go with the outcome as it does at the other hospitals",
        "The values of this column or of the outcome may be swapped, or rows may be mixed up.");

    public static Difference Contradiction { get; } = new("contradicts the model of the other hospitals",
        "Its values may be swapped.");

    /// <summary>A hospital's answer has one place for each of these, for each column.</summary>
    public static IReadOnlyList<Difference> OfColumns { get; } =
        [Empty, Constant, Heap, Far, Swapped, Shares, Outliers, Relation];

    /// <summary>The number of its warning.</summary>
    public FaultNumber Number
    {
        get
        {
            if (this == Outliers)
                return CheckFaults.ColumnDoubtful;
            return this == Relation || this == Contradiction
                ? CheckFaults.OutcomeContradicts
                : CheckFaults.HospitalDiffers;
        }
    }

    /// <summary>The warning of a result. It names no hospital.</summary>
    /// <param name="subject">Names the columns, and is followed by a verb in the singular.</param>
    public string Warn(double hospitals, string subject)
    {
        var place = hospitals == 1 ? "At one hospital" : $"At {hospitals} hospitals";
        var sentence = this == Shares ? $"The column {subject} {Says}." : $"{place}, {subject} {Says}.";
        return $"{sentence} {Cause} Ask the data officers: each hospital's console shows its own findings.";
    }
}

/// <summary>One difference at this hospital.</summary>
/// <param name="Figures">The hospital's own figures beside those of the others, as sentences.</param>
public sealed record DataFinding(Difference Kind, string Figures)
{
    /// <summary>The significant digits of a figure.</summary>
    public const int Digits = 2;

    public OwnFinding Describe(string subject)
    {
        var details = $"{Figures} {Kind.Cause}".Trim();
        return new OwnFinding($"{subject} {Kind.Says}.", char.ToUpperInvariant(details[0]) + details[1..]);
    }
}
