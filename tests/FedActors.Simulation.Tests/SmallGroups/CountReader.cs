using System.Numerics;
using FedActors.Core.Results;
using FedActors.Statistics.Describe;
using FedActors.Statistics.Effects;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Imputation;
using FedActors.Statistics.Survival;

namespace FedActors.Simulation.Tests.SmallGroups;

/// <summary>Reads the counts and shares of a result: its flow of patients, its tables, curves and thresholds.</summary>
internal sealed class CountReader(AttackedResult attacked, KnownCounts known)
{
    private JobResult Result => attacked.Result;

    public void Read()
    {
        ReadFlow();
        foreach (var row in PatientsRow.Table.Read(Result))
        {
            foreach (var (group, value) in row.Groups.Prepend(new NamedValue("all", row.All)))
                ReadTableOne(row, group, value);
        }
        ReadArms();
        foreach (var row in LogRankRow.Table.Read(Result))
        {
            var group = attacked.Find(row.Group);
            known.AddCount($"log-rank/{row.Group}/patients", row.Patients, group);
            known.AddCount($"log-rank/{row.Group}/observed", row.Observed, group & attacked.Find(row.Event));
        }
        foreach (var row in ImputedRow.Table.Read(Result))
            known.AddCount($"missing/{row.Column}", row.Patients, attacked.Select(row.Column, PlantedTable.Missing));
        foreach (var row in ConfusionRow.Table.Read(Result))
        {
            foreach (var cell in row.Predicted)
                known.AddNumber(Inversion.Count, $"confusion/{row.Truth}/{cell.Column}", cell.Value);
        }
        ReadCurves(SurvivalPoint.Survival, point => 1 - point.Share);
        ReadCurves(SurvivalPoint.Incidence, point => point.Share);
        ReadThresholds();
        foreach (var variable in PerformanceRow.Table.Read(Result).GroupBy(row => row.Subgroup))
            ReadPerformance(variable.Key, [.. variable]);
    }

    // A joined level has the patients that no plain level has.
    private void ReadPerformance(string variable, List<PerformanceRow> rows)
    {
        var plain = rows.Select(row => row.Level).Distinct().ToDictionary(level => level, FindLevel);
        var joined = plain.Values.Aggregate(attacked.Used, (rest, patients) => rest & ~patients);
        foreach (var row in rows)
        {
            var figure = $"performance/{variable}/{row.Level}/{row.Class}";
            var group = plain[row.Level].IsZero ? joined : plain[row.Level];
            var cases = group & (row.Class.Length > 0 ? attacked.Find($"grade={row.Class}") : attacked.Events);
            known.AddCount($"{figure}/patients", row.Patients, row.Class.Length > 0 ? cases : group);
            known.AddCount($"{figure}/events", row.Events, cases);
            known.AddShare($"{figure}/observedRisk", row.ObservedRisk, cases, group);
            ReadAnswers(figure, row, cases, group ^ cases);
        }

        BigInteger FindLevel(string level) => level.Length == 0 ? attacked.Used : attacked.Select(variable, level);
    }

    private void ReadAnswers(string figure, PerformanceRow row, BigInteger cases, BigInteger others)
    {
        ReadCuts($"{figure}/sensitivity", cases, [row.Sensitivity]);
        ReadCuts($"{figure}/specificity", others, [row.Specificity]);
        ReadCuts($"{figure}/accuracy", cases | others, [row.Accuracy]);

        // A score of the arm raises its alarm in arm B.
        var alarms = attacked.Select("arm", "B");
        if (attacked.Job.Analysis != "validate")
            return;
        known.AddShare($"{figure}/sensitivity", row.Sensitivity, cases & alarms, cases);
        known.AddShare($"{figure}/specificity", row.Specificity, others & ~alarms, others);
        known.AddShare($"{figure}/accuracy", row.Accuracy, cases & alarms | others & ~alarms, cases | others);
    }

    private void ReadFlow()
    {
        var flow = Result.Patients!;
        known.AddCount("patients/total", flow.Total, attacked.All);
        known.AddCount("patients/used", flow.Used, attacked.Used);
        known.AddCount("patients/events", flow.Events, attacked.Events);
        foreach (var (reason, patients) in flow.LeftOut.Zip(attacked.LeftOut))
            known.AddCount($"patients/{reason.Reason}", reason.Patients, patients);
    }

    private void ReadTableOne(PatientsRow row, string group, double value)
    {
        var figure = $"patients/{row.Column}/{row.Value}/{row.Statistic}/{group}";
        var patients = attacked.Find(group);
        var own = patients & attacked.Find($"{row.Column}={row.Value}");
        var missing = row.Column.Length == 0 ? 0 : patients & attacked.Select(row.Column, PlantedTable.Missing);
        if (row.Statistic == "patients")
            known.AddCount(figure, value, own);
        if (row.Statistic == "missing")
            known.AddCount(figure, value, missing);
        if (row.Statistic == "share")
            known.AddShare(figure, value, own, patients ^ missing);
    }

    private void ReadArms()
    {
        foreach (var row in ArmRow.Table.Read(Result))
        {
            var arm = attacked.Find($"arm={row.Arm}");
            known.AddCount($"arms/{row.Arm}/patients", row.Patients, arm);
            known.AddCount($"arms/{row.Arm}/events", row.Events, arm & attacked.Events);
            known.AddShare($"arms/{row.Arm}/risk", row.Risk, arm & attacked.Events, arm);
        }
        foreach (var effect in Result.Effects ?? [])
        {
            var arm = attacked.Find(effect.Name.Replace("mean:", "arm="));
            known.AddShare($"effects/{effect.Name}", effect.Estimate, arm & attacked.Events, arm);
        }
        foreach (var row in SubgroupRow.Table.Read(Result))
        {
            var level = attacked.Find(row.Name.Replace(": ", "="));
            ReadArm(row.Arm, row.Patients, row.Events);
            ReadArm(row.ReferenceArm, row.ReferencePatients, row.ReferenceEvents);

            void ReadArm(string name, NamedValue patients, NamedValue events)
            {
                var arm = level & attacked.Find($"arm={name}");
                known.AddCount($"subgroups/{row.Name}/{patients.Column}", patients.Value, arm);
                known.AddCount($"subgroups/{row.Name}/{events.Column}", events.Value, arm & attacked.Events);
            }
        }
    }

    /// <param name="readRisk">Gives the share with an event.</param>
    private void ReadCurves(CurveSchema<SurvivalPoint> schema, Func<SurvivalPoint, double> readRisk)
    {
        foreach (var group in schema.ListGroups(Result).GroupBy(name => name.Split("; ")[0]))
        {
            var curves = group.ToDictionary(name => name, name => schema.Read(Result, name));
            foreach (var (name, points) in curves)
            {
                var sum = 0.0;
                foreach (var (k, point) in points.Index())
                {
                    var figure = $"the curve of {name} at {point.Time}";
                    var free = k == 0 ? 1 : 1 - curves.Values.Select(curve => readRisk(curve[k - 1])).Sum(Known);
                    var events = point.AtRisk * (readRisk(point) - (k == 0 ? 0 : readRisk(points[k - 1]))) / free;
                    sum += known.AddNumber(Inversion.CurveStep, figure, events) ? events : double.NaN;
                    known.AddNumber(Inversion.CurveStep, figure, point.AtRisk - point.Remaining);
                    known.AddNumber(Inversion.CurveStep, figure, point.Remaining);
                }
                var all = attacked.Find(name) & attacked.Events;
                known.AddCount($"the start of the curve of {name}", points[0].AtRisk, attacked.Find(group.Key));
                known.AddCount($"the steps of the curve of {name}", Math.Round(sum), all);
                foreach (var row in LogRankRow.Table.Read(Result).Where(row => IsOf(row, name)))
                    known.AddNumber(Inversion.CurveStep, $"the events after the curve of {name}", row.Observed - sum);
            }
        }

        static double Known(double risk) => double.IsNaN(risk) ? 0 : risk;

        static bool IsOf(LogRankRow row, string curve) => curve == row.Group || curve == $"{row.Group}; {row.Event}";
    }

    // Each threshold cuts the patients of each outcome in two. Two cuts give the patients between them.
    private void ReadThresholds()
    {
        if (Result.Metrics is not { Sensitivity: { } sensitivity, Specificity: { } specificity } metrics)
            return;
        var rows = ThresholdRow.Table.Read(Result);
        var roc = RocCurvePoint.Curve.Read(Result);
        known.AddNumber(Inversion.Count, "metrics/missed", metrics.Missed ?? 0);
        known.AddNumber(Inversion.Count, "metrics/falseAlarms", metrics.FalseAlarms ?? 0);

        // The scores of a model that is tested at each hospital are no groups of the table.
        if (attacked.Job.Analysis == "regression")
            return;
        ReadCuts("the sensitivities", attacked.Events,
            [sensitivity, .. rows.Select(row => row.Sensitivity), .. roc.Select(point => point.Sensitivity)]);
        ReadCuts("the specificities", attacked.Used ^ attacked.Events,
            [specificity, .. rows.Select(row => row.Specificity), .. roc.Select(point => 1 - point.FalseAlarms)]);
    }

    private void ReadCuts(string figure, BigInteger patients, List<double> shares)
    {
        var cuts = shares.Where(share => share is > 0 and < 1).Append(0).Append(1).Order().ToList();
        foreach (var (below, above) in cuts.Zip(cuts.Skip(1)).Where(_ => cuts.Count > 2))
            known.AddNumber(Inversion.Threshold, figure, (above - below) * PlantedTable.Count(patients));
    }
}
