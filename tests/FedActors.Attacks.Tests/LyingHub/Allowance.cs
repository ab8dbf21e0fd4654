using System.Text.RegularExpressions;

namespace FedActors.Attacks.Tests.LyingHub;

/// <summary>The most that a lie changes. Each includes those before it.</summary>
internal enum Change
{
    Nothing,
    Shown,
    Saved,
    Sent,
}

/// <summary>One row of the threat model's table "What the hub may falsify". That table is the only list.</summary>
/// <param name="Paths">One that ends with <c>.*</c> also stands for all fields within it.</param>
/// <param name="MayInvent">False if the hub may only withhold the value, or replay an older one.</param>
internal sealed partial record Allowance(string[] Paths, bool MayInvent, Change Change, string Reason)
{
    private const string Heading = "## What the hub may falsify";

    public static List<Allowance> ReadAll()
    {
        var page = Path.Combine(Fedactors.Root, "src", "FedActors.Client", "Verification", "ReplyVerifier.md");
        var section = File.ReadLines(page)
            .SkipWhile(line => line != Heading).Skip(1).TakeWhile(line => !line.StartsWith('#'));
        return [.. section.Where(line => line.StartsWith("| `", StringComparison.Ordinal)).Select(Read)];
    }

    public bool Allows(Lie lie, Change change)
    {
        var isWithheld = lie.Way is Falsehood.Emptied or Falsehood.Replayed;
        return change <= Change && (MayInvent || isWithheld) && Paths.Any(path => Covers(path, lie.Path));
    }

    public static bool Covers(string own, string path) =>
        own.EndsWith('*') ? $"{path}.".StartsWith(own[..^1], StringComparison.Ordinal) : own == path;

    private static Allowance Read(string row)
    {
        var cells = row.Split('|', StringSplitOptions.TrimEntries);
        var mayInvent = cells[2] switch
        {
            "invent" => true,
            "withhold or replay" => false,
            var other => throw new FormatException($"The hub cannot '{other}'."),
        };
        string[] paths = [.. Code().Matches(cells[1]).Select(match => match.Groups[1].Value)];
        return new Allowance(paths, mayInvent, Enum.Parse<Change>(cells[3], ignoreCase: true), cells[4]);
    }

    [GeneratedRegex("`([^`]+)`")]
    private static partial Regex Code();
}
