using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Core.Faults;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Datasets.Sections;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Designs;

namespace FedActors.Client.JobFiles;

/// <summary>Turns the HOCON of a job into its terms and settings, and collects all faults. Use it once.</summary>
/// <param name="faults">Receives the faults.</param>
/// <param name="study">Gives the job its variables, its populations and its minimum count; null for none.</param>
internal sealed class JobReader(JobText text, AnalysisCatalog catalog, List<Fault> faults, StudyPlan? study)
{
    private const string AnalysisKey = "analysis";

    private readonly SettingReader _settingReader = new();
    private List<HashSet<string>>? _unusedWithFewerOverrides;

    /// <summary>The reader of the analysis's keys.</summary>
    public AnalysisSettingsReader AnalysisReader =>
        field ??= new AnalysisSettingsReader(_settingReader) { PlannedJobs = ListWarmStartCandidates() };

    /// <summary>Whether the job is being added to its study's plan. The plan then contains only the preceding
    /// jobs.</summary>
    public bool IsBeingPlanned { get; init; }

    /// <summary>The keys below <c>job</c> that the file has, and that the command line has made useless.</summary>
    public List<string> ReplacedKeys { get; } = [];

    /// <summary>Null if the job names an unknown analysis.</summary>
    public AnalysisKind? Analysis { get; private set; }

    /// <summary>Reads everything except the data section.</summary>
    /// <returns>Null if the job has faults.</returns>
    public JobContext? Read()
    {
        var earlierFaults = faults.Count;
        if (ReadKeys() is not { } context)
            return null;
        var job = HoconReader.Of(text.Given, "job", text.Path, faults);
        foreach (var unused in ListUnusedSettings(context))
            CheckUnusedSetting(job, unused);
        if (faults.Count == earlierFaults && !context.HasNoise)
            CheckExactIsMeant(job);
        if (faults.Count > earlierFaults)
            return null;
        context = WithUsedVariables(Analysis!.AddDefaults(context, IsGiven));
        return AnalysisReader.EvaluatedModelFolder is { PlannedJob: { } sourceJob } source
            ? source.Model.Conceal(context, sourceJob)
            : context;
    }

    // Null if a key has a fault.
    private JobContext? ReadKeys()
    {
        var earlierFaults = faults.Count;
        Analysis = ReadAnalysis();
        if (Analysis is not { } analysis)
            return null;
        var config = text.Given;
        var job = HoconReader.Of(config, "job", text.Path, faults);
        var terms = ReadTerms(job);
        _settingReader.CustomReaders[typeof(ImmutableArray<NamedExpression>)] = (section, _) =>
            DefinitionSection.ReadVariables(section);
        _settingReader.CustomReaders[typeof(NamedExpression)] = ReadPopulation;
        var settings = _settingReader.Read<JobSettings>(job);
        settings = settings with
        {
            Dictionary = ReadDictionary(job),
            MinimumCount = ChooseMinimumCount(job, settings.MinimumCount),
            Privacy = CompletePrivacy(settings.Privacy, job.Section("privacy"), terms.Participation),
        };
        _settingReader.DefaultsOfChoice =
            (named, keys, before) => analysis.ChooseDefaults(named, keys, before, settings);
        var analysisSettings = AnalysisReader.Read(analysis, job);

        job.Section("data");
        ReportOffset(job, "offset", value => value);
        ReportOffset(job, "exposure", value => $"log({value})");
        foreach (var key in job.UnreadKeys.Intersect(["epsilon", "delta"]).Where(job.Has))
            job.Report(InputFaults.UnknownKey, $"'{key}' belongs in the privacy section.", key, $"Set privacy.{key}.");
        foreach (var section in _settingReader.Sections)
            ReportUnknownKeys(section, analysis);
        HoconReader.ReportStrayKeys(config, "job", text.Path, faults);
        // After a fault, the records hold placeholder values, so further checks would mislead.
        if (faults.Count > earlierFaults)
            return null;

        foreach (var file in AnalysisReader.Files)
            terms = terms.Attach(file);
        return new JobContext(terms, settings.WithOwn(analysisSettings));
    }

    // Whoever writes a privacy section expects privacy.
    private void CheckExactIsMeant(HoconReader job)
    {
        if (IsGiven("privacy") && !IsGiven("privacy.mode"))
            job.Report(InputFaults.MissingKey,
                "The privacy section sets no budget, so the job would run without differential privacy.",
                "privacy.epsilon", "Set privacy.epsilon. For exact results, remove the section.");
    }

    private IEnumerable<UnusedSetting> ListUnusedSettings(JobContext context) =>
        Analysis!.ListIdleSettings(context).Concat(_settingReader.KeysOfOtherOptions)
            .Concat(UnusedSetting.ListForPrivacy(context.Privacy, isModeGiven: IsGiven("privacy.mode")))
            .DistinctBy(unused => unused.Key);

    // A planned job refers to its source job in the plan, so that its definition does not change once the source has
    // run. An unplanned job reads the model from a result instead.
    private ImmutableArray<CompiledJob> ListWarmStartCandidates()
    {
        var planned = study?.Jobs ?? [];
        if (IsBeingPlanned)
            return planned;
        var source = planned.FirstOrDefault(job => job.Terms.Name == text.Peek("name"))?.Terms.StartFrom;
        return planned.RemoveAll(job => job.Terms.Name != source);
    }

    private bool IsGiven(string key) => text.Given.HasPath($"job.{key}") && text.Peek(key) != SettingAttribute.Auto;

    private JobContext WithUsedVariables(JobContext job)
    {
        try
        {
            var evaluatedModel = AnalysisReader.EvaluatedModelFolder?.Model;
            var comparedModel = AnalysisReader.ComparedModelFolder?.Model;
            var design = evaluatedModel?.Metadata?.Design ?? ModelDesign.None;
            var ofModels = (evaluatedModel?.Variables ?? []).Union(comparedModel?.Variables ?? []);
            var variables = UsedVariables.List(
                job, catalog, [.. study?.Variables ?? [], .. ofModels], design.ListColumns().Union(design.Inputs));
            return job with { Settings = job.Settings with { Variables = variables } };
        }
        // The job's analysis reports this fault.
        catch (FaultException)
        {
            return job;
        }
    }

    private int ChooseMinimumCount(HoconReader job, int jobMinimum)
    {
        const string Key = "minimum-count";
        if (study is null)
            return jobMinimum;
        if (jobMinimum != study.MinimumCount && text.Given.HasPath($"job.{Key}") && !job.IsFaulty(Key))
            job.Report(JobFaults.JobBeyondStudy,
                $"The job has {Key} = {jobMinimum}, but its study has {study.MinimumCount}. No job can change it.", Key,
                $"Remove the key from the job. To change the number, set {Key} in the study.");
        return study.MinimumCount;
    }

    private NamedExpression? ReadPopulation(HoconReader job, string key)
    {
        var populations = DefinitionSection.ReadPopulations(job).AddRange(study?.Populations ?? []);
        if (!job.Has(key))
            return null;
        var name = job.Text(key);
        var population = populations.FirstOrDefault(expression => expression.HasName(name));
        var fix = study is null
            ? "Define it in the job's populations section, or specify the job's study with --study."
            : "The populations are: "
                + $"{string.Join(", ", populations.Select(expression => expression.Name).DefaultIfEmpty("none"))}.";
        if (population is null && !job.IsFaulty(key))
            job.Report(InputFaults.UnknownName, $"There is no population '{UntrustedText.Sanitize(name)}'.", key, fix);
        return population;
    }

    private static void CheckName(HoconReader job, JobTerms terms)
    {
        if (!job.IsFaulty("name") && !HospitalId.IsPlain(terms.Name))
            job.Report(InputFaults.ValueOutOfRange, $"'{terms.Name}' is not a valid job name.",
                "name", "Use 1 to 64 letters, digits, '-', '_' or '.'.");
    }

    private PrivacyPlan CompletePrivacy(
        PrivacyPlan privacy, HoconReader section, ParticipationRules participation)
    {
        privacy = ReplaceWeight(privacy, section);
        if (privacy.Epsilon is not null && !IsGiven("privacy.mode"))
            privacy = privacy with { Mode = PrivacyMode.PatientDistributed };
        if (privacy.IsDistributed && !IsGiven("privacy.minimum-survivors"))
            privacy =
                privacy with { MinimumSurvivors = Math.Max(privacy.MinimumSurvivors, participation.GetMinHospitals()) };
        if (!section.IsFaulty("clip") && section.Text("clip", "auto") == "auto")
            privacy = privacy with { Clip = 1, DerivesClip = true };
        var mode = section.IsFaulty("mode") ? PrivacyMode.Off : privacy.Mode;
        foreach (var fault in (privacy with { Mode = mode }).FindFaults().Where(item => !section.IsFaulty(item.Where)))
            section.Report(fault.Number, fault.What, fault.Where, fault.Fix);
        // Without noise the other keys have no effect, and CheckUnusedSetting deals with those that the job gives.
        return mode == PrivacyMode.Off ? new PrivacyPlan(PrivacyMode.Off) { DerivesClip = true } : privacy;
    }

    private PrivacyPlan ReplaceWeight(PrivacyPlan privacy, HoconReader section)
    {
        double? share = null;
        if (text.IsOverridden($"privacy.{BudgetShares.ShareKey}"))
            share = section.Number(BudgetShares.ShareKey, 0, double.MaxValue);
        if (privacy.Weight is null || (privacy.Mode == PrivacyMode.Off && IsGiven("privacy.mode")))
            return privacy;
        return privacy with { Epsilon = ResolveWeight(privacy, section, share), Weight = null };
    }

    // While the job is being planned, an override gives its share. Afterwards, the plan has it.
    private double? ResolveWeight(PrivacyPlan privacy, HoconReader section, double? share)
    {
        if (section.IsFaulty("weight"))
            return privacy.Epsilon;
        if (privacy.Epsilon is not null)
        {
            if (text.IsOverridden(BudgetShares.EpsilonKey) && !text.IsOverridden(BudgetShares.WeightKey))
                ReplacedKeys.Add(BudgetShares.WeightKey);
            else
                section.Report(InputFaults.NotAllowedTogether, "Both epsilon and weight are set.", "weight",
                    "Set only one of them, because the weight determines epsilon.");
            return privacy.Epsilon;
        }
        if (share is not null)
            return share;
        var planned = study?.Jobs.FirstOrDefault(job => job.Terms.Name == text.Peek("name"));
        if (planned is not null && JobContext.Read(planned).Privacy.Epsilon is { } epsilon)
            return epsilon;
        section.Report(PrivacyFaults.WeightWithoutBudget,
            "A weight is a share of a study's budget, so only a planned job can have one.", "weight",
            "List the job in its study's jobs, or set privacy.epsilon instead. To try the job alone, add "
                + "--set job.privacy.epsilon=1.");
        return null;
    }

    // Whether a record of settings has this key, also in one of its sections.
    private static bool HasKey(Type record, ReadOnlySpan<string> path)
    {
        foreach (var field in SettingFields.Of(record))
        {
            var type = field.Property.PropertyType;
            if (field.Key == path[0])
                return path.Length == 1 || SettingRanges.HasSettings(type) && HasKey(type, path[1..]);
        }
        return false;
    }

    private AnalysisKind? ReadAnalysis()
    {
        var job = HoconReader.Of(text.Given, "job", text.Path, faults);
        var name = job.Text(AnalysisKey, JobSettings.DefaultAnalysis);
        if (job.IsFaulty(AnalysisKey))
            return null;
        if (catalog.Find(name) is { } analysis)
            return analysis;
        var names = catalog.Kinds.Select(kind => kind.Name).ToList();
        var hint = SpellingSuggestion.FindClosest(name, names) is { } nearest ? $"Did you mean '{nearest}'? " : "";
        job.Report(JobFaults.UnknownAnalysis, $"There is no analysis '{UntrustedText.Sanitize(name)}'.", AnalysisKey,
            $"{hint}Known analyses: {string.Join(", ", names)}. A C# program can add its own with WithAnalysis or "
                + "FederationClientOptions.Analyses.");
        return null;
    }

    private JobTerms ReadTerms(HoconReader job)
    {
        var terms = _settingReader.Read<JobTerms>(job);
        CheckName(job, terms);
        if (!job.IsFaulty("participation.minimum") && terms.Participation.CheckMinimum() is { } tooFew)
            job.Report(tooFew.Number, tooFew.What, "participation.minimum", tooFew.Fix);
        return terms;
    }

    private ImmutableArray<DeclaredColumn> ReadDictionary(HoconReader job)
    {
        if (!job.Has(DictionaryFile.Key))
            return [];
        try
        {
            return DictionaryFile.Locate(job, DictionarySection.Read)().Entries;
        }
        catch (FaultException e)
        {
            faults.AddRange(e.Faults);
            return [];
        }
    }

    // glm() and statsmodels take an offset as an argument.
    private void ReportOffset(HoconReader job, string key, Func<string, string> formatOffset)
    {
        var formula = text.Peek("formula");
        if (formula.Length == 0 || text.Peek(key).Length == 0)
            return;
        var offset = formatOffset(job.Text(key));
        job.Report(InputFaults.UnknownKey, $"'{key}' is not a key, because an offset is a term of the formula.", key,
            $"Remove it. Write: {formula} + offset({offset})");
    }

    private void ReportUnknownKeys(HoconReader section, AnalysisKind analysis)
    {
        foreach (var key in section.UnreadKeys)
        {
            var path = $"{section.GetPath()}.{key}"["job.".Length..];
            var owners = catalog.Kinds.Where(other => other != analysis && HasKey(other.SettingsType, path.Split('.')))
                .Select(other => other.Name).ToList();
            if (owners.Count == 0 || !section.Has(key))
                continue;
            if (IsOfReplacedAnalysis(path, owners))
                ReplacedKeys.Add(path);
            else
                section.Report(InputFaults.UnknownKey, $"'{key}' is not a key of the analysis {analysis.Name}.", key,
                    $"Remove it, or set analysis = {string.Join(" or ", owners)}.");
        }
        section.ReportUnknownKeys();
    }

    // A command line cannot remove a key. So if it replaces a choice, it also replaces the settings of that choice.
    private bool IsOfReplacedAnalysis(string key, List<string> owners)
    {
        if (!text.IsOverridden(AnalysisKey) || text.IsOverridden(key))
            return false;
        var written = text.WithoutOverrides!.Peek(AnalysisKey);
        return owners.Contains(written.Length > 0 ? written : JobSettings.DefaultAnalysis);
    }

    // A key without effect is a fault, unless an override took its effect away or it only spells out its default.
    private void CheckUnusedSetting(HoconReader job, UnusedSetting unused)
    {
        var isOverridden = text.IsOverridden(unused.Key);
        if (!isOverridden && !text.IsWritten(unused.Key))
            return;
        if (!isOverridden && IsUsedWithFewerOverrides(unused.Key))
            ReplacedKeys.Add(unused.Key);
        else if (!_settingReader.KeysAtDefault.Contains($"job.{unused.Key}"))
            job.Report(InputFaults.NotAllowedTogether, $"{unused.Key} has no effect, because {unused.Reason}.",
                unused.Key, $"Remove it, or {unused.Alternative}.");
    }

    private bool IsUsedWithFewerOverrides(string key)
    {
        _unusedWithFewerOverrides ??=
            [.. text.ListWithFewerOverrides().Select(FindUnusedKeys).OfType<HashSet<string>>()];
        return _unusedWithFewerOverrides.Exists(unused => !unused.Contains(key));
    }

    // Null if the job has faults, because an unfinished reading cannot show that a key was in use.
    private HashSet<string>? FindUnusedKeys(JobText variant)
    {
        var reader = new JobReader(variant, catalog, [], study) { IsBeingPlanned = IsBeingPlanned };
        try
        {
            if (reader.ReadKeys() is not { } context)
                return null;
            return [.. reader.ListUnusedSettings(context).Select(unused => unused.Key)];
        }
        catch (FaultException)
        {
            return null;
        }
    }
}
