//  Statistics with differential privacy
//      Each record adds 1 to one cell of each question. So a patient's numbers have a length of at most sqrt(questions)
//      if the patient has one record. Those of a patient with more records are shortened to this length. The hospitals
//      share the noise, as in training: PrivateTraining.md. Means and quantiles follow from the noisy counts.
//  Groups:   a number has 20 equal parts between the minimum and the maximum that the job gives. A category has one
//            group for each value.
//  Error:    a mean is off by up to half a group, and by the noise. Sums include negative counts, so that the noise has
//            the mean 0. Only what readers see is at least 0.

using System.Collections.Immutable;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;
using FedActors.Tabular.Tables;

namespace FedActors.Tabular.Statistics;

/// <summary>Describes patients by counts that contain noise.</summary>
internal static class NoisyStatistics
{
    private const int Parts = 20;

    /// <summary>The job that counts records in the groups that its inputs name.</summary>
    public static JobPlan Complete(JobPlan job)
    {
        var preparation = Preparation.Of(job.Model);
        var target = preparation.Target.Column.Length > 0
            ? new Axis(new InputPlan(preparation.Target.Column) { Kind = ColumnKind.Number }, [0.5])
            : null;
        var questions = preparation.Inputs.Select(input => new GroupsQuestion(target is null
            ? [AxisOf(input)]
            : [target, AxisOf(input)])
        {
            IsNoisy = true,
        }).ToImmutableArray<Question>();
        return Question.JobOf(job, job.Name, questions, job.Privacy with { Clip = Math.Sqrt(questions.Length) });
    }

    /// <summary>The sum of some patients' counts. Each patient's are shortened to a length of at most
    /// <paramref name="clip"/>.</summary>
    /// <param name="patients">Numbers of patients, ascending.</param>
    /// <param name="sum">Overwritten.</param>
    public static void ClippedSum(
        ImmutableArray<GroupsQuestion> questions, Records records, ReadOnlySpan<int> patients,
        double clip, Span<double> sum)
    {
        sum.Clear();
        var cells = questions.Select(question => question.CellsOf(records.Table)).ToArray();
        var (own, next) = (new Dictionary<int, int>(), 0);
        foreach (var patient in patients)
        {
            own.Clear();
            while (records.Patients[next] < patient)
                next++;
            for (; next < records.Rows.Length && records.Patients[next] == patient; next++)
            {
                for (var (k, offset) = (0, 0); k < cells.Length; offset += questions[k].Length, k++)
                {
                    var cell = offset + cells[k](records.Rows[next]);
                    own[cell] = own.GetValueOrDefault(cell) + 1;
                }
            }
            var length = Math.Sqrt(own.Values.Sum(count => (double)count * count));
            var factor = NormClipping.Factor(length, clip, Math.Max(1, own.Count));
            foreach (var (cell, count) in own)
                sum[cell] += count * factor;
        }
    }

    /// <summary>Reads the noisy counts.</summary>
    public static PatientStatistics Of(ImmutableArray<GroupsQuestion> questions, ReadOnlySpan<double> sums)
    {
        var columns = ImmutableArray.CreateBuilder<ColumnDescription>();
        var (at, records, positives) = (0, 0L, 0L);
        foreach (var question in questions)
        {
            var counts = question.Read(sums.Slice(at, question.Length));
            at += question.Length;
            var (axis, sides) = (question.Axes[^1], question.Axes.Length == 1 ? 1 : question.Axes[0].Groups);
            ImmutableArray<long>[] by =
                [.. Enumerable.Range(0, sides).Select(side => counts.Slice(side * axis.Groups, axis.Groups))];
            ImmutableArray<long> all =
                [.. Enumerable.Range(0, axis.Groups).Select(group => by.Sum(side => side[group]))];
            // Every question counts every record, so the first question is enough.
            if (columns.Count == 0)
                (records, positives) = (Math.Max(0, all.Sum()), sides > 1 ? Math.Max(0, by[1].Sum()) : 0);
            columns.Add(Describe(axis, all, sides > 1 ? [.. by[..2].Select(Shown)] : []));
        }
        return new PatientStatistics(0, records, records, questions[0].Axes.Length > 1 ? positives : null,
            columns.ToImmutable(), null)
        {
            Target = questions[0].Axes.Length > 1 ? questions[0].Axes[0].Input.Column : "",
        };
    }

    private static Axis AxisOf(InputPlan input) => input.Values.IsEmpty
        ? new Axis(input with { Kind = ColumnKind.Number, Transform = Transform.None },
            [.. Enumerable.Range(0, Parts + 1).Select(k =>
                input.Minimum!.Value + (input.Maximum!.Value - input.Minimum.Value) * k / Parts)])
        : new Axis(input with { Kind = ColumnKind.Category }, []);

    private static ColumnDescription Describe(Axis axis, ImmutableArray<long> noisy, ImmutableArray<long>[] by)
    {
        var (known, missing, counts) = (Math.Max(0, noisy[..^1].Sum()), Math.Max(0, noisy[^1]), Shown(noisy));
        if (axis.Edges.IsDefaultOrEmpty)
            return new ColumnDescription(axis.Input.Column, axis.Input.Unit, known, missing,
                double.NaN, double.NaN, [], [],
                [.. axis.Input.Values.Append("other").Select((word, group) =>
                    new WordCount(word, counts[group], [.. by.Select(side => side[group])]))])
            {
                KnownByTarget = [.. by.Select(side => side[..^1].Sum())],
            };
        var (mean, squares) = (0.0, 0.0);
        for (var group = 1; group < axis.Groups - 1; group++)
        {
            var middle = (axis.Edges[group - 1] + axis.Edges[Math.Min(group, axis.Edges.Length - 1)]) / 2;
            mean += middle * noisy[group] / Math.Max(1, known);
            squares += middle * middle * noisy[group] / Math.Max(1, known);
        }
        return new ColumnDescription(axis.Input.Column, axis.Input.Unit, known, missing, mean,
            Math.Sqrt(Math.Max(0, squares - mean * mean)),
            PatientStatistics.QuantilesOf(axis, counts),
            [.. by.Select(side => PatientStatistics.Quantile(axis, side, .5))], []);
    }

    private static ImmutableArray<long> Shown(ImmutableArray<long> noisy) =>
        [.. noisy.Select(count => Math.Max(0, count))];
}
