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
    private const int Units = 10;

    // In pixels. A text may reach a little beyond the figure's box.
    private const int Border = 6;

    private const int FontSize = 13, Pen = 1, Brush = 2, Font = 3;
    // Stock objects have the highest bit set: NULL_BRUSH, NULL_PEN and SYSTEM_FONT.
    private const int NoBrush = int.MinValue + 5, NoPen = int.MinValue + 8, SystemFont = int.MinValue + 13;

    // The widths of Arial's characters from space to tilde, in thousandths of the font size. EMF needs the advance of
    // each character.
    private static readonly int[] LetterWidths =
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
        var root = XElement.Parse(Forbidden().Replace(svg, " "));
        var elements = root.Descendants().ToLookup(element => element.Name.LocalName);
        _style = new SvgStyle(elements["style"].Single().Value);
        var viewBoxSize = new Queue<string>(root.Attribute("viewBox")!.Value.Split(' ').Skip(2));
        Width = Read(viewBoxSize.Dequeue()) + 2 * Border;
        Height = Read(viewBoxSize.Dequeue()) + 2 * Border;

        const int AnisotropicMapMode = 8, TransparentBackground = 1;
        Add(Record.SetMapMode, AnisotropicMapMode);
        Add(Record.SetWindowExtent, Scale(Width), Scale(Height));
        Add(Record.SetViewportExtent, (int)Width, (int)Height);
        Add(Record.SetBackgroundMode, TransparentBackground);
        var paths = elements["path"].ToLookup(path => _style.Find(path, "fill-opacity") is not null);
        DrawBands([.. paths[true]]);
        foreach (var path in paths[false])
            DrawLine(path);
        foreach (var circle in elements["circle"])
            DrawDot(circle);
        foreach (var text in elements["text"].Where(text => text.Value.Length > 0))
            DrawText(text);
        const int PaletteEntries = 0, PaletteOffset = 16, EndRecordSize = 20;
        Add(Record.End, PaletteEntries, PaletteOffset, EndRecordSize);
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

    private static double Read(string number) => double.Parse(number, CultureInfo.InvariantCulture);

    private static double Read(XElement element, string name) => (double?)element.Attribute(name) ?? 0;

    private static int Scale(double pixels) => (int)Math.Round(Units * pixels);

    private static int Place(double pixels) => Scale(pixels + Border);

    private static int[] Pack(string text, int words)
    {
        var packed = new int[words];
        Encoding.Unicode.GetBytes(text, MemoryMarshal.AsBytes(packed.AsSpan()));
        return packed;
    }

    private static int MeasureLetter(char letter) => letter switch
    {
        >= ' ' and <= '~' => LetterWidths[letter - ' '],
        '\u00a0' => LetterWidths[0],
        '“' or '”' or '’' => 333,
        '←' or '→' or >= '\u2e80' => 1000,
        _ => char.IsUpper(letter) ? 722 : 584,
    };

    // Parses an SVG path into polylines. Each move command starts a new polyline.
    private static List<List<PlotPoint>> Trace(XElement path)
    {
        var lines = new List<List<PlotPoint>>();
        var position = new PlotPoint(0, 0);
        foreach (Match step in Step().Matches(path.Attribute("d")!.Value))
        {
            var command = step.Value[0];
            var numbers = new Queue<double>(step.Groups[1].Captures.Select(number => Read(number.Value)));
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

    private void Add(Record record, params int[] words) =>
        _records.Add([(int)record, sizeof(int) * (2 + words.Length), .. words]);

    private void AddPoints(Record record, List<PlotPoint> points) => Add(
        record, [.. Bounds, points.Count, .. points.SelectMany(point => new[] { Place(point.X), Place(point.Y) })]);

    // EMF has no transparency, so a colour is mixed with the white paper. Red is its lowest byte.
    private int ReadColour(XElement element, string property, double opacity = 1)
    {
        var channels = Convert.FromHexString(_style.Find(element, property)?.TrimStart('#') ?? "000000");
        return channels.Select((channel, k) => (int)(255 - opacity * (255 - channel)) << 8 * k).Sum();
    }

    private void Use(int handle, int stockObject, Action draw)
    {
        Add(Record.SelectObject, handle);
        draw();
        Add(Record.SelectObject, stockObject);
        Add(Record.DeleteObject, handle);
    }

    private void Fill(int colour, Action draw)
    {
        Add(Record.SelectObject, NoPen);
        Add(Record.CreateBrush, Brush, 0, colour, 0);
        Use(Brush, NoBrush, draw);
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
        Add(Record.CreatePen, Pen, 0, 0, 0, 0, WithWidthAndFlatEnds + pattern, Scale(width), 0, colour, 0, 0, 0);
        Use(Pen, NoPen, () =>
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
            Fill(colour, () => Trace(band).ForEach(step => AddPoints(Record.Polygon, step)));
        }
        foreach (var band in bands)
        {
            var edges = Trace(band).SelectMany(step => step.Chunk(2)).Select(edge => edge.ToList());
            Stroke(edges, ReadColour(band, "fill", opacity: 0.5), width: 0.7, dashes: []);
        }
    }

    private void DrawLine(XElement path) => Stroke(
        Trace(path), ReadColour(path, "stroke"), _style.FindNumbers(path, "stroke-width").FirstOrDefault(1),
        _style.FindNumbers(path, "stroke-dasharray"));

    private void DrawDot(XElement circle)
    {
        var x = Read(circle, "cx");
        var y = Read(circle, "cy");
        var radius = Read(circle, "r");
        Fill(ReadColour(circle, "fill"),
            () => Add(Record.Ellipse, Place(x - radius), Place(y - radius), Place(x + radius), Place(y + radius)));
    }

    private void DrawText(XElement element)
    {
        const int OnBaseline = 24, AnyCharacters = 1 << 24, TextOffset = 76;
        var text = element.Value;
        var isBold = _style.Find(element, "font-weight") == "bold";
        var size = (isBold ? 1.09 : 1) * FontSize / 1000;
        int[] advances = [.. text.Select(letter => Scale(size * MeasureLetter(letter)))];
        var shift = _style.Find(element, "text-anchor") switch
        {
            "end" => advances.Sum(),
            "middle" => advances.Sum() / 2,
            _ => 0,
        };
        var x = Place(Read(element, "x") + Read(element, "dx")) - shift;
        var y = Place(Read(element, "y") + Read(element, "dy"));
        var letters = Pack(text, (text.Length + 1) / 2);

        Add(Record.SetTextAlign, OnBaseline);
        Add(Record.SetTextColour, ReadColour(element, "fill"));
        // LogFont: height, width, escapement, orientation, weight, character set, quality and face name.
        Add(Record.CreateFont,
        // EMR_EXTTEXTOUTW: bounds, graphics mode, two scales, position, length and offset of the text, options, an
        // empty clipping rectangle, and the offset of the advances.
            [Font, -Scale(FontSize), 0, 0, 0, isBold ? 700 : 400, AnyCharacters, 0, .. Pack("Arial", words: 73)]);
        Use(Font, SystemFont, () => Add(Record.Text,
        [
            .. Bounds, 1, 0, 0, x, y, text.Length, TextOffset, 0, 0, 0, -1, -1,
            TextOffset + sizeof(int) * letters.Length, .. letters, .. advances,
        ]));
    }

    // An SVG path command with its numbers: M10,20 or h-3.5.
    [GeneratedRegex(@"[MLHVmlhv](?:[ ,]*(-?[\d.]+))+")]
    private static partial Regex Step();

    // A reference to a control character or a non-character: &#x1B; or &#xFFFE;.
    [GeneratedRegex(@"&#x(1?[0-9A-F]|FFF[EF]);")]
    private static partial Regex Forbidden();
}
