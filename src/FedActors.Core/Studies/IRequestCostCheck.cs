using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Studies;

/// <summary>
/// Parses an unapproved request within a fixed budget, so that a researcher cannot tie up a hospital with an expensive
/// one.
/// </summary>
public interface IRequestCostCheck
{
    /// <summary>Creates the budget for reading one request.</summary>
    ParsingBudget CreateBudget();

    /// <summary>Reads a study with its definitions and planned jobs, or one of its jobs, and discards the result.
    /// </summary>
    /// <param name="job">The job to read, or null to read the study.</param>
    /// <param name="columns">The hospital's dictionary, or null to use the columns that the jobs declare.</param>
    /// <exception cref="FaultException">The request is too costly (FA-8134) or invalid.</exception>
    void Read(SignedStudy study, CompiledJob? job = null, IEnumerable<DeclaredColumn>? columns = null);

    /// <summary>Explains why the hospital's datasets cannot serve the study, or returns null if they can.</summary>
    Fault? FindObstacle(StudyPlan study, IEnumerable<OfferedDataset> datasets);
}
