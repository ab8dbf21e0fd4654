namespace FedActors.Protocol.Settings;

/// <summary>
/// Marks a property of a settings record as a job file key. This is the setting's only definition: the job file reader
/// uses it, and <c>dotnet cake --target=Reference</c> writes it to <c>reference.conf</c>.
/// </summary>
/// <param name="meaning">The documentation for people who write job files.</param>
[AttributeUsage(AttributeTargets.Parameter | AttributeTargets.Property | AttributeTargets.Class)]
public sealed class SettingAttribute(string meaning) : Attribute
{
    /// <summary>One day in seconds.</summary>
    public const double Day = 24 * 60 * 60;

    /// <summary>The largest weight of earlier rounds. With a weight of 1, their effect would never fade.</summary>
    public const double BelowOne = 1 - 1e-9;

    /// <summary>The word for the default of a setting that <see cref="IsAutomatic"/>.</summary>
    public const string Auto = "auto";

    /// <summary>What the setting means, in a sentence or two for the reference.</summary>
    public string Meaning { get; } = meaning;

    /// <summary>The key, if it differs from the property's name. By default <c>LocalSteps</c> has the key
    /// <c>local-steps</c>.</summary>
    public string? Key { get; init; }

    /// <summary>The default, as a job file writes it. Null: the property declares its default.</summary>
    public string? Default { get; init; }

    /// <summary>Whether the default follows from other settings. A file may write <see cref="Auto"/> for it.</summary>
    public bool IsAutomatic { get; init; }

    /// <summary>A value for the documentation, if the setting has no default.</summary>
    public string? Example { get; init; }

    /// <summary>Smallest value of a number, or of a duration in seconds.</summary>
    public double Minimum { get; init; }

    /// <summary>Largest value of a number, or of a duration in seconds.</summary>
    public double Maximum { get; init; } = double.MaxValue;

    /// <summary>A word that can replace the number. The reader returns null or 0 for it.</summary>
    public string? Word { get; init; }

    /// <summary>The only allowed numbers. If empty, all numbers from <see cref="Minimum"/> to <see cref="Maximum"/> are
    /// allowed.</summary>
    public int[] Only { get; init; } = [];

    /// <summary>The section of the job file, if it is not that of the property's record.</summary>
    public string? Section { get; init; }

    /// <summary>The values of the section's <c>kind</c> that have this key, joined by "or"; null for all.</summary>
    public string? OnlyFor { get; init; }

    /// <summary>Whether a job file may write this number.</summary>
    public bool Allows(double number)
    {
        if (Only.Length > 0)
            return Only.Contains((int)number);
        return number >= Minimum && number <= Maximum;
    }

    /// <summary>Whether a file may write this list of names as a section: <c>inputs { age {}, sex {} }</c>.</summary>
    public bool MayBeSection { get; init; }
}
