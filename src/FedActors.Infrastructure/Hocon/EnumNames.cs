using FedActors.Protocol.Text;

namespace FedActors.Infrastructure.Hocon;

/// <summary>
/// The names that files use for enum values: <c>LogisticRegression</c> is written <c>logistic-regression</c>.
/// </summary>
public static class EnumNames
{
    public static string Of<T>(T value) where T : struct, Enum => EnumText.Of(value);

    /// <summary>Reads one of the enum's names; anything else is a fault that names the nearest.</summary>
    public static T Read<T>(HoconReader reader, string key) where T : struct, Enum => (T)Read(reader, key, typeof(T));

    /// <summary>As <see cref="Read{T}(HoconReader, string)"/>, for the enum of a job's setting.</summary>
    public static object Read(HoconReader reader, string key, Type type)
    {
        var values = Enum.GetValues(type).Cast<Enum>().ToDictionary(EnumText.Of);
        var name = reader.OneOf(key, [.. values.Keys.Order(StringComparer.Ordinal)]);
        // After a fault, any value will do.
        return values.GetValueOrDefault(name, values.Values.First());
    }
}
