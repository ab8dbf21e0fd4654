using System.Reflection;

namespace FedActors.Protocol.Identity;

/// <summary>The version of this software.</summary>
public static class SoftwareVersion
{
    /// <summary>Without the commit, such as "3.0.0".</summary>
    public static string Text { get; } = typeof(SoftwareVersion).Assembly
        .GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];
}
