//  Statistics that describe the patients of all hospitals
//      Two secure sums. The first gives means, deviations and the frequent words. The second counts records in groups
//      that follow from the first: a histogram for each number, a count for each word, each also by the target, and the
//      times of a survival curve. If patients have several records, the second sum also counts patients. Then only
//      means, deviations and quantiles are over records.
//  Error:    quantiles are read from a histogram with 60 equal bins between mean ± 3 deviations, so they are off by at
//            most a twentieth of a deviation near the middle. If values near 0 are possible, further bins there grow by
//            a quarter each, because most values of a skewed column lie in few equal bins. Beyond 3 deviations, bins
//            grow by 15 % each, because the median of a small group can lie there. Survival is a life table over 60
//            intervals. If the times are small whole numbers, it equals the Kaplan-Meier estimate. In longer
//            studies, the usual days of visits have bins of their own, because many times are tied there.
//  Privacy:  docs/data.md, "Statistics". Counts below the job's minimum are not shown.

using System.Collections.Immutable;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Tabular.Tables;

namespace FedActors.Tabular.Statistics;

/// <summary>A word of a column, and how many patients have it in at least one record.</summary>
/// <param name="ByTarget">The same count in each of <see cref="PatientStatistics.Groups"/>.</param>
public sealed record WordCount(string Word, long Patients, ImmutableArray<long> ByTarget);

/// <summary>A column of all hospitals together.</summary>
/// <param name="Known">Patients with a value.</param>
/// <param name="Missing">Patients without a value in any of their records.</param>
/// <param name="Mean">Over records. NaN for words.</param>
/// <param name="Deviation">The standard deviation of a sample, with n - 1 as in journals. NaN for words.</param>
/// <param name="Quantiles">The 5th, 25th, 50th, 75th and 95th percentile; empty for words, and for numbers that are all
/// 0 or 1.</param>
/// <param name="MediansByTarget">The median in each of <see cref="PatientStatistics.Groups"/>; for numbers that are all
/// 0 or 1, the share of 1.</param>
/// <param name="Words">The most frequent first; empty for numbers.</param>
public sealed record ColumnDescription(
    string Column, string Unit, long Known, long Missing, double Mean, double Deviation,
    ImmutableArray<double> Quantiles, ImmutableArray<double> MediansByTarget, ImmutableArray<WordCount> Words)
{
    /// <summary>Whether all numbers are 0 or 1. The mean is then the share of patients with a 1.</summary>
    public bool IsBinary { get; init; }

    /// <summary>Patients with a value in each of <see cref="PatientStatistics.Groups"/>.</summary>
    [JsonIgnore]
    public ImmutableArray<long> KnownByTarget { get; init; } = [];

    /// <summary>For numbers over records: the <see cref="CrossTableLine.Effective">effective number</see> of patients
    /// in each of <see cref="PatientStatistics.Groups"/>, and then in all. Else empty.</summary>
    [JsonIgnore]
    public ImmutableArray<double> Effective { get; init; } = [];

    /// <summary>For numbers of which most lie close together: the patients with other values. Else 0. Mean and
    /// deviation tell the values of these patients.</summary>
    [JsonIgnore]
    public long Unusual { get; init; }

    /// <summary>Whether the numbers fall into two groups that lie far apart, as with two units.</summary>
    [JsonIgnore]
    public bool HasTwoScales { get; init; }
}

/// <summary>The patients with one value of the target: a column of the cross-table. A patient with several records
/// can be in several groups.</summary>
public sealed record TargetGroup(string Name, long Patients);

/// <summary>A statistics job's description of the patients of all hospitals.</summary>
/// <param name="Groups">"no" and "yes", or the classes of the target. Empty if the target does not divide the
/// patients.</param>
public sealed record PatientStatistics(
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

    /// <summary>Roughly how far the noise moves one count: an estimate of its standard deviation. 0 without noise.
    /// </summary>
    public double Noise { get; init; }

    /// <summary>Patients of several hospitals; null if the job did not search for them.</summary>
    public SharedPatients? Shared { get; init; }

    /// <summary>A target with more classes does not divide the patients, because nobody reads a wider table.</summary>
    public const int MostClasses = 8;

    internal const int Bins = 60;
    private const double HalfWidth = 3;                                         // deviations on each side of the mean
    private const double Growth = 1.25;                                         // of bins near 0
    private const double TailGrowth = 1.15;                                     // of bins far from the mean

    private const int MostVisits = 20;

    // The usual days between two visits of a study.
    private static readonly double[] Visits = [21, 28, 30, 42, 84, 90, 91, 100, 180, 182, 365, 365.25 / 4, 365.25];

    // Among fewer patients, the 5th and the 95th percentile are nearly the smallest and the largest value.
    private const int EnoughForTails = 60;

    /// <summary>The job that counts records in groups.</summary>
    /// <param name="job">A statistics job with the columns that it describes.</param>
    /// <param name="sums">The result of <see cref="PreparationStatistics.Before"/>.</param>
    /// <param name="hasSeveralRecords">Whether a patient has several records, even if the sums do not show it. Only a
    /// simulation knows the patients of several hospitals.</param>
    /// <exception cref="FaultException">FA-2005: hospitals disagree about the kind of the target, or no time is above
    /// 0. FA-2007: the event is not yes or no.</exception>
    public static JobPlan Complete(JobPlan job, ReadOnlySpan<double> sums, bool hasSeveralRecords = false)
    {
        var (_, patients, records) = PatientsQuestion.Read(sums);
        hasSeveralRecords |= patients < records;
        var preparation = Preparation.Of(job.Model);
        var summaries = PreparationStatistics.SummariesOf(preparation, sums);
        if (summaries.GetValueOrDefault(preparation.Target.Column) is { Texts: > 0, Numbers: > 0 } mixed
            && preparation.Target.Classes.IsEmpty)
            throw new FaultException(new Fault(FaultNumber.ValueNotAllowed,
                $"The target '{mixed.Column}' holds words at {mixed.Texts:#,0} of the hospitals, and numbers at "
                + $"{mixed.Numbers:#,0}.", "job.target",
                "Let the query of every hospital return the same kind of value."));
        // All hospitals must read a column in the same way, or a mean would leave some of them out.
        preparation = preparation with
        {
            Inputs = [.. preparation.Inputs.Select(input => summaries[input.Column] is { Texts: > 0, Numbers: > 0 } both
                ? AxisOf(input, both).Input
                : input)],
        };
        var target = TargetAxis(preparation.Target, summaries);
        // A target that does not divide the patients into groups is described like an input.
        var described = preparation.Target is { Column.Length: > 0 } own && target is null
            ? preparation.Inputs.Insert(0, new InputPlan(own.Column))
            : preparation.Inputs;
        var questions = ImmutableArray.CreateBuilder<Question>();
        questions.Add(PatientsQuestion.Everybody);
        // Counts how many of those patients have a target.
        questions.Add(new PatientsQuestion(preparation)
        {
            Pooled = PooledOf(described, preparation.Target, summaries),
            PooledRecords = records,
        });
        foreach (var question in PreparationStatistics.ColumnsOf(preparation))
            questions.Add(question);
        foreach (var input in described)
        {
            var axis = AxisOf(input, summaries[input.Column]);
            questions.Add(new GroupsQuestion(target is null ? [axis] : [target, axis]));
            if (hasSeveralRecords)
                questions.Add(new CrossTableQuestion(
                    target, axis.Edges.Length <= 1 ? axis : axis with { Edges = UsualOf(summaries[input.Column]) }));
        }
        if (preparation.Target is { Time.Length: > 0 } survival)
            questions.Add(summaries[survival.Event] is { IsBinary: true, Known: > 0 } || patients == 0
                ? new GroupsQuestion([Axis.YesOrNo(survival.Event), TimeAxis(survival.Time, summaries[survival.Time])])
                {
                    IsSurvival = hasSeveralRecords,
                }
                : throw new FaultException(PreparationStatistics.EventFault(survival.Event)));
        if (job.FindSharedPatients)
        {
            var everybody = PatientsQuestion.Read(sums[^PatientsQuestion.Everybody.Length..]);
            questions.Add(PseudonymsQuestion.For(job.Name, everybody.Hospitals, everybody.Patients));
        }
        return Question.JobOf(job, job.Name, questions.ToImmutable());
    }

    /// <summary>Reads the result of a completed statistics job.</summary>
    /// <param name="plan">The plan of that job.</param>
    /// <param name="leastNoise">With noise: a lower limit for the standard deviation of one sum.</param>
    /// <exception cref="FaultException">Patients have several records, but the job counted only records.</exception>
    public static PatientStatistics Of(ModelPlan plan, ReadOnlySpan<double> sums, double leastNoise = 0)
    {
        var questions = Question.In(plan);
        if (questions[0] is not PatientsQuestion first)
            return NoisyStatistics.Of([.. questions.Cast<GroupsQuestion>()], sums, leastNoise);
        var (hospitals, patients, records) = PatientsQuestion.Read(sums);
        var everybody = patients;
        if (questions[1] is PatientsQuestion described)
        {
            sums = sums[first.Length..];
            (first, questions) = (described, questions[1..]);
            (hospitals, patients, records) = PatientsQuestion.Read(sums);
        }
        var summaries = PreparationStatistics.SummariesOf(first.Who, sums);
        if (patients < records && questions.Any(question => question is GroupsQuestion)
            && !questions.Any(question => question is CrossTableQuestion or GroupsQuestion { IsSurvival: true }))
            throw new FaultException(new Fault(FaultNumber.ResultUnreadable,
                "Some patients have several records, but these statistics count only records.", "job.name",
                "Give the job another name, and run the command again with a hub of this version."));
        var columns = ImmutableArray.CreateBuilder<ColumnDescription>();
        SurvivalCurve? survival = null;
        ImmutableArray<TargetGroup> groups = [];
        var shared = questions[^1] is PseudonymsQuestion last ? last.Read(sums[^last.Length..]).Result : null;
        for (var k = 0; k < questions.Length; sums = sums[questions[k++].Length..])
        {
            if (questions[k] is not GroupsQuestion question)
                continue;
            var (axis, counts) = (question.Axes[^1], question.Read(sums));
            if (question.Axes.Length > 1 && axis.Input.Column == first.Who.Target.Time)
            {
                survival = SurvivalCurve.Of(question, counts);
                continue;
            }
            var rows = question.ByTarget(counts);
            ImmutableArray<long>[] byTarget = [.. rows.Select(row => row.Counts)];
            var all = byTarget.Length == 0 ? counts : SumOf(byTarget);
            var lines = questions.ElementAtOrDefault(k + 1) is CrossTableQuestion table
                ? table.Read(sums[question.Length..])
                : [.. byTarget.Append(all).Select(CrossTableLine.Of)];
            groups = [.. rows.Zip(lines, (row, line) => new TargetGroup(row.Name, line.Patients))];
            columns.Add(Describe(axis, summaries[axis.Input.Column], all, byTarget, lines[^1], lines[..rows.Length]));
        }
        return new PatientStatistics(hospitals, patients, records, groups, columns.ToImmutable(), survival)
        {
            Target = groups.IsEmpty ? "" : first.Who.Target.Column,
            LeftOut = everybody - patients,
            Shared = shared,
            Needed = [.. first.Who.Needed],
        };
    }

    /// <summary>Reads the result file of a hub.</summary>
    /// <exception cref="FaultException">The file holds no statistics.</exception>
    public static PatientStatistics Of(JsonNode result)
    {
        if ((string?)result["schema"] != StatisticsJob.Schema)
            throw new FaultException(new Fault(FaultNumber.ResultUnreadable, "The result holds no statistics.", "",
                "Run the command again with a hub of this version."));
        var plan = new ModelPlan(ModelKind.Statistics, [])
        {
            Meaning = [.. result["meaning"]!.AsArray().Select(line => line!.ToJsonString())],
        };
        return Of(plan, [.. result["parameters"]!.AsArray().Select(sum => sum!.GetValue<double>())],
            (double?)result["leastNoise"] ?? 0);
    }

    /// <summary>The same without numbers that describe only a few patients. A hidden count is -1. A hidden share, mean
    /// or quantile is NaN. The survival curve ends where too few are left, and is null if it has too few events.
    /// </summary>
    /// <param name="minimum">The smallest count that people may see, except 0.</param>
    public PatientStatistics WithoutSmallCounts(int minimum)
    {
        if (IsSmall(Patients))
            return new PatientStatistics(0, -1, -1, [], [], null);
        var smallGroups = SmallOf(Groups.Select(group => group.Patients), Patients);
        return this with
        {
            Groups = [.. Groups.Select((group, g) => smallGroups.Contains(g) ? group with { Patients = -1 } : group)],
            LeftOut = IsSmall(LeftOut) ? -1 : LeftOut,
            Shared = Shared is not null && IsSmall(Shared.Patients) ? Shared with { Patients = -1 } : Shared,
            Columns = [.. Columns.Select(Shown)],
            Survival = Survival is null || IsSmall(Survival.Events) ? null : Survival.Until(minimum),
        };

        ColumnDescription Shown(ColumnDescription column)
        {
            var isHidden = IsSmall(column.Known) || IsSmall(column.Effective.LastOrDefault())
                || column.IsBinary && IsPartSmall(column.Mean * column.Known, column.Known);
            var groups = SmallOf(column.KnownByTarget, column.Known).Union(smallGroups).ToHashSet();
            if (column.IsBinary)
            {
                long[] ones = [.. column.MediansByTarget.Zip(column.KnownByTarget, (share, known) =>
                    known == 0 ? 0 : (long)Math.Round(share * known))];
                var all = (long)Math.Round(column.Mean * column.Known);
                groups.UnionWith(SmallOf(ones, all));
                groups.UnionWith(
                    SmallOf(column.KnownByTarget.Zip(ones, (known, one) => known - one), column.Known - all));
            }
            // The total tells the sum of the hidden groups. So this sum must not be small either.
            var hidden = SmallOf(column.Words.Select(word => word.Patients), column.Known);
            var inGroups = Enumerable.Range(0, column.KnownByTarget.Length).Except(groups)
                .SelectMany(g => SmallOf(column.Words.Select(word => word.ByTarget[g]), column.KnownByTarget[g]))
                .Concat(column.Words.Index().Where(word => IsSmall(word.Item.Patients
                    - word.Item.ByTarget.Where((_, g) => !groups.Contains(g)).Sum())).Select(word => word.Index))
                .Concat(hidden).ToHashSet();
            return column with
            {
                Known = IsSmall(column.Known) ? -1 : column.Known,
                Missing = IsSmall(column.Missing) || IsSmall(column.Known) ? -1 : column.Missing,
                Mean = isHidden || IsSmall(column.Unusual) ? double.NaN : column.Mean,
                Deviation = isHidden || IsSmall(column.Unusual) ? double.NaN : column.Deviation,
                HasTwoScales = column.HasTwoScales && !isHidden,
                Quantiles = [.. column.Quantiles.Select((quantile, k) =>
                    isHidden || k is 0 or 4 && minimum > 1 && column.Known < EnoughForTails ? double.NaN : quantile)],
                MediansByTarget = [.. column.MediansByTarget.Select((median, g) =>
                    isHidden || groups.Contains(g) || IsSmall(column.Effective.ElementAtOrDefault(g))
                        ? double.NaN
                        : median)],
                // The list has only words that occur, so it would reveal the values of a few patients.
                Words = IsSmall(column.Known) ? [] : [.. column.Words.Select((word, place) => word with
                {
                    Patients = hidden.Contains(place) ? -1 : word.Patients,
                    ByTarget = [.. word.ByTarget.Select((count, g) =>
                        inGroups.Contains(place) || groups.Contains(g) ? -1 : count)],
                })],
            };
        }

        bool IsSmall(double count) => Math.Round(count) is var whole && whole >= 1 && whole < minimum;

        bool IsPartSmall(double part, long all) => IsSmall(part) || IsSmall(all - part);

        // The places of small counts. The total would tell a count that is hidden alone, so the next larger one is
        // hidden, too. If a patient is in several counts, the total is smaller than their sum.
        HashSet<int> SmallOf(IEnumerable<long> counts, long total)
        {
            var ascending = counts.Index().Where(one => one.Item > 0).OrderBy(one => one.Item).ToList();
            var (hidden, rest) = (new HashSet<int>(), total - ascending.Sum(one => one.Item));
            foreach (var (place, count) in ascending)
            {
                // With noise, no count follows from the others.
                if (Noise > 0 ? !IsSmall(count) : !IsPartSmall(count, total) && !IsSmall(rest))
                    continue;
                hidden.Add(place);
                rest += count;
            }
            return hidden;
        }
    }

    private static Preparation PooledOf(
        ImmutableArray<InputPlan> inputs, TargetPlan target, Dictionary<string, ColumnSummary> summaries) => new(
        [
            .. from input in target.Time.Length == 0 ? inputs : inputs.Add(new InputPlan(target.Time))
               let summary = summaries[input.Column]
               where summary is { IsBinary: false, Deviation: > 0 } && !AxisOf(input, summary).Edges.IsEmpty
               select input with { Kind = ColumnKind.Number, Centre = summary.Mean, Scale = summary.Deviation },
        ],
        target.Kind == OutcomeKind.Real ? new TargetPlan() : target);

    /// <summary>What is suspicious in the sums, one sentence each. No sentence names a hospital.</summary>
    public IEnumerable<string> Doubts() => Columns.Select(column =>
        column.HasTwoScales ? NumberChecks.TwoScalesAdvice(column.Column)
        : ColumnChecks.SpellingAdvice(column.Column, [.. column.Words.Select(one => one.Word)]) is { } advice
            ? $"'{column.Column}': {advice}"
            : null).OfType<string>();

    private static Axis? TargetAxis(TargetPlan target, Dictionary<string, ColumnSummary> summaries) =>
        summaries.GetValueOrDefault(target.Column) switch
        {
            not null when !target.Classes.IsEmpty => Axis.OfWords(target.Column, target.Classes),
            { IsBinary: true, Numbers: > 0, Texts: 0 } => Axis.YesOrNo(target.Column),
            { Numbers: 0, Words.Length: >= 2 and <= MostClasses } summary =>
                Axis.OfWords(target.Column, [.. summary.Words.Select(one => one.Word).Order(StringComparer.Ordinal)]),
            _ => null,
        };

    private static Axis AxisOf(InputPlan input, ColumnSummary summary)
    {
        if (summary.Texts > summary.Numbers || input.Kind == ColumnKind.Category)
            return new Axis(input with
            {
                Kind = ColumnKind.Category,
                Values = input.Values.IsEmpty ? [.. summary.Words.Select(one => one.Word)] : input.Values,
            }, []);
        return new Axis(input with { Kind = ColumnKind.Number }, summary.IsBinary ? [0.5] : EdgesOf(summary));
    }

    // The width of the equal bins around the mean.
    private static double BinWidth(double deviation) => deviation * 2 * HalfWidth / Bins;

    private static ImmutableArray<double> EdgesOf(ColumnSummary summary)
    {
        var (middle, width) = (summary.Mean, BinWidth(Math.Max(summary.Deviation, 1e-12)));
        var edges = Enumerable.Range(0, Bins + 1).Select(k => middle + (k - Bins / 2) * width);
        if (Math.Abs(middle) <= Bins / 2 * width)
        {
            var fine = Enumerable.Range(0, Bins).Select(k => 2 * width * Math.Pow(Growth, -k)).ToList();
            edges = edges.Append(0).Concat(fine).Concat(middle < 0 ? fine.Select(edge => -edge) : []);
        }
        var tail = TailOf(summary)
            .SelectMany(far => new[] { middle - far * summary.Deviation, middle + far * summary.Deviation });
        var (first, last) = (Math.Floor(middle - Bins / 2 * width), Math.Ceiling(middle + Bins / 2 * width));
        // A score from 0 to 100 can have a deviation of 50. Such a score also needs a bin for each whole number.
        if (last - first > 2 * Bins && middle is > 0 and < 2 * Bins)
            (first, last) = (0, 2 * Bins);
        var wholes = WholeNumbers(first, last).Where(whole => Math.Abs(whole - middle) < Bins * width);
        return [.. edges.Concat(tail).Concat(BinsOf(wholes)).Distinct().Order()];
    }

    // Distances from the mean, in standard deviations. By Chebyshev's inequality, fewer than 5 values lie beyond the
    // last one.
    private static IEnumerable<double> TailOf(ColumnSummary summary) =>
        Enumerable.Range(1, Bins).Select(k => HalfWidth * Math.Pow(TailGrowth, k))
            .TakeWhile(far => 5 * far * far < TailGrowth * TailGrowth * summary.Known);

    // A value that most records share lies between these two edges.
    private static ImmutableArray<double> UsualOf(ColumnSummary summary) =>
        [summary.Mean - summary.Deviation, Math.BitIncrement(summary.Mean + summary.Deviation)];

    // In a narrow range, each whole number gets a bin of its own. So ages, scores and whole years are exact.
    private static IEnumerable<double> WholeNumbers(double first, double last) => last - first <= 2 * Bins
        ? Enumerable.Range(0, (int)(last - first) + 1).Select(k => first + k).Where(whole => whole != 0)
        : [];

    private static IEnumerable<double> BinsOf(IEnumerable<double> numbers) =>
        numbers.SelectMany(number => new[] { number, Math.BitIncrement(number) });

    private static Axis TimeAxis(string column, ColumnSummary summary)
    {
        var last = summary.Mean + HalfWidth * summary.Deviation;
        if (!(last > 0) && summary.Known > 0)
            throw new FaultException(new Fault(FaultNumber.ValueNotAllowed,
                $"The time '{column}' is 0 for all patients.", "job.target.time",
                "Check how the query makes the time."));
        // Short intervals first: most events and departures are early if a few patients are followed for long.
        var edges = Enumerable.Range(1, Bins).Select(k => last * k * k / (Bins * Bins))
            .Concat(TailOf(summary).Select(far => summary.Mean + far * summary.Deviation));
        // A bin for every day would show on which day each patient died.
        var moments = Math.Floor(last) <= 2 * Bins
            ? WholeNumbers(0, Math.Floor(last))
            : Visits.SelectMany(days => Enumerable.Range(1, MostVisits)
                .Select(visit => Math.Round(visit * days, MidpointRounding.AwayFromZero))).Where(day => day <= last);
        return new Axis(new InputPlan(column) { Kind = ColumnKind.Number },
            [.. edges.Concat(BinsOf(moments.Append(0))).Distinct().Order()]);
    }

    // Quantiles come from the counts of records. All counts and shares come from the counts of patients.
    private static ColumnDescription Describe(
        Axis axis, ColumnSummary summary, ImmutableArray<long> records, ImmutableArray<long>[] recordsByTarget,
        CrossTableLine all, CrossTableLine[] byTarget)
    {
        var column = new ColumnDescription(
            axis.Input.Column, axis.Input.Unit, all.Known, all.Patients - all.Known, double.NaN, double.NaN, [], [], [])
        {
            KnownByTarget = [.. byTarget.Select(line => line.Known)],
        };
        if (axis.Edges.IsDefaultOrEmpty)
            return column with
            {
                Words = [.. axis.Input.Values.Append(axis.Input.Others).Select((word, place) =>
                        new WordCount(word, all.Values[place], [.. byTarget.Select(line => line.Values[place])]))
                    .Where(word => word.Patients > 0)],
            };
        if (!summary.IsBinary)
            return column with
            {
                Mean = summary.Mean,
                Deviation = summary.Deviation * Correction(summary.Known),
                Quantiles = QuantilesOf(axis, records),
                Unusual = UnusualOf(axis, summary, records[..^1], all),
                HasTwoScales = NumberChecks.HaveTwoScales([.. axis.Edges.Prepend(double.NegativeInfinity)
                    .Zip(axis.Edges.Append(double.PositiveInfinity), records)
                    .Where(bin => bin.Third > 0 && bin.First != 0)]),
                Effective = [.. byTarget.Append(all).Select(line => line.Effective)],
                MediansByTarget = [.. recordsByTarget.Select(counts => Quantile(axis, counts, .5))],
            };
        var share = all.Values[1] / Math.Max(1.0, all.Known);
        return column with
        {
            IsBinary = true,
            Mean = share,
            Deviation = Math.Sqrt(share * (1 - share)) * Correction(all.Known),
            MediansByTarget = [.. byTarget.Select(line => line.Values[1] / (double)line.Known)],
        };

        // The deviation of a sample divides by n - 1.
        static double Correction(long count) => Math.Sqrt(count / Math.Max(1.0, count - 1));
    }

    // One patient can have many unusual records. So if patients have several records, the cross-table counts the
    // patients below and above the usual values.
    private static long UnusualOf(Axis axis, ColumnSummary summary, ImmutableArray<long> bins, CrossTableLine patients)
    {
        // The usual values can lie in several fine bins. So find the fullest range that is as wide as an equal bin.
        var (edges, width) = (axis.Edges, BinWidth(1.001 * summary.Deviation));
        var usual = Enumerable.Range(0, edges.Length).Select(first => Enumerable.Range(first, edges.Length - first)
            .Skip(1).TakeWhile(last => edges[last] - edges[first] <= width).Sum(last => bins[last]))
            .Append(bins.Max()).Max();
        var records = 2 * usual > bins.Sum() ? bins.Sum() - usual : 0;
        return patients.Values is [var below, _, var above] ? Math.Min(records, Math.Max(1, below + above)) : records;
    }

    internal static ImmutableArray<long> SumOf(ImmutableArray<long>[] rows) =>
        [.. rows[0].Select((_, group) => rows.Sum(row => row[group]))];

    internal static ImmutableArray<double> QuantilesOf(Axis axis, ImmutableArray<long> counts) =>
        [.. ((double[])[.05, .25, .5, .75, .95]).Select(share => Quantile(axis, counts, share))];

    // Within a bin, the values are taken to be spread evenly. If nearly all values share a wide bin, a few others lie
    // so far away that the bins are too wide. Then nobody knows the quantile.
    internal static double Quantile(Axis axis, ImmutableArray<long> counts, double share)
    {
        var known = counts[..^1];
        var (wanted, below) = (share * known.Sum(), 0L);
        for (var g = 0; g < known.Length; g++)
        {
            if (below + known[g] >= wanted && known[g] > 0)
            {
                var isAtEnd = g == 0 || g == known.Length - 1;
                var (from, to) = isAtEnd ? (0, double.PositiveInfinity) : (axis.Edges[g - 1], axis.Edges[g]);
                if (to == Math.BitIncrement(from))
                    return from;
                // The first bin from 0 on is so narrow that it holds zeros.
                if (from == 0 && to < 1e-5 * (axis.Edges[^1] - axis.Edges[0]))
                    return 0;
                if (10 * known[g] > 9 * known.Sum() && known.Length > 2
                    && to - from > (Growth - 1) * Math.Abs(from) * 1.001)
                    return double.NaN;
                return isAtEnd
                    ? axis.Edges[Math.Min(g, axis.Edges.Length - 1)]
                    : from + (wanted - below) / known[g] * (to - from);
            }
            below += known[g];
        }
        return double.NaN;
    }
}
