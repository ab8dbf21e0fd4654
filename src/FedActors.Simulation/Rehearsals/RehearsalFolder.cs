using FedActors.Client.Results;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Runners.Processes;
using FedActors.Simulation.Patients;

namespace FedActors.Simulation.Rehearsals;

/// <summary>The folder of a rehearsal. Each rehearsal begins anew, but deletes only what a rehearsal wrote.</summary>
public static class RehearsalFolder
{
    /// <summary>Holds one folder for each node.</summary>
    public const string Nodes = "nodes";

    /// <summary>Holds the federation's roots and its list of members.</summary>
    public const string Office = "office";

    /// <summary>Holds the job and the patients of the demo.</summary>
    public const string Sample = "demo-job";

    /// <summary>Holds the results of a study's jobs.</summary>
    internal const string Results = "results";

    private const string Marker = ".rehearsal";

    private static readonly string[] Folders = [Nodes, Office, Sample];

    /// <summary>Locks the folder, and removes an earlier rehearsal from it.</summary>
    /// <exception cref="FaultException">FA-3001 to FA-3003: the folder cannot be written, is in use, or holds other
    /// work.</exception>
    public static OutputFolder Open(string path, bool force = false)
    {
        var results = new ResultFolder(path);
        var isOwn = results.Contains(Marker) && !results.Contains("state.db") && !results.Contains("summary.json");
        // A folder 'nodes' that is not ours could hold the keys and ledgers of a real federation.
        _ = new FolderClaim(path, isOwn, force, [.. Folders, Results, "state.db"]);
        return OutputFolder.Lock(path, _ =>
        {
            File.WriteAllText(Path.Combine(path, Marker), "The next rehearsal in this folder replaces this one.\n");
            results.Clear();
            File.Delete(Path.Combine(path, "state.db"));
            DeleteWorkFolders(Path.Combine(path, Nodes));
            foreach (var entry in Folders.Select(name => Path.Combine(path, name)))
            {
                if (Directory.Exists(entry))
                    Directory.Delete(entry, recursive: true);
                else
                    File.Delete(entry);
            }
            // Each node gets a copy of its patients.
            PrivateFile.EnsureFolder(Path.Combine(path, Nodes));
        });
    }

    /// <summary>The folder in which the scripts of a rehearsal's node work.</summary>
    internal static string LocateTrainers(string node) => Path.Combine(node, "state", "trainers");

    // A script of an earlier rehearsal may still be running.
    private static void DeleteWorkFolders(string nodes)
    {
        if (!Directory.Exists(nodes))
            return;
        foreach (var node in Directory.GetDirectories(nodes))
            UntrustedFiles.DeleteFolder(LocateTrainers(node));
    }
}
