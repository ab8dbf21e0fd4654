using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using FedActors.Analyses;
using FedActors.Client.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Client.JobFiles;

/// <summary>The text of a job before it is read, and the keys that replace its own.</summary>
/// <param name="Path">Faults name it, and the job's other files lie beside it.</param>
public sealed record JobSource(string Text, string Path)
{
    internal const string ModelKey = "model.from", StartKey = "start-from", CompareKey = "compare-with";

    /// <summary>The name and the folder of the result that stands for this job; empty if none does.</summary>
    internal ImmutableArray<string> Aliases { get; init; } = [];

    private ImmutableArray<KeyValuePair<string, string>> Overrides { get; init; } = [];

    /// <exception cref="FaultException">FA-1001: the file is missing, or cannot be read.</exception>
    public static JobSource Read(string path)
    {
        if (!File.Exists(path))
            throw new FaultException(new Fault(ClientFaults.JobFileMissing, $"There is no file '{path}'.",
                path, "Specify the path of a job file, for example samples/breast-tumour/job.conf."));
        return new JobSource(
            HoconStructure.ReadFile(path, ClientFaults.JobFileMissing, "Check that this user can read the file."),
            path);
    }

    /// <summary>The job with another value, in HOCON, for a key below <c>job</c>.</summary>
    public JobSource Set(string key, string value) => this with { Overrides = Overrides.Add(new($"job.{key}", value)) };

    /// <summary>The job under another name.</summary>
    public JobSource Rename(string name) => Set("name", HoconWriter.FormatText(name));

    /// <summary>The job with epsilon 1 in place of a weight, so that it can be checked without its study.</summary>
    public JobSource WithTrialEpsilon() =>
        Has(BudgetShares.WeightKey) ? Set($"privacy.{BudgetShares.ShareKey}", "1") : this;

    /// <summary>Whether the job has this key below <c>job</c>.</summary>
    public bool Has(string key) => Parse().Given.HasPath($"job.{key}");

    /// <summary>The job that <c>model.from</c> names; null if it names a folder, or if there is no such key.</summary>
    public string? FindEvaluatedJob()
    {
        var name = FindModel();
        var folder = System.IO.Path.Combine(System.IO.Path.GetDirectoryName(Path) ?? "", name);
        return HospitalId.IsPlain(name) && !Directory.Exists(folder) ? name : null;
    }

    /// <summary>The text of <c>model.from</c>; empty if there is no such key.</summary>
    public string FindModel() => Parse().Peek(ModelKey);

    /// <summary>The job's own name; empty if it has none.</summary>
    public string FindName() => Parse().Peek("name");

    /// <summary>The content of the section <c>job</c>, as <see cref="HoconWriter"/> takes it.</summary>
    public JsonObject ListKeys() => HoconReader.Of(Parse().Given, "job", Path, []).ToTree();

    /// <inheritdoc cref="JobFile.FromText"/>
    public JobFile Open(StudyPlan? study = null, AnalysisCatalog? catalog = null) =>
        JobFile.FromText(Text, Path, Overrides, catalog, study);

    /// <inheritdoc cref="JobFile.OpenPlanned"/>
    internal JobFile OpenPlanned(StudyPlan study, AnalysisCatalog catalog) =>
        JobFile.OpenPlanned(Parse(), catalog, study);

    /// <summary>The number under a key below <c>job</c>; null if there is none.</summary>
    internal double? FindNumber(string key) =>
        double.TryParse(Parse().Peek(key), CultureInfo.InvariantCulture, out var number) ? number : null;

    /// <summary>The key by which this job can name the origin of its model.</summary>
    internal string ChooseOriginKey() => FindModel().Length > 0 ? ModelKey : StartKey;

    /// <summary>The text of that key; empty if the job takes no model.</summary>
    internal string FindOrigin() => Parse().Peek(ChooseOriginKey());

    private JobText Parse() => new(Text, Path, Overrides);
}
