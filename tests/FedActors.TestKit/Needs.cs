namespace FedActors.TestKit;

/// <summary>
/// The categories of tests that need more than the .NET SDK. A plain <c>dotnet test</c> leaves these tests out, and
/// also those of the category <c>Slow</c>. They run in a second step: see <c>tests/README.md</c>.
/// </summary>
public static class Needs
{
    /// <summary>The test reads the <see cref="SharedFolder"/>.</summary>
    public const string SharedData = "NeedsSharedData";

    /// <summary>The test starts other programs, such as PostgreSQL or Python.</summary>
    public const string Programs = "NeedsPrograms";

    /// <summary>The test mounts a file system or creates a network.</summary>
    public const string Root = "NeedsRoot";

    /// <summary>The test drives Chromium.</summary>
    public const string Browser = "Browser";

    /// <summary>Debian's Python. Another Python may come first on the path, and lack NumPy and PyTorch.</summary>
    public const string Python = "/usr/bin/python3";

    /// <summary>Requires <see cref="Python"/>, and lets simulations and rehearsals run their scripts in it.</summary>
    public static void RequirePython(string package)
    {
        RequireProgram(Python, package);
        Environment.SetEnvironmentVariable("FEDACTORS_PYTHON", Python);
    }

    /// <summary>The Python of <c>tests/environment.yml</c>, which <c>.ci/run</c> creates.</summary>
    public static string TorchPython => Path.Combine(Checkout.Root, "artifacts", "torch", "bin", "python3");

    /// <summary>Fails the running test unless the test or its class has the category.</summary>
    public static void RequireCategory(string category)
    {
        if (!TestContext.CurrentContext.Test.AllCategories().Contains(category))
            Assert.Fail($"This test needs more than the .NET SDK. Give it the category {category}.");
    }

    /// <summary>Fails the running test unless it declares <see cref="Programs"/> and the program exists.</summary>
    /// <param name="package">The package that installs the program.</param>
    public static void RequireProgram(string path, string package)
    {
        RequireCategory(Programs);
        if (!File.Exists(path))
            Assert.Fail($"{path} is missing. Install the package '{package}'.");
    }

    /// <summary>Fails the running test unless it declares <see cref="Root"/> and runs as root.</summary>
    public static void RequireRoot()
    {
        RequireCategory(Root);
        if (!Environment.IsPrivilegedProcess)
            Assert.Fail("Run this test as root.");
    }

    /// <summary>The path of Debian's Chromium. Fails the running test if it is missing.</summary>
    public static string FindBrowser()
    {
        const string Chromium = "/usr/bin/chromium-headless-shell";
        RequireCategory(Browser);
        if (!File.Exists(Chromium))
            Assert.Fail($"There is no browser at {Chromium}. Install the package 'chromium-headless-shell'.");
        return Chromium;
    }

    /// <summary>Skips the running test if the hardware is absent.</summary>
    public static void SkipWithoutHardware(bool isPresent, string hardware)
    {
        if (!isPresent)
            Assert.Ignore($"This machine has no {hardware}.");
    }
}
