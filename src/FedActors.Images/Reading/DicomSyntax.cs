using System.Text.RegularExpressions;

namespace FedActors.Images.Reading;

/// <summary>DICOM's transfer syntaxes: how a file stores its pixels (PS3.6, table A-1).</summary>
internal static partial class DicomSyntax
{
    public const string ImplicitLittleEndian = "1.2.840.10008.1.2";
    public const string ExplicitLittleEndian = "1.2.840.10008.1.2.1";
    public const string EncapsulatedUncompressed = "1.2.840.10008.1.2.1.98";
    public const string Deflated = "1.2.840.10008.1.2.1.99";
    public const string BigEndian = "1.2.840.10008.1.2.2";
    public const string RunLength = "1.2.840.10008.1.2.5";
    private const string JpegPrefix = "1.2.840.10008.1.2.4.";

    public static PixelCoding GetPixelCoding(string syntax) => syntax switch
    {
        ImplicitLittleEndian or ExplicitLittleEndian or EncapsulatedUncompressed or Deflated or BigEndian =>
            PixelCoding.None,
        RunLength => PixelCoding.RunLength,
        JpegPrefix + "50" or JpegPrefix + "51" or JpegPrefix + "53" or JpegPrefix + "55" or JpegPrefix
            + "57" or JpegPrefix + "70" => PixelCoding.Jpeg,
        JpegPrefix + "90" or JpegPrefix + "91" => PixelCoding.Jpeg2000,
        JpegPrefix + "201" or JpegPrefix + "202" or JpegPrefix + "203" => PixelCoding.HighThroughput,
        JpegPrefix + "80" or JpegPrefix + "81" => PixelCoding.JpegLs,
        JpegPrefix + "110" or JpegPrefix + "111" or JpegPrefix + "112" => PixelCoding.JpegXl,
        JpegPrefix + "100" or JpegPrefix + "100.1" or JpegPrefix + "101" or JpegPrefix + "101.1" or JpegPrefix
            + "102" or JpegPrefix + "102.1"
            or JpegPrefix + "103" or JpegPrefix + "103.1" or JpegPrefix + "104" or JpegPrefix + "104.1" or JpegPrefix
                + "107" or JpegPrefix + "108" =>
            PixelCoding.Video,
        "" => throw new NotSupportedException("a file without a transfer syntax"),
        // In a damaged file, a value can run into the next element, which may identify the patient. So only a standard
        // UID may be quoted.
        _ => throw new NotSupportedException(StandardUidPattern().IsMatch(syntax)
            ? $"{DescribeUnsupported(syntax)} ({syntax})"
            : "a private or damaged transfer syntax"),
    };

    private static string DescribeUnsupported(string syntax) => syntax switch
    {
        JpegPrefix + "92" or JpegPrefix + "93" => "JPEG 2000 part 2",
        JpegPrefix + "94" or JpegPrefix + "95" or JpegPrefix + "204" or JpegPrefix + "205" =>
            "JPIP, pixels on a server",
        JpegPrefix + "105" or JpegPrefix + "105.1" or JpegPrefix + "106" or JpegPrefix + "106.1" =>
            "stereoscopic video",
        JpegPrefix + "52" or JpegPrefix + "54" or JpegPrefix + "56" or JpegPrefix + "58" =>
            "JPEG with arithmetic coding",
        JpegPrefix + "59" or JpegPrefix + "60" or JpegPrefix + "61" or JpegPrefix + "62" or JpegPrefix
            + "63" or JpegPrefix + "64" or JpegPrefix + "65"
            or JpegPrefix + "66" => "hierarchical JPEG",
        _ => "an unknown transfer syntax",
    };

    // A transfer syntax UID that the DICOM standard could define, such as 1.2.840.10008.1.2.4.92.
    [GeneratedRegex(@"^1\.2\.840\.10008\.1\.20?(\.[0-9]{1,3}){0,3}\z")]
    private static partial Regex StandardUidPattern();
}

/// <summary>How pixels are compressed.</summary>
internal enum PixelCoding
{
    None,
    RunLength,
    Jpeg,
    Jpeg2000,
    HighThroughput,
    JpegLs,
    JpegXl,
    Video,
}
