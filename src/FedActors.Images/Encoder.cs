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

/// <summary>How an encoder expects the numbers of a pixel: (value - mean) / deviation, where value is 0 for black and 1
/// for white.</summary>
/// <param name="Mean">One for all channels, or one each for red, green and blue.</param>
/// <param name="Deviation">Like <paramref name="Mean"/>.</param>
/// <param name="IsBlueFirst">The order of the channels is blue, green, red.</param>
internal sealed record PixelScale(float[] Mean, float[] Deviation, bool IsBlueFirst = false)
{
    /// <summary>Those of ImageNet, which most published encoders use.</summary>
    public static PixelScale Usual { get; } = new([.485f, .456f, .406f], [.229f, .224f, .225f]);

    /// <summary>What the default encoder was trained with: 0 to 255, less ImageNet's mean colour.</summary>
    public static PixelScale ResNet18 { get; } =
        new([123.1516f / 255, 115.9029f / 255, 103.0626f / 255], [1 / 255f], IsBlueFirst: true);

    /// <param name="channel">0 red, 1 green, 2 blue.</param>
    /// <param name="channels">Of the encoder: 1 or 3. A grey one gets the mean of the three numbers.</param>
    public (float Mean, float Deviation) Of(int channel, int channels) =>
        (Of(Mean, channel, channels), Of(Deviation, channel, channels));

    private static float Of(float[] numbers, int channel, int channels)
    {
        if (numbers.Length == 1)
            return numbers[0];
        if (channels == 1)
            return numbers.Average();
        return numbers[channel];
    }
}

/// <summary>
/// Turns pictures into lists of numbers with an ONNX file. Several threads may use it at the same time.
/// </summary>
internal sealed class Encoder : IDisposable
{
    private const int UsualSize = 224;

    /// <summary>SHA-256 of the ResNet-18 of the package Microsoft.ML.DnnImageFeaturizer.ResNet18.</summary>
    public static readonly Digest ResNet18 =
        Digest.Parse("e2552f19db2dfdb01b3669537b6a0f1b44da38d18279535492ed5dfc2ef1ff8f");

    private readonly string _path;
    private readonly InferenceSession _session;
    private readonly RunOptions _run = new();
    private readonly string _input;
    private readonly string[] _outputs;
    private readonly bool _isChannelsLast;
    private readonly PixelScale _scale;

    /// <param name="path">The ONNX file. Null: the ResNet-18 beside the program.</param>
    /// <param name="change">Changes the encoder's scale: <see cref="PixelScale.ResNet18"/> for the default encoder,
    /// else <see cref="PixelScale.Usual"/>. Null: no change.</param>
    /// <param name="size">Width and height, for an encoder that takes any size. Null: 224.</param>
    /// <exception cref="FaultException">FA-2001, FA-2061: the file is missing, or is no encoder of images. FA-2062:
    /// it breaks the <see cref="EncoderRules"/>.</exception>
    public Encoder(string? path, Func<PixelScale, PixelScale>? change = null, int? size = null)
    {
        _path = path ?? Path.Combine(AppContext.BaseDirectory, "ResNet18.onnx");
        if (!File.Exists(_path))
            throw new FaultException(new Fault(InputFaults.DataFileMissing, $"There is no encoder '{_path}'.",
                _path, "Give the path of an ONNX file with --model, or leave --model out to use the program's "
                    + "ResNet-18."));
        var model = File.ReadAllBytes(_path);
        Sha256 = Digest.Of(model);
        _scale = IsDefault ? PixelScale.ResNet18 : PixelScale.Usual;
        _scale = change?.Invoke(_scale) ?? _scale;
        _session = Load(IsDefault ? ResNetStages.Expose(model) : model);
        try
        {
            (_input, Channels, _isChannelsLast, Width, Height) = InputOf(size);
            (_outputs, Numbers) = IsDefault ? ([.. ResNetStages.Outputs], ResNetStages.Numbers) : OutputOf();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public string Name => Path.GetFileName(_path);

    public Digest Sha256 { get; }

    /// <summary>The length of a picture's list.</summary>
    public int Numbers { get; }

    public int Width { get; }

    public int Height { get; }

    private int Channels { get; }

    private bool IsDefault => Sha256 == ResNet18;

    /// <summary>Everything besides the image that the numbers depend on, as a dictionary declares it. The options are
    /// those of the command, so that a hospital can copy them. A default is written out.</summary>
    /// <param name="window">Null: each image's own.</param>
    public string Describe(GreyWindow? window)
    {
        List<string> parts = [$"sha256 {Sha256}"];
        // Only an encoder of a fixed size takes other images than squares.
        if (Width == Height)
            parts.Add($"--size {Width}");
        parts.Add($"--mean {WriteChannels(_scale.Mean)} --deviation {WriteChannels(_scale.Deviation)}");
        if (window is not null)
            parts.Add($"--window {Write([window.Centre, window.Width])}");
        return string.Join(' ', parts);

        static string WriteChannels(float[] numbers) => Write(numbers.Distinct().Count() == 1 ? numbers[..1] : numbers);

        static string Write(float[] numbers) =>
            string.Join(',', numbers.Select(number => number.ToString("R", CultureInfo.InvariantCulture)));
    }

    /// <returns>Length <see cref="Numbers"/>.</returns>
    /// <exception cref="InvalidDataException">The encoder's answer is not a list of finite numbers.</exception>
    public float[] Encode(Picture picture)
    {
        using var answers = Run(picture, _outputs);
        var numbers = IsDefault ? ResNetStages.Summarise(answers) : answers[0].GetTensorDataAsSpan<float>().ToArray();
        return numbers.Length == Numbers && numbers.All(float.IsFinite)
            ? numbers
            : throw new InvalidDataException("the encoder returned no finite numbers");
    }

    public void Dispose()
    {
        _session.Dispose();
        _run.Dispose();
    }

    // Each image runs on one thread, and several images at the same time. So the numbers do not depend on the
    // processors.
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
            throw Unfit($"ONNX Runtime cannot load the encoder: {e.Message.TrimEnd('.')}.");
        }
    }

    private (string Name, int Channels, bool IsChannelsLast, int Width, int Height) InputOf(int? size)
    {
        if (_session.InputMetadata.Count != 1)
            throw Unfit($"The encoder has {_session.InputMetadata.Count} inputs instead of 1.");
        var (name, input) = _session.InputMetadata.Single();
        var shape = input.IsTensor ? input.Dimensions : [];
        var isChannelsLast = shape is [_, not (1 or 3), _, 1 or 3];
        var isImage = isChannelsLast || shape is [_, -1 or 1 or 3, _, _];
        if (input.ElementType != typeof(float) || !isImage || shape[0] is not (-1 or 1))
            throw Unfit($"The encoder's input '{name}' has the shape {string.Join(" x ", shape)} and the type "
                + $"{input.ElementType?.Name}. An image has the shape 1 x 3 x height x width and the type Single.");
        var (channels, height, width) =
            isChannelsLast ? (shape[3], shape[1], shape[2]) : (shape[1], shape[2], shape[3]);
        if (size is { } wanted && ((height > 0 && height != wanted) || (width > 0 && width != wanted)))
            throw Unfit($"The encoder takes images of {width} x {height} pixels only, not of {wanted} x {wanted}.");
        var free = size ?? UsualSize;
        return (name, channels == 1 ? 1 : 3, isChannelsLast, width > 0 ? width : free, height > 0 ? height : free);
    }

    // The first output that is a list of numbers: its shape may be unknown until the encoder runs.
    private (string[] Names, int Numbers) OutputOf()
    {
        var names = _session.OutputMetadata.Where(output => output.Value.ElementType == typeof(float))
            .Select(output => output.Key).ToList();
        try
        {
            using var answers = Run(new Picture(Width, Height, 1, new float[Width * Height]), names);
            foreach (var (name, answer) in names.Zip(answers))
            {
                var shape = answer.GetTensorTypeAndShape().Shape;
                if (shape.Count(length => length != 1) == 1)
                    return ([name], (int)shape.Max());
            }
        }
        catch (OnnxRuntimeException e)
        {
            throw Unfit($"The encoder fails with an image of {Width} x {Height} pixels: {e.Message.TrimEnd('.')}.");
        }
        throw Unfit("No output of the encoder is one list of numbers for one image.");
    }

    private IDisposableReadOnlyCollection<OrtValue> Run(Picture picture, IReadOnlyCollection<string> outputs)
    {
        var values = ToTensor(picture);
        using var tensor = OrtValue.CreateTensorValueFromMemory(
            values, _isChannelsLast ? [1, Height, Width, Channels] : [1, Channels, Height, Width]);
        return _session.Run(_run, [_input], [tensor], outputs);
    }

    private float[] ToTensor(Picture picture)
    {
        var fitting = (Channels == 1 ? picture.ToGrey() : picture).Resize(Width, Height);
        var pixels = Width * Height;
        var values = new float[Width * Height * Channels];
        for (var channel = 0; channel < Channels; channel++)
        {
            var (mean, deviation) = _scale.Of(channel, Channels);
            var place = _scale.IsBlueFirst ? Channels - 1 - channel : channel;
            var from = fitting.Channels == 1 ? 0 : channel;
            var step = fitting.Channels;
            var (to, toStep) = _isChannelsLast ? (place, Channels) : (place * pixels, 1);
            for (var i = 0; i < pixels; i++, from += step, to += toStep)
                values[to] = (fitting.Values[from] - mean) / deviation;
        }
        return values;
    }

    private FaultException Unfit(string what) => new(new Fault(ImageFaults.EncoderUnfit, what, _path,
        "Export the encoder with one image as its only input. See docs/research/images.md."));
}
