using Microsoft.AspNetCore.Components;

namespace FedActors.Reports.Layout;

/// <summary>The style sheets and the script that the assembly holds.</summary>
public static class EmbeddedFiles
{
    internal static MarkupString ReportStyle { get; } = new(Read("report.css"));

    /// <summary>The text of <c>report.css</c>, <c>console.css</c> or <c>live.js</c>.</summary>
    public static string Read(string name)
    {
        using var reader = new StreamReader(typeof(EmbeddedFiles).Assembly.GetManifestResourceStream(name)!);
        return reader.ReadToEnd();
    }
}
