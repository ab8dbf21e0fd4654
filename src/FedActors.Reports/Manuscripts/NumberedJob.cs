using FedActors.Core.Results;
using FedActors.Reports.Wording;

namespace FedActors.Reports.Manuscripts;

/// <summary>A job with a result. The report calls it by the number of its table.</summary>
internal sealed record NumberedJob(int Table, ReportedJob Chapter)
{
    public JobResult Result => Chapter.Result!;

    /// <summary>Such as "Table 2", or "Tables 1, 3 to 6 and 9".</summary>
    /// <param name="jobs">In their order.</param>
    public static string Name(IEnumerable<NumberedJob> jobs)
    {
        var numbers = jobs.Select(job => job.Table).ToList();
        var runs = numbers.Index().GroupBy(item => item.Item - item.Index, item => item.Item).SelectMany(NameRun);
        return $"{(numbers.Count == 1 ? "Table" : "Tables")} {ResultText.JoinWithAnd(runs)}";
    }

    private static IEnumerable<string> NameRun(IEnumerable<int> run) =>
        run.ToList() is [var first, _, .., var last] ? [$"{first} to {last}"] : run.Select(number => $"{number}");
}
