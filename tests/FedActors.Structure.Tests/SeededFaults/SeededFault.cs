using System.Collections.Immutable;

namespace FedActors.Structure.Tests.SeededFaults;

/// <summary>One entry of SeededFaults.md, which also describes the format.</summary>
/// <param name="Red">The test that must fail if the edits are made.</param>
public sealed record SeededFault(string Name, ImmutableArray<SeededFault.Edit> Edits, string Red, string Seed)
{
    public static List<SeededFault> All { get; } = Read();

    private static string Page =>
        Path.Combine(Checkout.Root, "tests", "FedActors.Structure.Tests", "SeededFaults", "SeededFaults.md");

    /// <summary>Describes each edit whose lines are no longer in its file exactly once.</summary>
    public IEnumerable<string> ListStaleEdits()
    {
        foreach (var edit in Edits)
        {
            var path = Path.Combine(Checkout.Root, "src", $"FedActors.{edit.File}");
            var occurrences = File.Exists(path) ? File.ReadAllText(path).Split(edit.Old).Length - 1 : 0;
            if (occurrences != 1)
                yield return $"'{Name}' finds these lines {occurrences} times in {edit.File}:\n{edit.Old}";
        }
    }

    public override string ToString() => Name;

    private static List<SeededFault> Read()
    {
        var faults = new List<SeededFault>();
        var (file, old, changed) = ("", new List<string>(), new List<string>());
        var edits = ImmutableArray.CreateBuilder<Edit>();
        var name = "";
        var seed = "";
        foreach (var line in File.ReadLines(Page))
        {
            if (line.StartsWith("## ", StringComparison.Ordinal))
                name = line[3..];
            else if (name.Length == 0)
                continue;
            else if (line.StartsWith("file: ", StringComparison.Ordinal))
            {
                Flush();
                file = line[6..];
            }
            else if (line.StartsWith("- ", StringComparison.Ordinal))
                old.Add(line[2..]);
            else if (line.StartsWith("+ ", StringComparison.Ordinal))
                changed.Add(line[2..]);
            else if (line.StartsWith("seed: ", StringComparison.Ordinal))
                seed = line[6..];
            else if (line.StartsWith("red: ", StringComparison.Ordinal))
            {
                Flush();
                faults.Add(new SeededFault(name, edits.ToImmutable(), line[5..], seed));
                seed = "";
                edits.Clear();
            }
        }
        return faults;

        void Flush()
        {
            if (old.Count > 0)
                edits.Add(new Edit(file, string.Join('\n', old) + "\n", string.Join('\n', changed) + "\n"));
            old.Clear();
            changed.Clear();
        }
    }

    public sealed record Edit(string File, string Old, string New);
}
