using System.Runtime.CompilerServices;

namespace FedActors.Torch.Tests;

/// <summary>A temporary folder that is deleted after its test.</summary>
internal sealed class TestFolder : IDisposable
{
    /// <summary>The files that these tests carry.</summary>
    public static string Files { get; } = System.IO.Path.GetFullPath(System.IO.Path.Combine(Here(), "..", "Files"));

    public string Path { get; } = Directory.CreateTempSubdirectory("fedactors-torch-").FullName;

    public string PathOf(string name) => System.IO.Path.Combine(Path, name);

    public void Write(string name, string text) => File.WriteAllText(PathOf(name), text);

    public void Dispose() => Directory.Delete(Path, recursive: true);

    private static string Here([CallerFilePath] string file = "") => file;
}
