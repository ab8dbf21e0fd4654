using System.Collections.Immutable;
using FedActors.Analyses.Training;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Numerics;
using FedActors.Runtime.Hocon;

namespace FedActors.Client.JobFiles;

/// <summary>Reads <c>job.evaluation</c>.</summary>
internal static class EvaluationSection
{
    /// <summary>The chosen metric becomes the first of the declared ones, so that results lead with it.</summary>
    public static EvaluationPlan Read(HoconReader reader)
    {
        var plan = SettingReader.Read<EvaluationPlan>(reader);
        var declared = ReadMetrics(reader.Section("metrics"));
        var known = declared.Concat(Metric.BuiltIn).DistinctBy(metric => metric.Name).ToDictionary(one => one.Name);
        var name = reader.Text("metric");
        if (!known.TryGetValue(name, out var chosen) && !reader.IsFaulty("metric"))
            ReportUnknown(reader, name, known.Keys);
        reader.Done();
        var ordered = declared.OrderBy(metric => metric != chosen);
        return plan with { Metric = chosen ?? Metric.Auto, Metrics = ordered.ToImmutableArray() };
    }

    private static void ReportUnknown(HoconReader reader, string name, IReadOnlyCollection<string> names)
    {
        var hint = NearestName.Of(name, names) is { } nearest ? $"Did you mean '{nearest}'? " : "";
        reader.Report(InputFaults.UnknownName, $"'{name}' is not an accepted value.", "metric",
            $"{hint}Accepted values: {string.Join(", ", names)}. If the hospitals' program sends this metric, declare "
                + $"it: metrics {{ {name} {{ minimum = 0, maximum = 1, better = higher }} }}.");
    }

    private static ImmutableArray<Metric> ReadMetrics(HoconReader section)
    {
        var metrics = section.KeysAsWritten.Select(name => ReadMetric(section.Section(name), name)).ToImmutableArray();
        section.Done();
        return metrics;
    }

    private static Metric ReadMetric(HoconReader reader, string name)
    {
        var minimum = reader.Number("minimum", -Metric.Widest, Metric.Widest);
        var maximum = reader.Number("maximum", -Metric.Widest, Metric.Widest);
        var better = reader.OneOf("better", ["higher", "lower"]);
        reader.Done();
        return new Metric(name, minimum, maximum, IsHigherBetter: better == "higher");
    }
}
