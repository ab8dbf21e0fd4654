using System.Text;
using FedActors.Protocol.Identity;

namespace FedActors.TestKit;

/// <summary>The SHA-256 that a hospital lists to approve a training program.</summary>
public static class ProgramHash
{
    /// <summary>For a program of one file: <c>sha256sum NAME | sha256sum</c>.</summary>
    public static Digest Compute(string name, string text) => Hash($"{Hash(text)}  {name}\n");

    private static Digest Hash(string text) => Digest.Of(Encoding.UTF8.GetBytes(text));
}
