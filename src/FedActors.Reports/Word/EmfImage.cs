//  Enhanced metafile (EMF)
//      Word shows SVG only beside a bitmap, and a bitmap needs fonts. EMF is Word's own vector format. This class
//      redraws the paths, circles and texts of our SVG figures in it, so each figure is laid out only once.
//  Source:   [MS-EMF], sections 2.2 (objects) and 2.3 (records).

using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using FedActors.Reports.Plots;

namespace FedActors.Reports.Word;

/// <summary>One of our figures as a picture for Word.</summary>
internal sealed partial class EmfImage
{
    // EMF coordinates are integers, so each pixel is divided into several logical units.
    private const int UnitsPerPixel = 10;

    // In pixels. A text may reach a little beyond the figure's box.
    private const int Border = 6;

    private const int FontSize = 13, PenHandle = 1, BrushHandle = 2, FontHandle = 3;
    // Stock objects have the highest bit set: NULL_BRUSH, NULL_PEN and SYSTEM_FONT.
    private const int NoBrush = int.MinValue + 5, NoPen = int.MinValue + 8, SystemFont = int.MinValue + 13;

    // The widths of Arial's characters from space to tilde, in thousandths of the font size. EMF needs the advance of
    // each character.
    private static readonly int[] CharacterWidths =
    [
        278, 278, 355, 556, 556, 889, 667, 191, 333, 333, 389, 584, 278, 333, 278, 278, 556, 556, 556, 556, 556, 556,
        556, 556, 556, 556, 278, 278, 584, 584, 584, 556, 1015, 667, 667, 722, 722, 667, 611, 778, 722, 278, 500, 667,
        556, 833, 722, 778, 667, 778, 722, 667, 611, 722, 667, 944, 667, 667, 611, 278, 278, 278, 469, 556, 333, 556,
        556, 500, 556, 556, 278, 556, 556, 222, 222, 500, 222, 833, 556, 556, 556, 556, 333, 500, 278, 556, 500, 722,
        500, 500, 500, 334, 260, 334, 584,
    ];

    private readonly List<int[]> _records = [];
    private readonly SvgStyle _style;

    /// <param name="svg">A figure's file, with its style sheet.</param>
    public EmfImage(string svg)
    {
        // A label may hold characters that XML forbids.
        var root = XElement.Parse(InvalidXmlCharacterPattern().Replace(svg, " "));
        var elements = root.Descendants().ToLookup(element => element.Name.LocalName);
        _style = new SvgStyle(elements["style"].Single().Value);
        var viewBoxSize = new Queue<string>(root.Attribute("viewBox")!.Value.Split(' ').Skip(2));
        Width = ParseNumber(viewBoxSize.Dequeue()) + 2 * Border;
        Height = ParseNumber(viewBoxSize.Dequeue()) + 2 * Border;

        const int AnisotropicMapMode = 8, TransparentBackground = 1;
        AddRecord(Record.SetMapMode, AnisotropicMapMode);
        AddRecord(Record.SetWindowExtent, ToLogicalUnits(Width), ToLogicalUnits(Height));
        AddRecord(Record.SetViewportExtent, (int)Width, (int)Height);
        AddRecord(Record.SetBackgroundMode, TransparentBackground);
        var paths = elements["path"].ToLookup(path => _style.Find(path, "fill-opacity") is not null);
        DrawBands([.. paths[true]]);
        foreach (var path in paths[false])
            DrawLine(path);
        foreach (var circle in elements["circle"])
            DrawDot(circle);
        foreach (var text in elements["text"].Where(text => text.Value.Length > 0))
            DrawText(text);
        const int PaletteEntries = 0, PaletteOffset = 16, EndRecordSize = 20;
        AddRecord(Record.End, PaletteEntries, PaletteOffset, EndRecordSize);
    }

    private enum Record
    {
        Header = 1,
        Polygon = 3,
        Polyline = 4,
        SetWindowExtent = 9,
        SetViewportExtent = 11,
        End = 14,
        SetMapMode = 17,
        SetBackgroundMode = 18,
        SetTextAlign = 22,
        SetTextColour = 24,
        SelectObject = 37,
        CreateBrush = 39,
        DeleteObject = 40,
        Ellipse = 42,
        CreateFont = 82,
        Text = 84,
        CreatePen = 95,
    }

    /// <summary>In pixels.</summary>
    public double Width { get; }

    /// <inheritdoc cref="Width"/>
    public double Height { get; }

    private int[] Bounds => [0, 0, (int)Width - 1, (int)Height - 1];

    public byte[] ToBytes()
    {
        const int HeaderSize = 88, Signature = 0x464D4520, Version = 0x10000, Handles = 4;
        var size = HeaderSize + sizeof(int) * _records.Sum(record => record.Length);

        // The frame is in hundredths of a millimetre. The device has 96 pixels to the inch.
        int[] words =
        [
            (int)Record.Header, HeaderSize, .. Bounds,
            0, 0, (int)(Width * 2540 / 96), (int)(Height * 2540 / 96), // frame
            Signature, Version, size, _records.Count + 1, Handles,
            0, 0, 0, // no description and no palette
            1920, 1920, 508, 508, // the reference device, in pixels and in millimetres
            .. _records.SelectMany(record => record),
        ];
        return MemoryMarshal.AsBytes(words.AsSpan()).ToArray();
    }

    private static double ParseNumber(string number) => double.Parse(number, CultureInfo.InvariantCulture);

    private static double Read(XElement element, string name) => (double?)element.Attribute(name) ?? 0;

    private static int ToLogicalUnits(double pixels) => (int)Math.Round(UnitsPerPixel * pixels);

    private static int ToCoordinate(double pixels) => ToLogicalUnits(pixels + Border);

    private static int[] PackUtf16(string text, int words)
    {
        var packed = new int[words];
        Encoding.Unicode.GetBytes(text, MemoryMarshal.AsBytes(packed.AsSpan()));
        return packed;
    }

    private static int GetCharacterWidth(char letter) => letter switch
    {
        >= ' ' and <= '~' => CharacterWidths[letter - ' '],
        '\u00a0' => CharacterWidths[0],
        '“' or '”' or '’' => 333,
        '←' or '→' or >= '\u2e80' => 1000,
        _ => char.IsUpper(letter) ? 722 : 584,
    };

    // Parses an SVG path into polylines. Each move command starts a new polyline.
    private static List<List<PlotPoint>> ParsePolylines(XElement path)
    {
        var lines = new List<List<PlotPoint>>();
        var position = new PlotPoint(0, 0);
        foreach (Match step in PathCommandPattern().Matches(path.Attribute("d")!.Value))
        {
            var command = step.Value[0];
            var numbers = new Queue<double>(step.Groups[1].Captures.Select(number => ParseNumber(number.Value)));
            var origin = char.IsLower(command) ? position : new PlotPoint(0, 0);
            var x = command is 'V' or 'v' ? position.X : origin.X + numbers.Dequeue();
            var y = command is 'H' or 'h' ? position.Y : origin.Y + numbers.Dequeue();
            position = new PlotPoint(x, y);
            if (command is 'M' or 'm')
                lines.Add([]);
            lines[^1].Add(position);
        }
        return lines;
    }

    private void AddRecord(Record record, params int[] words) =>
        _records.Add([(int)record, sizeof(int) * (2 + words.Length), .. words]);

    private void AddPoints(Record record, List<PlotPoint> points) => AddRecord(
        record, [.. Bounds, points.Count,
            .. points.SelectMany(point => new[] { ToCoordinate(point.X), ToCoordinate(point.Y) })]);

    // EMF has no transparency, so a colour is mixed with the white paper. Red is its lowest byte.
    private int ReadColour(XElement element, string property, double opacity = 1)
    {
        var channels = Convert.FromHexString(_style.Find(element, property)?.TrimStart('#') ?? "000000");
        return channels.Select((channel, k) => (int)(255 - opacity * (255 - channel)) << 8 * k).Sum();
    }

    private void DrawWithObject(int handle, int stockObject, Action draw)
    {
        AddRecord(Record.SelectObject, handle);
        draw();
        AddRecord(Record.SelectObject, stockObject);
        AddRecord(Record.DeleteObject, handle);
    }

    private void Fill(int colour, Action draw)
    {
        AddRecord(Record.SelectObject, NoPen);
        AddRecord(Record.CreateBrush, BrushHandle, 0, colour, 0);
        DrawWithObject(BrushHandle, NoBrush, draw);
    }

    private void Stroke(IEnumerable<List<PlotPoint>> lines, int colour, double width, double[] dashes)
    {
        // LibreOffice draws only the standard patterns: solid, dashed and dotted.
        const int WithWidthAndFlatEnds = 0x10200, MaxDotLength = 2;
        var pattern = dashes.FirstOrDefault() switch
        {
            0 => 0,
            > MaxDotLength => 1,
            _ => 2,
        };
        // EMR_EXTCREATEPEN: handle, four fields of an absent bitmap, style, width, solid brush, colour, hatch, and no
        // custom dashes.
        AddRecord(Record.CreatePen, PenHandle, 0, 0, 0, 0, WithWidthAndFlatEnds + pattern, ToLogicalUnits(width), 0,
            colour, 0, 0, 0);
        DrawWithObject(PenHandle, NoPen, () =>
        {
            foreach (var line in lines.Where(line => line.Count > 1))
                AddPoints(Record.Polyline, line);
        });
    }

    // One band covers another. So the upper and lower edges of all bands are drawn on top.
    private void DrawBands(List<XElement> bands)
    {
        foreach (var band in bands)
        {
            var colour = ReadColour(band, "fill", _style.FindNumbers(band, "fill-opacity").Single());
            Fill(colour, () => ParsePolylines(band).ForEach(step => AddPoints(Record.Polygon, step)));
        }
        foreach (var band in bands)
        {
            var edges = ParsePolylines(band).SelectMany(step => step.Chunk(2)).Select(edge => edge.ToList());
            Stroke(edges, ReadColour(band, "fill", opacity: 0.5), width: 0.7, dashes: []);
        }
    }

    private void DrawLine(XElement path) => Stroke(
        ParsePolylines(path), ReadColour(path, "stroke"), _style.FindNumbers(path, "stroke-width").FirstOrDefault(1),
        _style.FindNumbers(path, "stroke-dasharray"));

    private void DrawDot(XElement circle)
    {
        var x = Read(circle, "cx");
        var y = Read(circle, "cy");
        var radius = Read(circle, "r");
        Fill(ReadColour(circle, "fill"),
            () => AddRecord(Record.Ellipse, ToCoordinate(x - radius), ToCoordinate(y - radius),
                ToCoordinate(x + radius), ToCoordinate(y + radius)));
    }

    private void DrawText(XElement element)
    {
        const int OnBaseline = 24, AnyCharacters = 1 << 24, TextOffset = 76;
        var text = element.Value;
        var isBold = _style.Find(element, "font-weight") == "bold";
        var size = (isBold ? 1.09 : 1) * FontSize / 1000;
        int[] advances = [.. text.Select(letter => ToLogicalUnits(size * GetCharacterWidth(letter)))];
        var shift = _style.Find(element, "text-anchor") switch
        {
            "end" => advances.Sum(),
            "middle" => advances.Sum() / 2,
            _ => 0,
        };
        var x = ToCoordinate(Read(element, "x") + Read(element, "dx")) - shift;
        var y = ToCoordinate(Read(element, "y") + Read(element, "dy"));
        var letters = PackUtf16(text, (text.Length + 1) / 2);

        AddRecord(Record.SetTextAlign, OnBaseline);
        AddRecord(Record.SetTextColour, ReadColour(element, "fill"));
        // LogFont: height, width, escapement, orientation, weight, character set, quality and face name.
        AddRecord(Record.CreateFont,
        // EMR_EXTTEXTOUTW: bounds, graphics mode, two scales, position, length and offset of the text, options, an
        // empty clipping rectangle, and the offset of the advances.
            [FontHandle, -ToLogicalUnits(FontSize), 0, 0, 0, isBold
                ? 700 : 400, AnyCharacters, 0, .. PackUtf16("Arial", words: 73)]);
        DrawWithObject(FontHandle, SystemFont, () => AddRecord(Record.Text,
        [
            .. Bounds, 1, 0, 0, x, y, text.Length, TextOffset, 0, 0, 0, -1, -1,
            TextOffset + sizeof(int) * letters.Length, .. letters, .. advances,
        ]));
    }

    // An SVG path command with its numbers: M10,20 or h-3.5.
    [GeneratedRegex(@"[MLHVmlhv](?:[ ,]*(-?[\d.]+))+")]
    private static partial Regex PathCommandPattern();

    // A reference to a control character or a non-character: &#x1B; or &#xFFFE;.
    [GeneratedRegex(@"&#x(1?[0-9A-F]|FFF[EF]);")]
    private static partial Regex InvalidXmlCharacterPattern();
}
