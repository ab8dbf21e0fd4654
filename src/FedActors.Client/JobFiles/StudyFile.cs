using System.Collections.Immutable;
using System.Globalization;
using Akka.Configuration;
using FedActors.Analyses;
using FedActors.Client.Faults;
using FedActors.Core.Privacy;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Hocon;

namespace FedActors.Client.JobFiles;

/// <summary>Reads a study file on the researcher's machine. <c>hocon/study.conf</c> shows every key.</summary>
public static class StudyFile
{
    public const string Key = "study";

    /// <summary>Reads the study, and the files of its planned jobs.</summary>
    /// <param name="catalog">Null for the built-in analyses.</param>
    /// <exception cref="FaultException">A file has faults. The exception holds all faults of that file.</exception>
    public static StudyPlan Read(string path, AnalysisCatalog? catalog = null)
    {
        var config = Parse(path);
        var faults = new List<Fault>();
        HoconReader.ReportStrayKeys(config, Key, path, faults);
        var study = HoconReader.Of(config, Key, path, faults);
        var plan = new StudyPlan(
            study.Filled("name", "The name is empty.", "Name the study."),
            study.Filled("purpose", "The purpose is empty.", "Tell the data officers what the study asks."),
            study.Text("ethics", ""), ReadDay(study, "ends"),
            [.. ReadList(study, "people").Order(StringComparer.Ordinal)],
            ReadHospitals(study),
            study.Filled("dataset", "The dataset is empty.", "'fedactors datasets list' shows them."),
            ReadList(study, "columns"), Jobs: [], ReadBudget(study));
        var files = ListJobFiles(study);
        study.Done();
        if (faults.Count > 0)
            throw new FaultException(faults);
        return plan with { Jobs = [.. files.Select(ReadJob)] };

        CompiledJob ReadJob(string file) => JobSubmission.Prepare(JobFile.Open(file, [], catalog), plan).Job;
    }

    /// <summary>The paths of a study's planned jobs; null if the file is no study file.</summary>
    /// <exception cref="FaultException">The file cannot be read, or is not HOCON.</exception>
    public static IReadOnlyList<string>? ListJobFiles(string path)
    {
        if (!File.Exists(path))
            return null;
        var config = Parse(path);
        return config.HasPath(Key) ? ListJobFiles(HoconReader.Of(config, Key, path, [])) : null;
    }

    private static Config Parse(string path)
    {
        const string Fix = "Give the path of a study file. hocon/study.conf shows every key.";
        return HoconFile.Parse(HoconStructure.ReadFile(path, ClientFaults.JobFileMissing, Fix), path);
    }

    private static List<string> ListJobFiles(HoconReader study) =>
        [.. study.Texts("jobs").Select(file => Path.Combine(study.Folder, file))];

    private static ImmutableArray<string> ReadList(HoconReader study, string key)
    {
        var items = study.Texts(key);
        if (items.Count == 0 && !study.IsFaulty(key))
            study.Report(InputFaults.MissingKey, $"The study lists no {key}.", key, $"Write {key} = [a, b, c].");
        return [.. items.Distinct()];
    }

    private static ImmutableArray<HospitalId> ReadHospitals(HoconReader study) =>
        ReadList(study, "hospitals").IsEmpty ? [] : study.Hospitals("hospitals").Sort();

    private static DateOnly ReadDay(HoconReader study, string key)
    {
        var text = study.Text(key);
        var isDay = DateOnly.TryParseExact(
            text, "yyyy-MM-dd", CultureInfo.InvariantCulture, DateTimeStyles.None, out var day);
        if (!isDay && !study.IsFaulty(key))
            study.Report(
                InputFaults.WrongType, $"'{text}' is not a date.", key, "Write the last day, as in 2027-12-31.");
        return day;
    }

    private static PrivacyBudget? ReadBudget(HoconReader study)
    {
        if (!study.Has("privacy"))
            return null;
        var privacy = study.Section("privacy");
        var budget = new PrivacyBudget(
            privacy.Number("epsilon", 1e-6, PrivacyRange.LargestEpsilon), privacy.Number("delta", 1e-300, 0.5));
        privacy.Done();
        return budget;
    }
}
