using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Core.Results;
using FedActors.Reports.Comparisons;

namespace FedActors.Reports.Sections;

/// <summary>Everything that the report of a model shows.</summary>
/// <param name="Story">The job's own words. A hub does not know them.</param>
/// <param name="Simulation">Null for a real federation.</param>
public sealed record ModelView(JobResult Result, ModelPlan Model, DataStory Story, SimulationView? Simulation = null);
