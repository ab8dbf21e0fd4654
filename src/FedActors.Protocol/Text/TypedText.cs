using System.Text;
using FedActors.Protocol.Faults;

namespace FedActors.Protocol.Text;

/// <summary>Decodes the files that people type. A lenient decoder would replace a bad byte, and a word in a query or an
/// id in a list would then match nothing.</summary>
public static class TypedText
{
    /// <summary>Reads and closes a file.</summary>
    /// <param name="maxCharacters">The rest of a longer file is not returned.</param>
    /// <exception cref="FaultException">FA-1013: the file is not in UTF-8.</exception>
    public static string Decode(Stream file, string path, int? maxCharacters = null)
    {
        // With its own byte order mark, the strict encoding also applies to a file that begins with one.
        using var reader = new StreamReader(file, new UTF8Encoding(true, throwOnInvalidBytes: true));
        try
        {
            var text = maxCharacters is { } most ? ReadStart(reader, most) : reader.ReadToEnd();
            // These are valid in UTF-8, but only UTF-16 has them.
            return text.Contains('\0', StringComparison.Ordinal) ? throw new DecoderFallbackException() : text;
        }
        catch (DecoderFallbackException)
        {
            throw new FaultException(
                new Fault(InputFaults.NotUtf8, "The file is not in UTF-8.", path, "Save the file as UTF-8."));
        }
    }

    // One buffer for the longest file would cause a full garbage collection for each short one.
    private static string ReadStart(StreamReader reader, int most)
    {
        var text = new StringBuilder();
        Span<char> block = stackalloc char[1024];
        while (text.Length < most && reader.Read(block) is > 0 and var count)
            text.Append(block[..count]);
        return text.ToString(0, Math.Min(text.Length, most));
    }
}
