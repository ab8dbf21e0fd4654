//  Statistics with differential privacy
//      Each patient adds 1 to the cells of each question. The records of a patient share this 1 equally. So a patient's
//      numbers have a length of at most sqrt(questions). The hospitals share the noise, as in training:
//      PrivateTraining.md. Means and quantiles follow from the noisy counts.
//  Groups:   a number has 20 equal parts between the minimum and the maximum that the job gives. A category has one
//            group for each value.
//            A time of survival needs a maximum too, so the job must list it among the inputs. Patients with a later
//            time stay at risk.
//  Error:    a mean is off by up to half a group, and by the noise. Sums include negative counts, so that the noise has
//            the mean 0. The negative counts also tell the size of the noise. A mean, a deviation or the median of a
//            group is left out if the noise makes it unreliable.

using System.Collections.Immutable;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Tables;
using FedActors.Core.Privacy;

namespace FedActors.Analyses.Describe;

/// <summary>Describes patients by counts that contain noise.</summary>
internal static class NoisyStatistics
{
    private const int Parts = 20;

    // A survival curve ends where fewer patients are observed than this many deviations of the noise.
    private const int EnoughAtRisk = 20;

    /// <summary>The questions that count patients in the groups that the inputs name.</summary>
    public static Questionnaire Plan(Preparation preparation)
    {
        var survival = preparation.Target;
        var target = preparation.Target switch
        {
            { Column: "" } => null,
            { Classes.IsEmpty: true } binary => CountAxis.YesOrNo(binary.Column),
            var classes => CountAxis.OfWords(classes.Column, classes.Classes),
        };
        ImmutableArray<Question> questions = [.. preparation.Inputs.Select(input => new GroupsQuestion(
            input.Column == survival.Time ? [CountAxis.YesOrNo(survival.Event), TimeAxisOf(input)]
            : target is null ? [AxisOf(input)]
            : [target, AxisOf(input)])
        {
            IsNoisy = true,
            IsSurvival = input.Column == survival.Time,
        })];
        return new Questionnaire(questions);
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
        var own = new Dictionary<int, double>();
        var counted = new List<int>();
        var next = 0;
        foreach (var patient in patients)
        {
            own.Clear();
            while (records.Patients[next] < patient)
                next++;
            var first = next;
            while (next < records.Rows.Length && records.Patients[next] == patient)
                next++;
            for (var (k, offset) = (0, 0); k < cells.Length; offset += questions[k].Length, k++)
            {
                counted.Clear();
                for (var i = first; i < next; i++)
                    counted.Add(cells[k](records.Rows[i]));
                questions[k].KeepCounted(counted);
                foreach (var cell in counted)
                    own[offset + cell] = own.GetValueOrDefault(offset + cell) + 1.0 / counted.Count;
            }
            var length = Math.Sqrt(own.Values.Sum(count => count * count));
            var factor = NormClipping.Factor(length, clip, Math.Max(1, own.Count));
            foreach (var (cell, count) in own)
                sum[cell] += count * factor;
        }
    }

    /// <summary>Reads the noisy counts.</summary>
    /// <param name="leastNoise">The noise of the smallest allowed number of hospitals. More hospitals add more.</param>
    public static PatientStatistics Of(
        ImmutableArray<GroupsQuestion> questions, ReadOnlySpan<double> sums, double leastNoise)
    {
        var negative = sums.ToArray().Where(count => count < 0).ToList();
        var noise = Math.Max(leastNoise, Math.Sqrt(negative.DefaultIfEmpty().Average(count => count * count)));
        var columns = ImmutableArray.CreateBuilder<ColumnDescription>();
        var at = 0;
        var fewest = int.MaxValue;
        var statistics = new PatientStatistics(0, 0, 0, [], [], null) { Noise = Math.Max(1, Math.Round(noise)) };
        foreach (var question in questions)
        {
            var counts = question.Read(sums.Slice(at, question.Length));
            at += question.Length;
            var rows = question.ByTarget(counts);
            ImmutableArray<long>[] by = [.. rows.Select(row => row.Counts)];
            var all = by.Length == 0 ? counts : Histogram.SumOf(by);
            // Every question counts every patient. The one with the fewest groups has the least noise.
            if (question.Length < fewest)
            {
                fewest = question.Length;
                var patients = Math.Max(0, all.Sum());
                var leftOut = counts.Sum() - all.Sum();
                var isDivided = by.Length > 0 && !question.IsSurvival;
                statistics = statistics with
                {
                    Patients = patients,
                    Records = patients,
                    Groups = isDivided
                        ? [.. rows.Select(row => new TargetGroup(row.Name, Math.Max(0, row.Counts.Sum())))]
                        : [],
                    Target = isDivided ? question.Axes[0].Input.Column : "",
                    // As without noise, patients without a target do not count.
                    LeftOut = AboveNoise(leftOut, counts.Length - by.Length * all.Length),
                    Needed = by.Length > 0 ? [question.Axes[0].Input.Column] : [],
                };
            }
            if (!question.IsSurvival)
            {
                columns.Add(Describe(question.Axes[^1], all, by, noise * Math.Sqrt(Math.Max(1, by.Length))));
                continue;
            }
            var curve = SurvivalCurve.Of(question, counts) with
            {
                LeftOut = AboveNoise(counts.Sum() - all[..^1].Sum(), counts.Length - by.Length * (all.Length - 1)),
            };
            statistics = statistics with { Survival = curve.Until((int)(EnoughAtRisk * noise)) };
        }
        return statistics with { Columns = columns.ToImmutable() };

        // A smaller sum may be only noise.
        long AboveNoise(long sum, int cells) => sum > 3 * noise * Math.Sqrt(cells) ? sum : 0;
    }

    // An interval includes its end, so that the curve at 1 year includes the events at 1 year.
    private static CountAxis TimeAxisOf(InputPlan input) => AxisOf(input) is var axis && axis.Edges.IsEmpty
        ? axis
        : new CountAxis(
            axis.Input with { Maximum = null }, [axis.Edges[0], .. axis.Edges.Skip(1).Select(Math.BitIncrement)]);

    private static CountAxis AxisOf(InputPlan input) => input.Values.IsEmpty
        ? new CountAxis(input with { Kind = ColumnKind.Number, Transform = Transform.None },
            [.. Enumerable.Range(0, Parts + 1).Select(k =>
                input.Minimum!.Value + (input.Maximum!.Value - input.Minimum.Value) * k / Parts)])
        : new CountAxis(input with { Kind = ColumnKind.Category }, []);

    // noise: the deviation of one of the counts in noisy.
    private static ColumnDescription Describe(
        CountAxis axis, ImmutableArray<long> noisy, ImmutableArray<long>[] by, double noise)
    {
        var known = Math.Max(0, noisy[..^1].Sum());
        var missing = Math.Max(0, noisy[^1]);
        if (axis.Edges.IsDefaultOrEmpty)
            return new ColumnDescription(axis.Input.Column, axis.Input.Unit, known, missing,
                double.NaN, double.NaN, [], [],
                [.. axis.Input.Values.Select((word, group) => new WordCount(
                    word, Math.Max(0, noisy[group]), [.. by.Select(side => Math.Max(0, side[group]))]))])
            {
                KnownByTarget = [.. by.Select(side => Math.Max(0, side[..^1].Sum()))],
            };
        // The first group lies below the minimum, so it holds only noise. The last but one holds the maximum.
        var limit = 3 * noise * Math.Sqrt(Parts);
        if (axis.Input is { Minimum: 0, Maximum: 1 } && Ends(noisy) > 2 * limit
            && noisy[2..^2].Sum() <= Math.Min(limit, Ends(noisy) / 20.0))
            return new ColumnDescription(axis.Input.Column, axis.Input.Unit, Ends(noisy), missing, ShareOfOnes(noisy),
                Math.Sqrt(ShareOfOnes(noisy) * (1 - ShareOfOnes(noisy))), [], [.. by.Select(ShareOfOnes)], [])
            {
                IsBinary = true,
                KnownByTarget = [.. by.Select(Ends)],
            };
        var groups = Enumerable.Range(1, axis.Edges.Length).Select(group => (Count: noisy[group],
            Middle: (axis.Edges[group - 1] + axis.Edges[Math.Min(group, axis.Edges.Length - 1)]) / 2)).ToList();
        var total = (double)groups.Sum(one => one.Count);
        var (mean, meanError) = MeanOf(middle => middle);
        var (variance, varianceError) = MeanOf(middle => (middle - mean) * (middle - mean));
        var quantiles = Histogram.QuantilesOf(axis, noisy);
        var spread = quantiles[3] - quantiles[1];
        return new ColumnDescription(axis.Input.Column, axis.Input.Unit, known, missing,
            total > 0 && meanError < spread / 4 ? mean : double.NaN,
            total > 0 && varianceError < variance / 2 ? Math.Sqrt(variance) : double.NaN,
            quantiles, [.. by.Select(MedianOf)], []);

        // The noise changes the share of patients below a value. shift is two standard deviations of that change. A
        // median is shown only if such a shift moves the median by less than half of the interquartile range.
        double MedianOf(ImmutableArray<long> side)
        {
            var shift = noise * Math.Sqrt((double)Parts / by.Length) / Math.Max(1, side[..^1].Sum());
            var low = At(.5 - shift);
            var median = At(.5);
            var high = At(.5 + shift);
            return shift < .25 && Math.Max(median - low, high - median) < spread / 2 ? median : double.NaN;

            double At(double share) => Histogram.Quantile(axis, side, share);
        }

        // The counts of 0 and of 1, if the column has no other values.
        static long Ends(ImmutableArray<long> counts) => Math.Max(0, counts[1]) + Math.Max(0, counts[^2]);

        static double ShareOfOnes(ImmutableArray<long> counts) => Math.Max(0, counts[^2]) / (double)Ends(counts);

        (double Mean, double Error) MeanOf(Func<double, double> value)
        {
            var found = groups.Sum(one => value(one.Middle) * one.Count) / total;
            return (found, noise * Math.Sqrt(groups.Sum(one => Math.Pow(value(one.Middle) - found, 2))) / total);
        }
    }
}
