using DocumentFormat.OpenXml;
using DocumentFormat.OpenXml.Packaging;
using DocumentFormat.OpenXml.Wordprocessing;
using FedActors.Reports.Manuscripts;
using FedActors.Reports.Plots;
using FedActors.Reports.Studies;
using FedActors.Reports.Wording;

namespace FedActors.Reports.Word;

/// <summary>An editable Word document on A4, with plain styles.</summary>
public sealed class WordFile
{
    // Lengths are in twips, which are twentieths of a point.
    private const int PageWidth = 11_906;
    private const int PageHeight = 16_838;
    private const int Margin = 1134;
    private const int TextWidth = PageWidth - 2 * Margin;
    private const int NameWidth = 2500;

    // Leaves room for the caption below the figure.
    private const int MaxFigureHeight = PageHeight - 2 * Margin - 1100;

    // Limits how far a figure is enlarged. Word measures pictures in English metric units (EMU).
    private const int MaxTwipsPerPixel = 12, EmuPerTwip = 635;

    // A longer table may go on over the end of a page.
    private const int MaxRowsTogether = 30;

    private const string TitleStyle = "Title";
    private const string HeadingStyle = "Heading1";
    private const string CaptionStyle = "Caption";
    private const string CellStyle = "TableText";
    private const string NoteStyle = "Note";

    private readonly Body _body = new();
    private readonly List<byte[]> _pictures = [];

    public WordFile(string title) => _body.Append(CreateParagraph(title, TitleStyle));

    public void Add(PageSection section)
    {
        if (section.IsEmpty())
            return;
        AddHeading(section.Heading);
        _body.Append(section.Paragraphs.Select(text => CreateParagraph(text)));
        if (section.Facts.IsEmpty)
            return;
        int[] widths = [NameWidth, TextWidth - NameWidth];
        var table = CreateTable(widths, hasInnerRules: true);
        table.Append(section.Facts.Select(fact => CreateRow([fact.Name, fact.Text], widths)));
        _body.Append(table);
    }

    public void AddHeading(string text) => _body.Append(CreateParagraph(text, HeadingStyle));

    public void AddParagraph(string text) => _body.Append(CreateParagraph(text));

    /// <summary>A job's text, tables and figures, without its title. The mark begins the note of its table.</summary>
    public void Add(PaperSection section)
    {
        foreach (var text in section.Paragraphs)
            AddParagraph(text);
        foreach (var table in section.Tables)
            Add(table with { Note = $"{section.StatusText} {table.Note}" });
        if (section.Methods.Length > 0)
            _body.Append(CreateParagraph(section.Methods, NoteStyle));
        foreach (var caution in section.Cautions)
            AddParagraph(section.Tables.IsEmpty ? $"{caution} {section.StatusText}" : caution);
        foreach (var figure in section.Figures)
            Add(figure);
    }

    /// <summary>A figure as a vector picture that fits the page, and its caption below.</summary>
    public void Add(Figure figure)
    {
        var picture = new EmfImage(PageRenderer.Render(figure));
        _pictures.Add(picture.ToBytes());
        var scale = Math.Min(MaxTwipsPerPixel, Math.Min(TextWidth / picture.Width, MaxFigureHeight / picture.Height));
        var drawing = CreateDrawing(_pictures.Count, figure.Name,
            (long)(EmuPerTwip * scale * picture.Width), (long)(EmuPerTwip * scale * picture.Height));
        _body.Append(new Paragraph(new ParagraphProperties(new KeepNext()), new Run(drawing)));
        _body.Append(CreateParagraph(figure.Caption, NoteStyle));
    }

    /// <summary>A table as a journal prints it: its title above, three rules, and its note below.</summary>
    public void Add(TextTable table)
    {
        foreach (var (index, part) in table.Split().Index())
        {
            _body.Append(CreateParagraph(index == 0 ? table.Title : $"{table.Title} (continued)", CaptionStyle));
            var widths = ChooseWidths(part);
            var wordTable = CreateTable(widths, hasInnerRules: false);
            wordTable.Append(CreateDataRow([.. part.Head], widths, isHeader: true, keepsNext: true));
            foreach (var row in part.Rows)
            {
                var keepsNext = part.Rows.Length <= MaxRowsTogether || !row[0].StartsWith(' ');
                wordTable.Append(CreateDataRow(row, widths, isHeader: false, keepsNext));
            }
            _body.Append(wordTable);
        }
        _body.Append(CreateParagraph(table.Note, NoteStyle));
    }

    public byte[] ToBytes()
    {
        using var bytes = new MemoryStream();
        using (var file = WordprocessingDocument.Create(bytes, WordprocessingDocumentType.Document))
        {
            var main = file.AddMainDocumentPart();
            main.AddNewPart<StyleDefinitionsPart>().Styles = DefineStyles();
            foreach (var (index, picture) in _pictures.Index())
            {
                using var content = new MemoryStream(picture);
                main.AddImagePart(ImagePartType.Emf, GetPictureId(index + 1)).FeedData(content);
            }
            var body = (Body)_body.CloneNode(deep: true);
            body.Append(new SectionProperties(
                new PageSize { Width = PageWidth, Height = PageHeight },
                new PageMargin { Top = Margin, Bottom = Margin, Left = Margin, Right = Margin }));
            main.Document = new Document(body);
        }
        return bytes.ToArray();
    }

    private static Paragraph CreateParagraph(string text, string? style = null) =>
        new(new Run(new Text(WithNonBreakingSpaces(text))))
        {
            ParagraphProperties = style is null ? null : new ParagraphProperties(new ParagraphStyleId { Val = style }),
        };

    private static string GetPictureId(int number) => $"picture{number}";

    // As XML, because the SDK's classes for pictures have the same names in four namespaces.
    private static DocumentFormat.OpenXml.Wordprocessing.Drawing CreateDrawing(
        int number, string name, long width, long height)
    {
        const string Schemas = "http://schemas.openxmlformats.org";
        return new($"""
            <w:drawing xmlns:w="{Schemas}/wordprocessingml/2006/main" xmlns:a="{Schemas}/drawingml/2006/main"
                xmlns:wp="{Schemas}/drawingml/2006/wordprocessingDrawing" xmlns:pic="{Schemas}/drawingml/2006/picture"
                xmlns:r="{Schemas}/officeDocument/2006/relationships">
              <wp:inline>
                <wp:extent cx="{width}" cy="{height}"/><wp:docPr id="{number}" name="{name}"/>
                <a:graphic><a:graphicData uri="{Schemas}/drawingml/2006/picture"><pic:pic>
                  <pic:nvPicPr><pic:cNvPr id="{number}" name="{name}"/><pic:cNvPicPr/></pic:nvPicPr>
                  <pic:blipFill>
                    <a:blip r:embed="{GetPictureId(number)}"/><a:stretch><a:fillRect/></a:stretch>
                  </pic:blipFill>
                  <pic:spPr>
                    <a:xfrm><a:off x="0" y="0"/><a:ext cx="{width}" cy="{height}"/></a:xfrm>
                    <a:prstGeom prst="rect"><a:avLst/></a:prstGeom>
                  </pic:spPr>
                </pic:pic></a:graphicData></a:graphic>
              </wp:inline>
            </w:drawing>
            """);
    }

    private static Table CreateTable(int[] widths, bool hasInnerRules)
    {
        var borders = new TableBorders(CreateBorder<TopBorder>(), CreateBorder<BottomBorder>());
        if (hasInnerRules)
            borders.Append(CreateBorder<InsideHorizontalBorder>());
        return new Table(
            new TableProperties(
                CreateWidth<TableWidth>(widths.Sum()), borders, new TableLayout { Type = TableLayoutValues.Fixed }),
            new TableGrid(widths.Select(width => new GridColumn { Width = $"{width}" })));
    }

    private static T CreateBorder<T>() where T : BorderType, new() =>
        new() { Val = BorderValues.Single, Size = 4, Color = "888888" };

    // No word may break, and no estimate with its interval. The remaining room goes to the columns whose texts would
    // take several lines.
    private static int[] ChooseWidths(TextTable table)
    {
        const int CharacterWidth = 88, Padding = 260;
        var columns = table.Head.Select((head, k) => table.Rows.Select(row => row[k]).Append(head).ToList()).ToList();
        var minWidths = columns.ConvertAll(cells => Padding + CharacterWidth * cells.Max(GetUnbreakableLength));
        // In a table that is too wide, an interval may break, but no number or word.
        if (minWidths.Sum() > TextWidth)
            minWidths = columns.ConvertAll(cells => Padding + CharacterWidth * cells.Max(GetLongestWordLength));
        var extraWidths = columns.Zip(
            minWidths, (cells, minWidth) => 2 * Padding + CharacterWidth * cells.Max(cell => cell.Length) - minWidth);
        var spareWidth = Math.Max(0, TextWidth - minWidths.Sum());
        var widths = minWidths.Zip(
            extraWidths, (minWidth, extra) => minWidth + (double)spareWidth * extra / extraWidths.Sum()).ToList();
        return [.. widths.Select(width => (int)(width * TextWidth / widths.Sum()))];
    }

    private static int GetUnbreakableLength(string cell)
    {
        var isNumeric = !cell.Replace(" to ", "").Any(char.IsLetter);
        return isNumeric ? cell.Length : GetLongestWordLength(cell);
    }

    // Letters are wider than digits.
    private static int GetLongestWordLength(string cell) =>
        WithNonBreakingSpaces(cell).Split(' ', '-').Max(word => word.Length) * 9 / 8;

    // Uses non-breaking spaces to keep signs such as % and < on the same line as their number.
    private static string WithNonBreakingSpaces(string text) => PageSection.Clean(text)
        .Replace(" %", "\u00a0%").Replace("< ", "<\u00a0").Replace("(n = ", "(n\u00a0=\u00a0")
        .Replace("% CI)", "%\u00a0CI)");

    private static TableRow CreateDataRow(string[] cells, int[] widths, bool isHeader, bool keepsNext)
    {
        var row = new TableRow(new TableRowProperties(isHeader ? new TableHeader() : new CantSplit()));
        foreach (var (column, text) in cells.Index())
        {
            var paragraph = CreateParagraph(text, CellStyle);
            paragraph.ParagraphProperties!.KeepNext = new KeepNext { Val = keepsNext };
            if (text.StartsWith(' '))
                paragraph.ParagraphProperties.Indentation = new Indentation { Left = "200" };
            if (column > 0)
                paragraph.ParagraphProperties.Justification = new Justification { Val = JustificationValues.Right };
            var properties = new TableCellProperties(CreateWidth<TableCellWidth>(widths[column]));
            if (isHeader)
            {
                paragraph.GetFirstChild<Run>()!.RunProperties = new RunProperties(new Bold());
                properties.Append(new TableCellBorders(CreateBorder<BottomBorder>()));
            }
            row.Append(new TableCell(properties, paragraph));
        }
        return row;
    }

    private static T CreateWidth<T>(int width) where T : TableWidthType, new() =>
        new() { Width = $"{width}", Type = TableWidthUnitValues.Dxa };

    private static TableRow CreateRow(string[] cells, int[] widths) => new(cells.Zip(widths, (text, width) =>
        new TableCell(new TableCellProperties(CreateWidth<TableCellWidth>(width)), CreateParagraph(text))));

    // Sizes are in half points.
    private static Styles DefineStyles()
    {
        var defaults = new DocDefaults(
            new RunPropertiesDefault(new RunPropertiesBaseStyle(
                new RunFonts { Ascii = "Calibri", HighAnsi = "Calibri" }, new FontSize { Val = "21" })),
            new ParagraphPropertiesDefault(new ParagraphPropertiesBaseStyle(
                new SpacingBetweenLines { Before = "50", After = "50" })));
        var cells = new Style(
            new StyleName { Val = "Table Text" },
            new StyleParagraphProperties(new SpacingBetweenLines { Before = "20", After = "20" }),
            new StyleRunProperties(new FontSize { Val = "17" }))
        {
            Type = StyleValues.Paragraph,
            StyleId = CellStyle,
        };
        var notes = new Style(
            new StyleName { Val = "Note" }, new StyleParagraphProperties(new SpacingBetweenLines { After = "200" }),
            new StyleRunProperties(new FontSize { Val = "17" }))
        {
            Type = StyleValues.Paragraph,
            StyleId = NoteStyle,
        };
        return new Styles(defaults, DefineHeading(TitleStyle, "Title", size: 36),
            DefineHeading(HeadingStyle, "heading 1", size: 26), DefineHeading(CaptionStyle, "caption", size: 20),
            cells, notes);
    }

    private static Style DefineHeading(string id, string name, int size) => new(
        new StyleName { Val = name },
        new StyleParagraphProperties(new KeepNext(), new SpacingBetweenLines { Before = "300", After = "100" }),
        new StyleRunProperties(new Bold(), new FontSize { Val = $"{size}" }))
    {
        Type = StyleValues.Paragraph,
        StyleId = id,
    };
}
