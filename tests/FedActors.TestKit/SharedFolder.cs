using System.Globalization;

namespace FedActors.TestKit;

/// <summary>
/// The folder <c>shared</c> beside the repository: real patients and reference numbers, which the project does not
/// carry. A test that reads it declares <see cref="Needs.SharedData"/>.
/// </summary>
public static class SharedFolder
{
    /// <param name="path">A path relative to the shared folder.</param>
    public static string Path(string path)
    {
        Needs.RequireCategory(Needs.SharedData);
        var full = System.IO.Path.GetFullPath($"../shared/{path}", Checkout.Root);
        if (!System.IO.Path.Exists(full))
            Assert.Fail($"{full} is missing. Put the folder 'shared' beside the repository.");
        return full;
    }

    /// <summary>The rows of a reference table below its header, cut at the commas; quoted fields keep theirs.</summary>
    public static IReadOnlyList<string[]> Reference(string name) =>
        [.. File.ReadLines(Path($"reference/learning/{name}")).Skip(1).Select(line => line.Split('"').Length == 1
            ? line.Split(',')
            : [.. line.Split('"')
                .SelectMany((part, i) => i % 2 == 1
                    ? [part]
                    : part.Trim(',').Split(',', StringSplitOptions.RemoveEmptyEntries))])];

    /// <summary>A number as reference tables have it.</summary>
    public static double Number(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    /// <inheritdoc cref="Number"/>
    public static double[] Numbers(params IEnumerable<string> texts) => [.. texts.Select(Number)];
}
