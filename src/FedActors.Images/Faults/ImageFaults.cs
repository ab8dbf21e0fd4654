using FedActors.Protocol.Faults;

namespace FedActors.Images.Faults;

/// <summary>The faults that Images finds.</summary>
public static class ImageFaults
{
    /// <summary>The folder or zip contains no image that the program can read. The lines above the error say why each
    /// file was skipped.</summary>
    /// <remedy>Check the path. [images.md](images.md) lists the formats.</remedy>
    public static readonly FaultNumber NoImageEncoded = new(2060, ExitCode.BadInput);

    /// <summary>The encoder is not an ONNX file, or it does not turn one image into one list of numbers.</summary>
    /// <remedy>Export the encoder again, so that its only input is a float32 tensor of one image, and one of its
    /// outputs is a vector. [images.md](images.md) describes both.</remedy>
    public static readonly FaultNumber EncoderUnfit = new(2061, ExitCode.BadInput);

    /// <summary>The hospital's policy does not allow this encoder. <c>allowed-encoders</c> lists the SHA-256 of each
    /// ONNX file that may turn images into numbers.</summary>
    /// <remedy>Use an allowed encoder. Or ask the hospital's data officer to add the SHA-256 that the message
    /// names.</remedy>
    public static readonly FaultNumber EncoderNotAllowed = new(6070, ExitCode.Refused);
}
