using FedActors.Analyses.Training;
using FedActors.Core.Settings;
using FedActors.Runtime.Hocon;

namespace FedActors.Client.JobFiles;

/// <summary>Reads <c>job.privacy</c>.</summary>
internal static class PrivacySection
{
    public static PrivacyPlan Read(HoconReader reader)
    {
        var plan = SettingReader.Read<PrivacyPlan>(reader);
        if (!reader.IsFaulty("clip") && reader.Text("clip", "auto") == "auto")
            plan = plan with { Clip = 1, DerivesClip = true };
        CheckProfiles(reader.Section("profiles"));
        var mode = reader.IsFaulty("mode") ? (PrivacyMode?)null : plan.Mode;
        foreach (var fault in JobPrivacy.CheckPrivacy(plan with { Mode = mode ?? PrivacyMode.Off }).ToArray())
            if (!reader.IsFaulty(fault.Where))
                reader.Report(fault.Number, fault.What, fault.Where, fault.Fix);
        reader.Done();
        return plan;
    }

    // A profile's values are only read for the job's own mode. Here only the names of modes and sections are checked.
    private static void CheckProfiles(HoconReader profiles)
    {
        foreach (var mode in Enum.GetValues<PrivacyMode>().Where(mode => mode != PrivacyMode.Off).Select(Names.Of))
        {
            var profile = profiles.Section(mode);
            foreach (var section in (string[])["training", "cohort", "secure-aggregation", "privacy", "evaluation"])
                profile.Section(section);
            profile.Done();
        }
        profiles.Done();
    }
}
