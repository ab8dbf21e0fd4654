namespace FedActors.Runners.Processes;

/// <summary>
/// Follows the processes of a program on Linux: its first one, its process group, and all of their descendants. Another
/// process of the machine does not become one of them, so most looks skip it. Not thread-safe.
/// </summary>
internal sealed class ProcessTree(int first)
{
    // Between two looks, a stranger can end, and a process of the program can get its number.
    private const int PollsPerFullScan = 10;

    private HashSet<int> _strangers = [];
    private int _polls;

    /// <summary>The program's processes at this moment.</summary>
    public List<ProcessStatus> List()
    {
        if (_polls++ % PollsPerFullScan == 0)
            _strangers.Clear();
        var ids = ProcessStatus.ListIds();
        var candidates = ProcessStatus.ReadAll(ids.Except(_strangers));
        var children = candidates.Where(process => !IsInGroup(process)).ToLookup(process => process.Parent);
        var members = candidates.FindAll(IsInGroup);
        for (var i = 0; i < members.Count; i++)
            members.AddRange(children[members[i].Id]);
        _strangers = [.. ids.Except(members.Select(member => member.Id))];
        return members;
    }

    private bool IsInGroup(ProcessStatus process) => process.Id == first || process.Group == first;
}
