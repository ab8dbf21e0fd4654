using System.Reflection;

namespace FedActors.Protocol.Identity;

/// <summary>The version of this software.</summary>
public static class SoftwareVersion
{
    /// <summary>Without the commit, such as "3.0.0".</summary>
    public static string Text { get; } = typeof(SoftwareVersion).Assembly
        .GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];

    /// <summary>Whether a peer's <see cref="Text"/> names an earlier release. A preview counts as its release.
    /// </summary>
    public static bool IsEarlier(string text) => ParseRelease(text) is { } release && release < ParseRelease(Text);

    private static Version? ParseRelease(string text) =>
        Version.TryParse(text.Split('-')[0], out var release) ? release : null;
}
