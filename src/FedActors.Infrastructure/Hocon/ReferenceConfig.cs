using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace FedActors.Infrastructure.Hocon;

/// <summary>
/// The default value of every key, loaded from the files in <c>hocon/</c> that are embedded in this assembly.
/// </summary>
public static class ReferenceConfig
{
    /// <summary>The defaults of jobs and nodes.</summary>
    public static Config Config { get; } = Load("reference.conf");

    /// <summary>The defaults of a hospital's policy.</summary>
    public static Config Policy { get; } = Load("policy.conf");

    /// <summary>The full path of a key that was written in the wrong section, or null.</summary>
    /// <param name="within">The section to look in: job, node or policy.</param>
    public static string? PathTo(string key, string within)
    {
        var defaults = within == "policy" ? Policy : Config;
        return defaults.HasPath(within) ? PathTo(key, within, defaults.GetValue(within)) : null;
    }

    private static string? PathTo(string key, string path, HoconValue value)
    {
        if (!value.IsObject())
            return null;
        var items = value.GetObject().Items;
        return items.ContainsKey(key)
            ? $"{path}.{key}"
            : items.Select(item => PathTo(key, $"{path}.{item.Key}", item.Value))
                .FirstOrDefault(found => found is not null);
    }

    /// <summary>An embedded file of <c>hocon/</c>.</summary>
    public static Config Load(string name)
    {
        using var stream = typeof(ReferenceConfig).Assembly.GetManifestResourceStream($"FedActors.{name}")
            ?? throw new InvalidOperationException($"{name} is not embedded in this assembly.");
        using var reader = new StreamReader(stream);
        return ConfigurationFactory.ParseString(reader.ReadToEnd());
    }
}
