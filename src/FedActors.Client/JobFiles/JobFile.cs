using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Akka.Configuration;
using FedActors.Analyses.Training;
using FedActors.Client.Faults;
using FedActors.Core.Faults;
using FedActors.Core.Settings;
using FedActors.Data;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Faults;
using FedActors.Runtime.Hocon;

namespace FedActors.Client.JobFiles;

/// <summary>
/// A job file. Command-line overrides replace its values, and <c>reference.conf</c> gives the defaults.
/// </summary>
public sealed class JobFile
{
    private static readonly ImmutableArray<string> Sections =
        ["model", "training", "cohort", "secure-aggregation", "privacy", "evaluation", "data"];

    private readonly Config _config;

    private JobFile(string path, Config config) => (Path, _config) = (path, config);

    // The keys that the text and its profile give, and those of the command line. Neither has defaults.
    private HashSet<string> WrittenKeys { get; init; } = [];

    private HashSet<string> OverriddenKeys { get; init; } = [];

    private string Text { get; init; } = "";

    private Config Defaults { get; init; } = Reference.Config;

    /// <summary>Whether <see cref="Read"/> may open the files that the text names. A hub never does so for a submitted
    /// job: the text comes from another machine.</summary>
    internal bool MayOpenFiles { get; set; } = true;

    /// <summary>The path as it was given. Faults name this path.</summary>
    public string Path { get; }

    /// <summary>Reads the text. <see cref="Read"/> interprets the keys.</summary>
    /// <exception cref="FaultException">The file is missing or is not HOCON.</exception>
    public static JobFile Open(string path, IEnumerable<KeyValuePair<string, string>> overrides)
    {
        if (!File.Exists(path))
            throw new FaultException(new Fault(ClientFaults.JobFileMissing, $"There is no file '{path}'.",
                path, "Give the path of a job file, for example samples/breast-tumour/job.conf."));
        return Of(HoconStructure.ReadFile(path, ClientFaults.JobFileMissing, "Check that this user may read the file."),
            path, overrides);
    }

    /// <summary>Reads a text. <paramref name="path"/> is only the name that faults show.</summary>
    /// <exception cref="FaultException">The text is not HOCON.</exception>
    public static JobFile Of(string text, string path, IEnumerable<KeyValuePair<string, string>> overrides)
    {
        var own = Parse(text, path);
        if (own.HasPath("node"))
            throw new FaultException(new Fault(InputFaults.UnknownKey, "This is a node file, not a job file.",
                $"{path}: node",
                "Run a node file with 'fedactors-node --config'. A job file has only one section: job { ... }."));
        Config? set = null;
        foreach (var (key, value) in overrides)
        {
            // HOCON merges two sections. But a new list of inputs must not keep the old ones.
            if (key.Trim() is "job.inputs" or "job.target" or "job.dictionary")
                own = Parse($"{key} = []", path).WithFallback(own);
            set = Merge(Parse($"{key} = {Hocon(value)}", $"--set {key}={value}"), set);
        }
        var written = ListKeys(own);
        var overridden = ListKeys(set);
        var kind = TextAt(Merge(set, own), "job.model.kind");
        var given = Merge(set, own);
        written.UnionWith(ListKeys(ProfileOf(given)));
        var defaults = ChooseDefaults(given, kind).WithFallback(Reference.Config);
        var file = own.WithFallback(defaults);
        var config = Merge(set, file);
        if (ProfileOf(config) is { } profile)
            config = Merge(set, profile.WithFallback(file));
        return new JobFile(path, config)
        {
            WrittenKeys = written,
            OverriddenKeys = overridden,
            Text = text,
            Defaults = defaults,
        };
    }

    // Empty if the key holds no text. The reader reports that fault later.
    private static string TextAt(Config config, string path) =>
        config.HasPath(path) && config.GetValue(path).IsString() ? config.GetString(path) ?? "" : "";

    // The keys of job and of its sections.
    private static HashSet<string> ListKeys(Config? config)
    {
        if (config is null)
            return [];
        var job = HoconReader.Of(config, "job", "", []);
        var inner = job.Keys.Where(job.HasSection)
            .SelectMany(section => job.Section(section).Keys.Select(key => $"{section}.{key}"));
        return [.. job.Keys, .. inner];
    }

    private static Config ChooseDefaults(Config given, string kind)
    {
        // A finished model may be that of a program, which can need hours.
        if (given.HasPath($"job.model.{FinishedModel.Key}"))
            return DefaultsOf(Names.Of(ModelKind.External));
        if (IsExactFit(given))
            return ListExactDefaults();
        var isBuiltIn = kind != Names.Of(ModelKind.External);
        // Shared noise allows one step a round. The job takes as many steps in all as with the usual defaults.
        if (isBuiltIn && TextAt(given, "job.privacy.mode") == Names.Of(PrivacyMode.PatientDistributed))
            return ConfigurationFactory.ParseString("job.training { local-steps = 1, rounds = 300 }");
        return DefaultsOf(kind);
    }

    // A regression without noise gets its exact fit, unless the job names another algorithm.
    private static bool IsExactFit(Config given)
    {
        var regressions = Enum.GetValues<ModelKind>().Where(kind => ModelTraits.Of(kind).HasHessian).Select(Names.Of);
        return regressions.Append("").Contains(TextAt(given, "job.model.kind"))
            && TextAt(given, "job.privacy.mode") is "" or "off"
            && TextAt(given, "job.training.algorithm") is "" or "newton";
    }

    private static Config ListExactDefaults() => ConfigurationFactory.ParseString($$"""
        job.training { algorithm = newton, rounds = {{TrainingPlan.RoundsOfExactFit}} }
        job.evaluation.every = 1
        """);

    // A program may train for hours.
    private static Config DefaultsOf(string kind) => kind == Names.Of(ModelKind.External)
        ? ConfigurationFactory.ParseString("job.cohort.deadline = 24h")
        : Config.Empty;

    // A query on the command line needs no quotes of its own.
    private static string Hocon(string value) =>
        value.Contains(' ', StringComparison.Ordinal) && value.TrimStart() is not ['[' or '{' or '"', ..]
            ? $"\"\"\"{value}\"\"\""
            : value;

    private static Config Merge(Config? upper, Config? lower) =>
        upper is null ? lower! : lower is null ? upper : upper.WithFallback(lower);

    // The profile of the job's privacy mode. It replaces the job's own values, but command-line overrides win.
    private static Config? ProfileOf(Config config)
    {
        var mode = TextAt(config, "job.privacy.mode");
        var profile = $"job.privacy.profiles.{mode}";
        var isName = mode.Length > 0 && mode.All(c => char.IsAsciiLetterLower(c) || c == '-');
        return isName && config.HasPath(profile) && config.GetValue(profile).IsObject()
            ? config.GetValue(profile).AtKey("job")
            : null;
    }

    /// <summary>The weights that a program's job starts from; null if the job names no file with weights. Known after
    /// <see cref="Read"/>.</summary>
    public StartWeights? Start { get; private set; }

    /// <summary>What <c>model.from</c> names; null if the job has no such key. Known after <see cref="Read"/>.
    /// </summary>
    public FinishedModel? Finished { get; private set; }

    /// <summary>The program that trains in a simulation; null if the job describes none.</summary>
    public TrainerProgram? ReadTrainer(string name, List<Fault> faults) => _config.HasPath("job.data.trainer")
        ? TrainerSection.Read(HoconReader.Of(_config, "job.data.trainer", Path, faults), name)
        : null;

    /// <summary>The content of <c>job</c>, after the defaults, the profile and the overrides were applied.</summary>
    public JsonObject ListSettings()
    {
        var job = HoconReader.Of(_config, "job", Path, []).ToTree();
        // A second reader would apply the profile again, and undo the overrides.
        (job["privacy"] as JsonObject)?.Remove("profiles");
        return job;
    }

    /// <summary>The settings that differ from the defaults of such a job, sorted. A key is the whole path below
    /// <c>job</c>, and a value is HOCON.</summary>
    public IEnumerable<(string Key, string Value)> ListChangedSettings()
    {
        var defaults = HoconWriter.Flatten(HoconReader.Of(Defaults, "job", Path, []).ToTree()).ToHashSet();
        return HoconWriter.Flatten(ListSettings()).Where(setting => !defaults.Contains(setting))
            .OrderBy(setting => setting.Key, StringComparer.Ordinal);
    }

    /// <summary>A job file with all settings that have an effect, and without the data section.</summary>
    /// <exception cref="FaultException">The job has faults.</exception>
    public string WriteForHub()
    {
        var job = ListSettings();
        job.Remove("data");
        IdleSettings.RemoveFrom(job, ReadOrThrow());
        return HoconWriter.Write(new JsonObject { ["job"] = job });
    }

    /// <summary>The file's own settings, without the data section. A query can name files and patients.</summary>
    /// <exception cref="FaultException">The job has faults.</exception>
    public string WriteWithoutData()
    {
        if (!HasData)
            return Text;
        ReadOrThrow();
        var job = HoconReader.Of(Parse(Text, Path), "job", Path, []).ToTree();
        job.Remove("data");
        return HoconWriter.Write(new JsonObject { ["job"] = job });
    }

    /// <summary>What a person who sends this file to a hub must know; null if the file has no query.</summary>
    public string? QueryNotice => _config.HasPath("job.data.query") || _config.HasPath("job.data.query-file")
        ? "job.data.query is not sent, so any WHERE in it has no effect. Each hospital uses the query of its own "
            + "dataset. To select patients, use job.where."
        : null;

    /// <summary>Whether the job has a data section, which a simulation needs.</summary>
    public bool HasData => _config.HasPath("job.data");

    /// <summary>Whether the job's dictionary is in another file.</summary>
    public bool NamesDictionary => TextAt(_config, $"job.{DictionaryFile.Key}").Length > 0;

    /// <summary>The name of the dataset, before any check; empty if the job names none.</summary>
    public string Dataset => TextAt(_config, "job.dataset");

    /// <summary>The name of the analysis, before any check.</summary>
    public string Analysis => TextAt(_config, "job.analysis");

    /// <summary>The query that presents a simulation's patients.</summary>
    /// <param name="folder">The folder of the data files; null for the folder of the job file.</param>
    public PatientSource ReadPatients(List<Fault> faults, string? folder = null) =>
        PatientSection.Read(HoconReader.Of(_config, "job.data", Path, faults), folder);

    /// <summary>Reads everything except the data section.</summary>
    /// <exception cref="FaultException">The job has faults. The exception holds all of them.</exception>
    public JobPlan ReadOrThrow()
    {
        var faults = new List<Fault>();
        var plan = Read(faults);
        return faults.Count == 0 ? plan : throw new FaultException(faults);
    }

    /// <summary>Reads everything except the data section, and reports all faults.</summary>
    /// <param name="faults">Receives the faults. The plan is only usable if there are none.</param>
    public JobPlan Read(List<Fault> faults)
    {
        var job = HoconReader.Of(_config, "job", Path, faults);
        if (job.Text("analysis", JobPlan.Train) != JobPlan.Train)
            return ReadWithoutModel(job, faults);
        var training = ReadTraining(job.Section("training"));
        var secure = ReadSecureAggregation(job.Section("secure-aggregation"), training.Algorithm);
        var (model, start) = ReadModel(job);
        var plan = SettingReader.Read<JobPlan>(job) with
        {
            Dictionary = ReadDictionary(job, faults),
            Start = start,
            Model = model,
            Training = training,
            Cohort = ReadAll<CohortRules>(job.Section("cohort")),
            SecureAggregation = secure,
            Privacy = PrivacySection.Read(job.Section("privacy")),
            Evaluation = EvaluationSection.Read(job.Section("evaluation")),
        };
        var name = plan.Name;
        CheckName(job, name);
        if (plan.StartFrom is { } earlier && (earlier == name || !HospitalId.IsPlain(earlier)))
            job.Report(InputFaults.ValueOutOfRange, $"'{earlier}' is not the name of another job.",
                "start-from", "Give the name of the earlier job whose model is the starting point.");
        // If a model can learn several outcomes, the target's column decides the default metric later.
        if (ModelTraits.Of(plan.Model.Kind).Outcomes.Length == 1)
            plan = plan.ChooseMetric();
        Finish(job, plan, faults);
        return plan.Model.IsDecided ? plan with { Training = training.For(plan.Model) } : plan;
    }

    // An analysis without a model needs only its columns and its hospitals. The defaults of training do not matter.
    private JobPlan ReadWithoutModel(HoconReader job, List<Fault> faults)
    {
        var secure = ReadSecureAggregation(job.Section("secure-aggregation"), Algorithm.Sum);
        var plan = SettingReader.Read<JobPlan>(job) with
        {
            Dictionary = ReadDictionary(job, faults),
            Cohort = ReadAll<CohortRules>(job.Section("cohort")),
            SecureAggregation = secure,
            Evaluation = EvaluationSection.Read(job.Section("evaluation")),
        };
        CheckName(job, plan.Name);
        var noModel = new ModelPlan(ModelKind.None, []) { Outcome = OutcomeKind.Nothing };
        plan = plan.ForSum(length: 0) with
        {
            Model = plan.HasOwnSettings ? noModel : InputSection.Read(job, noModel).In(noModel),
            Privacy = PrivacySection.Read(job.Section("privacy")),
            StartFrom = null,
        };
        if (plan.HasOwnSettings)
            plan = ReadOwnSettings(job, plan);
        Finish(job, plan, faults);
        return plan;
    }

    // The analysis checks its own keys. It holds nobody out.
    private JobPlan ReadOwnSettings(HoconReader job, JobPlan plan)
    {
        var settings = job.TakeRest(except: Sections);
        plan = plan with { Evaluation = plan.Evaluation with { HeldOut = 0 } };
        var model = job.Section("model");
        if (model.Has(FinishedModel.Key))
        {
            Finished = FinishedModel.Read(model, MayOpenFiles);
            Start = Finished.Weights;
            plan = Finished.AddTo(plan, model, settings);
        }
        return plan with { Settings = Sort(settings)!.ToJsonString() };

        static JsonNode? Sort(JsonNode? node) => node is not JsonObject section
            ? node?.DeepClone()
            : new JsonObject(section.OrderBy(pair => pair.Key, StringComparer.Ordinal)
                .Select(pair => KeyValuePair.Create(pair.Key, Sort(pair.Value))));
    }

    private void Finish(HoconReader job, JobPlan plan, List<Fault> faults)
    {
        foreach (var fault in PlanRules.Conflicts(plan).Where(fault => !job.IsFaulty(fault.Where)).ToList())
            job.Report(fault.Number, fault.What, fault.Where, fault.Fix);
        foreach (var section in Sections)
            job.Section(section);
        job.Done();
        HoconReader.ReportStrayKeys(_config, "job", Path, faults, "akka", "fedactors", "node");
        // After another fault, the plan holds values that nobody wrote.
        if (faults.Count > 0)
            return;
        foreach (var (key, reason, alternative) in IdleSettings.List(plan).Where(idle => IsMistake(idle.Key)))
            job.Report(InputFaults.NotAllowedTogether, $"{key} has no effect, because {reason}.",
                key, $"Remove it, or {alternative}.");
    }

    // A command line cannot remove a key. So if it replaces a choice, it also replaces the settings of that choice.
    private bool IsMistake(string idleKey)
    {
        if (OverriddenKeys.Contains(idleKey))
            return true;
        if (!WrittenKeys.Contains(idleKey))
            return false;
        return OverriddenKeys.Count == 0
            || IdleSettings.List(Of(Text, Path, []).Read([])).Any(idle => idle.Key == idleKey);
    }

    private ImmutableArray<DeclaredColumn> ReadDictionary(HoconReader job, List<Fault> faults)
    {
        if (!job.Has(DictionaryFile.Key))
            return [];
        if (!MayOpenFiles && !job.HasSection(DictionaryFile.Key))
            throw new FaultException(new Fault(JobFaults.JobNotForFederation,
                "The job names the file of its dictionary, but a hub reads no files of a job.",
                $"{Path}: job.dictionary",
                "Send the job with 'fedactors job submit', or copy the section dictionary { ... } into the job."));
        try
        {
            return DictionaryFile.Locate(job)().Entries;
        }
        catch (FaultException e)
        {
            faults.AddRange(e.Faults);
            return [];
        }
    }

    private static void CheckName(HoconReader job, string name)
    {
        if (name.Length > 0 && !HospitalId.IsPlain(name))
            job.Report(InputFaults.ValueOutOfRange, $"'{name}' is not a valid job name.",
                "name", "Use 1 to 64 letters, digits, '-', '_' or '.'.");
    }

    private static T ReadAll<T>(HoconReader reader) where T : notnull
    {
        var plan = SettingReader.Read<T>(reader);
        reader.Done();
        return plan;
    }

    private static TrainingPlan ReadTraining(HoconReader reader)
    {
        var plan = SettingReader.Read<TrainingPlan>(reader);
        var server = SettingReader.Read<ServerPlan>(reader);
        var robust = SettingReader.Read<RobustPlan>(reader);
        reader.Done();
        return plan with
        {
            Server = server.Rate == 0 ? server with { Rate = plan.Algorithm.DefaultServerRate() } : server,
            Robust = plan.Algorithm.IsRobust() ? robust with { Rule = plan.Algorithm } : null,
        };
    }

    // The second value is the SHA-256 of the start weights, if the job names them.
    private (ModelPlan Model, Digest? Start) ReadModel(HoconReader job)
    {
        var reader = job.Section("model");
        var plan = SettingReader.Read<ModelPlan>(
            reader, (model, setting) => setting.Of is 0 || setting.Of == model.Kind);
        var kind = plan.Kind;
        plan = plan with { Features = [], Outcome = ModelTraits.Of(kind).Outcomes[0] };
        // Without the key hidden, a network has one hidden layer. hidden = [] makes a linear model.
        if (kind == ModelKind.Mlp && !reader.Has("hidden"))
            plan = plan with { Hidden = [16] };
        if (reader.Keys.Contains(FinishedModel.Key) && reader.Has(FinishedModel.Key))
            reader.Report(
                InputFaults.NotAllowedTogether, "Only a validation reads a finished model.", FinishedModel.Key,
                "Set analysis = validate. To train a model further, write start-from.");
        if (kind == ModelKind.External)
            plan = plan with { Settings = ProgramSettingsSection.Read(reader.Section("settings")) };
        Digest? start = null;
        if (kind == ModelKind.External)
            (plan, start) = ReadStart(reader, plan);
        reader.Done();
        // The target cannot be checked without the model's kind.
        return (reader.IsFaulty("kind") && (job.Has("inputs") || job.Has("target"))
            ? plan
            : InputSection.Read(job, plan).In(plan), start);
    }

    // The start weights are a file beside the job. A hub gets their SHA-256 instead, and the weights separately.
    private (ModelPlan Model, Digest? Start) ReadStart(HoconReader reader, ModelPlan plan)
    {
        if (plan.Trainer.Length == 0)
            reader.Report(InputFaults.MissingKey, "The key 'trainer' is missing.", "trainer",
                "Name the program that trains the model, as the hospitals' nodes do in node.hospital.trainers.");
        var text = reader.Text("start");
        if (Digest.TryParse(text, out var hash) && !plan.Tensors.IsEmpty)
        {
            try
            {
                _ = plan.Layout;
                return (plan, hash);
            }
            catch (Exception e) when (e is FormatException or OverflowException)
            {
                reader.Report(InputFaults.WrongType, "The list does not describe tensors.", "tensors",
                    "Remove the key, and name the file with the start weights in start.");
            }
        }
        else if (text.Length > 0 && !MayOpenFiles)
            reader.Report(JobFaults.JobNotForFederation,
                "A hub reads no files of a job. It needs the SHA-256 of the start weights, and their tensors.", "start",
                "Send the job with 'fedactors job submit', which adds both.");
        else if (text.Length > 0)
        {
            try
            {
                Start = StartWeights.Read(System.IO.Path.Combine(reader.Folder, text));
                return (plan with { Tensors = Start.Tensors, Element = Start.Model.Element }, Start.Model.Hash);
            }
            catch (FaultException e)
            {
                reader.Report(e.Faults[0].Number, e.Faults[0].What, "start", e.Faults[0].Fix);
            }
        }
        return (plan with { Tensors = ["none 1"] }, null);
    }

    private SecureAggregationPlan ReadSecureAggregation(HoconReader reader, Algorithm algorithm)
    {
        var plan = ReadAll<SecureAggregationPlan>(reader);
        // For programs, the choice depends on the numbers of hospitals and patients. RoundCode makes it.
        if (plan.RingBits != 0 || TextAt(_config, "job.model.kind") == Names.Of(ModelKind.External))
            return plan;
        return plan with { RingBits = algorithm == Algorithm.Newton ? 64 : 32 };
    }

    internal static Config Parse(string text, string source)
    {
        if (HoconStructure.FirstFault(text) is { } fault)
            throw new FaultException(
                new Fault(fault.Number, fault.What, $"{source}, line {fault.Line}", fault.Fix));
        try
        {
            return ConfigurationFactory.ParseString(HoconStructure.Parsable(text));
        }
        // Akka's parser has no exception type of its own. It throws these types for malformed text.
        catch (Exception e)
            when (e is FormatException or ConfigurationException or InvalidOperationException
                or IndexOutOfRangeException or NullReferenceException or ArgumentException)
        {
            // The message's other lines quote the file.
            var said = e.Message.Split('\n')[0].TrimEnd('.', ':', ' ', '\r');
            throw new FaultException(new Fault(RuntimeFaults.JobFileUnreadable, $"The text is not HOCON: {said}.",
                source, "Look for a comma after a closing brace. Put each list entry on its own line instead."));
        }
    }
}
