//  Statistics with differential privacy
//      Each record adds 1 to one cell of each question. So a patient's numbers have a length of at most sqrt(questions)
//      if the patient has one record. Those of a patient with more records are shortened to this length. The hospitals
//      share the noise, as in training: PrivateTraining.md. Means and quantiles follow from the noisy counts.
//  Groups:   a number has 20 equal parts between the minimum and the maximum that the job gives. A category has one
//            group for each value.
//            A time of survival needs a maximum too, so the job must list it among the inputs.
//  Error:    a mean is off by up to half a group, and by the noise. The noise of many empty groups would outweigh the
//            patients. So a count below twice the noise's deviation counts as 0. The negative counts tell this deviation.

using System.Collections.Immutable;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;
using FedActors.Tabular.Tables;

namespace FedActors.Tabular.Statistics;

/// <summary>Describes patients by counts that contain noise.</summary>
internal static class NoisyStatistics
{
    private const int Parts = 20;

    // A survival curve ends where fewer patients are observed than this many deviations of the noise.
    private const int EnoughAtRisk = 20;

    /// <summary>The job that counts records in the groups that its inputs name.</summary>
    public static JobPlan Complete(JobPlan job)
    {
        var preparation = Preparation.Of(job.Model);
        var target = preparation.Target.Column.Length > 0 ? YesOrNo(preparation.Target.Column) : null;
        var survival = preparation.Target;
        ImmutableArray<Question> questions = [.. preparation.Inputs.Select(input => new GroupsQuestion(
            input.Column == survival.Time ? [YesOrNo(survival.Event), AxisOf(input)]
            : target is null ? [AxisOf(input)]
            : [target, AxisOf(input)])
        {
            IsNoisy = true,
            IsSurvival = input.Column == survival.Time,
        })];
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
        var negative = sums.ToArray().Where(count => count < 0).ToList();
        var noise = negative.Count == 0 ? 0 : Math.Sqrt(negative.Average(count => count * count));
        var (columns, at, fewest) = (ImmutableArray.CreateBuilder<ColumnDescription>(), 0, int.MaxValue);
        var (records, positives, survival) = (0L, (long?)null, (SurvivalCurve?)null);
        foreach (var question in questions)
        {
            var counts = question.Read(sums.Slice(at, question.Length));
            at += question.Length;
            var axis = question.Axes[^1];
            ImmutableArray<long>[] by = [.. counts.Chunk(axis.Groups).Select(side =>
                side.Select(count => count < 2 * noise ? 0 : count).ToImmutableArray())];
            var isByTarget = by.Length > 1 && !question.IsSurvival;
            // Every question counts every record. The one with the fewest groups has the least noise.
            if (question.Length < fewest)
                (fewest, records, positives) =
                    (question.Length, by.Sum(side => side.Sum()), isByTarget ? by[1].Sum() : null);
            if (question.IsSurvival)
                survival = PatientStatistics.CurveOf(question, counts).Until((int)(EnoughAtRisk * noise));
            else
                columns.Add(Describe(axis,
                    [.. Enumerable.Range(0, axis.Groups).Select(group => by.Sum(side => side[group]))],
                    isByTarget ? by[..2] : []));
        }
        return new PatientStatistics(0, records, records, positives, columns.ToImmutable(), survival)
        {
            Target = positives is null ? "" : questions[0].Axes[0].Input.Column,
        };
    }

    private static Axis YesOrNo(string column) => new(new InputPlan(column) { Kind = ColumnKind.Number }, [0.5]);

    private static Axis AxisOf(InputPlan input) => input.Values.IsEmpty
        ? new Axis(input with { Kind = ColumnKind.Number, Transform = Transform.None },
            [.. Enumerable.Range(0, Parts + 1).Select(k =>
                input.Minimum!.Value + (input.Maximum!.Value - input.Minimum.Value) * k / Parts)])
        : new Axis(input with { Kind = ColumnKind.Category }, []);

    private static ColumnDescription Describe(Axis axis, ImmutableArray<long> counts, ImmutableArray<long>[] by)
    {
        var (known, missing) = (counts[..^1].Sum(), counts[^1]);
        if (axis.Edges.IsDefaultOrEmpty)
            return new ColumnDescription(axis.Input.Column, axis.Input.Unit, known, missing,
                double.NaN, double.NaN, [], [],
                [.. axis.Input.Values.Append("other").Select((word, group) =>
                    new WordCount(word, counts[group], [.. by.Select(side => side[group])]))])
            {
                KnownByTarget = [.. by.Select(side => side[..^1].Sum())],
            };
        var (mean, squares) = (0.0, 0.0);
        for (var group = 0; group < axis.Groups - 1; group++)
        {
            var middle = (axis.Edges[Math.Max(0, group - 1)] + axis.Edges[Math.Min(group, axis.Edges.Length - 1)]) / 2;
            mean += middle * counts[group] / known;
            squares += middle * middle * counts[group] / known;
        }
        return new ColumnDescription(axis.Input.Column, axis.Input.Unit, known, missing, mean,
            counts[..^1].Count(count => count > 0) > 1 ? Math.Sqrt(squares - mean * mean) : double.NaN,
            PatientStatistics.QuantilesOf(axis, counts),
            [.. by.Select(side => PatientStatistics.Quantile(axis, side, .5))], []);
    }
}
