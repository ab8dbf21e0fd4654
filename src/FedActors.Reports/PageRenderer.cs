using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.RegularExpressions;
using System.Text.Unicode;
using FedActors.Core.Results;
using FedActors.Learning.Adaptation;
using FedActors.Learning.Models;
using FedActors.Reports.Cards;
using FedActors.Reports.Comparisons;
using FedActors.Reports.Layout;
using FedActors.Reports.Papers;
using FedActors.Reports.Plots;
using FedActors.Reports.Sections;
using FedActors.Reports.Studies;
using FedActors.Tables.Patients;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Web;
using Microsoft.Extensions.Logging.Abstractions;

namespace FedActors.Reports;

/// <summary>Renders reports. A page is one file: it runs no script and loads nothing from a network.</summary>
public static partial class PageRenderer
{
    private static string FigureStyle => field ??= EmbeddedFiles.Read("figure.css");

    /// <summary>The report of a job.</summary>
    public static string Render(ReportView view) =>
        Render<Report>(view.HasGlossary ? view with { Text = ReadMain(Render<Report>(view)) } : view);

    /// <summary>The report of a federation's result.</summary>
    public static string Render(JobResult result) => Render(new ReportView(result, DataDescription.None));

    /// <summary>The card of a trained model.</summary>
    public static string Render(ModelCardView view) =>
        Render<ModelCard>(view with { Report = view.Report with { Text = ReadMain(Render<ModelCard>(view)) } });

    /// <summary>The index of a study's reports.</summary>
    public static string Render(StudyIndexView view) => Render<StudyIndex>(view);

    /// <summary>A figure as a file of SVG. Its colours are plain, because drawing programs know no CSS variables.
    /// </summary>
    public static string Render(Figure figure)
    {
        var picture = Render<Drawing>(figure).Trim();
        var start = picture.IndexOf('>', StringComparison.Ordinal);
        return $"{picture[..start]} "
            + $"xmlns=\"http://www.w3.org/2000/svg\"><style>{FigureStyle}</style>{picture[(start + 1)..]}\n";
    }

    /// <summary>A hospital's page about its own images.</summary>
    public static string Render(LocalImageEvaluation view) => Render<ImagesReport>(view);

    /// <summary>Whether a page was rendered from a <see cref="LocalImageEvaluation"/>.</summary>
    public static bool IsImagesReport(string html) => html.Contains(": your images</title>", StringComparison.Ordinal);

    /// <summary>The model card of an adapted model.</summary>
    public static string Render(AdaptedModel view) => Render<AdaptedCard>(view);

    /// <summary>Loads the code for results and reports on another thread, while the caller runs a job.</summary>
    /// <param name="model">Null if the job trains none.</param>
    public static void WarmUp(ModelMetadata? model) => _ = Task.Run(() =>
    {
        var empty = new JobResult("warm-up", "none", []);
        empty.ToBytes();
        Render(new ReportView(empty, DataDescription.None) { Model = model });
    });

    /// <summary>Renders a component that has the parameter <c>View</c>.</summary>
    public static string Render<TPage>(object view) where TPage : IComponent
    {
        using var renderer = new HtmlRenderer(new Services(), NullLoggerFactory.Instance);
        var parameters = ParameterView.FromDictionary(new Dictionary<string, object?> { ["View"] = view });
        // No component awaits anything, so the task is complete when the call returns.
        var rendering = renderer.Dispatcher.InvokeAsync(async () =>
            (await renderer.RenderComponentAsync<TPage>(parameters)).ToHtmlString());
        // Razor escapes all text. But invisible characters in a user's text could still hide or reorder words.
        var html = PossiblyInvisiblePattern().Replace(rendering.GetAwaiter().GetResult(), KeepIfVisible);
        // Signs stay on their number's line.
        return html.Replace("&lt; ", "&lt;\u00a0");
    }

    private static string ReadMain(string html) => html[html.IndexOf("<main", StringComparison.Ordinal)..];

    private static string KeepIfVisible(Match match)
    {
        var codePoint = match.Groups[1].Success ? Convert.ToInt32(match.Groups[1].Value, 16) : match.Value[0];
        return CharUnicodeInfo.GetUnicodeCategory(codePoint) switch
        {
            UnicodeCategory.Format => "",
            UnicodeCategory.Control when codePoint is not ('\t' or '\n' or '\r') => " ",
            _ => match.Value,
        };
    }

    // Matches a Unicode format character, or a numeric character reference that Razor has written, such as "&#x202E;".
    [GeneratedRegex(@"\p{Cf}|&#x([0-9A-F]+);")]
    private static partial Regex PossiblyInvisiblePattern();

    // The default encoder would write letters such as ε as numbers.
    private sealed class Services : IServiceProvider
    {
        public object? GetService(Type serviceType) =>
            serviceType == typeof(HtmlEncoder) ? HtmlEncoder.Create(UnicodeRanges.All) : null;
    }
}
