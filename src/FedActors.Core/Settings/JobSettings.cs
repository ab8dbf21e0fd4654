using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Settings;

/// <summary>A job's common settings together with those of its analysis. The hub only relays them.</summary>
public sealed record JobSettings
{
    /// <summary>The analysis of a job that names none.</summary>
    public const string DefaultAnalysis = "train";

    [Setting("What the job computes. Each analysis has keys of its own. See docs/research/statistics.md.")]
    [Caption(CaptionAttribute.Elsewhere)]
    public string Analysis { get; init; } = DefaultAnalysis;

    /// <summary>The revision of the analysis in the program that has read the job's file. No job file has this key.
    /// </summary>
    [Caption("Analysis revision", IsTechnical = true)]
    public int Revision { get; init; } = 1;

    [Setting("The hospitals' dataset that the job reads: a name in node.hospital.datasets. A simulation needs none.",
        Example = "stroke")]
    [Caption(CaptionAttribute.Elsewhere)]
    public string Dataset { get; init; } = "";

    [Setting("Selects patients. Compare declared columns with declared values, or with multiples of their steps. Join "
        + "comparisons with &, | and !, as in R. If omitted, all patients are selected.", Example = "\"age >= 80 & sex "
        + "== 'F'\"")]
    [Caption(CaptionAttribute.Elsewhere)]
    public string Where { get; init; } = "";

    [Setting("Selects the patients of a population that the study or the job defines: populations { treated { where = "
        + "\"arm != 'none'\", label = \"Treated patients\" } }. A filter in where applies too.", Example = "treated")]
    [Caption(CaptionAttribute.Elsewhere)]
    public NamedExpression? Population { get; init; }

    [Setting("Named formula terms. Each can be used wherever a column can, and can use those before it. A "
        + "number can also have a unit and a step. The job can use the variables of its study without repeating them.",
        Example = "{ old { is = \"age >= 80\", label = \"80 years or older\" } }")]
    [Caption(CaptionAttribute.Elsewhere)]
    public ImmutableArray<NamedExpression> Variables { get; init; } = [];

    [Setting("Training patients at all hospitals together; in a job without differential privacy, their records. "
        + "The hospitals agree to share this number. It scales the l2 penalty of a local step. "
        + "0: not specified; a secure sum counts them. With differential privacy, a hub adds the nominal-patients of "
        + "the hospitals' policies.", Maximum = 1L << 40)]
    [Caption("Stated patient count")]
    public long Patients { get; init; }

    [Setting("A result rounds its counts to multiples of this number, and gives no estimate for a smaller group. "
        + "1 gives exact counts. A job gets the number from its study. Only a job without a study needs this key.",
        Minimum = 1, Maximum = StudyRules.MaxMinimumCount)]
    [Caption(CaptionAttribute.Elsewhere)]
    public int MinimumCount { get; init; } = StudyPlan.DefaultMinimumCount;

    /// <summary>The entries of the job's <see cref="DataDictionary"/>.</summary>
    [Caption(CaptionAttribute.Elsewhere)]
    public ImmutableArray<DeclaredColumn> Dictionary { get; init; } = [];

    /// <summary>The values of the column <c>hospital</c>; null if the job does not read that column. No job file has
    /// this key. The client takes them from the study, and each hospital compares them with the signed study.</summary>
    [Caption("Distinguishes hospitals")]
    public ImmutableArray<string>? Hospitals { get; init; }

    public SecureAggregationPlan SecureAggregation { get; init; } = new();

    public PrivacyPlan Privacy { get; init; } = new(PrivacyMode.Off);

    /// <summary>The record of settings that the job's analysis owns, as <see cref="SettingsJson"/> writes it.</summary>
    [Caption(CaptionAttribute.Elsewhere)]
    public JsonElement Own { get; init; } = JsonElement.Parse("{}");

    /// <summary>The same settings with these settings of the analysis.</summary>
    public JobSettings WithOwn(object settings) => this with { Own = SettingsJson.ToElement(settings) };
}

/// <summary>The settings for converting real numbers into the integers used in secure aggregation.</summary>
public sealed record SecureAggregationPlan
{
    public const int DefaultWeightCap = 4096;

    private const int MaxWeightCap = 1 << 24;

    [Setting("Bits of the integers in a sum: auto, 32 or 64. Exact sums always have 64. For scripts, auto is 64 if 32 "
        + "bits would round an update by more than 1.2e-7, as with more than 16 hospitals. For dp-auto and for shared "
        + "noise, auto is 64 if 32 bits would add 3% of noise or more. Otherwise, auto is 32, unless that leaves too "
        + "little room for the hospitals and their weight-cap.",
        Default = "auto", Only = new[] { 32, 64 }, Word = "auto")]
    [Caption("Bits per summed value")]
    public int RingBits { get; init; }

    [Setting("Largest absolute value of an update's coordinate. A hospital shortens an update that is beyond it: one "
        + "factor for the whole update, so that its direction is preserved. The round's record says how many hospitals "
        + "did so, and names the tensors. The loss and running statistics have their own range of 1e9.",
        Default = "8.0", Minimum = 1e-6, Maximum = 1e6)]
    [Caption("Update range")]
    public double Range { get; init; } = 8;

    [Setting("Largest number of patients that one hospital counts for in a weighted mean. Without differential "
        + "privacy, the default limits no hospital.",
        Minimum = 1, Maximum = MaxWeightCap)]
    [Caption("Weight cap per hospital")]
    public int WeightCap { get; init; } = DefaultWeightCap;

    /// <summary>The cap that applies without differential privacy. The job's first sum counts the patients then, so the
    /// default need not limit them.</summary>
    public int FindExactWeightCap() => WeightCap == DefaultWeightCap ? MaxWeightCap : WeightCap;
}
