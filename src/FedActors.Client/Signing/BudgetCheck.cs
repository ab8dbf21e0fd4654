using System.Collections.Immutable;
using FedActors.Client.Verification;
using FedActors.Core.Faults;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Studies;
using FedActors.Infrastructure.Api;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Client.Signing;

/// <summary>Compares a plan with the hospitals' privacy budgets, before any officer spends time on it.</summary>
/// <param name="jobs">The planned jobs with differential privacy, in the order in which they run.</param>
/// <param name="dataset">Null if no hospital has answered.</param>
/// <param name="earlier">The study as the hub has it; null if it is new.</param>
internal sealed class BudgetCheck(
    StudyPlan plan, ImmutableArray<StudyJob> jobs, DatasetDetails? dataset, VerifiedStudy? earlier)
{
    private ImmutableArray<BudgetStatement> Budgets => dataset?.Budgets ?? [];

    /// <summary>Whether the plan asks for a job that the hub's version does not.</summary>
    public bool AddsJobs => jobs.Any(job => earlier?.Plan.Jobs.Any(planned => planned.Hash == job.Hash) != true);

    /// <summary>For each hospital, the first job that it would refuse.</summary>
    public IEnumerable<Fault> FindFaults() =>
        Budgets.Select(budget => CheckJobLimit(budget) ?? CheckLifetime(budget)).OfType<Fault>();

    /// <summary>Each job's share and expected width, and what the hospitals will have left.</summary>
    public IEnumerable<string> ListNotes()
    {
        foreach (var job in jobs)
            yield return DescribeShare(job) + DescribeWidth(job);
        var forecasts = Budgets.Select(budget => (budget.Hospital, Forecast(budget).Left)).ToList();
        if (forecasts.Count > 0 && forecasts.MaxBy(one => one.Left.UsedShare) is var (hospital, left))
            yield return $"After these jobs, {hospital} will have the least lifetime budget left: {left}.";
        if (plan.ListHospitalNames().Except(Budgets.Select(budget => budget.Hospital)).ToList() is [_, ..] silent)
            yield return $"The plan could not be checked against the privacy budget of {string.Join(", ", silent)}.";
    }

    private IEnumerable<StudyJob> ListDue(string hospital)
    {
        var begun = earlier?.Approvals.FirstOrDefault(approval => approval.Hospital == hospital)?.Use?.Begun ?? [];
        return jobs.Where(
            job => !begun.Contains(job.Context.Name) || earlier!.FindSubmission(job.Run.Compiled) is null);
    }

    private BudgetForecast Forecast(BudgetStatement budget) =>
        BudgetForecast.Compute(PrivacyAccount.Restore(budget), budget.Hospital, ListDue(budget.Hospital));

    private Fault? CheckJobLimit(BudgetStatement budget)
    {
        var limit = budget.PerJob;
        var tooLarge = ListDue(budget.Hospital)
            .FirstOrDefault(job => job.Cost.Epsilon > limit.Epsilon || job.Cost.Delta > limit.Delta);
        return tooLarge is null ? null : new Fault(PrivacyFaults.BudgetExhausted,
            $"Job {tooLarge.ShortName} needs {tooLarge.Cost}, but {budget.Hospital} allows one job at most {limit}.",
            $"job {tooLarge.ShortName}: job.privacy", "Give the job a smaller epsilon, weight or delta.");
    }

    private Fault? CheckLifetime(BudgetStatement budget)
    {
        if (Forecast(budget) is not { Refused: { } job, Left: var left })
            return null;
        return new Fault(PrivacyFaults.BudgetExhausted,
            $"Job {job.ShortName} needs {job.Cost}, which does not fit the lifetime privacy budget of "
                + $"{budget.Hospital}. When its turn comes, that budget will be {left}.",
            $"job {job.ShortName}: job.privacy",
            $"Plan fewer jobs or smaller epsilons, or leave {budget.Hospital} out of the study.");
    }

    private string DescribeShare(StudyJob job)
    {
        var share = Math.Min(1, PrivacyAccount.Measure(job.Cost) / PrivacyAccount.Measure(plan.Budget!.Value));
        return $"Job {job.ShortName} has epsilon {NumberText.Of(job.Cost.Epsilon, 4)}, "
            + Invariant($"a share of {100 * share:0}% of the study's budget.");
    }

    private string DescribeWidth(StudyJob job)
    {
        if (job.Run.ComputeRequiredSampleSize(plan.Hospitals.Length, []) is not { } need)
            return "";
        var patients = plan.ListHospitalNames().Where(job.Charges).Select(CountPatients).ToList();
        if (patients.Contains(null))
            return $" {need.Describe()}";
        need = need with { GivenPatients = patients.Sum() };
        var all = Invariant($"about {need.GivenPatients:#,0} patients");
        if (need.Widening is { } factor)
            return Invariant($" With {all}, the expected width of its intervals is {factor:0.00} times the exact one.");
        return Invariant($" It needs {need.Patients:#,0} patients {need.Purpose}, and the hospitals have {all}.");
    }

    private long? CountPatients(string hospital) =>
        dataset?.Profiles.FirstOrDefault(profile => profile.Hospital == hospital)?.Patients is > 0 and var profiled
            ? profiled
            : Budgets.FirstOrDefault(budget => budget.Hospital == hospital)?.NominalPatients;
}
