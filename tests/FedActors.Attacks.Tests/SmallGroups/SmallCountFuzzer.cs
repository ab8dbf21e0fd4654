using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Reports.Papers;
using FedActors.Tables.Faults;

namespace FedActors.Attacks.Tests.SmallGroups;

/// <summary>Turns a seed into a job and a table with a small group. It compares the result with a run without the
/// rules, on the patients and terms that the result names.</summary>
internal static partial class SmallCountFuzzer
{
    private const int Minimum = 5;

    // Each job with each small group that concerns it.
    private static readonly Aim[] Aims =
    [
        .. from job in ExactJob.All
           from plant in Plant.All.Where(one => one.Columns.Intersect(job.Columns).Any())
           select new Aim(job, plant),
    ];

    /// <summary>So many seeds in a row try every job with every small group.</summary>
    public static int SeedsForAll => Aims.Length;

    /// <summary>What is wrong, with the seed and its job; null if nothing is.</summary>
    public static async Task<string?> TryAsync(int seed)
    {
        var (job, plant) = Aims[seed % Aims.Length];
        var random = new Random(seed);
        var table = new PlantedTable(random);
        plant.Change(table, random.Next(1, Minimum));
        var finding = await CompareAsync(job, table);
        return finding is null ? null : $"Seed {seed}: {finding}. The table has {plant}. {job}";
    }

    private static async Task<string?> CompareAsync(ExactJob job, PlantedTable table)
    {
        JobResult result;
        try
        {
            result = JobResult.Parse(await job.RunAsync(table, Minimum));
        }
        catch (FaultException e) when (e.Faults[0].Number == AnalysisFaults.OneClassOnly)
        {
            // A filter can exclude every patient with the outcome. Such a job must also fail without the rules.
            return await FailsWithoutRulesAsync(job, table, AnalysisFaults.OneClassOnly) ? null : e.Message;
        }
        catch (FaultException e)
        {
            var hasSmallClass = job.Outcome is { } outcome && table.HasRareValue(outcome, Minimum);
            var hasFewPatients = job.Has("where") && table.HasRareValue("diabetes", Minimum);
            var isRight = (hasSmallClass || hasFewPatients) && e.Faults[0].Number == AnalysisFaults.GroupTooSmall;
            return isRight ? null : e.Message;
        }

        var exact = ListNumbers(JobResult.Parse(await Imitate(job, table, result).RunAsync(table, minimum: 1)));
        var shown = ListNumbers(result);
        var lost = exact.Keys.Except(shown.Keys).Where(name => !MayBeAbsent().IsMatch(name));
        var wrong = shown.Where(one => !IsRight(one.Key, one.Value, exact, result.Patients!.Used))
            .Select(one => $"{one.Key} is {one.Value}, and {exact.GetValueOrDefault(one.Key, double.NaN)} exactly");
        return wrong.Concat(lost.Select(name => $"{name} is lost")).Concat(ListWrittenCounts(result)).FirstOrDefault();
    }

    private static async Task<bool> FailsWithoutRulesAsync(ExactJob job, PlantedTable table, FaultNumber number)
    {
        try
        {
            await job.RunAsync(table, minimum: 1);
            return false;
        }
        catch (FaultException e)
        {
            return e.Faults[0].Number == number;
        }
    }

    // Makes the changes that the result names, in the table and in the job.
    private static ExactJob Imitate(ExactJob job, PlantedTable table, JobResult result)
    {
        var text = string.Join('\n', result.Warnings);
        foreach (Match level in Regex.Matches(text,
            @"the value '(\w+)' of '(\w+)'. These patients are therefore left out"))
            table.Remove(level.Groups[2].Value, level.Groups[1].Value);
        if (text.Contains("their hospital has fewer", StringComparison.Ordinal))
            table.Remove("hospital", "yard");
        foreach (Match level in Regex.Matches(text, @"in these levels of '(\w+)': '(\w+)'"))
            table.Thin(0, level.Groups[1].Value, level.Groups[2].Value.Replace("TRUE", "1"), PlantedTable.Missing);

        var keys = job.Keys;
        if (job.Analysis == "regression")
            keys = Regex.Replace(keys, " formula = \"[^\"]*\"", $" formula = \"{result.Formula}\"");
        foreach (Match term in Regex.Matches(text, @"As a result, '([\w:]+)' is left out|neither imputes '(?<1>\w+)'"))
        {
            keys = Regex.Replace(keys, @", contrasts\.\w+ = ""[^""]*""", "");
            keys = Regex.Replace(keys, $@"( \+ |, )?{term.Groups[1]}(?=[\]""])", "");
        }
        return job with { Keys = keys };
    }

    private static bool IsRight(string name, double shown, Dictionary<string, double> exact, double used)
    {
        var isKnown = exact.TryGetValue(name, out var truth) && !DiffersByDesign().IsMatch(name);
        // No sum counts the events of a small level, so they are hidden even if it has none.
        if (name.Split('/') is ["performance", .., "events"] && double.IsNaN(shown) && truth == 0)
            return true;
        // With equal weights, the effective size is a count.
        if (name.Split('/') is ["weights", _, "effectiveSize"] && double.IsInteger(truth))
            return shown.Equals(Round(truth));
        // Within its own stratum, a hospital expects its own count of events.
        if (Regex.IsMatch(name, "^log-rank/hospital=.*/expected$") && !double.IsNaN(shown))
            return shown == Round(truth);
        if (Count().IsMatch(name))
            return shown == used || shown.Equals(Round(isKnown ? truth : shown));
        if (name.Split('/') is ["patients", var column, _, "share", var line])
        {
            var known = exact[$"patients///patients/{line}"] - exact[$"patients/{column}//missing/{line}"];
            return !isKnown || shown.Equals(Round(Math.Round(truth * known)) / Round(known));
        }
        if (double.IsNaN(shown))
            return !isKnown || double.IsNaN(truth) || OfOneGroup().IsMatch(name);
        return !isKnown || Math.Abs(shown - truth) <= 1e-6 * (1 + Math.Abs(truth));
    }

    private static double Round(double count) => count is > 0 and <= 7 ? double.NaN : 5 * Math.Round(count / 5);

    // A report is made of the result alone. But its sentences could compute a count.
    private static IEnumerable<string> ListWrittenCounts(JobResult result)
    {
        var sentences = result.Warnings.Select(warning => warning.Text).Concat(result.Methods)
            .Concat(PaperTables.CreateAll(result).Select(table => table.Note)).Append(Headline.DescribePatientCount(result));
        return from sentence in sentences
               from Match found in Regex.Matches(sentence, @"(?<!than |≤|\d)(\d+) (patients|rows|events|with)\b")
               let count = double.Parse(found.Groups[1].Value)
               where count != result.Patients!.Used && count != Round(count)
               select sentence;
    }

    private static Dictionary<string, double> ListNumbers(JobResult result)
    {
        var numbers = new Dictionary<string, double>();
        foreach (var table in result.Tables)
        {
            foreach (var row in table.Rows)
                AddRow($"{table.Name}/{string.Join('/', row.Labels)}", table.Columns[row.Labels.Length..], row.Values);
        }
        foreach (var curve in result.Curves)
        {
            foreach (var point in curve.Points)
                AddRow($"curve/{curve.Name}/{curve.Group}/{point[0]}", curve.Columns, point);
        }
        var rest = result with { Tables = [], Curves = [], Steps = [], SecureAggregation = null, MinimumCount = 0 };
        Add("", JsonNode.Parse(rest.ToBytes()));
        return numbers;

        void AddRow(string name, IEnumerable<string> columns, double[] values)
        {
            foreach (var (column, value) in columns.Zip(values))
                numbers[$"{name}/{column}"] = value;
        }

        void Add(string name, JsonNode? node)
        {
            if (node is null || node.GetValueKind() == JsonValueKind.Number)
                numbers[name] = (double?)node ?? double.NaN;
            foreach (var (key, value) in node as JsonObject ?? [])
                Add($"{name}/{key}", value);
            foreach (var (place, item) in (node as JsonArray ?? []).Index())
                Add($"{name}/{(item as JsonObject)?["name"] ?? (item as JsonObject)?["column"] ?? place}", item);
        }
    }

    [GeneratedRegex(@"./(patients|events|missing|known|knownByTarget|byTarget|total|heldOut|leftOut|rows|n)([/:]|$)"
        + "|^confusion/|^(log-rank|curve/(survival|incidence)).*/(atRisk|remaining|observed)$")]
    private static partial Regex Count();

    [GeneratedRegex("^(patients|/description|medians|log-rank|performance|by-hospital)/")]
    private static partial Regex OfOneGroup();

    [GeneratedRegex("^(curve|by-hospital|heterogeneity|performance)/|^/effects/(mean|difference):., ")]
    private static partial Regex MayBeAbsent();

    // These depend on the patients who are left out, on the other points of a curve, on the hospitals that have an
    // estimate, on rounded counts, or on the order of joined levels.
    [GeneratedRegex("^/patients/(total|leftOut)|/atRisk$|^curve/roc/|^heterogeneity/|/weight$"
        + "|^/description/columns/(sick|diabetes|hypertension)/(mean|deviation|medians)|^/model/.*/shares/")]
    private static partial Regex DiffersByDesign();

    private sealed record Aim(ExactJob Job, Plant Plant);
}
