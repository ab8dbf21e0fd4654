using FedActors.Protocol.Studies;
using FedActors.Reports.Papers;
using FedActors.Reports.Wording;

namespace FedActors.Reports.Manuscripts;

/// <summary>The methods of a whole study. Each sentence stands once, with the tables for which it holds.</summary>
internal static class StudyMethods
{
    public static IEnumerable<string> Write(StudyPlan plan, List<NumberedChapter> chapters)
    {
        if (chapters.Count == 0)
            return [];
        return
        [
            .. Merge(chapters, DescribeAnalysis), .. Merge(chapters, DescribePrivacy), .. DescribeExploring(plan),
            MethodsText.NameSoftware(),
        ];
    }

    // The sentences of the same tables make one paragraph. What holds for all tables comes first, and names none.
    private static IEnumerable<string> Merge(List<NumberedChapter> chapters, Func<Chapter, IEnumerable<string>> list)
    {
        var all = NumberedChapter.Name(chapters);
        var sentences = chapters.SelectMany(one => list(one.Chapter).Distinct(), (one, text) => (Text: text, Of: one))
            .GroupBy(sentence => sentence.Text, sentence => sentence.Of);
        return sentences.GroupBy(NumberedChapter.Name, sentence => sentence.Key).OrderBy(same => same.Key != all)
            .Select(same => (same.Key == all ? "" : $"{same.Key}: ") + string.Join(' ', same));
    }

    // The note of each table has its formula. Without it, all models of a family share their sentence.
    private static IEnumerable<string> DescribeAnalysis(Chapter chapter)
    {
        var result = chapter.Result!;
        var methods = result.Methods.Select(method => method.Replace($", {result.Formula},", ""));
        return methods.Select(result.NameQuoted).SelectMany(Sentences.Split);
    }

    private static IEnumerable<string> DescribePrivacy(Chapter chapter)
    {
        var sentences = MethodsText.ListProtections(chapter.Result!).ToList();
        if (chapter.ShowsHospitals)
            sentences.Add("Readers see figures of single hospitals, or can compute them. The masks do not hide these.");
        return sentences;
    }

    private static IEnumerable<string> DescribeExploring(StudyPlan plan)
    {
        if (plan.Explore.Jobs > 0)
            yield return $"The study allows up to {ResultText.Plural(plan.Explore.Jobs, "exploring job")} without "
                + "noise, which no data officer sees first. Such jobs can reveal single patients to the researchers.";
    }
}
