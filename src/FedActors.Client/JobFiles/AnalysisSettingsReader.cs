using System.Collections.Immutable;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Infrastructure.Hocon;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Learning.Validation;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Effects;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Inputs;

namespace FedActors.Client.JobFiles;

/// <summary>Reads the keys of a job's analysis. <see cref="SettingReader"/> reads most of them by reflection. This
/// class adds the types that have special syntax or refer to a file.</summary>
internal sealed class AnalysisSettingsReader
{
    private const string StartKey = "start", FileKey = "file", TargetKey = "target";

    private readonly SettingReader _settingReader;
    private bool _startsFromJob;

    public AnalysisSettingsReader(SettingReader settingReader)
    {
        _settingReader = settingReader;
        settingReader.CustomReaders[typeof(TargetSettings)] = new TargetSection(settingReader).ReadTarget;
        settingReader.CustomReaders[typeof(ImmutableArray<Metric>)] = (evaluation, key) =>
            ReadMetrics(evaluation.Section(key));
        settingReader.CustomReaders[typeof(ImmutableArray<NamedContrast>)] = (job, key) =>
            ReadContrasts(job.Section(key));
        settingReader.PostProcess = (record, section) => record switch
        {
            IStartSection model => ReadModel(model, section),
            IFinishedSection model => ReadFinishedModel(model, section),
            _ => record,
        };
    }

    /// <summary>The planned jobs that <c>model.from</c> can name before they have run.</summary>
    public ImmutableArray<CompiledJob> PlannedJobs { get; init; } = [];

    /// <summary>The files that are attached to the job.</summary>
    public ImmutableArray<AttachedFile> Files { get; private set; } = [];

    /// <summary>The initial weights; null if the job names no file with them.</summary>
    public GlobalModel? Weights { get; private set; }

    /// <summary>The model that a validation names in <c>model.from</c> or <c>model.file</c>; otherwise null.</summary>
    public ModelFolder? EvaluatedModelFolder { get; private set; }

    /// <summary>The model that a validation names in <c>compare-with.from</c>; otherwise null.</summary>
    public ModelFolder? ComparedModelFolder { get; private set; }

    /// <summary>Whether a script trains or tests the model.</summary>
    public bool RunsScript { get; private set; }

    /// <summary>The network that the job trains or tests; null if it has none.</summary>
    public NetworkDescription? Network { get; private set; }

    /// <param name="job">Receives the faults.</param>
    /// <returns>A record of <see cref="AnalysisKind.SettingsType"/>.</returns>
    public object Read(AnalysisKind analysis, HoconReader job)
    {
        _startsFromJob = job.Has(JobSource.StartKey);
        _settingReader.ListChoices = analysis.ListChoices;
        if (EvaluatesFinishedModel(analysis) && job.Section("model").Has(FileKey))
            EvaluatedModelFolder = ReadExternalNetwork(job, job.Section("model"));
        if (EvaluatesFinishedModel(analysis) && job.HasSection(JobSource.CompareKey))
            ComparedModelFolder = ReadComparedModel(job.Section(JobSource.CompareKey));
        var settings = _settingReader.Read(analysis.SettingsType, job);
        settings = EvaluatedModelFolder?.AddTo(settings, job.Section("model")) ?? settings;
        return ComparedModelFolder?.AddAsSecond(settings, job.Section(JobSource.CompareKey)) ?? settings;
    }

    private static bool EvaluatesFinishedModel(AnalysisKind analysis) =>
        analysis.SettingsType.GetProperties().Any(key => key.PropertyType.IsAssignableTo(typeof(IFinishedSection)));

    private static ImmutableArray<NamedContrast> ReadContrasts(HoconReader section) =>
        [.. section.KeysAsWritten.Select(name => new NamedContrast(name, section.Text(name)))];

    private static ImmutableArray<Metric> ReadMetrics(HoconReader section) =>
        [.. section.KeysAsWritten.Select(name => ReadMetric(section.Section(name), name))];

    private static Metric ReadMetric(HoconReader section, string name)
    {
        var minimum = section.Number("minimum", -Metric.MaxAbsoluteBound, Metric.MaxAbsoluteBound);
        var maximum = section.Number("maximum", -Metric.MaxAbsoluteBound, Metric.MaxAbsoluteBound);
        var better = section.OneOf("better", ["higher", "lower"]);
        section.ReportUnknownKeys();
        return new Metric(name, minimum, maximum, IsHigherBetter: better == "higher");
    }

    private ModelFolder? ReadComparedModel(HoconReader section)
    {
        _settingReader.SkippedKeys.Add(section.GetPath());
        section.Text(ModelFolder.Key);
        section.ReportUnknownKeys();
        return section.IsFaulty(ModelFolder.Key) ? null : ModelFolder.Read(section, mayBePlanned: false);
    }

    private IStartSection ReadModel(IStartSection model, HoconReader section)
    {
        if (section.Keys.Contains(ModelFolder.Key) && section.Has(ModelFolder.Key))
            section.Report(InputFaults.NotAllowedTogether, "Only a validation reads a finished model.",
                ModelFolder.Key, "Set analysis = validate. To train a model further, use start-from.");
        if (model.RunsNetwork())
            return ReadNetwork(model, section);
        if (!model.RunsScript())
            return model;
        var script = new ScriptSection(section);
        return ReadStart((IStartSection)ReadScript(model, section, script.Read()), section, script.Folder);
    }

    private IStartSection ReadNetwork(IStartSection model, HoconReader section)
    {
        if (section.Text("numbers", "float32") != "float32")
            section.Report(InputFaults.NotAllowedTogether, "A network always uses float32.", "numbers", "Remove it.");
        if (ReadNetworkFile(section) is not { } file)
            return model;
        if (file.IsFrozen)
            section.Report(NetworkFaults.NetworkUnfit, "The network has nothing to train.", FileKey,
                "Call requires_grad_(True) on a layer and write the file again, or set analysis = validate.");
        Network = file.Description;
        Attach(AttachedFile.Of(AttachedFile.Network, file.Graph));
        if (!_startsFromJob)
            AttachWeights(SavedWeights.Of(file).Weights);
        return model.WithNetwork(file.Description).WithTensors(file.Layout.Lines, ElementType.Float32);
    }

    // A network that was trained elsewhere has no result to describe it, so the job has the keys of a training.
    private ModelFolder? ReadExternalNetwork(HoconReader job, HoconReader section)
    {
        _settingReader.SkippedKeys.Add(job.GetPath(TargetKey));
        var target = new TargetSection(_settingReader).ReadTarget(job, TargetKey);
        var inputs = job.Texts("inputs");
        if (section.Has("kind"))
            section.OneOf("kind", ["torch"]);
        if (section.Has(ModelFolder.Key))
            section.Report(InputFaults.NotAllowedTogether, "The job has both model.from and model.file.",
                ModelFolder.Key, "Remove one of them.");
        if (ReadNetworkFile(section) is not { } file)
            return null;
        try
        {
            return new ModelFolder(new FinishedModel(file, [.. inputs], target), Origin: null) { IsExternal = true };
        }
        catch (FaultException e)
        {
            job.Report(e.Faults[0].Number, e.Faults[0].What, TargetKey, e.Faults[0].Fix);
            return null;
        }
    }

    /// <summary>Refuses a file that holds an adapted model, and returns whether it did.</summary>
    internal static bool ReportPatientData(HoconReader section, string key, string path)
    {
        if (!PatientDataMark.IsIn(path))
            return false;
        var fault = PatientDataMark.CreateFault(path);
        section.Report(fault.Number, fault.What, key, fault.Fix);
        return true;
    }

    // Null if the section has received a fault.
    private static NetworkFile? ReadNetworkFile(HoconReader section)
    {
        const string Fix = "Specify the file that fedactors.write_network wrote. See docs/research/pytorch.md.";
        var path = Path.Combine(section.Folder, section.Text(FileKey));
        if (section.IsFaulty(FileKey))
            return null;
        try
        {
            if (ReportPatientData(section, FileKey, path))
                return null;
            using var stream = File.OpenRead(path);
            return NetworkFile.Read(stream);
        }
        catch (FormatException e)
        {
            section.Report(InputFaults.WrongType, e.Message, FileKey, Fix);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            section.Report(InputFaults.DataFileMissing, $"The network cannot be read: {path}.", FileKey, Fix);
        }
        return null;
    }

    private IScriptSection ReadScript(
        IScriptSection model, HoconReader section, (string Run, List<AttachedFile> Files) script)
    {
        RunsScript = true;
        script.Files.ForEach(Attach);
        var settings = ScriptSettingsSection.Read(section.Section("settings"));
        return model.WithScript(new TrainingScript(script.Run, settings));
    }

    // Takes the tensor layout from the file. The weights are attached too, unless the job warm-starts from another job.
    private IStartSection ReadStart(IStartSection model, HoconReader section, string folder)
    {
        var text = section.Text(StartKey);
        if (text.Length == 0)
            return model;
        try
        {
            var start = StartWeights.Read(Path.Combine(folder, text));
            if (!_startsFromJob)
                AttachWeights(start.Model);
            return model.WithTensors(start.Tensors, start.Model.Element);
        }
        catch (FaultException e)
        {
            section.Report(e.Faults[0].Number, e.Faults[0].What, StartKey, e.Faults[0].Fix);
            return model;
        }
    }

    private IScriptSection ReadFinishedModel(IFinishedSection model, HoconReader section)
    {
        CompiledJob? sourceJob = null;
        if (section.Has(ModelFolder.Key) && !section.Has(FileKey))
        {
            sourceJob = PlannedJobs.FirstOrDefault(job => job.Terms.Name == section.Text(ModelFolder.Key));
            EvaluatedModelFolder = sourceJob is null ? ModelFolder.Read(section) : ModelFolder.Plan(section, sourceJob);
        }
        if (EvaluatedModelFolder is null)
            return model;
        Network = EvaluatedModelFolder.Model.Metadata?.Network;
        if (Network is not null)
            Attach(sourceJob?.Terms.FindFile(AttachedFile.Network)
                ?? AttachedFile.Of(AttachedFile.Network, EvaluatedModelFolder.Model.Graph));
        if (EvaluatedModelFolder.Model.Weights is { } weights)
            AttachWeights(weights);
        if (EvaluatedModelFolder.Model.Metadata?.Script is not { } trainingScript)
            return model;
        return sourceJob is null || section.Has(ScriptSection.RunKey)
            ? ReadScript(model, section, new ScriptSection(section).Read())
            : ReadScript(model, section, (trainingScript.Run, [.. ScriptFiles.List(sourceJob.Terms)]));
    }

    private void AttachWeights(GlobalModel weights)
    {
        Weights = weights;
        Attach(AttachedFile.Of(AttachedFile.Start, weights.ParameterBytes()));
    }

    private void Attach(AttachedFile file) => Files = Files.Add(file);
}
