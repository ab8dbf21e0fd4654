using System.Reflection;
using Microsoft.AspNetCore.Components;

namespace FedActors.Reports.Layout;

/// <summary>Reads the style sheets and scripts that are embedded in an assembly.</summary>
public static class EmbeddedFiles
{
    internal static MarkupString ReportStyle { get; } = new(Read("report.css"));

    /// <param name="assembly">By default, that of the reports.</param>
    public static string Read(string name, Assembly? assembly = null)
    {
        assembly ??= typeof(EmbeddedFiles).Assembly;
        using var reader = new StreamReader(assembly.GetManifestResourceStream(name)!);
        return reader.ReadToEnd();
    }
}
