using System.IO.Compression;
using System.Text;
using System.Text.RegularExpressions;
using FedActors.Client.Connection;
using FedActors.Client.Consoles;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;

namespace FedActors.Attacks.Tests.LyingHub;

/// <summary>A person's machine: her folder, her commands and her console. They run the code that we ship.</summary>
/// <param name="folder">Null for a new one. The desk deletes it at its end.</param>
internal sealed partial class Desk(TimeProvider clock, string? folder = null) : IAsyncDisposable
{
    private const string Identity = "identity";

    private RunningConsole? _console;
    private ConsoleUser? _user;
    private ConsoleClient? _browser;
    private string _token = "";

    public string Folder { get; } = folder is null
        ? Directory.CreateTempSubdirectory("fedactors-desk-").FullName
        : Directory.CreateDirectory(folder).FullName;

    public string IdentityFolder => Path.Combine(Folder, Identity);

    /// <summary>Stands between the person's program and the hub.</summary>
    public Func<HttpMessageHandler, HttpMessageHandler> Intercept { get; set; } = real => real;

    /// <summary>All files, by relative path.</summary>
    public Dictionary<string, byte[]> ReadFiles() => Directory.EnumerateFiles(Folder, "*", SearchOption.AllDirectories)
        .ToDictionary(file => Path.GetRelativePath(Folder, file), File.ReadAllBytes);

    public void Write(string name, ReadOnlySpan<byte> content)
    {
        var file = Path.Combine(Folder, name);
        PrivateFile.EnsureFolder(Path.GetDirectoryName(file)!);
        PrivateFile.WriteAllBytes(file, [.. content], isFlushed: false);
    }

    /// <summary>Leaves exactly these files in the folder.</summary>
    public void Restore(Dictionary<string, byte[]> files)
    {
        var present = ReadFiles();
        foreach (var name in present.Keys.Except(files.Keys))
            File.Delete(Path.Combine(Folder, name));
        foreach (var inner in Directory.GetDirectories(Folder, "*", SearchOption.AllDirectories).OrderDescending())
        {
            if (!Directory.EnumerateFileSystemEntries(inner).Any())
                Directory.Delete(inner);
        }
        foreach (var (name, content) in ListChanges(present, files))
            Write(name, content);
    }

    /// <summary>Starts the console and logs in, unless that is done.</summary>
    public async Task OpenConsoleAsync()
    {
        if (_console is not null)
            return;
        _user = new ConsoleUser(await ConnectAsync(default));
        _console = await RunningConsole.StartAsync(_user, port: 0, clock);
        _browser = new ConsoleClient(_console.IssueLink());
        await _browser.LogInAsync();
        _token = await _browser.ReadTokenAsync();
    }

    /// <summary>Runs the scene's command. The outcome does not say what was sent.</summary>
    public async Task<Outcome> RunAsync(Scene scene)
    {
        var outcome = scene.UsesConsole ? await BrowseAsync(scene.Command) : Type(scene.Command);

        var written = ListChanges(scene.Files, ReadFiles()).Where(file => !IsIgnored(file.Key));
        var deleted = scene.Files.Keys.Where(name => !File.Exists(Path.Combine(Folder, name)));
        var changes = written.Select(file => Describe(file.Key, file.Value)).Concat(deleted.Select(name => $"-{name}"));
        return outcome with { Saved = [.. outcome.Saved, .. changes] };
    }

    public async ValueTask DisposeAsync()
    {
        _browser?.Dispose();
        if (_console is not null)
            await _console.DisposeAsync();
        Directory.Delete(Folder, recursive: true);
    }

    // Later commands show what the machine remembers of studies. A request to join has new signatures each time.
    private static bool IsIgnored(string name) =>
        name.StartsWith($"{Identity}/studies", StringComparison.Ordinal) || name == $"{Identity}/request.json";

    private static IEnumerable<KeyValuePair<string, byte[]>> ListChanges(
        Dictionary<string, byte[]> before, Dictionary<string, byte[]> after) =>
        after.Where(file => before.GetValueOrDefault(file.Key)?.SequenceEqual(file.Value) != true);

    // An archive holds the times of its files.
    private static string Describe(string name, byte[] content)
    {
        if (!content.AsSpan().StartsWith("PK"u8))
            return $"{name} {Protocol.Cryptography.Digest.Of(content)}";
        using var archive = new ZipArchive(new MemoryStream(content));
        return $"{name} {string.Join(' ', archive.Entries.Select(entry => $"{entry.FullName}={entry.Crc32}").Order())}";
    }

    private Task<HubEndpoint> ConnectAsync(CancellationToken cancellationToken) => HubEndpoint.ConnectAsync(
        IdentityFolder, ProxyOptions.OfSystem with { Intercept = real => Intercept(real) },
        new ProgressLog(_ => { }, clock), cancellationToken);

    private Outcome Type(string command)
    {
        var words = command.Split(' ').Select(word => word.Replace("~", Folder));
        var (exit, output, error) = Fedactors.RunHere(clock, Intercept, [.. words, "--identity", IdentityFolder]);
        return new Outcome(HasStopped: exit != 0, output + error);
    }

    private async Task<Outcome> BrowseAsync(string command)
    {
        if (await ReconnectAsync() is { } fault)
            return new Outcome(HasStopped: true, $"{fault}");
        var path = command.Split(' ')[1][1..];
        if (command.StartsWith("DOWNLOAD", StringComparison.Ordinal))
        {
            var (status, bytes) = await _browser!.DownloadAsync(path);
            return status == 200
                ? new Outcome(HasStopped: false, "") { Saved = [Describe("download", bytes)] }
                : Read(status, Encoding.UTF8.GetString(bytes));
        }
        var page = command.StartsWith("POST", StringComparison.Ordinal)
            ? await _browser!.PostAsync(path, _token, "Because.")
            : await _browser!.GetAsync(path);
        return Read(page.Status, page.Html);

        static Outcome Read(int status, string html) =>
            new(HasStopped: status != 200, System.Net.WebUtility.HtmlDecode(FormToken().Replace(html, "")));
    }

    // With a new connection, the console has forgotten all that it had decrypted. Returns why it has no new one.
    private async Task<Fault?> ReconnectAsync()
    {
        try
        {
            _user!.Hub = await ConnectAsync(default);
            return null;
        }
        catch (FaultException e)
        {
            return e.Faults[0];
        }
    }

    [GeneratedRegex("name=\"token\" value=\"[^\"]+\"")]
    private static partial Regex FormToken();
}

/// <summary>All that a command has done.</summary>
/// <param name="HasStopped">Whether it has ended with a fault.</param>
internal sealed record Outcome(bool HasStopped, string Shown)
{
    /// <summary>Each changed file, with the hash of its content.</summary>
    public HashSet<string> Saved { get; init; } = [];

    /// <summary>Each request that has a body.</summary>
    public HashSet<string> Sent { get; init; } = [];
}
