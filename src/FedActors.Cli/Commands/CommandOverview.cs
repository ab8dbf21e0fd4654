namespace FedActors.Cli.Commands;

/// <summary>The text of <c>fedactors --help</c>: the commands by role, on one screen.</summary>
internal static class CommandOverview
{
    private const int NameWidth = 10, ColumnWidth = 48;

    private static readonly Role[] Roles =
    [
        new("Researcher",
            new("demo", "try a federation in the browser"),
            new("data", "inspect a table and draft a job"),
            new("simulate", "run a job on simulated hospitals"),
            new("rehearse", "run a job on nodes on this machine"),
            new("datasets", "show the hospitals' datasets"),
            new("study", "propose a study"),
            new("job", "run and manage jobs at a hub"),
            new("privacy", "plan the noise of a job"),
            new("result", "check an exported result"),
            new("predict", "apply a model to new patients"),
            new("adapt", "fit a model to one hospital"),
            new("notebook", "serve the packages for Python and R")),
        new("Data officer",
            new("console", "review studies in the browser"),
            new("study", "approve or decline a study"),
            new("policy", "check a job against the policy"),
            new("releases", "show the hospital's disclosure log"),
            new("incidents", "see why private jobs have stopped"),
            new("findings", "see findings in the hospital's data")),
        new("Operator of a hospital's node or a hub",
            new("join", "create a key and request admission"),
            new("key", "protect a key with a passphrase"),
            new("config", "check a configuration file"),
            new("doctor", "check whether a node is ready"),
            new("backup", "back up a node to an encrypted file"),
            new("restore", "restore a node from a backup")),
        new("Hub operator and federation office",
            new("office", "invite, admit and revoke members"),
            new("members", "list members and fetch join requests"),
            new("hospitals", "show, suspend and resume hospitals"),
            new("cluster", "show the hub's own nodes"),
            new("rounds", "show a job's aggregations"),
            new("audit", "show who did what, check a journal")),
    ];

    /// <param name="purpose">The first line.</param>
    public static IReadOnlyList<string> Write(string purpose)
    {
        List<string> lines = [purpose, "Usage: fedactors COMMAND [options]"];
        foreach (var role in Roles)
        {
            lines.Add($"{role.Title}:");
            lines.AddRange(role.Commands.Chunk(2).Select(WriteLine));
        }
        lines.Add("");
        lines.Add("'fedactors COMMAND --help' shows options and an example. --json writes one JSON document.");
        lines.Add("'fedactors --version' shows the version. To get started: fedactors demo");
        return lines;
    }

    private static string WriteLine(Entry[] commands)
    {
        var cells = commands.Select(command => $"  {command.Name,-NameWidth}{command.Summary}".PadRight(ColumnWidth));
        return string.Concat(cells).TrimEnd();
    }

    private sealed record Role(string Title, params Entry[] Commands);

    private sealed record Entry(string Name, string Summary);
}
