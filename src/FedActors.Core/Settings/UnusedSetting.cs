using FedActors.Protocol.Settings;

namespace FedActors.Core.Settings;

/// <summary>A setting that would have no effect in a job. A job file that specifies it is refused.</summary>
/// <param name="Key">Its path below <c>job</c>.</param>
/// <param name="Reason">Completes "It has no effect, because".</param>
/// <param name="Alternative">Completes "Remove it, or".</param>
public sealed record UnusedSetting(string Key, string Reason, string Alternative)
{
    /// <summary>Several settings for one reason.</summary>
    public static IEnumerable<UnusedSetting> List(string reason, string alternative, params IEnumerable<string> keys) =>
        keys.Select(key => new UnusedSetting(key, reason, alternative));

    /// <summary>The settings that this privacy mode does not read, in any analysis.</summary>
    /// <param name="isModeGiven">Whether the job specifies its mode, instead of leaving it to the epsilon.</param>
    public static IEnumerable<UnusedSetting> ListForPrivacy(PrivacyPlan privacy, bool isModeGiven)
    {
        if (privacy.Mode == PrivacyMode.Off)
        {
            var keys = SettingFields.Of(typeof(PrivacyPlan)).Select(field => $"privacy.{field.Key}")
                .Except(["privacy.mode"]);
            if (isModeGiven)
                return List("mode = off adds no noise", "set privacy.mode = patient-distributed", keys);
            return List("a job without an epsilon or a privacy mode has no differential privacy",
                "set privacy.epsilon (or privacy.mode, if you set a noise multiplier)", keys);
        }
        if (privacy.IsDistributed)
            return List("the clip bounds the sums of shared noise", "set privacy.clip", "secure-aggregation.range");
        return List("each hospital adds all the noise itself", "set privacy.mode = patient-distributed",
            "privacy.minimum-survivors", "privacy.minimum-survivor-share", "privacy.assumed-colluders");
    }

    /// <summary>The settings that only a training reads.</summary>
    public static IEnumerable<UnusedSetting> ListWithoutTraining(JobContext job)
    {
        const string Train = $"set analysis = {JobSettings.DefaultAnalysis}";
        var idle = List($"the analysis {job.Settings.Analysis} trains no model", Train,
            "start-from", "participation.fraction", "participation.minimum-sample-share", "secure-aggregation.range",
            "secure-aggregation.ring-bits");
        if (job.HasNoise)
            return idle;
        return idle.Append(new UnusedSetting("secure-aggregation.weight-cap", "exact sums cap no hospital", Train));
    }
}
