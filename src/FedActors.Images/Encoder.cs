using System.Collections.Immutable;
using System.Globalization;
using FedActors.Images.Faults;
using FedActors.Images.Reading;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using Google.Protobuf;
using Microsoft.ML.OnnxRuntime;

namespace FedActors.Images;

/// <summary>The normalisation that an encoder expects for each pixel: (value - mean) / standard deviation, where value
/// is 0 for black and 1 for white.</summary>
/// <param name="Mean">One for all channels, or one each for red, green and blue.</param>
/// <param name="StandardDeviation">Like <paramref name="Mean"/>.</param>
/// <param name="IsBlueFirst">The order of the channels is blue, green, red.</param>
internal sealed record PixelScale(float[] Mean, float[] StandardDeviation, bool IsBlueFirst = false)
{
    /// <summary>ImageNet's normalisation, which most published encoders use.</summary>
    public static PixelScale ImageNet { get; } = new([.485f, .456f, .406f], [.229f, .224f, .225f]);

    /// <summary>What the default encoder was trained with: 0 to 255, less ImageNet's mean colour.</summary>
    public static PixelScale ResNet18 { get; } =
        new([123.1516f / 255, 115.9029f / 255, 103.0626f / 255], [1 / 255f], IsBlueFirst: true);

    /// <param name="channel">0 red, 1 green, 2 blue.</param>
    /// <param name="channels">The encoder's number of channels: 1 or 3. A greyscale encoder gets the average of the
    /// three channels.</param>
    public (float Mean, float Deviation) Of(int channel, int channels) =>
        (Of(Mean, channel, channels), Of(StandardDeviation, channel, channels));

    private static float Of(float[] numbers, int channel, int channels)
    {
        if (numbers.Length == 1)
            return numbers[0];
        if (channels == 1)
            return numbers.Average();
        return numbers[channel];
    }
}

/// <summary>Computes image embeddings with an ONNX model. Thread-safe.</summary>
internal sealed class Encoder : IDisposable
{
    private const int DefaultImageSize = 224;

    /// <summary>SHA-256 of the ResNet-18 of the package Microsoft.ML.DnnImageFeaturizer.ResNet18.</summary>
    public static readonly Digest ResNet18 =
        Digest.Parse("e2552f19db2dfdb01b3669537b6a0f1b44da38d18279535492ed5dfc2ef1ff8f");

    private readonly string _path;
    private readonly InferenceSession _session;
    private readonly RunOptions _runOptions = new();
    private readonly string _inputName;
    private readonly string[] _outputNames;
    private readonly bool _isChannelsLast;
    private readonly PixelScale _scale;

    /// <param name="path">The ONNX file. Null: the ResNet-18 beside the program.</param>
    /// <param name="adjustScale">Changes the encoder's scale: <see cref="PixelScale.ResNet18"/> for the default
    /// encoder, else <see cref="PixelScale.ImageNet"/>. Null: no change.</param>
    /// <param name="size">Width and height, for an encoder that takes any size. Null: 224.</param>
    /// <exception cref="FaultException">FA-2001, FA-2061: the file is missing, or is no encoder of images. FA-2062:
    /// it breaks the <see cref="EncoderRules"/>.</exception>
    public Encoder(string? path, Func<PixelScale, PixelScale>? adjustScale = null, int? size = null)
    {
        _path = path ?? Path.Combine(AppContext.BaseDirectory, "ResNet18.onnx");
        if (!File.Exists(_path))
            throw new FaultException(new Fault(InputFaults.DataFileMissing, $"There is no encoder '{_path}'.",
                _path, "Give the path of an ONNX file with --model, or leave --model out to use the program's "
                    + "ResNet-18."));
        var model = File.ReadAllBytes(_path);
        Sha256 = Digest.Of(model);
        _scale = IsDefault ? PixelScale.ResNet18 : PixelScale.ImageNet;
        _scale = adjustScale?.Invoke(_scale) ?? _scale;
        _session = Load(IsDefault ? ResNetStages.Expose(model) : model);
        try
        {
            (_inputName, Channels, _isChannelsLast, Width, Height) = InspectInput(size);
            (_outputNames, EmbeddingLength) = IsDefault
                ? ([.. ResNetStages.Outputs], ResNetStages.Numbers)
                : FindEmbeddingOutput();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public string Name => Path.GetFileName(_path);

    public Digest Sha256 { get; }

    /// <summary>The number of elements in an embedding.</summary>
    public int EmbeddingLength { get; }

    public int Width { get; }

    public int Height { get; }

    private int Channels { get; }

    private bool IsDefault => Sha256 == ResNet18;

    /// <summary>Describes all settings that affect the embedding, in the form that a data dictionary declares. It uses
    /// the command's options, including defaults, so that another hospital can copy them.</summary>
    /// <param name="window">Null to use the window that each image file declares.</param>
    public string Describe(GreyWindow? window)
    {
        List<string> parts = [$"sha256 {Sha256}"];
        // Only an encoder of a fixed size takes other images than squares.
        if (Width == Height)
            parts.Add($"--size {Width}");
        parts.Add($"--mean {WriteChannels(_scale.Mean)} --deviation {WriteChannels(_scale.StandardDeviation)}");
        if (window is not null)
            parts.Add($"--window {Write([window.Centre, window.Width])}");
        return string.Join(' ', parts);

        static string WriteChannels(float[] numbers) => Write(numbers.Distinct().Count() == 1 ? numbers[..1] : numbers);

        static string Write(float[] numbers) =>
            string.Join(',', numbers.Select(number => number.ToString("R", CultureInfo.InvariantCulture)));
    }

    /// <returns>Length <see cref="EmbeddingLength"/>.</returns>
    /// <exception cref="InvalidDataException">The encoder's output is not a vector of finite numbers.</exception>
    public float[] Encode(Picture picture)
    {
        using var results = Run(picture, _outputNames);
        var numbers = IsDefault ? ResNetStages.Summarise(results) : results[0].GetTensorDataAsSpan<float>().ToArray();
        return numbers.Length == EmbeddingLength && numbers.All(float.IsFinite)
            ? numbers
            : throw new InvalidDataException("the encoder returned no finite numbers");
    }

    public void Dispose()
    {
        _session.Dispose();
        _runOptions.Dispose();
    }

    // Each image is encoded on a single thread, and images run in parallel. This makes the embeddings independent of
    // the number of cores.
    private InferenceSession Load(byte[] model)
    {
        using var options = new SessionOptions
        {
            IntraOpNumThreads = 1,
            InterOpNumThreads = 1,
            LogSeverityLevel = OrtLoggingLevel.ORT_LOGGING_LEVEL_ERROR,
        };
        // Otherwise a file could pass the rules as ONNX, and then load in the runtime's own format.
        options.AddSessionConfigEntry("session.load_model_format", "ONNX");
        if (OrtEnv.Instance().GetAvailableProviders().Contains("CUDAExecutionProvider"))
            try
            {
                options.AppendExecutionProvider_CUDA();
            }
            catch (OnnxRuntimeException)
            {
                // This machine has no GPU or no driver: the processor does the work.
            }
        try
        {
            EncoderRules.Check(model);
            return new InferenceSession(model, options);
        }
        catch (NotSupportedException e)
        {
            throw new FaultException(new Fault(ImageFaults.EncoderNotSelfContained,
                UntrustedText.Safe(
                    $"An encoder may read only its own file and one image, so it cannot have {e.Message}."),
                _path, "Export it in evaluation mode, with standard operators, and with its weights inside the file. "
                    + "See docs/research/images.md."));
        }
        catch (Exception e) when (e is OnnxRuntimeException or InvalidProtocolBufferException)
        {
            throw CreateUnsuitableFault($"ONNX Runtime cannot load the encoder: {e.Message.TrimEnd('.')}.");
        }
    }

    private (string Name, int Channels, bool IsChannelsLast, int Width, int Height) InspectInput(int? size)
    {
        if (_session.InputMetadata.Count != 1)
            throw CreateUnsuitableFault($"The encoder has {_session.InputMetadata.Count} inputs instead of 1.");
        var (name, input) = _session.InputMetadata.Single();
        var shape = input.IsTensor ? input.Dimensions : [];
        // The layout is NCHW or NHWC. A dimension of -1 is dynamic.
        var isChannelsLast = shape is [_, not (1 or 3), _, 1 or 3];
        var isImage = isChannelsLast || shape is [_, -1 or 1 or 3, _, _];
        if (input.ElementType != typeof(float) || !isImage || shape[0] is not (-1 or 1))
            throw CreateUnsuitableFault(
                $"The encoder's input '{name}' has the shape {string.Join(" x ", shape)} and the type "
                + $"{input.ElementType?.Name}. An image has the shape 1 x 3 x height x width and the type Single.");
        var (channels, height, width) =
            isChannelsLast ? (shape[3], shape[1], shape[2]) : (shape[1], shape[2], shape[3]);
        if (size is { } requestedSize
            && ((height > 0 && height != requestedSize) || (width > 0 && width != requestedSize)))
            throw CreateUnsuitableFault(
                $"The encoder takes images of {width} x {height} pixels only, "
                + $"not of {requestedSize} x {requestedSize}.");
        var dynamicSize = size ?? DefaultImageSize;
        return (name, channels == 1 ? 1 : 3, isChannelsLast, width > 0 ? width : dynamicSize, height > 0
            ? height : dynamicSize);
    }

    // Finds the first output that is a vector. Output shapes may be dynamic, so this runs the encoder on a blank image.
    private (string[] Names, int Numbers) FindEmbeddingOutput()
    {
        var names = _session.OutputMetadata.Where(output => output.Value.ElementType == typeof(float))
            .Select(output => output.Key).ToList();
        try
        {
            using var results = Run(new Picture(Width, Height, 1, new float[Width * Height]), names);
            foreach (var (name, result) in names.Zip(results))
            {
                var shape = result.GetTensorTypeAndShape().Shape;
                if (shape.Count(length => length != 1) == 1)
                    return ([name], (int)shape.Max());
            }
        }
        catch (OnnxRuntimeException e)
        {
            throw CreateUnsuitableFault(
                $"The encoder fails with an image of {Width} x {Height} pixels: {e.Message.TrimEnd('.')}.");
        }
        throw CreateUnsuitableFault("No output of the encoder is one list of numbers for one image.");
    }

    private IDisposableReadOnlyCollection<OrtValue> Run(Picture picture, IReadOnlyCollection<string> outputs)
    {
        var values = ToTensor(picture);
        using var tensor = OrtValue.CreateTensorValueFromMemory(
            values, _isChannelsLast ? [1, Height, Width, Channels] : [1, Channels, Height, Width]);
        return _session.Run(_runOptions, [_inputName], [tensor], outputs);
    }

    private float[] ToTensor(Picture picture)
    {
        var resized = (Channels == 1 ? picture.ToGrey() : picture).Resize(Width, Height);
        var pixels = Width * Height;
        var values = new float[Width * Height * Channels];
        for (var channel = 0; channel < Channels; channel++)
        {
            var (mean, deviation) = _scale.Of(channel, Channels);
            var targetChannel = _scale.IsBlueFirst ? Channels - 1 - channel : channel;
            var from = resized.Channels == 1 ? 0 : channel;
            var fromStep = resized.Channels;
            var (to, toStep) = _isChannelsLast ? (targetChannel, Channels) : (targetChannel * pixels, 1);
            for (var i = 0; i < pixels; i++, from += fromStep, to += toStep)
                values[to] = (resized.Values[from] - mean) / deviation;
        }
        return values;
    }

    private FaultException CreateUnsuitableFault(string what) => new(new Fault(ImageFaults.EncoderUnfit, what, _path,
        "Export the encoder with one image as its only input. See docs/research/images.md."));
}
