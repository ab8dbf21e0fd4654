using System.Collections.Immutable;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Core.VectorCodes;
using FedActors.Data;

namespace FedActors.Simulation.Patients;

/// <summary>A simulation's job after its query has run, and before any statistics.</summary>
/// <param name="Plan">Lists every input. Scales and categories may still be open.</param>
/// <param name="Source">The query that presented the patients.</param>
/// <param name="Cohort">The patients and columns that the job selects.</param>
/// <param name="Notes">What the user should know, one sentence each.</param>
/// <param name="Start">The parameters that training starts from; null if they follow from the seed.</param>
/// <param name="Program">The program that trains; null if FedActors trains.</param>
public sealed record OpenedJob(
    JobPlan Plan,
    PatientSource Source,
    Cohort Cohort,
    ImmutableArray<string> Notes,
    GlobalModel? Start,
    TrainerProgram? Program)
{
    /// <summary>All patients and columns of the query.</summary>
    public Cohort Dataset { get; init; } = Cohort;
}
