using System.Net;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace FedActors.TestKit;

/// <summary>Reads a written HTML page as a person would.</summary>
public static partial class PageText
{
    private const char UnbreakableSpace = '\u00a0';

    /// <summary>The elements that a wide screen shows. This fails if a tag is not closed.</summary>
    public static XElement Parse(string page)
    {
        var html = page[page.IndexOf("<html", StringComparison.Ordinal)..];
        var decoded = EntityUnknownToXml().Replace(html, match => WebUtility.HtmlDecode(match.Value));
        var xml = VoidElement().Replace(decoded, "<$1/>").Replace(UnbreakableSpace, ' ').Replace("&#xA0;", " ");
        var root = XElement.Parse(xml);
        root.Descendants().Where(part => $"{part.Attribute("class")?.Value}".Split(' ').Contains("compact")).Remove();
        return root;
    }

    /// <summary>The visible text, in one line.</summary>
    public static string Read(string page) => Read(Parse(page));

    /// <inheritdoc cref="Read(string)"/>
    public static string Read(XElement element)
    {
        var texts = element.DescendantNodes().OfType<XText>().Where(text => text.Parent!.Name.LocalName != "style");
        return Regex.Replace(string.Concat(texts.Select(text => text.Value)), @"\s+", " ").Trim();
    }

    [GeneratedRegex("<(meta[^>/]*|br)>")]
    private static partial Regex VoidElement();

    [GeneratedRegex("&(?!lt;|gt;|amp;|quot;|#)[a-z]+;")]
    private static partial Regex EntityUnknownToXml();
}
