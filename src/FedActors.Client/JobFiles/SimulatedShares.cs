using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;

namespace FedActors.Client.JobFiles;

/// <summary>Gives a simulated job with a weight the same epsilon as its study's proposal would.</summary>
/// <param name="study">The path of the study's file.</param>
public sealed class SimulatedShares(string study, AnalysisCatalog? catalog = null)
{
    private List<JobSource> Planned => field ??= [.. StudyFile.ListJobFiles(study)!.Select(JobSource.Read)];

    private BudgetShares Shares => field ??=
        new PlanCompiler(StudyFile.ReadWithoutJobs(study), catalog ?? AnalysisCatalog.BuiltIn).ChooseShares(Planned);

    /// <summary>Empty for a job without a weight, and for one that the study does not plan.</summary>
    /// <exception cref="FaultException">A file has faults, or the budget has no room for the job.</exception>
    public ImmutableArray<KeyValuePair<string, string>> ListOverrides(string job)
    {
        var source = JobSource.Read(job);
        if (!source.Has(BudgetShares.WeightKey))
            return [];
        var namesake = Planned.Find(other => other.FindName() == source.FindName());
        if (namesake is null || Shares.FindEpsilon(namesake) is not { } epsilon)
            return [];
        return [new($"job.privacy.{BudgetShares.ShareKey}", NumberText.Of(epsilon))];
    }
}
