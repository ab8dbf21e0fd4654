using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Reports.Wording;
using FedActors.Statistics.Describe;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.FormulaFits.Hospitals;
using FedActors.Statistics.Survival;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Reports.Papers;

/// <summary>States the main estimate of a result in one sentence. It claims neither causation nor
/// significance.</summary>
internal static class Headline
{
    // More groups do not fit into a sentence.
    private const int MaxGroups = 4;

    // The end of a curve rests on few patients. Source: Pocock, Clayton, Altman, Lancet 2002;359:1686.
    private const double MinShareAtRisk = 0.1;
    private const int MinAtRisk = 10;

    /// <summary>Returns the sentence, or null if the result has no main estimate.</summary>
    public static string? Create(JobResult result)
    {
        if (result.Formula is null && NoisyMetric.FindMain(result) is { } noisy)
            return $"{noisy}. {MaskText.DescribeClasses(result.Metrics!)}".TrimEnd();
        if (result.Formula is null && result.Metrics is { ByClass: not null } ofMask)
            return $"{SummariseMetrics(ofMask)} {MaskText.DescribeClasses(ofMask)}";
        if (result.Formula is null)
            return result.Metrics is { } metrics ? SummariseMetrics(metrics) : null;
        var summary = new ResultEffects(result).Summarise()
            ?? (result.Terms.IsEmpty ? SummariseCurves(result) : SummariseTerms(result));
        if (summary is null)
            return null;
        var outcome = result.FindRole(ResultRoles.Outcome) is { Length: > 0 } name ? $" The outcome is “{name}”." : "";
        var scope = result.IsWithinHospitals ? $" {ResultText.WithinHospitals}" : "";
        return $"{summary}.{outcome}{scope}";
    }

    /// <summary>Returns a sentence with the numbers of patients, hospitals and events.</summary>
    public static string DescribePatientCount(JobResult result)
    {
        var hasOutcome = result.Description is null && result.Patients?.Events?.Value >= 0;
        var outcome = SurvivalPoint.Incidence.ListGroups(result).Any() ? "an event of any cause" : "the outcome";
        var events =
            hasOutcome ? $", {result.FormatRoundedCount(result.Patients!.Events!.Value)} with {outcome}" : "";
        var hospitals = NumberText.Plural(result.CountHospitals(), "hospital");
        return $"{ResultText.Capitalize(ResultText.DescribePatients(result))} from {hospitals}{events}.";
    }

    /// <summary>As <see cref="DescribePatientCount"/>. If the result describes its patients, the sentence also has
    /// their records and groups, in the job's own words.</summary>
    public static string DescribePatients(JobResult result, DataDescription description)
    {
        if (result.Description is null)
            return DescribePatientCount(result);
        var statistics = PublishedStatistics.Read(result);
        var count = Invariant($"{statistics.Patients:#,0}");
        var records = statistics.Records == statistics.Patients
            ? ""
            : $" with {ResultText.Count(statistics.Records)} records";
        var hospitals = NumberText.Plural(result.CountHospitals(), "hospital");
        var cases = CaseNouns.Choose(description, model: null, result.Label).Case;
        return $"{count} {cases}{records} from {hospitals}{DescribeGroups(result, statistics, description)}.";
    }

    /// <summary>Whom the job's filter selects, as a sentence; empty without a filter.</summary>
    public static string DescribePopulation(JobResult result)
    {
        if (result.FindRole(ResultRoles.Population) is { Length: > 0 } label)
            return $"Population: {label}.";
        return result.Where is { } filter ? $"Only patients with {filter}." : "";
    }

    private static string DescribeGroups(JobResult result, PatientStatistics statistics, DataDescription description)
    {
        if (statistics.Groups.IsEmpty
            || (statistics.Positives is not null && statistics.Groups.Any(targetGroup => targetGroup.Patients < 0)))
            return "";
        var target = result.Label(statistics.Target);
        if (statistics.Positives is not { } positives)
            return $", in {statistics.Groups.Length} groups by “{target}”";
        var negatives = statistics.Groups[0].Patients;
        var cases = result.FormatRoundedCount(positives);
        var others = result.FormatRoundedCount(negatives);
        var percentage = ResultText.Percent((double)positives / (positives + negatives));
        if (description.Plural.Length > 0)
            return $": {cases} {description.Plural} ({percentage}) and {others} others";
        return $": {cases} with “{target}” ({percentage}) and {others} without";
    }

    private static string? SummariseTerms(JobResult result)
    {
        var isInInteraction = result.FindRole(ResultRoles.InteractingLead).Length > 0;
        var name = result.FindRole(isInInteraction ? ResultRoles.InteractingLead : ResultRoles.Lead);
        if (result.Terms.FirstOrDefault(term => term.Name == name) is not { Low: not null } leadTerm)
            return null;
        var effect = EffectText.Write(result, leadTerm, ResultText.NamedInterval);
        var condition = isInInteraction ? ", where the terms that interact with it are 0 or at their reference "
            + "level" : "";
        return $"{ResultText.Capitalize(result.Ratio ?? "coefficient")} {effect} for "
            + $"“{result.Label(leadTerm.Name)}”{condition}";
    }

    // At the last time at which every curve of the first cause has enough patients at risk.
    private static string? SummariseCurves(JobResult result)
    {
        var allCurves = GroupCurve.List(result);
        var curves = allCurves.FindAll(curve => curve.Cause == allCurves[0].Cause);
        string? test = null;
        if (result.Tests?.FirstOrDefault() is { P: >= 0 and var p } && allCurves.Count == curves.Count)
            test = p < 0.001
                ? $"Log-rank p {ResultText.FormatPValue(p)}"
                : $"Log-rank p = {ResultText.FormatPValue(p)}";
        if (HazardRatioRow.Table.IsIn(result))
            return SummariseHazards(result, test);
        if (curves.Count is 0 or > MaxGroups)
            return test;
        var last = curves.Min(curve => curve.Points.TakeWhile(point => HasEnoughAtRisk(curve, point)).Count()) - 1;
        if (last < 0)
            return test;
        var percentages = curves.Select((curve, index) =>
        {
            var point = curve.Points[last];
            var share = ResultText.WithInterval(point.Share, new(point.Low, point.High), ResultText.Percent,
                index == 0 ? ResultText.NamedInterval : ResultText.PlainInterval);
            return curves.Count > 1 ? $"{share} for “{result.NameParts(curve.Name)}”" : share;
        });
        var time = result.NameTime(ResultText.Significant(curves[0].Points[last].Time, 6));
        var measure = curves[0].IsSurvival ? "Survival" : "Cumulative incidence";
        var sentence = $"{measure} at {time}: {string.Join(" vs ", percentages)}";
        return test is null ? sentence : $"{sentence}. {test}";
    }

    // The curves mix the groups with their hospitals.
    private static string? SummariseHazards(JobResult result, string? test)
    {
        if (HazardRatioRow.Table.Read(result).FirstOrDefault(row => row.HazardRatio > 0) is not { } row)
            return test;
        var ratio = EffectText.WriteHazardRatio(result, row, ResultText.NamedInterval);
        var cause = SurvivalPoint.Incidence.ListGroups(result).Any() ? $" of “{result.NameParts(row.Event)}”" : "";
        var sentence =
            $"Hazard ratio{cause} {ratio}, {result.NameParts(row.Group)} vs {result.NameParts(row.Reference)}";
        return test is null ? sentence : $"{sentence}. {test}";
    }

    private static bool HasEnoughAtRisk(GroupCurve curve, SurvivalPoint point)
    {
        var needed = Math.Max(MinAtRisk, MinShareAtRisk * curve.Points[0].AtRisk.Value);
        return point.Observed.Value >= needed || point.Remaining.Value >= needed;
    }

    private static string? SummariseMetrics(Metrics metrics) => metrics.ListLeading().Select(metric =>
        $"{MetricInfo.Of(metric).Name} {PaperTables.FormatMetric(metrics, metric, ResultText.NamedInterval)}.")
        .FirstOrDefault();
}
