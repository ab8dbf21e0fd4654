namespace FedActors.TestKit;

/// <summary>The source tree from which the tests were built.</summary>
public static class Checkout
{
    /// <summary>The folder that holds <c>FedActors.sln</c>.</summary>
    public static string Root { get; } = FindRoot();

    /// <summary>The folder of a sample, or of a job that only tests need.</summary>
    public static string FindJobFolder(string name)
    {
        var sample = Path.Combine(Root, "samples", name);
        return File.Exists(Path.Combine(sample, "README.md")) ? sample : Path.Combine(Root, "tests", "jobs", name);
    }

    private static string FindRoot()
    {
        for (var folder = new DirectoryInfo(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
        {
            if (File.Exists(Path.Combine(folder.FullName, "FedActors.sln")))
                return folder.FullName;
        }
        throw new InvalidOperationException("There is no FedActors.sln above the tests.");
    }
}
