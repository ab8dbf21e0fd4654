using System.Collections.Immutable;
using FedActors.Core.Evaluation;
using FedActors.Core.Jobs;
using FedActors.Data.Programs;

namespace FedActors.Simulation.Results;

/// <summary>
/// Images that show where a model can be trusted: its surest right answers, its surest wrong ones, and its least sure
/// ones. Only a simulation, or the hospital that owns the images, may show them.
/// </summary>
internal sealed class ImageGallery
{
    private const int Most = 4;

    private readonly Predictions _answers;
    private readonly ImmutableArray<string> _classes;
    private readonly double _threshold;
    private readonly (string Title, int[] Rows)[] _groups = [];
    private readonly Dictionary<int, (string Name, string Image, string Marked)> _images = [];

    /// <param name="answers">For yes and no, or for classes. Other outcomes get no gallery.</param>
    /// <param name="classes">Their names; empty for yes and no.</param>
    /// <param name="threshold">For yes and no: the probability from which a case counts as positive.</param>
    public ImageGallery(Predictions answers, ImmutableArray<string> classes, double threshold)
    {
        (_answers, _classes, _threshold) = (answers, classes, threshold);
        if (answers.Truth.Kind is not (OutcomeKind.Binary or OutcomeKind.Class))
            return;
        var byDoubt = Enumerable.Range(0, answers.Truth.Rows).OrderBy(row => AnswerOf(row).Sureness).ToList();
        var isRight = byDoubt.Skip(Most).Reverse().ToLookup(row => AnswerOf(row).Class == answers.Truth.Labels[row]);
        _groups =
        [
            ("The surest right answers", Surest(isRight[true])), ("The surest wrong answers", Surest(isRight[false])),
            ("The least sure answers", [.. byDoubt.Take(Most)]),
        ];

        // Takes rows from each predicted class in turn.
        int[] Surest(IEnumerable<int> rows) =>
        [
            .. rows.GroupBy(row => AnswerOf(row).Class).SelectMany(same => same.Take(Most).Index())
                .OrderBy(one => one.Index).Select(one => one.Item).Take(Most)
                .OrderByDescending(row => AnswerOf(row).Class),
        ];
    }

    /// <summary>The rows whose images the gallery needs.</summary>
    public ImmutableArray<int> Rows => [.. _groups.SelectMany(group => group.Rows)];

    /// <summary>Takes the images of <see cref="Rows"/>. Files that no browser can show are left out.</summary>
    /// <param name="nameOf">The name of a row's file.</param>
    public void Add(IEnumerable<SeenImage> images, Func<int, string> nameOf)
    {
        foreach (var (row, seen) in Rows.Zip(images))
        {
            if (SourceOf(seen.Image) is { Length: > 0 } image)
                _images[row] = (nameOf(row), image, SourceOf(seen.Marked));
        }
    }

    /// <summary>Empty without images.</summary>
    public Html ToHtml(CaseWords words) => _images.Count == 0 ? Html.Empty : Html.Of($"""
        <p>These images show where the model is sure, and where it is not. Look for what the wrong ones have in common.
        The number is the probability of {(_classes.IsEmpty ? $"“{words.Positive}”" : "the model's answer")}.{(
            _images.Values.Any(one => one.Marked.Length > 0)
                ? $" Orange marks the parts that speak for “{words.Positive}”, blue those that speak against it. "
                    + "If the colour lies on a ruler, a label or the edge, do not trust the model."
                : "")}</p>
        <p class="small">These images and their names are patient data. Text that is burnt into an image can
        identify a patient. Check them before you pass this report on.</p>
        {Html.Join(_groups.Where(group => group.Rows.Any(_images.ContainsKey)).Select(group => Html.Of($"""
            <h3>{group.Title}</h3>
            <div class="images">{Html.Join(group.Rows.Where(_images.ContainsKey).Select(Figure))}</div>

            """)))}
        """);

    private Html Figure(int row)
    {
        var ((name, image, marked), (said, probability, _)) = (_images[row], AnswerOf(row));
        var truth = (int)_answers.Truth.Labels[row];
        var caption = _classes.IsEmpty
            ? $"Model: {ResultText.Percent(probability)}. Truth: {(truth == 1 ? "yes" : "no")}."
            : $"Model: {_classes[said]}, {ResultText.Percent(probability)}. Truth: {_classes[truth]}.";
        return Html.Of($"""
            <figure><span>{Image(image)}{Image(marked)}</span>
            <figcaption>{caption}<br>{name}</figcaption></figure>

            """);

        static Html Image(string file) => file.Length == 0 ? Html.Empty : Html.Of($"""<img src="{file}" alt="">""");
    }

    private (int Class, double Probability, double Sureness) AnswerOf(int row)
    {
        var answers = _answers.Answers.Span;
        if (_classes.IsEmpty)
            return (answers[row] >= _threshold ? 1 : 0, answers[row], Math.Abs(answers[row] - _threshold));
        var said = ComparedMetrics.MostProbable(answers, row, _classes.Length);
        return (said, answers[row * _classes.Length + said], answers[row * _classes.Length + said]);
    }

    // The file as text for a page. Empty if no browser can show it.
    private static string SourceOf(byte[] file) =>
        file is [0xff, 0xd8, ..] ? $"data:image/jpeg;base64,{Convert.ToBase64String(file)}"
        : file is [0x89, 0x50, ..] ? $"data:image/png;base64,{Convert.ToBase64String(file)}"
        : "";
}
