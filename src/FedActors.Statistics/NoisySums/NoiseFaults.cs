using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;

namespace FedActors.Statistics.NoisySums;

/// <summary>The faults and warnings of the analyses with differential privacy.</summary>
public static class NoiseFaults
{
    /// <summary>A warning in a result with differential privacy. The noise makes a figure unreliable, so the result
    /// hides it. The rule reads only noisy sums.</summary>
    /// <remedy>Include more patients, ask for fewer terms or groups, or raise <c>privacy.epsilon</c>. Each new job
    /// costs budget, so try it with <c>fedactors privacy plan</c> and <c>fedactors simulate</c> first.</remedy>
    public static readonly FaultNumber HiddenByNoise = new(4128, ExitCode.Done);

    /// <summary>A warning in a regression with differential privacy. A number seems to have a long tail: its declared
    /// range reaches over five times as far above its noisy centre as below it. Clipping can then bias the
    /// slopes.</summary>
    /// <remedy>Use the formula in the warning, which caps the number, and give any contrasts the new names of its
    /// terms. If the range is only too wide, declare a lower maximum. Each new job costs budget, so simulate it
    /// first.</remedy>
    public static readonly FaultNumber LongTail = new(4137, ExitCode.Done);

    /// <summary>Refuses a part of a job that no proof for noise covers.</summary>
    /// <param name="key">Below <c>job</c>.</param>
    /// <param name="alternative">What the user can do with differential privacy instead, in a sentence.</param>
    public static FaultException RefuseUnproven(string key, string part, string alternative) => SettingFault.Refuse(
        InputFaults.NotAllowedTogether, key, $"Differential privacy is not supported for {part}.",
        $"{alternative} Or remove the privacy settings.");
}
