using FedActors.Protocol.Studies;

namespace FedActors.Core.Dictionaries;

/// <summary>
/// A wildcard pattern for column or tensor names, in which <c>*</c> matches any text. Names and patterns can come from
/// an untrusted job, and every name is matched against every pattern, so both are limited.
/// </summary>
public sealed class NamePattern(string text)
{
    /// <summary>The most characters in a name or a pattern.</summary>
    public const int MaxLength = StudyRules.MaxColumnLength;

    /// <summary>The most patterns in one list.</summary>
    public const int MaxPatterns = 100;

    private const int MaxStars = 4;

    private readonly string[] _parts = text.Split('*');

    /// <summary>Why these names and patterns exceed the limits, as a sentence; null if they do not.</summary>
    public static string? FindExcess(IReadOnlyCollection<string> names)
    {
        if (names.FirstOrDefault(name => name.Length > MaxLength) is { } tooLong)
            return $"The name '{tooLong[..20]}...' has more than {MaxLength} characters.";
        if (names.FirstOrDefault(name => name.AsSpan().Count('*') > MaxStars) is { } withWildcards)
            return $"The pattern '{withWildcards}' has more than {MaxStars} stars.";
        if (names.Count(name => name.Contains('*', StringComparison.Ordinal)) > MaxPatterns)
            return $"More than {MaxPatterns} names are patterns.";
        return null;
    }

    /// <summary>Whether the whole name fits. Upper and lower case differ.</summary>
    public bool Matches(ReadOnlySpan<char> name)
    {
        if (_parts.Length == 1)
            return name.SequenceEqual(text);
        if (!name.StartsWith(_parts[0]))
            return false;
        var rest = name[_parts[0].Length..];
        // The earliest place of each part leaves the most room for the later parts.
        foreach (var part in _parts.AsSpan(1..^1))
        {
            var index = rest.IndexOf(part);
            if (index < 0)
                return false;
            rest = rest[(index + part.Length)..];
        }
        return rest.EndsWith(_parts[^1]);
    }
}
