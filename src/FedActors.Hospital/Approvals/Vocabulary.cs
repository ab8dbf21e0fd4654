using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Analyses.Formulas;
using FedActors.Core.Settings;
using FedActors.Core.Studies;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Approvals;

/// <summary>
/// The jobs without noise that a study may run without having planned them. Such a job only combines the study's
/// columns, variables and populations. Or it is a planned job without some of its terms.
/// </summary>
/// <param name="planned">The planned jobs that the officer could read.</param>
public sealed class Vocabulary(StudyPlan study, IEnumerable<StudyJob> planned)
{
    private const string FormulaKey = "formula";
    private const string InputsKey = "inputs";
    private const int LongestExpression = 200;
    private const int MostNamed = 5;

    /// <summary>What the job has beyond the vocabulary, as the end of a sentence. Null if it has nothing.</summary>
    public string? FindExcess(StudyJob job)
    {
        if (job.Limits.CanHoldRows)
            return "training by gradient steps without noise";
        if (planned.Any(whole => IsPartOf(job.Job, whole.Job)))
            return null;
        var parts = ListExcess(job).Take(MostNamed).ToList();
        return parts.Count == 0 ? null : PeerText.Safe(string.Join(", and ", parts));
    }

    private static string Quote(string expression) =>
        expression.Length > LongestExpression ? $"'{expression[..LongestExpression]}...'" : $"'{expression}'";

    private static string Parse(string expression) => Quote(ExpressionText.Normalise(expression));

    private static bool IsPartOf(JobContext job, JobContext whole)
    {
        if (Identify(job) != Identify(whole) || job.Settings.Variables.Except(whole.Settings.Variables).Any())
            return false;
        var inputs = ListInputs(job);
        var allInputs = ListInputs(whole);

        // A job that lists no input takes all columns.
        if (inputs.Except(allInputs).Any() || inputs.Count == 0 && allInputs.Count > 0)
            return false;
        return FindFormula(job) is not { } formula
            || ExpressionText.IsPartOf(formula, FindFormula(whole)!, whole.Columns);
    }

    // Everything but the name and the terms. Each hospital compares the dictionary with its own.
    private static Protocol.Identity.Digest Identify(JobContext job)
    {
        var own = JsonObject.Create(job.Settings.Own)!;
        own.Remove(FormulaKey);
        own.Remove(InputsKey);
        var settings = (job.Settings with { Dictionary = [], Variables = [] }).WithOwn(own);
        return new JobContext(job.Terms with { Name = "" }, settings).Compile().Hash;
    }

    private static string? FindFormula(JobContext job) =>
        job.Settings.Own.TryGetProperty(FormulaKey, out var text) ? $"{text}" : null;

    private static List<string> ListInputs(JobContext job) =>
        job.Settings.Own.TryGetProperty(InputsKey, out var inputs) && inputs.ValueKind == JsonValueKind.Array
            ? [.. inputs.EnumerateArray().Select(input => input.GetRawText())]
            : [];

    private IEnumerable<string> ListExcess(StudyJob job)
    {
        var settings = job.Job.Settings;
        if (settings.Where.Length > 0)
            yield return $"the filter {Parse(settings.Where)}";
        if (settings.Population is { } population && !study.Populations.Contains(population))
            yield return $"the population {Parse(population.Is)}";
        foreach (var variable in settings.Variables.Except(study.Variables))
            yield return $"the variable {Parse(variable.Is)}";
        // The hospital knows only a stand-in for the expression of an earlier job's model.
        var expressions = job.Limits.Expressions.Select(expression => job.Job.Terms.StartFrom is { } earlier
            ? $"the test of the model of job {earlier}"
            : $"the expression {Quote(expression)}");
        foreach (var expression in expressions.Distinct())
            yield return expression;
        if (job.Limits.ShowsHospitals)
            yield return "figures of single hospitals";
        if (!study.Explore.Analyses.Contains(settings.Analysis))
            yield return $"the analysis {settings.Analysis}, which explore does not list";
    }
}
