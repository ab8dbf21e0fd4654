using System.Collections.Immutable;
using FedActors.Core.Evaluation;

namespace FedActors.Simulation.Results;

/// <summary>A held-out image for the report.</summary>
/// <param name="Row">Its number among all held-out rows.</param>
/// <param name="Image">The file as text for a page: <c>data:image/png;base64,...</c>.</param>
/// <param name="Marked">The same image with the parts in colour that matter; empty if nobody knows.</param>
internal sealed record HeldOutImage(int Row, string Image, string Marked)
{
    /// <summary>Its name in the column <c>file</c>.</summary>
    public string Name { get; init; } = "";

    /// <summary>A file that a browser can show; else null.</summary>
    public static string? Shown(byte[] file) =>
        file is [0xff, 0xd8, ..] ? $"data:image/jpeg;base64,{Convert.ToBase64String(file)}"
        : file is [0x89, 0x50, ..] ? $"data:image/png;base64,{Convert.ToBase64String(file)}"
        : null;
}

/// <summary>Some rows that show where a model can be trusted.</summary>
/// <param name="Title">What they have in common.</param>
internal sealed record HeldOutExamples(string Title, ImmutableArray<int> Rows)
{
    private const int Most = 4;

    /// <summary>
    /// The surest right and wrong predictions, half with and half without the outcome, and the least sure ones.
    /// </summary>
    /// <param name="threshold">The probability from which a case counts as positive.</param>
    public static ImmutableArray<HeldOutExamples> Of(Predictions heldOut, double threshold)
    {
        var (answers, labels) = (heldOut.Answers.ToArray(), heldOut.Truth.Labels.ToArray());
        var byDoubt = Enumerable.Range(0, answers.Length).OrderBy(row => Math.Abs(answers[row] - threshold)).ToList();
        var rows = byDoubt.Skip(Most).ToList();
        var (high, low) = (rows.Where(row => answers[row] >= threshold).OrderByDescending(row => answers[row]).ToList(),
            rows.Where(row => answers[row] < threshold).OrderBy(row => answers[row]).ToList());
        return
        [
            new("The surest right answers",
                [.. high.Where(IsPositive).Take(Most / 2), .. low.Where(row => !IsPositive(row)).Take(Most / 2)]),
            new("The surest wrong answers",
                [.. high.Where(row => !IsPositive(row)).Take(Most / 2), .. low.Where(IsPositive).Take(Most / 2)]),
            new("The least sure answers", [.. byDoubt.Take(Most)]),
        ];

        bool IsPositive(int row) => labels[row] == 1;
    }
}
