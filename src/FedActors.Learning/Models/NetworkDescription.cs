using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Models;

/// <summary>A column of images or masks, as a network reads it.</summary>
/// <param name="Shape">The channels, and then two or three sizes.</param>
/// <param name="Window">The two values that become 0 and 1; null for the scale of each file.</param>
public sealed record ImageColumn(string Column, ImmutableArray<int> Shape, ImmutableArray<double>? Window = null)
{
    private const int MaxLength = 1 << 26;

    /// <summary>For each channel of a mask, the values that belong to it. If this is null, several channels stand for
    /// the values 1, 2, 3 and so on, and a single channel for the only value besides 0.</summary>
    public ImmutableArray<ImmutableArray<int>>? Labels { get; init; }

    /// <summary>The numbers in one image.</summary>
    public int Length => Shape.Aggregate((product, size) => product * size);

    /// <summary>The ends of the <see cref="Window"/>; null if there is none.</summary>
    public (double Low, double High)? FindWindow() => Window is [var low, var high] ? (low, high) : null;

    /// <summary>Names each channel of a mask by its labels, such as <c>2</c> or <c>1+2+4</c>.</summary>
    public ImmutableArray<string> NameClasses()
    {
        if (Labels is { } labels)
            return [.. labels.Select(values => string.Join('+', values))];
        if (Shape[0] == 1)
            return [MaskMetrics.Foreground];
        return [.. Enumerable.Range(1, Shape[0]).Select(label => $"{label}")];
    }

    internal bool IsValid()
    {
        if (Shape.Length is not (3 or 4) || Shape.Any(size => size < 1))
            return false;
        if (Labels is { } labels && (labels.Length != Shape[0] || !labels.All(IsClass)))
            return false;
        var hasWindow = Window is null || Window is [var low, var high] && low < high && double.IsFinite(high - low);
        return hasWindow && Shape.Aggregate(1.0, (product, size) => product * size) <= MaxLength;
    }

    private static bool IsClass(ImmutableArray<int> values) =>
        !values.IsDefaultOrEmpty && values.All(value => value is >= 0 and <= ushort.MaxValue);
}

/// <summary>What a signed job says about its PyTorch network. Each hospital compares it with the network's file.
/// </summary>
/// <param name="Sha256">Of the graph and the frozen weights.</param>
/// <param name="Terms">The columns of the design matrix that the network gets after its images.</param>
/// <param name="Outcome"><see cref="OutcomeKind.Nothing"/> for a mask.</param>
/// <param name="Outputs">The numbers that the network returns for one row.</param>
/// <param name="Mask">Null unless the network segments images.</param>
public sealed record NetworkDescription(
    string Sha256, ImmutableArray<ImageColumn> Images, ImmutableArray<string> Terms, OutcomeKind Outcome, int Outputs,
    ImageColumn? Mask = null)
{
    private const int MaxImages = 16;
    private const int MaxClasses = 255;
    private const int MaxLossLength = 100;

    /// <summary>The kinds of layers that its operations show, such as <c>convolution</c>.</summary>
    public ImmutableArray<string> Layers { get; init; } = [];

    /// <summary>The number of frozen weights, not counting scalar constants.</summary>
    public long FrozenWeights { get; init; }

    /// <summary>The trained tensor that is added to the logits of a classifier; null if it has none.</summary>
    public string? Intercepts { get; init; }

    /// <summary>The name of the researcher's own loss, such as <c>BCEWithLogitsLoss(pos_weight)</c>; null for the
    /// default one. Such a loss can shift all risks away from the prevalence.</summary>
    public string? Loss { get; init; }

    /// <summary>Null unless only a final linear layer trains, with the default loss and without augmentation.</summary>
    public LinearProbe? Probe { get; init; }

    /// <summary>The images, and then the mask.</summary>
    public ImmutableArray<ImageColumn> Files => Mask is null ? Images : Images.Add(Mask);

    /// <summary>The <see cref="Files"/>, as the checks between hospitals see them.</summary>
    public ImmutableArray<WatchedImages> ListWatchedImages()
    {
        var images = Images.Select(image => new WatchedImages(image.Column, IsMask: false));
        if (Mask is null)
            return [.. images];
        var classes = Mask.NameClasses().Select((name, channel) => new WatchedImages(Mask.Column, IsMask: true)
        {
            Class = Mask.Shape[0] > 1 ? name : null,
            Channel = channel,
        });
        return [.. images, .. classes];
    }

    /// <summary>The number of values that one row has in each input, then in the target, then in the output. A linear
    /// probe adds the inputs of its last layer.</summary>
    public IEnumerable<int> ListSizes()
    {
        foreach (var image in Images)
            yield return image.Length;
        if (!Terms.IsEmpty)
            yield return Terms.Length;
        yield return Mask?.Length ?? 1;
        yield return Outputs;
        if (Probe is not null)
            yield return Probe.Features + Terms.Length;
    }

    /// <summary>Whether an export could have given this description. The description is untrusted input.</summary>
    public bool IsValid()
    {
        if (!Digest.TryParse(Sha256, out _) || Images.Length > MaxImages || !Files.All(file => file.IsValid()))
            return false;
        if (Images.IsEmpty && Terms.IsEmpty || FrozenWeights < 0 || !Layers.All(LayerKinds.IsKnown))
            return false;
        if (Probe?.IsValidFor(this) == false || Loss is not null && !IsLossName(Loss))
            return false;
        return Outcome switch
        {
            OutcomeKind.Nothing => Mask?.Length == Outputs && !Images.IsEmpty && HasDistinctClasses(Mask),
            OutcomeKind.Class => Mask is null && Outputs > 1,
            OutcomeKind.Binary or OutcomeKind.Real => Mask is null && Outputs == 1,
            _ => false,
        };
    }

    // Reports repeat the name, so it cannot be a sentence.
    private static bool IsLossName(string name) => name.Length is > 0 and <= MaxLossLength
        && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '_' or '(' or ')' or '=' or '.' or ',');

    private static bool HasDistinctClasses(ImageColumn mask) =>
        mask.Shape[0] <= MaxClasses && mask.NameClasses().Distinct().Count() == mask.Shape[0];
}
