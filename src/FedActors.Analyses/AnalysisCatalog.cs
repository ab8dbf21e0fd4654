using System.Collections.Immutable;
using FedActors.Analyses.Describe;
using FedActors.Analyses.Faults;
using FedActors.Analyses.Regression;
using FedActors.Analyses.Survival;
using FedActors.Analyses.Training;
using FedActors.Analyses.Validation;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Analyses;

/// <summary>The analyses that a program knows, by the names that jobs use. Immutable.</summary>
public sealed class AnalysisCatalog
{
    private AnalysisCatalog(params ImmutableArray<AnalysisKind> kinds) => Kinds = kinds;

    /// <summary>The analyses of FedActors. A new analysis needs one line here.</summary>
    public static AnalysisCatalog BuiltIn { get; } = new(
        new TrainKind(),
        new DescribeKind(),
        new RegressionKind(),
        new SurvivalKind(),
        new ValidateKind());

    public ImmutableArray<AnalysisKind> Kinds { get; }

    /// <summary>Null if no analysis has this name.</summary>
    public AnalysisKind? Find(string name) => Kinds.FirstOrDefault(kind => kind.Name == name);

    /// <summary>The catalogue with one more analysis.</summary>
    /// <exception cref="ArgumentException">Another analysis has its name.</exception>
    public AnalysisCatalog With(AnalysisKind kind) => Find(kind.Name) is null
        ? new AnalysisCatalog(Kinds.Add(kind))
        : throw new ArgumentException($"The catalogue already has an analysis '{kind.Name}'.", nameof(kind));

    /// <inheritdoc cref="AnalysisFactory"/>
    public IAnalysis Create(JobContext job)
    {
        var name = job.Settings.Analysis;
        if (Find(name) is { } kind)
            return kind.Create(job);
        // An officer reads this fault. A stranger must not write sentences into it.
        var quoted = HospitalId.IsPlain(name) ? $"'{name}'" : "The job's analysis";
        throw SettingFault.Refuse(JobFaults.UnknownAnalysis, "analysis", $"{quoted} is not a known analysis.",
            $"Write one of: {string.Join(", ", Kinds.Select(known => known.Name))}.");
    }
}
