using FedActors.Core.Results;
using FedActors.Reports.Wording;
using FedActors.Tables.Formulas;

namespace FedActors.Reports.Manuscripts;

/// <summary>The flow of patients of a whole study. Jobs with the same counts share their rows.</summary>
internal static class PatientFlowTable
{
    /// <summary>Null if no job has counted its patients.</summary>
    public static TextTable? Write(List<NumberedChapter> chapters)
    {
        var counted = chapters.FindAll(chapter => chapter.Result.Patients is not null);
        if (counted.Count == 0)
            return null;
        var rows = new List<string[]>();
        var flows = counted.GroupBy(chapter => string.Join('\n', ListSteps(chapter.Result).SelectMany(row => row)));
        foreach (var same in flows)
        {
            rows.Add([NumberedChapter.Name(same), ""]);
            rows.AddRange(ListSteps(same.First().Result));
        }
        var note = "A patient of several hospitals counts at each of them.";
        if (rows.Exists(row => row.Contains(ResultText.None)))
            note = $"A dash stands for a hidden count. {note}";
        // Cell suppression looks at one result. Only the authors can decide which of two they print.
        var exact = counted.Where(chapter => chapter.Result.Patients!.Noise is null);
        if (exact.DistinctBy(chapter => double.IsNaN(chapter.Result.Patients!.Total)).Count() > 1)
            note += " To the authors: the totals of the other analyses give the hidden count away. Before you publish, "
                + "round the patients of the analysis with a dash, or leave that analysis out.";
        return new TextTable("flow", "The flow of patients", ["Analysis", "Patients"], [.. rows]) { Note = note };
    }

    private static IEnumerable<string[]> ListSteps(JobResult result)
    {
        var counts = result.Patients!;
        yield return Count("In the hospitals’ data", counts.Total);
        foreach (var (reason, patients) in counts.LeftOut)
            yield return Count($"Left out: {NameReason(result, reason)}", patients);
        if (counts.HeldOut != 0)
            yield return Count("Held out for the test", counts.HeldOut);
        if (counts.Validation is { } validation)
            yield return Count("Set aside for validation", validation);
        yield return Count("Analysed", counts.Used);

        string[] Count(string step, double patients) =>
            [$"  {step}{(counts.Noise is null ? "" : " (with noise)")}", ResultText.Count(patients)];
    }

    private static string NameReason(JobResult result, string reason)
    {
        if (reason != "where")
            return result.NameQuoted(reason);
        var population = result.FindRole(ResultRoles.Population);
        return $"not in the population “{(population.Length > 0 ? population : result.Where)}”";
    }
}
