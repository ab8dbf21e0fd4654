using FedActors.Protocol.Faults;

namespace FedActors.Images.Faults;

/// <summary>The faults that Images finds.</summary>
internal static class ImageFaults
{
    /// <summary>The folder or zip contains no image that the program can read. The lines above the error say why each
    /// file was skipped.</summary>
    /// <remedy>Check the path. [images.md](../research/images.md) lists the formats.</remedy>
    public static readonly FaultNumber NoImageEncoded = new(2060, ExitCode.BadInput);

    /// <summary>The encoder is not an ONNX file, or it does not turn one image into one list of numbers.</summary>
    /// <remedy>Export the encoder again, so that its only input is a float32 tensor of one image, and one of its
    /// outputs is a vector. [images.md](../research/images.md) describes both.</remedy>
    public static readonly FaultNumber EncoderUnfit = new(2061, ExitCode.BadInput);

    /// <summary>The encoder has a part that could read another file, or keep state between images. One patient could
    /// then change the numbers of others, which would break differential privacy.</summary>
    /// <remedy>Export the encoder in evaluation mode, with standard operators, with its functions inlined, and with its
    /// weights inside the file. [images.md](../research/images.md#encoders) has the rules.</remedy>
    public static readonly FaultNumber EncoderNotSelfContained = new(2062, ExitCode.BadInput);
}
