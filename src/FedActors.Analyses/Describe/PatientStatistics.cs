//  Statistics that describe the patients of all hospitals
//      Two secure sums. The first gives means, deviations and the frequent words. The second counts records in groups
//      that follow from the first: a histogram for each number, a count for each word, each also by the target, and the
//      times of a survival curve. If patients have several records, the second sum also counts patients, and
//      a patient's value of a number is the mean of the records.
//  Error:    see Histogram.cs.
//  Privacy:  docs/disclosure.md, rule 5. Counts below the job's minimum are not shown.

using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Analyses.Describe;

/// <summary>The patients with one value of the target: a column of the cross-table. A patient with several records
/// can be in several groups.</summary>
public sealed record TargetGroup(string Name, long Patients);

/// <summary>A statistics job's description of the patients of all hospitals.</summary>
/// <param name="Groups">"no" and "yes", or the classes of the target. Empty if the target does not divide the
/// patients.</param>
public sealed partial record PatientStatistics(
    int Hospitals, long Patients, long Records, ImmutableArray<TargetGroup> Groups,
    ImmutableArray<ColumnDescription> Columns, SurvivalCurve? Survival)
{
    /// <summary>Patients whose target is yes; null unless the target is yes or no.</summary>
    public long? Positives => Groups is [{ Name: "no" }, { Name: "yes" } yes] ? yes.Patients : null;

    /// <summary>The column that divides the patients; empty if there is none.</summary>
    public string Target { get; init; } = "";

    /// <summary>Patients that the other numbers leave out, because they have no value in one of <see cref="Needed"/>.
    /// -1 if their number is hidden.</summary>
    public long LeftOut { get; init; }

    /// <summary>The columns that need a value.</summary>
    public ImmutableArray<string> Needed { get; init; } = [];

    /// <summary>Patients that the job's <c>where</c> excludes. The result's counts show them.</summary>
    [JsonIgnore]
    public long Excluded { get; init; }

    /// <summary>Whether <see cref="WithoutSmallCounts"/> has removed the survival curve.</summary>
    public bool HidesSurvival { get; init; }

    /// <summary>Whether <see cref="WithoutSmallCounts"/> has found a patient in several groups of the target.</summary>
    public bool GroupsOverlap { get; init; }

    /// <summary>A target with more classes does not divide the patients, because nobody reads a wider table. But a
    /// table by hospital has every hospital.</summary>
    public static int FindMostClasses(string column) => StudyPlan.IsHospital(column) ? int.MaxValue : 8;

    /// <summary>Reads the result of a completed statistics job.</summary>
    /// <exception cref="FaultException">Patients have several records, but the job counted only records.</exception>
    public static PatientStatistics Of(ImmutableArray<Question> questions, ReadOnlySpan<double> sums)
    {
        var first = (PatientsQuestion)questions[0];
        var (hospitals, patients, records) = PatientsQuestion.Read(sums);
        var everybody = patients;
        if (questions[1] is PatientsQuestion described)
        {
            sums = sums[first.Length..];
            first = described;
            questions = questions[1..];
            (hospitals, patients, records) = PatientsQuestion.Read(sums);
        }
        var summaries = InputStatistics.SummariesOf(first.Who, sums);
        if (patients < records && questions.Any(question => question is GroupsQuestion)
            && !questions.Any(question => question is CrossTableQuestion or GroupsQuestion { IsSurvival: true }))
            throw new FaultException(new Fault(DescribeFaults.ResultUnreadable,
                "Some patients have several records, but these statistics count only records.", "job.name",
                "A hospital's patients changed between two sums. Give the job another name, and run it again."));
        var columns = ImmutableArray.CreateBuilder<ColumnDescription>();
        SurvivalCurve? survival = null;
        ImmutableArray<TargetGroup> groups = [];
        for (var k = 0; k < questions.Length; sums = sums[questions[k++].Length..])
        {
            if (questions[k] is not GroupsQuestion question)
                continue;
            var axis = question.Axes[^1];
            var counts = question.Read(sums);
            if (question.Axes.Length > 1 && axis.Input.Column == first.Who.Target.Time)
            {
                survival = SurvivalCurve.Of(question, counts);
                continue;
            }
            var rows = question.ByTarget(counts);
            ImmutableArray<long>[] byTarget = [.. rows.Select(row => row.Counts)];
            var all = byTarget.Length == 0 ? counts : Histogram.SumOf(byTarget);
            var lines = questions.ElementAtOrDefault(k + 1) is CrossTableQuestion table
                ? table.Read(sums[question.Length..])
                : [.. byTarget.Append(all).Select(CrossTableLine.Of)];
            groups = [.. rows.Zip(lines, (row, line) => new TargetGroup(row.Name, line.Patients))];
            columns.Add(ColumnDescription.Of(
                axis, summaries[axis.Input.Column], all, byTarget, lines[^1], lines[..rows.Length]));
        }
        return new PatientStatistics(hospitals, patients, records, groups, columns.ToImmutable(), survival)
        {
            Target = groups.IsEmpty ? "" : first.Who.Target.Column,
            LeftOut = everybody - patients,
            Needed = [.. first.Who.Needed],
        };
    }
}
