using FedActors.Analyses.Tables;
using FedActors.Core.Results;

namespace FedActors.Reports.Papers;

/// <summary>The result of a regression, a comparison of survival, or a validation.</summary>
/// <param name="Story">The job's own words. A hub does not know them.</param>
public sealed record PaperView(JobResult Result, DataStory Story);
