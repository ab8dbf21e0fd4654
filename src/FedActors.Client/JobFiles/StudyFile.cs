using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using Akka.Configuration;
using FedActors.Analyses;
using FedActors.Client.Faults;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Studies;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Monitoring;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Reports.Studies;

namespace FedActors.Client.JobFiles;

/// <summary>Reads a study file on the researcher's machine. <c>hocon/study.conf</c> shows every key.</summary>
public static class StudyFile
{
    public const string Key = "study";

    /// <summary>Reads the study, and the files of its planned jobs.</summary>
    /// <param name="catalog">Null for the built-in analyses.</param>
    /// <param name="onNote">Is told of each job that tests the model of a simulation.</param>
    /// <exception cref="FaultException">A file has faults. The exception holds all faults of that file.</exception>
    public static StudyPlan Read(string path, AnalysisCatalog? catalog = null, Action<string>? onNote = null) =>
        Read(path, catalog, onNote, begun: []);

    /// <param name="begun">As <see cref="PlanCompiler.Begun"/>.</param>
    internal static StudyPlan Read(
        string path, AnalysisCatalog? catalog, Action<string>? onNote, ImmutableArray<CompiledJob> begun)
    {
        var plan = ReadWithoutJobs(path);
        var compiler = new PlanCompiler(plan, catalog ?? AnalysisCatalog.BuiltIn)
        {
            OnSimulatedModel = fault => onNote?.Invoke(fault.What),
            Begun = begun,
        };
        var entries = compiler.Compile([.. ListJobFiles(path)!.Select(JobSource.Read)]);
        return plan with { Jobs = [.. entries.Select(entry => entry.Job)] };
    }

    /// <exception cref="FaultException">The file has faults. The exception holds all of them.</exception>
    public static StudyPlan ReadWithoutJobs(string path) => ReadWithoutJobs(Parse(path), path);

    /// <param name="path">The name that faults show.</param>
    internal static StudyPlan ReadWithoutJobs(Config config, string path)
    {
        var faults = new List<Fault>();
        HoconReader.ReportStrayKeys(config, Key, path, faults);
        var study = HoconReader.Of(config, Key, path, faults);
        var plan = new StudyPlan(
            study.NonEmptyText("name", "The name is empty.", "Give the study a name."),
            study.NonEmptyText("purpose", "The purpose is empty.",
                "Tell the data officers what question the study addresses."),
            study.Text("ethics", ""), ReadDate(study, "ends"),
            [.. ReadList(study, "people").Order(StringComparer.Ordinal)],
            ReadHospitals(study),
            study.NonEmptyText("dataset", "The dataset is empty.", "'fedactors datasets list' shows them."),
            ReadList(study, "columns"), Jobs: [])
        {
            Title = study.Text("title", ""),
            Legal = ReadLegal(study.Section("legal")),
            Variables = DefinitionSection.ReadVariables(study),
            Populations = DefinitionSection.ReadPopulations(study),
            Explore = study.Has("explore") ? ReadExploration(study.Section("explore")) : new([], Jobs: 0),
            MinimumCount = ReadMinimumCount(study),
            Networks = study.Switch("networks", otherwise: true) ? null : false,
        };
        if (study.Has("privacy"))
            plan = ReadPrivacy(study.Section("privacy"), plan);
        ListJobFiles(study);
        study.ReportUnknownKeys();
        return faults.Count == 0 ? plan : throw new FaultException(faults);
    }

    /// <summary>Makes the checks that each hospital will make. The hub cannot, because it reads no job.</summary>
    /// <returns>The planned jobs.</returns>
    /// <exception cref="FaultException">The study or one of its jobs has faults.</exception>
    public static ImmutableArray<StudyJob> Check(StudyPlan plan, AnalysisCatalog catalog)
    {
        if (plan.Explore.Analyses.FirstOrDefault(name => catalog.Find(name) is null) is { } unknown)
            throw new FaultException(new Fault(JobFaults.UnknownAnalysis, $"There is no analysis '{unknown}'.",
                "study.explore.analyses",
                $"Choose from: {string.Join(", ", catalog.Kinds.Select(kind => kind.Name))}."));
        var unsigned = new SignedStudy(Federation: default, plan, plan.People[0], Signature: default);
        new RequestCostCheck(catalog, ThreadClock.Limit).Read(unsigned);
        var planned = new StudyReader(catalog.Create).CheckPlanned(unsigned).Known;
        foreach (var job in planned)
        {
            if (job.Run.FindFaults(plan.Hospitals, $"job {job.Context.ShortName}") is [_, ..] faults)
                throw new FaultException(faults);
        }
        return planned;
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

    /// <summary>The paths of planned jobs, in the order in which they run.</summary>
    public static IReadOnlyList<string> SortJobFiles(IReadOnlyList<string> paths)
    {
        try
        {
            return PlanCompiler.Sort([.. paths.Select(JobSource.Read)]).ConvertAll(job => job.Path);
        }
        catch (FaultException)
        {
            // A faulty job fails when it is run, and does not stop the other jobs.
            return paths;
        }
    }

    /// <summary>The content of the section <c>study</c>, as <see cref="HoconWriter"/> takes it.</summary>
    /// <inheritdoc cref="ListJobFiles(string)" path="/exception"/>
    public static JsonObject ListKeys(string path) => HoconReader.Of(Parse(path), Key, path, []).ToTree();

    private static Config Parse(string path)
    {
        const string Fix = "Specify the path of a study file. hocon/study.conf shows every key.";
        return HoconFile.Parse(HoconStructure.ReadFile(path, ClientFaults.JobFileMissing, Fix), path);
    }

    private static List<string> ListJobFiles(HoconReader study) =>
        [.. study.Texts("jobs").Select(file => Path.Combine(study.Folder, file))];

    private static ImmutableArray<string> ReadList(HoconReader study, string key)
    {
        var items = study.Texts(key);
        if (items.Count == 0 && !study.IsFaulty(key))
            study.Report(InputFaults.MissingKey, $"The study has no {key} listed.", key, $"Write {key} = [a, b, c].");
        return [.. items.Distinct()];
    }

    private static ImmutableArray<HospitalId> ReadHospitals(HoconReader study) =>
        ReadList(study, "hospitals").IsEmpty ? [] : study.Hospitals("hospitals").Sort();

    private static DateOnly ReadDate(HoconReader study, string key)
    {
        var text = study.Text(key);
        var isDate = DateOnly.TryParseExact(
            text, "yyyy-MM-dd", CultureInfo.InvariantCulture, DateTimeStyles.None, out var date);
        if (!isDate && !study.IsFaulty(key))
            study.Report(
                InputFaults.WrongType, $"'{text}' is not a date.", key,
                    "Specify the study's last day, for example 2027-12-31.");
        return date;
    }

    private static int ReadMinimumCount(HoconReader study) => study.Has("minimum-count")
        ? (int)study.Integer("minimum-count", 1, StudyRules.MaxMinimumCount)
        : StudyPlan.DefaultMinimumCount;

    private static LegalFacts ReadLegal(HoconReader legal)
    {
        var facts = new LegalFacts(
            legal.Text("controller", ""), legal.Text("basis", ""), legal.Text("permit", ""), legal.Text("contact", ""));
        legal.ReportUnknownKeys();
        return facts;
    }

    private static ExploratoryJobs ReadExploration(HoconReader explore)
    {
        var exploration = new ExploratoryJobs(
            [.. explore.Texts("analyses").Distinct()], (int)explore.Integer("jobs", 0, StudyRules.MaxJobs));
        explore.ReportUnknownKeys();
        return exploration;
    }

    private static StudyPlan ReadPrivacy(HoconReader privacy, StudyPlan plan)
    {
        var budget = new PrivacyBudget(
            privacy.Number("epsilon", 1e-6, PrivacyRange.MaxEpsilon), privacy.Number("delta", 1e-300, 0.5));
        if (privacy.Has("unplanned-jobs"))
            plan = plan with { UnplannedJobs = (int)privacy.Integer("unplanned-jobs", 0, StudyRules.MaxJobs) };
        privacy.ReportUnknownKeys();
        return plan with { Budget = budget };
    }
}
