using System.Globalization;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace FedActors.Reports.Word;

/// <summary>The style sheet of one of our figures. Its selectors have only a tag and classes.</summary>
internal sealed partial class SvgStyle(string sheet)
{
    // One rule for each selector and declaration, sorted by ascending specificity.
    private readonly List<Rule> _rules =
    [
        .. from Match block in RuleBlockPattern().Matches(CommentPattern().Replace(sheet, ""))
           from selector in block.Groups[1].Value.Split(',', StringSplitOptions.TrimEntries)
           from declaration in block.Groups[2].Value.Split(';', StringSplitOptions.TrimEntries)
           where declaration.Length > 0
           let parts = declaration.Split(':', StringSplitOptions.TrimEntries)
           let names = selector.Split('.')
           orderby names.Length, names[0].Length > 0
           select new Rule(names[0], names[1..], parts[0], parts[1]),
    ];

    /// <summary>The value of the most specific rule; null if none applies.</summary>
    public string? Find(XElement element, string property)
    {
        var classes = ((string?)element.Attribute("class") ?? "").Split(' ');
        return _rules.FindLast(rule => rule.Property == property
            && (rule.Tag.Length == 0 || rule.Tag == element.Name.LocalName)
                && rule.Classes.All(classes.Contains))?.Value;
    }

    /// <summary>Empty if no rule applies.</summary>
    public double[] FindNumbers(XElement element, string property) =>
    [
        .. (Find(element, property)?.Split(' ') ?? []).Select(text => double.Parse(text, CultureInfo.InvariantCulture)),
    ];

    // A CSS rule: "path.band, .dot { fill: #123456; }". Group 1 is the selectors, and group 2 the declarations.
    [GeneratedRegex(@"([^{}]+)\{([^}]*)\}")]
    private static partial Regex RuleBlockPattern();

    // A CSS comment: /* text */.
    [GeneratedRegex(@"/\*.*?\*/", RegexOptions.Singleline)]
    private static partial Regex CommentPattern();

    private sealed record Rule(string Tag, string[] Classes, string Property, string Value);
}
