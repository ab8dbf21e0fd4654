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
    private const string Jpeg = "1.2.840.10008.1.2.4.";

    public static PixelCoding CodingOf(string syntax) => syntax switch
    {
        ImplicitLittleEndian or ExplicitLittleEndian or EncapsulatedUncompressed or Deflated or BigEndian =>
            PixelCoding.None,
        RunLength => PixelCoding.RunLength,
        Jpeg + "50" or Jpeg + "51" or Jpeg + "53" or Jpeg + "55" or Jpeg + "57" or Jpeg + "70" => PixelCoding.Jpeg,
        Jpeg + "90" or Jpeg + "91" => PixelCoding.Jpeg2000,
        Jpeg + "201" or Jpeg + "202" or Jpeg + "203" => PixelCoding.HighThroughput,
        Jpeg + "80" or Jpeg + "81" => PixelCoding.JpegLs,
        Jpeg + "110" or Jpeg + "111" or Jpeg + "112" => PixelCoding.JpegXl,
        Jpeg + "100" or Jpeg + "100.1" or Jpeg + "101" or Jpeg + "101.1" or Jpeg + "102" or Jpeg + "102.1"
            or Jpeg + "103" or Jpeg + "103.1" or Jpeg + "104" or Jpeg + "104.1" or Jpeg + "107" or Jpeg + "108" =>
            PixelCoding.Video,
        "" => throw new NotSupportedException("a file without a transfer syntax"),
        // In a damaged file, a value can run into the next element, which may identify the patient. So only a standard
        // UID may be quoted.
        _ => throw new NotSupportedException(OfTheStandard().IsMatch(syntax)
            ? $"{NameOf(syntax)} ({syntax})"
            : "a private or damaged transfer syntax"),
    };

    private static string NameOf(string syntax) => syntax switch
    {
        Jpeg + "92" or Jpeg + "93" => "JPEG 2000 part 2",
        Jpeg + "94" or Jpeg + "95" or Jpeg + "204" or Jpeg + "205" => "JPIP, pixels on a server",
        Jpeg + "105" or Jpeg + "105.1" or Jpeg + "106" or Jpeg + "106.1" => "stereoscopic video",
        Jpeg + "52" or Jpeg + "54" or Jpeg + "56" or Jpeg + "58" => "JPEG with arithmetic coding",
        Jpeg + "59" or Jpeg + "60" or Jpeg + "61" or Jpeg + "62" or Jpeg + "63" or Jpeg + "64" or Jpeg + "65"
            or Jpeg + "66" => "hierarchical JPEG",
        _ => "an unknown transfer syntax",
    };

    // A transfer syntax UID that the DICOM standard could define, such as 1.2.840.10008.1.2.4.92.
    [GeneratedRegex(@"^1\.2\.840\.10008\.1\.20?(\.[0-9]{1,3}){0,3}\z")]
    private static partial Regex OfTheStandard();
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
