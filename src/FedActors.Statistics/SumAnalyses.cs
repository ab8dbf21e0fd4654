using FedActors.Core.Settings;
using FedActors.Core.Steps;

namespace FedActors.Statistics;

/// <summary>Recognises a <see cref="SumAnalysis{TSettings}"/>, whatever its settings are.</summary>
public static class SumAnalyses
{
    /// <summary>Whether the analysis is derived from <see cref="SumAnalysis{TSettings}"/>.</summary>
    public static bool Includes(AnalysisKind kind) => kind is ISumAnalysis;

    /// <summary>What the analysis reads and adds in this job; null for any other kind of analysis.</summary>
    public static SumPlan? FindPlan(AnalysisKind kind, JobContext job) => (kind as ISumAnalysis)?.FindPlan(job);
}
