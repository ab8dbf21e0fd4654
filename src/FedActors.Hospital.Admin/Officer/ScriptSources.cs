using DiffPlex;
using DiffPlex.DiffBuilder;
using DiffPlex.DiffBuilder.Model;
using FedActors.Hospital.Records;
using FedActors.Learning.Models;
using FedActors.Protocol.Studies;
using FedActors.Reports.Studies;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>The source code of some jobs' scripts, for the officer who must approve them. Each text has the hash that
/// its signed job names.</summary>
/// <param name="approved">Jobs whose files the officer has approved. Only differences from those are shown.</param>
internal sealed class ScriptSources(
    FileStore store, string study, IReadOnlyList<CompiledJob> jobs, IReadOnlyList<CompiledJob> approved)
{
    private const int ContextLines = 3;

    private const string Legend = "‹U+nnnn› stands for a character that is invisible or not ASCII, and → for a tab.";

    /// <summary>Why these jobs cannot be approved now, in sentences; null if they can.</summary>
    public string? FindObstacle() => FindUnreadable() ?? FindMissing();

    /// <summary>Why an approval must wait, in a sentence; null if the page has all that it can show.</summary>
    public string? FindMissing()
    {
        var missing = ListNew().Where(file => ScriptFiles.MayBeShown(file) && !store.Has(study, file));
        return missing.FirstOrDefault() is { } first ? $"The script's file {Name(first)} has not arrived." : null;
    }

    /// <summary>One section for each new or changed file that is text, and a list of the others.</summary>
    public IEnumerable<PageSection> Describe()
    {
        if (!ScriptFiles.FitOnePage(ListNew()))
            yield break;
        var unshown = new List<Fact>();
        foreach (var file in ListNew())
        {
            if (ReadLines(file) is { } lines)
                yield return Describe(file, lines);
            else
                unshown.Add(new Fact(Name(file), Invariant($"{file.Bytes:#,0} bytes, SHA-256 {file.Sha256}.")));
        }
        if (unshown.Count > 0)
            yield return new PageSection("Files of the script that this page cannot show",
                ["They are binary or large, or have not arrived. Such a file can also contain code, for example a "
                    + "pickle. Check how the source uses it."], unshown);
    }

    private static string Name(AttachedFile file) => Quotation.Quote(ScriptFiles.PathOf(file));

    private static IEnumerable<AttachedFile> ListFiles(IEnumerable<CompiledJob> owners) =>
        owners.SelectMany(job => ScriptFiles.List(job.Terms));

    private static IEnumerable<SourceLine> Compare(string[] before, string[] after)
    {
        var builder = new InlineDiffBuilder(Differ.Instance);
        var lines = builder.BuildDiffModel(string.Join('\n', before), string.Join('\n', after), ignoreWhitespace: false)
            .Lines;
        for (var index = 0; index < lines.Count; index++)
        {
            var near = lines[Math.Max(0, index - ContextLines)..Math.Min(lines.Count, index + ContextLines + 1)];
            var mark = lines[index].Type switch { ChangeType.Inserted => '+', ChangeType.Deleted => '-', _ => ' ' };
            if (near.Exists(line => line.Type != ChangeType.Unchanged))
                yield return new SourceLine(lines[index].Position, mark, lines[index].Text);
        }
    }

    private string? FindUnreadable()
    {
        if (!ScriptFiles.FitOnePage(ListNew()))
            return $"The new scripts are too long for this page. {ScriptFiles.PageRule}";
        var sources = ListNew().Where(file => ScriptFiles.IsSource(file.Name));
        var unreadable = sources.Where(file => !ScriptFiles.MayBeShown(file) || store.Has(study, file))
            .FirstOrDefault(file => ReadLines(file) is null);
        return unreadable is null
            ? null
            : $"The script's file {Name(unreadable)} cannot be shown. {ScriptFiles.SourceRule}";
    }

    private IEnumerable<AttachedFile> ListNew() => ListFiles(jobs).Except(ListFiles(approved));

    private string[]? ReadLines(AttachedFile file) =>
        ScriptFiles.MayBeShown(file) && store.Read(study, file) is { } content
            ? ScriptFiles.ReadLines(file, content)
            : null;

    private PageSection Describe(AttachedFile file, string[] lines)
    {
        var owners = jobs.Where(job => job.Terms.Files.Contains(file)).Select(job => job.Terms.Name).ToList();
        var use = $"It belongs to job {string.Join(", job ", owners)}. {Legend}";
        var earlier = ListFiles(approved.OrderBy(job => !owners.Contains(job.Terms.Name)))
            .FirstOrDefault(other => other.Name == file.Name);
        if (earlier is null || ReadLines(earlier) is not { } before)
            return new PageSection($"Source of {Name(file)}", [use])
            {
                Source = [.. lines.Select((text, index) => new SourceLine(index + 1, ' ', text))],
            };
        var legend = $"+ marks an added line, and - a line removed from the approved file with SHA-256 "
            + $"{earlier.Sha256}. The job's own page shows the whole source.";
        return new PageSection($"Changes in {Name(file)}", [use, legend]) { Source = [.. Compare(before, lines)] };
    }
}
