using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Client.JobFiles;

/// <summary>
/// Divides a study's privacy budget among the planned jobs that have a weight. It reads only the jobs' privacy keys,
/// so a simulation without a dictionary gets the same epsilons. Hospitals see only these epsilons.
/// </summary>
/// <param name="begun">The planned jobs that may have begun. They keep their epsilon, or they would run again.</param>
internal sealed class BudgetShares(StudyPlan study, IReadOnlyList<JobSource> jobs, ImmutableArray<CompiledJob> begun)
{
    public const string WeightKey = "privacy.weight", EpsilonKey = "privacy.epsilon";

    /// <summary>The key of the privacy section through which an override gives a weighted job its epsilon.</summary>
    public const string ShareKey = "epsilon-of-weight";

    /// <summary>The part of the remaining budget that is divided.</summary>
    public double Scale { get; init; } = 1;

    public bool HasWeights => jobs.Any(HasWeight);

    /// <summary>The job with its epsilon, if it has a weight.</summary>
    /// <exception cref="FaultException">FA-6008: the job cannot get one.</exception>
    public JobSource Apply(JobSource job) =>
        FindEpsilon(job) is { } epsilon ? job.Set($"privacy.{ShareKey}", NumberText.Of(epsilon)) : job;

    /// <summary>The epsilon of a job with a weight; null for any other job.</summary>
    /// <inheritdoc cref="Apply" path="/exception"/>
    public double? FindEpsilon(JobSource job)
    {
        if (!HasWeight(job))
            return null;
        if (job.FindName().Length == 0)
            throw Refuse(job, "A job with a weight needs a name.", "Give the job a name.");
        if (study.Budget is not { } budget)
            throw Refuse(job, "The job has a weight, but its study has no privacy budget.",
                "Add one to the study, such as privacy { epsilon = 2, delta = 1e-6 }.");
        if (FindBegunEpsilon(job) is { } kept)
            return kept;
        var sharing = jobs.Where(other => HasWeight(other) && FindBegunEpsilon(other) is null).ToList();
        var room = PrivacyAccount.Measure(budget) - jobs.Except(sharing).Sum(MeasureFixed);
        var share = job.FindNumber(WeightKey)!.Value / sharing.Sum(other => other.FindNumber(WeightKey)!.Value);
        var epsilon = PrivacyAccount.FindEpsilon(Scale * share * room, budget with { Delta = ReadDelta(job) });
        return epsilon > 0 ? epsilon : throw Refuse(job, $"The other jobs leave too little of the study's {budget}.",
            "Raise the study's epsilon or this job's weight, or lower the epsilon of another job.");
    }

    // The job's reader reports a weight that is out of range, or that stands beside an epsilon.
    private static bool HasWeight(JobSource job) =>
        job.FindNumber(WeightKey) is > 0 and < 1e300 && !job.Has(EpsilonKey);

    private static double ReadDelta(JobSource job) =>
        job.FindNumber("privacy.delta") is > 0 and < 1 and var delta ? delta : PrivacyAccount.UsualDelta;

    private static FaultException Refuse(JobSource job, string what, string fix) =>
        new(new Fault(PrivacyFaults.WeightWithoutBudget, what, $"{job.Path}: job.{WeightKey}", fix));

    private double? FindBegunEpsilon(JobSource job) =>
        begun.FirstOrDefault(planned => planned.Terms.Name == job.FindName()) is { } namesake
            ? JobContext.Read(namesake).Privacy.Epsilon
            : null;

    private double MeasureFixed(JobSource job)
    {
        if (job.Has("privacy.noise-multiplier"))
            throw Refuse(job, "Other jobs have a weight, so this one must state its cost.",
                "Replace privacy.noise-multiplier with privacy.epsilon or privacy.weight.");
        var epsilon = HasWeight(job) ? FindBegunEpsilon(job) : job.FindNumber(EpsilonKey);
        return epsilon is { } given ? PrivacyAccount.Measure(new PrivacyBudget(given, ReadDelta(job))) : 0;
    }
}
