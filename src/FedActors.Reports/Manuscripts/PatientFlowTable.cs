using FedActors.Core.Results;
using FedActors.Reports.Wording;
using FedActors.Tables.Formulas;

namespace FedActors.Reports.Manuscripts;

/// <summary>The flow of patients of a whole study. Jobs with the same counts share their rows.</summary>
internal static class PatientFlowTable
{
    /// <summary>Null if no job has counted its patients.</summary>
    public static TextTable? Write(List<NumberedJob> reportedJobs)
    {
        var counted = reportedJobs.FindAll(reportedJob => reportedJob.Result.Patients is not null);
        if (counted.Count == 0)
            return null;
        var rows = new List<string[]>();
        var flows =
            counted.GroupBy(reportedJob => string.Join('\n', ListSteps(reportedJob.Result).SelectMany(row => row)));
        foreach (var same in flows)
        {
            rows.Add([NumberedJob.Name(same), ""]);
            rows.AddRange(ListSteps(same.First().Result));
        }
        var rounding = counted.Select(reportedJob => reportedJob.Result.ExplainCounts()).Except([""]);
        var note = string.Join(' ', rounding.Append("A patient of several hospitals counts at each of them."));
        if (rows.Exists(row => row.Contains(ResultText.Dash)))
            note = $"A dash stands for an unknown count. {note}";
        return new TextTable("flow", "The flow of patients", ["Analysis", "Patients"], [.. rows]) { Note = note };
    }

    private static IEnumerable<string[]> ListSteps(JobResult result)
    {
        var counts = result.Patients!;
        yield return Count("In the hospitals’ data", result.FormatTotalPatients());
        foreach (var loss in counts.LeftOut)
            yield return Count($"Left out: {NameReason(result, loss)}", result.FormatRoundedCount(loss.Patients));
        if (counts.Dropped is not null)
            yield return Count("Selected, but dropped", result.FormatDroppedPatients());
        if (counts.HeldOut != 0)
            yield return Count("Held out for the test", result.FormatRoundedCount(counts.HeldOut));
        if (counts.Validation is { } validation)
            yield return Count("Set aside for validation", result.FormatRoundedCount(validation));
        yield return Count("Analysed", result.FormatCount(counts.Used));

        string[] Count(string step, string patients) =>
            [$"  {step}{(counts.Noise is null ? "" : " (with differential privacy)")}", patients];
    }

    private static string NameReason(JobResult result, LeftOutPatients loss)
    {
        if (loss.Reason != "where")
            return loss.Describe();
        var population = result.FindRole(ResultRoles.Population);
        return $"not in the population “{(population.Length > 0 ? population : result.Where)}”";
    }
}
