using System.Collections.Immutable;
using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Inputs;

namespace FedActors.Reports.Comparisons;

/// <summary>Example images for a classifier: its most confident correct predictions, its most confident errors, and its
/// least confident predictions. Only a simulation, or the hospital that owns the images, may show them.</summary>
public sealed class ImageGallery
{
    private const int MaxImagesPerGroup = 4;

    private readonly Predictions _predictions;
    private readonly ImmutableArray<string> _classes;
    private readonly double _threshold;
    private readonly (string Title, int[] Rows)[] _groups = [];
    private readonly Dictionary<int, Figure> _images = [];

    /// <param name="predictions">Binary or multiclass predictions. Other outcomes get no gallery.</param>
    /// <param name="classes">Their names; empty for yes and no.</param>
    /// <param name="threshold">For yes and no: the probability from which a case counts as positive.</param>
    public ImageGallery(Predictions predictions, ImmutableArray<string> classes, double threshold)
    {
        _predictions = predictions;
        _classes = classes;
        _threshold = threshold;
        if (predictions.Truth.Kind is not (OutcomeKind.Binary or OutcomeKind.Class))
            return;
        var byUncertainty = Enumerable.Range(0, predictions.Truth.Rows).OrderBy(row => GetPrediction(row).Confidence)
            .ToList();
        var byCorrectness = byUncertainty.Skip(MaxImagesPerGroup).Reverse()
            .ToLookup(row => GetPrediction(row).Class == predictions.Truth.Labels[row]);
        _groups =
        [
            ("The surest right answers", PickMostConfident(byCorrectness[true])),
            ("The surest wrong answers", PickMostConfident(byCorrectness[false])),
            ("The least sure answers", [.. byUncertainty.Take(MaxImagesPerGroup)]),
        ];

        // Takes rows from each predicted class in turn.
        int[] PickMostConfident(IEnumerable<int> rows) =>
        [
            .. rows.GroupBy(row => GetPrediction(row).Class)
            .SelectMany(sameClass => sameClass.Take(MaxImagesPerGroup).Index())
                .OrderBy(item => item.Index).Select(item => item.Item).Take(MaxImagesPerGroup)
                .OrderByDescending(row => GetPrediction(row).Class),
        ];
    }

    /// <summary>The rows whose images the gallery needs.</summary>
    public ImmutableArray<int> Rows => [.. _groups.SelectMany(group => group.Rows)];

    public bool IsEmpty => _images.Count == 0;

    internal bool HasClasses => !_classes.IsEmpty;

    /// <summary>The images by the title of their group.</summary>
    internal IEnumerable<IGrouping<string, Figure>> Groups =>
        from item in _groups from row in item.Rows where _images.ContainsKey(row) group _images[row] by item.Title;

    /// <summary>Takes the image of one of <see cref="Rows"/>. A file that no browser can show is left out.</summary>
    public void Add(int row, string name, byte[] image)
    {
        var (predictedClass, probability, _) = GetPrediction(row);
        var truth = (int)_predictions.Truth.Labels[row];
        var caption = _classes.IsEmpty
            ? $"Model: {ResultText.Percent(probability)}. Truth: {(truth == 1 ? "yes" : "no")}."
            : $"Model: {_classes[predictedClass]}, {ResultText.Percent(probability)}. Truth: {_classes[truth]}.";
        if (ToDataUri(image) is { Length: > 0 } source)
            _images[row] = new Figure(name, caption, source);
    }

    private (int Class, double Probability, double Confidence) GetPrediction(int row)
    {
        var predictions = _predictions.Values.Span;
        if (_classes.IsEmpty)
            return (predictions[row] >= _threshold ? 1 : 0, predictions[row], Math.Abs(predictions[row] - _threshold));
        var predictedClass = _predictions.FindMostProbable(row);
        return (predictedClass, predictions[row * _classes.Length + predictedClass],
            predictions[row * _classes.Length + predictedClass]);
    }

    // Returns a data URI for a JPEG or PNG file, which are recognised by their signatures. Empty for other formats.
    private static string ToDataUri(byte[] file)
    {
        if (file is [0xff, 0xd8, ..])
            return $"data:image/jpeg;base64,{Convert.ToBase64String(file)}";
        if (file is [0x89, 0x50, ..])
            return $"data:image/png;base64,{Convert.ToBase64String(file)}";
        return "";
    }

    internal sealed record Figure(string Name, string Caption, string Image);
}

/// <summary>How a federation's model does on one hospital's own images.</summary>
public sealed record LocalImageEvaluation(string Job, string Target, ComparedMetrics Metrics, ImageGallery Images);
