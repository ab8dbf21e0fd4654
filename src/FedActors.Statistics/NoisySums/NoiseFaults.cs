using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;

namespace FedActors.Statistics.NoisySums;

/// <summary>Errors and warnings for analyses with differential privacy.</summary>
public static class NoiseFaults
{
    /// <summary>A figure in this differentially private result is hidden because the noise makes it unreliable. This
    /// decision is based only on the noisy aggregates.</summary>
    /// <remedy>Include more patients, request fewer terms or groups, or increase <c>privacy.epsilon</c>. Each new job
    /// spends more budget, so try your changes with <c>fedactors privacy plan</c> and <c>fedactors simulate</c>
    /// first.</remedy>
    public static readonly FaultNumber HiddenByNoise = new(4128, ExitCode.Done);

    /// <summary>A numeric column in this differentially private regression appears to have a long tail: its declared
    /// range extends more than five times as far above its noisy centre as below it. Clipping can then bias the
    /// slopes.</summary>
    /// <remedy>Use the formula suggested in the warning, which caps the column, and update any contrasts to the new
    /// term names. If the range is simply too wide, declare a lower maximum. Each new job spends more budget, so
    /// simulate it first.</remedy>
    public static readonly FaultNumber LongTail = new(4137, ExitCode.Done);

    /// <summary>Refuses a part of a job that no proof for noise covers.</summary>
    /// <param name="key">Below <c>job</c>.</param>
    /// <param name="alternative">What the user can do with differential privacy instead, in a sentence.</param>
    public static FaultException RefuseUnproven(string key, string part, string alternative) => SettingFault.Refuse(
        InputFaults.NotAllowedTogether, key, $"Differential privacy is not supported for {part}.",
        $"{alternative} Alternatively, remove the privacy settings.");
}
