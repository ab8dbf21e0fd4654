using System.CommandLine;
using System.Globalization;

namespace FedActors.Cli.Shell;

/// <summary>Declares options. Each has a name, a placeholder for its value in the help, and a description.</summary>
public static class CommandOptions
{
    public static Option<bool> Switch(string name, string description) => new(name) { Description = description };

    public static Option<T> Optional<T>(string name, string placeholder, string description) =>
        new(name) { HelpName = placeholder, Description = description };

    public static Option<string> Required(string name, string placeholder, string description) =>
        new(name) { HelpName = placeholder, Description = description, Required = true };

    public static Option<T> WithDefault<T>(string name, string placeholder, string description, T defaultValue) =>
        new(name) { HelpName = placeholder, Description = description, DefaultValueFactory = _ => defaultValue };

    /// <summary>A whole number with a default. A value out of range is a usage error.</summary>
    public static Option<int> Count(
        string name, string placeholder, string description, int defaultValue, int min, int max)
    {
        var option = WithDefault(name, placeholder, description, defaultValue);
        option.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && long.TryParse(token.Value, CultureInfo.InvariantCulture, out var value)
                && (value < min || value > max))
                result.AddError($"{name} {value} is out of range: {min} to {max}.");
        });
        return option;
    }

    public static Option<bool> Force() =>
        Switch("--force", "Replaces existing files even if they are not this command's earlier output.");

    public static Option<string?> DataFolder() =>
        Optional<string?>("--data", "DIR", "The folder of the job's data files. Default: the job file's folder.");

    public static Option<string[]> SetKey() => Optional<string[]>("--set", "path=value",
        "Sets a key of the job file, for example job.training.l2=0.5. May be repeated, in which case the last value of "
            + "a key wins.");
}
