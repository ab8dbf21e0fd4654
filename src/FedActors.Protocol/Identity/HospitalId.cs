using System.Buffers;
using System.Text;
using FedActors.Protocol.Cryptography;

namespace FedActors.Protocol.Identity;

/// <summary>
/// A hospital's name: 1 to 200 characters on one line. Simulations take names verbatim from the patient table, whereas
/// federation members have <see cref="IsPlain">plain</see> names.
/// </summary>
public readonly record struct HospitalId : IComparable<HospitalId>
{
    /// <summary>The most characters in a name.</summary>
    public const int MaxLength = 200;

    private static readonly SearchValues<char> Controls =
        SearchValues.Create([.. Enumerable.Range(0, 256).Select(code => (char)code).Where(char.IsControl)]);

    private readonly string? _name;

    /// <exception cref="ArgumentException">Not a hospital name.</exception>
    public HospitalId(string name) => _name = IsValid(name)
        ? name
        : throw new ArgumentException(
            $"A hospital name must have 1 to {MaxLength} characters on one line.", nameof(name));

    /// <summary>Names the hospital's files and actors. A name that is not plain is replaced by its hash.</summary>
    public string FileName => IsPlain(_name) ? _name! : $"_{Digest.Of(Encoding.UTF8.GetBytes(ToString()))}"[..17];

    public static bool IsValid(string? name) => name is { Length: >= 1 and <= MaxLength }
        && !name.AsSpan().ContainsAny(Controls);

    /// <summary>
    /// Whether a name suits files and certificates: 1 to 64 ASCII letters, digits, '-', '_' or '.'. The first character
    /// is a letter or a digit.
    /// </summary>
    public static bool IsPlain(string? name) =>
        name is { Length: >= 1 and <= 64 } && char.IsAsciiLetterOrDigit(name[0])
        && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.');

    /// <summary>Ordinal order, so that every party sorts a roster in the same way.</summary>
    public int CompareTo(HospitalId other) => string.CompareOrdinal(ToString(), other.ToString());

    public static bool operator <(HospitalId left, HospitalId right) => left.CompareTo(right) < 0;

    public static bool operator >(HospitalId left, HospitalId right) => left.CompareTo(right) > 0;

    public static bool operator <=(HospitalId left, HospitalId right) => left.CompareTo(right) <= 0;

    public static bool operator >=(HospitalId left, HospitalId right) => left.CompareTo(right) >= 0;

    public override string ToString() => _name ?? "";
}
