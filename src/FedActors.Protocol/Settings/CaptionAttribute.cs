namespace FedActors.Protocol.Settings;

/// <summary>How an analysis parses a setting's text. The approval page parses it in the same way.</summary>
public enum SettingText
{
    /// <summary>The text is not parsed.</summary>
    Literal = 0,

    /// <summary>The name of a column or a variable.</summary>
    Column = 1,

    /// <summary>The name of a column or a variable, or else an expression.</summary>
    Expression = 2,

    /// <summary>A formula, which is always parsed.</summary>
    Formula = 3,
}

/// <summary>
/// Sets the label that the approval page shows for a setting or one of its choices, since data officers do not know job
/// file keys. Without a caption, the label is derived from the property name.
/// </summary>
/// <param name="words">They must be clear without the setting's section.</param>
[AttributeUsage(
    AttributeTargets.Parameter | AttributeTargets.Property | AttributeTargets.Field | AttributeTargets.Class,
    Inherited = false)]
public sealed class CaptionAttribute(string words, SettingText text = SettingText.Literal) : Attribute
{
    /// <summary>Marks a property that the page covers in a sentence of its own.</summary>
    public const string Elsewhere = "";

    /// <summary>The caption, or <see cref="Elsewhere"/>.</summary>
    public string Words { get; } = words;

    /// <summary>For a text, or a list of texts.</summary>
    public SettingText Text { get; } = text;

    /// <summary>Whether the page folds the setting away even if it is not the default. No value of such a setting may
    /// change which patients a job reads, or what protects them.</summary>
    public bool IsTechnical { get; init; }
}
