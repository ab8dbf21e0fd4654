using System.Text.Json;

namespace FedActors.Protocol.Text;

/// <summary>
/// Formats enum names as they appear in files and messages: <c>TrimmedMean</c> becomes <c>trimmed-mean</c>.
/// </summary>
public static class EnumText
{
    public static string Of(Enum value) => Of(value.ToString());

    /// <exception cref="FormatException">No value has this name.</exception>
    public static T Parse<T>(string name) where T : struct, Enum
    {
        foreach (var value in Enum.GetValues<T>())
        {
            if (Of(value) == name)
                return value;
        }
        throw new FormatException($"There is no {typeof(T).Name} named '{name}'.");
    }

    public static string Of(string name) => JsonNamingPolicy.KebabCaseLower.ConvertName(name);
}
