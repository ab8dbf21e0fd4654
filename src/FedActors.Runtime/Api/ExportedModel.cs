using System.Buffers.Binary;

namespace FedActors.Runtime.Api;

/// <summary>
/// A job's model as it leaves the hub: the length of the result in four bytes, the result, and the weights. One file
/// carries both, because a running job could commit another round between two requests.
/// </summary>
/// <param name="Result">The job's <c>result.json</c>. For an unfinished job, it describes the newest model.</param>
/// <param name="Weights">The model's numbers. The result names their SHA-256.</param>
public sealed record ExportedModel(byte[] Result, byte[] Weights)
{
    /// <summary>The bytes of the file before <see cref="Weights"/>.</summary>
    public byte[] WriteHeader()
    {
        var header = new byte[sizeof(int) + Result.Length];
        BinaryPrimitives.WriteInt32LittleEndian(header, Result.Length);
        Result.CopyTo(header, sizeof(int));
        return header;
    }

    /// <param name="file">Can seek, and stands at its start.</param>
    /// <exception cref="FormatException">The file is not an exported model.</exception>
    public static ExportedModel Read(Stream file)
    {
        var length = BinaryPrimitives.ReadInt32LittleEndian(ReadBytes(file, sizeof(int)));
        var result = ReadBytes(file, length);
        return new ExportedModel(result, ReadBytes(file, file.Length - file.Position));
    }

    private static byte[] ReadBytes(Stream file, long count)
    {
        if (count < 0 || count > file.Length - file.Position || count > Array.MaxLength)
            throw new FormatException("The file is not an exported model.");
        var bytes = new byte[count];
        file.ReadExactly(bytes);
        return bytes;
    }
}
