using System.Text;
using System.Text.Json;
using FedActors.Hospital.Approvals;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Admin.Setup;

/// <summary>Notes each change of the policy and of the list of opt-outs in the study log. Not thread-safe.
/// </summary>
/// <param name="started">The node file as it was at the start.</param>
public sealed class RuleChangeMonitor(HospitalNode started, IStoredStudyLog studyLog, TimeProvider clock)
{
    private string? _optOutFile;
    private string? _nodeStamp;
    private string? _stamp;

    /// <summary>Costs a few system calls, unless a file has changed.</summary>
    /// <exception cref="FaultException">The study log cannot be written.</exception>
    public void NoteChange()
    {
        FollowNodeFile();
        var policyFile = started.Settings.Privacy?.Policy;
        var stamp = $"{Stamp(policyFile)} {Stamp(_optOutFile)}";
        if (stamp == _stamp)
            return;
        // A file that cannot be read has a hash of its own, so the other file's change is still noted.
        var limits = started.Settings.Limits;
        var policy = policyFile is null ? Hash(JsonSerializer.Serialize(limits)) : HashFile(policyFile);
        var optOuts = _optOutFile is null ? Hash("") : HashFile(_optOutFile);
        if (Describe(studyLog.Read(), policy, optOuts) is not null)
            studyLog.Write(current => Describe(current, policy, optOuts));
        _stamp = stamp;
    }

    private static string Stamp(string? path) => path is not null && new FileInfo(path) is { Exists: true } link
        ? StampTarget(link)
        : $"{path}";

    // A mounted secret is a link whose target is replaced.
    private static string StampTarget(FileInfo link)
    {
        try
        {
            var file = link.ResolveLinkTarget(returnFinalTarget: true) as FileInfo ?? link;
            return $"{file.FullName} {file.Length} {file.LastWriteTimeUtc.Ticks}";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return link.FullName;
        }
    }

    private static Digest Hash(string text) => Digest.Of(Encoding.UTF8.GetBytes(text));

    private static Digest HashFile(string path)
    {
        try
        {
            return Digest.Of(File.ReadAllBytes(path));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return default;
        }
    }

    private StudyEvent.RulesNoted? Describe(StudyLog current, Digest policy, Digest optOuts)
    {
        var noted = new StudyEvent.RulesNoted(clock.GetUtcNow(), policy, optOuts);
        if (current.Rules.LastOrDefault() is not { } last)
            return noted;
        if (last.Policy == policy && last.OptOuts == optOuts)
            return null;
        return noted with { IsNewPolicy = last.Policy != policy, AreNewOptOuts = last.OptOuts != optOuts };
    }

    // The node file can name another list while the node runs. If it has a fault, the last sound one counts.
    private void FollowNodeFile()
    {
        var stamp = Stamp(started.File);
        if (stamp == _nodeStamp)
            return;
        _optOutFile = _nodeStamp is null ? started.Settings.OptedOut : ReadOptOutFile();
        _nodeStamp = stamp;
    }

    private string? ReadOptOutFile()
    {
        try
        {
            return started.ReadAgain().Settings.OptedOut;
        }
        catch (FaultException)
        {
            return _optOutFile;
        }
    }
}
