using FedActors.Core.Privacy.Accounting;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Studies;

/// <summary>What a hospital's lifetime budget will be after some jobs have run in order, and no attempt has failed.
/// </summary>
/// <param name="Left">After the last job, or before <paramref name="Refused"/>.</param>
/// <param name="Refused">The first job that the ledger would refuse; null if all fit.</param>
public sealed record BudgetForecast(BudgetLeft Left, StudyJob? Refused)
{
    /// <summary>Each job must fit with its reserve for failures, and returns that reserve when it ends.</summary>
    public static BudgetForecast Compute(PrivacyAccount account, string hospital, IEnumerable<StudyJob> jobs)
    {
        foreach (var job in jobs.Where(job => job.Charges(hospital)))
        {
            if (account.Admit(job.Terms) is null)
                return new BudgetForecast(account.Describe(), job);
            account = Spend(account, job);
        }
        return new BudgetForecast(account.Describe(), Refused: null);
    }

    /// <summary>The account after a job has ended without a failed attempt.</summary>
    public static PrivacyAccount Spend(PrivacyAccount account, StudyJob job) =>
        account.Add(account.ReturnsRemainders ? job.Terms.Take(job.Run.Budget!.Parts) : job.Terms);
}
