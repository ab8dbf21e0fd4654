//  The files of a training script
//      They travel with the job, below the name script/. The officer's page shows each one that is plain text.
//  Consent:  Python must import nothing that the page cannot show. So a job has no compiled module, and each .py file
//            is plain UTF-8. A declaration of another encoding could turn a comment into code.

using System.Collections.Immutable;
using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;
using FedActors.Protocol.Studies;

namespace FedActors.Learning.Models;

/// <summary>The rules for a script's files. Researchers and hospitals apply the same ones.</summary>
public static partial class ScriptFiles
{
    /// <summary>What each source file must be, in a sentence.</summary>
    public const string SourceRule =
        "A .py file must be UTF-8 text of at most 256 kB and 5,000 lines, and must declare no other encoding.";

    /// <summary>The limit of <see cref="FitOnePage"/>, in a sentence.</summary>
    public const string PageRule = "The .py files and other small files must not exceed 1 MB in total.";

    private const string Prefix = "script/";
    private const int MaxSourceBytes = 256_000, MaxOtherTextBytes = 32_000, MaxLines = 5_000, MaxPageBytes = 1_000_000;

    private static readonly string[] CompiledEndings = [".pyc", ".pyo", ".pyd", ".pyw", ".so"];

    /// <summary>The script's files among those of a job.</summary>
    public static ImmutableArray<AttachedFile> List(JobTerms job) =>
        job.Files.RemoveAll(file => !file.Name.StartsWith(Prefix, StringComparison.Ordinal));

    /// <summary>The name under which a file of the script's folder travels.</summary>
    public static string NameInJob(string path) => Prefix + path;

    /// <summary>The path of one of <see cref="List"/> in the script's folder.</summary>
    public static string PathOf(AttachedFile file) => file.Name[Prefix.Length..];

    /// <summary>Whether Python can import a file of this name as source code.</summary>
    public static bool IsSource(string name) => name.EndsWith(".py", StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether Python can import a file of this name, although it is no <see cref="IsSource"/>.</summary>
    public static bool IsCompiled(string name) =>
        CompiledEndings.Any(ending => name.EndsWith(ending, StringComparison.OrdinalIgnoreCase));

    /// <summary>Whether a file is small enough for the officer's page.</summary>
    public static bool MayBeShown(AttachedFile file) =>
        file.Bytes <= (IsSource(file.Name) ? MaxSourceBytes : MaxOtherTextBytes);

    /// <summary>Whether one page can show all of these files that <see cref="MayBeShown"/>.</summary>
    public static bool FitOnePage(IEnumerable<AttachedFile> files) =>
        files.Where(MayBeShown).Sum(file => file.Bytes) <= MaxPageBytes;

    /// <summary>The lines of a file, as Python divides them; null unless it is plain text that a page can show.
    /// </summary>
    public static string[]? ReadLines(AttachedFile file, ReadOnlySpan<byte> content)
    {
        if (!MayBeShown(file) || !Utf8.IsValid(content) || content.Contains((byte)0))
            return null;
        var text = Encoding.UTF8.GetString(content);
        var lines = text.TrimEnd('\r', '\n').Split(["\r\n", "\r", "\n"], StringSplitOptions.None);
        // Python looks at two lines. Some versions do not count a single carriage return as the end of one.
        var head = string.Join('\n', text.Split('\n').Take(2));
        if (lines.Length > MaxLines || IsSource(file.Name) && OtherEncoding().IsMatch(head))
            return null;
        return lines;
    }

    // PEP 263.
    [GeneratedRegex(@"coding[:=][ \t]*(?!(?i:utf-?8)(?![-_.a-zA-Z0-9]))[-_.a-zA-Z0-9]")]
    private static partial Regex OtherEncoding();
}
