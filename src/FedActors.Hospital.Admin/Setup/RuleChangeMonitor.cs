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
    private readonly OptOutFile _optOuts = new(started);
    private string? _stamp;

    /// <summary>Costs a few system calls, unless a file has changed.</summary>
    /// <exception cref="FaultException">The study log cannot be written.</exception>
    public void NoteChange()
    {
        var optOutFile = _optOuts.Locate();
        var policyFile = started.Settings.Privacy?.Policy;
        var stamp = $"{FileStamp.Of(policyFile)} {FileStamp.Of(optOutFile)}";
        if (stamp == _stamp)
            return;
        // A file that cannot be read has a hash of its own, so the other file's change is still noted.
        var limits = started.Settings.Limits;
        var policy = policyFile is null ? Hash(JsonSerializer.Serialize(limits)) : HashFile(policyFile);
        var optOuts = optOutFile is null ? Hash("") : HashFile(optOutFile);
        if (Describe(studyLog.Read(), policy, optOuts) is not null)
            studyLog.Write(current => Describe(current, policy, optOuts));
        _stamp = stamp;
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
}
