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
    private readonly Dictionary<int, Figure> _images = [];

    /// <param name="predictions">Binary or multiclass predictions. Other outcomes get no gallery.</param>
    /// <param name="classes">Their names; empty for yes and no.</param>
    /// <param name="threshold">For yes and no: the probability from which a case counts as positive.</param>
    public ImageGallery(Predictions predictions, ImmutableArray<string> classes, double threshold)
    {
        _predictions = predictions;
        _classes = classes;
        _threshold = threshold;
    }

    /// <summary>The rows whose images the gallery needs.</summary>
    public ImmutableArray<int> Rows => [.. RowGroups.SelectMany(group => group.Rows)];

    public bool IsEmpty => _images.Count == 0;

    internal bool HasClasses => !_classes.IsEmpty;

    /// <summary>The images by the title of their group.</summary>
    internal IEnumerable<IGrouping<string, Figure>> Groups =>
        from item in RowGroups from row in item.Rows where _images.ContainsKey(row) group _images[row] by item.Title;

    // Most jobs have no images, and need no rows.
    private List<RowGroup> RowGroups =>
        field ??= _predictions.Truth.Kind is OutcomeKind.Binary or OutcomeKind.Class ? ChooseRows() : [];

    /// <summary>Adds the image of one of <see cref="Rows"/>, unless browsers cannot show its format.</summary>
    public void Add(int row, string name, byte[] image)
    {
        var source = ToDataUri(image);
        if (source.Length > 0)
            _images[row] = new Figure(name, WriteCaption(Classify(row)), source);
    }

    private List<RowGroup> ChooseRows()
    {
        var leastConfidentFirst = Enumerable.Range(0, _predictions.Truth.Rows)
            .Select(Classify)
            .OrderBy(example => example.Confidence)
            .ToList();
        var leastConfident = leastConfidentFirst.Take(MaxImagesPerGroup);
        var mostConfidentFirst = leastConfidentFirst.Skip(MaxImagesPerGroup).Reverse().ToList();
        var correct = PickAcrossClasses(mostConfidentFirst.Where(example => example.IsCorrect));
        var wrong = PickAcrossClasses(mostConfidentFirst.Where(example => !example.IsCorrect));
        return
        [
            new("Most confident correct predictions", [.. correct.Select(example => example.Row)]),
            new("Most confident errors", [.. wrong.Select(example => example.Row)]),
            new("Least confident predictions", [.. leastConfident.Select(example => example.Row)]),
        ];
    }

    // Takes the first example of each predicted class, then the second of each, and so on.
    private static IEnumerable<Example> PickAcrossClasses(IEnumerable<Example> examples)
    {
        var ranked = examples.GroupBy(example => example.Predicted).SelectMany(sameClass => sameClass.Index());
        var picked = ranked.OrderBy(entry => entry.Index).Select(entry => entry.Item).Take(MaxImagesPerGroup);
        return picked.OrderByDescending(example => example.Predicted);
    }

    private Example Classify(int row)
    {
        var truth = (int)_predictions.Truth.Labels[row];
        var probabilities = _predictions.Values.Span;
        if (_classes.IsEmpty)
        {
            var risk = probabilities[row];
            return new Example(row, truth, risk >= _threshold ? 1 : 0, risk, Confidence: Math.Abs(risk - _threshold));
        }
        var predicted = _predictions.FindMostProbable(row);
        var probability = probabilities[row * _classes.Length + predicted];
        return new Example(row, truth, predicted, probability, Confidence: probability);
    }

    private string WriteCaption(Example example)
    {
        var probability = ResultText.Percent(example.Probability);
        if (_classes.IsEmpty)
            return $"Model: {probability}. Truth: {(example.Truth == 1 ? "yes" : "no")}.";
        return $"Model: {_classes[example.Predicted]}, {probability}. Truth: {_classes[example.Truth]}.";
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

    private sealed record RowGroup(string Title, int[] Rows);

    private sealed record Example(int Row, int Truth, int Predicted, double Probability, double Confidence)
    {
        public bool IsCorrect => Predicted == Truth;
    }
}

/// <summary>How a federation's model does on one hospital's own images.</summary>
public sealed record LocalImageEvaluation(string Job, string Target, ComparedMetrics Metrics, ImageGallery Images);
