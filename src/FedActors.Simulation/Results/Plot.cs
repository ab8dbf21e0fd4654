using System.Globalization;
using System.Text;

namespace FedActors.Simulation.Results;

/// <summary>
/// A plot as inline SVG. Its colours are classes of the page's style, so that it follows light, dark and paper. All
/// text is real text, and its size suits a telephone as well as a large screen.
/// </summary>
/// <param name="label">Describes the plot for readers who cannot see it.</param>
/// <param name="names">Room on the right for the names of lines.</param>
/// <param name="below">Room for lines of text below the axis.</param>
internal sealed class Plot(string label, Axis x, Axis y, int names = 12, int below = 0)
{
    private const double Width = 440, Height = 330, Top = 34, Bottom = 44, Letter = 6.6;
    // Lines of text need this distance.
    private const double Leading = 15;

    private readonly StringBuilder _marks = new();
    private readonly List<(double Y, string Text, string Style)> _names = [];
    private readonly double _left = 14 + Letter * y.Ticks.Select(tick => tick.Text.Length).DefaultIfEmpty().Max();

    /// <summary>A line through all finite points.</summary>
    /// <param name="style">A class of the page's style, which gives the colour.</param>
    /// <param name="isStep">Whether the value stays the same until the next point.</param>
    /// <param name="name">Stands at the end of the line.</param>
    public Plot Line(IEnumerable<(double X, double Y)> points, string style, bool isStep = false, string name = "")
    {
        var (path, last) = (new StringBuilder(), (X: double.NaN, Y: double.NaN));
        foreach (var point in points.Where(point => double.IsFinite(point.X) && double.IsFinite(point.Y)))
        {
            var next = (X: AcrossOf(point.X), Y: DownOf(point.Y));
            // Nobody sees a step of less than a third of a pixel.
            if (Math.Abs(next.X - last.X) + Math.Abs(next.Y - last.Y) < 0.3)
                continue;
            path.Append(path.Length == 0 ? Text($"M{next.X:0.#} {next.Y:0.#}")
                : isStep ? Text($"H{next.X:0.#}V{next.Y:0.#}") : Text($"L{next.X:0.#} {next.Y:0.#}"));
            last = next;
        }
        if (path.Length == 0)
            return this;
        Add(Html.Of($"""<path class="line {style}" d="{path.ToString()}"/>"""));
        if (name.Length > 0)
            _names.Add((last.Y, name, style));
        return this;
    }

    /// <summary>A dot, with a bar for its interval. Nothing if a number does not exist.</summary>
    public Plot Dot(double atX, double atY, string style, (double Low, double High)? interval = null)
    {
        if (!double.IsFinite(atX + atY))
            return this;
        if (interval is var (low, high))
            Add(Html.Of(
                $"""<path class="bar {style}" d="M{AcrossOf(atX):0.#} {DownOf(low):0.#}V{DownOf(high):0.#}"/>"""));
        return Add(
            Html.Of($"""<circle class="dot {style}" cx="{AcrossOf(atX):0.#}" cy="{DownOf(atY):0.#}" r="4.5"/>"""));
    }

    /// <summary>A text beside a point.</summary>
    public Plot Note(double atX, double atY, string text) => !double.IsFinite(atX + atY) ? this : Add(Html.Of(
        $"""<text x="{AcrossOf(atX) + 10:0.#}" y="{DownOf(atY) + 5:0.#}">{text}</text>"""));

    /// <summary>A number for each tick of the x axis, in a line below the axis.</summary>
    /// <param name="line">From 1.</param>
    public Plot Below(int line, string style, Func<double, string> text)
    {
        foreach (var (at, _) in x.Ticks)
            Add(Html.Of(
                $"""<text class="middle {style}" x="{AcrossOf(at):0.#}" y="{BelowOf(line):0.#}">{text(at)}</text>"""));
        return this;
    }

    /// <summary>The heading of the lines below the axis.</summary>
    public Plot Heading(string text) =>
        Add(Html.Of($"""<text class="name" x="0" y="{BelowOf(0):0.#}">{text}</text>"""));

    public Html ToHtml()
    {
        var (right, floor) = (Width - names, Height - Bottom);
        return Html.Of($"""
            <svg class="plot" role="img" aria-label="{label}" viewBox="0 0 {Width} {Height + Leading * below}">
            {Html.Join(y.Ticks.Select(tick => Html.Of($"""<path class="grid" d="M{_left:0.#} {DownOf(tick.At):0.#}H{right}"/><text class="end" x="{_left - 7:0.#}" y="{DownOf(tick.At) + 4.5:0.#}">{tick.Text}</text>""")))}
            {Html.Join(x.Ticks.Select(tick => Html.Of($"""<path class="axis" d="M{AcrossOf(tick.At):0.#} {floor}v5"/><text class="middle" x="{AcrossOf(tick.At):0.#}" y="{floor + 19}">{tick.Text}</text>""")))}
            <path class="axis" d="M{_left:0.#} {floor}H{right}"/>
            <text class="name" x="0" y="13">{y.Name}</text><text class="name end" x="{right}" y="{floor + 37}">{x.Name}</text>
            {new Html(_marks.ToString())}{Html.Join(NamesApart().Select(one => Html.Of($"""<text class="{one.Style}" x="{right + 6}" y="{one.Y + 4.5:0.#}">{one.Text}</text>""")))}
            </svg>
            """);
    }

    // The names of lines that end close to each other are moved apart.
    private List<(double Y, string Text, string Style)> NamesApart()
    {
        var apart = _names.OrderBy(one => one.Y).ToList();
        for (var i = 1; i < apart.Count; i++)
            apart[i] = apart[i] with { Y = Math.Max(apart[i].Y, apart[i - 1].Y + Leading) };
        var over = apart.Count == 0 ? 0 : Math.Max(0, apart[^1].Y - (Height - Bottom));
        for (var i = apart.Count - 1; i >= 0 && over > 0; i--)
        {
            apart[i] = apart[i] with { Y = apart[i].Y - over };
            over = i == 0 ? 0 : Math.Max(0, apart[i - 1].Y + Leading - apart[i].Y);
        }
        return apart;
    }

    private double AcrossOf(double value) => _left + x.PlaceOf(value) * (Width - names - _left);

    private double DownOf(double value) => Height - Bottom - y.PlaceOf(value) * (Height - Bottom - Top);

    private static double BelowOf(int line) => Height + Leading * (line + 0.6);

    private Plot Add(Html mark)
    {
        _marks.Append(mark.Markup);
        return this;
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
