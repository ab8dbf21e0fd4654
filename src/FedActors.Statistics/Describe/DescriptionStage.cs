using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Studies;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Describe;

/// <summary>
/// The analysis <c>describe</c>. The first sum gives counts, means and deviations. The second counts patients in ranges
/// that follow from them. The third gives the moments and the quartiles of each group.
/// </summary>
internal sealed class DescriptionStage(DescribedColumns inputs) : IAnalysis
{
    /// <inheritdoc cref="AnalysisLimits.Work"/>
    internal const string Work = "describes the patients in a table";

    /// <summary>The first sum of the job. It must come before this part.</summary>
    public CohortCountStage Cohort { get; } = new(inputs.Context, SelectRows(inputs), inputs.Limits.Columns)
    {
        ImputesValues = true,
        AdditionalColumns = inputs.Names,
    };

    public AnalysisLimits Limits => field ??= inputs.Limits with
    {
        MaxRounds = 3,
        Work = [Work],
        Sums = [MomentSums.Sums, "counts of patients for each value or range of a column, also by outcome"],
        MaxCells = PublishedStatistics.CountMaxCells(inputs),
        IsExact = true,
    };

    public MaxVectorLengths MaxVectorLengths =>
        new(Math.Max(MeasureMaxLengths(divides: false), MeasureMaxLengths(CanGroupBy(inputs.Target))));

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums == 0)
        {
            var table = PlanTable(state);
            return CreateSumStep("summarise", table.Length, table.Count);
        }
        var quantiles = PlanQuantiles(state);
        if (state.Sums == 1)
            return CreateSumStep("count", quantiles.HistogramsLength, quantiles.CountHistograms);
        if (state.Sums > 2)
            return null;
        var histograms = quantiles.ReadHistograms(ReadTotals(state, sum: 1));
        return CreateSumStep("quartiles", TableQuantiles.MeasureQuartiles(histograms),
            records => quantiles.CountQuartiles(histograms, records));
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) =>
        state.With(new Sums([.. state.Find<Sums>()?.Totals ?? [], sum.Totals]));

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var quantiles = PlanQuantiles(state);
        var histograms = quantiles.ReadHistograms(ReadTotals(state, sum: 1));
        var refined = TableQuantiles.ReadQuartiles(histograms, ReadTotals(state, sum: 2));
        var counts = Cohort.Read(state);
        var statistics = quantiles.Describe(refined) with
        {
            LeftOut = (long)(counts.Candidates - counts.Used),
            Needed = [.. inputs.Target.Columns],
        };
        return PublishedStatistics.Add(statistics, refined, WarnOfUngrouped(result, counts));
    }

    // The groups of a table add up to its total, so a patient without a group is in neither.
    private JobResult WarnOfUngrouped(JobResult result, CohortCounts counts)
    {
        var by = inputs.Target.Column;
        if (!counts.Losses.Any(loss => loss.Patients > 0 && loss.Rule.Reason == TargetRows.DescribeMissing(by)))
            return result;
        return result.Warn(AnalysisFaults.InputsChanged, $"Some patients have no value in '{by}'. They are left out "
            + "of the whole table, including its column for all patients. To describe them too, run the job without by "
            + "or target.", by);
    }

    // The further count tells whether a number has other values than 0 and 1.
    private static Selection SelectRows(DescribedColumns inputs)
    {
        var by = inputs.Target.AsInput();
        var selection = inputs.SelectRows();
        selection.AdditionalCounts =
            new ExtraCounts(1, used => [ColumnSizes.Read(by, ColumnSizes.Count(by, used)).Others]);
        return selection;
    }

    // A target that does not divide the patients into groups is described like an input.
    private TableCounts PlanTable(bool divides)
    {
        if (inputs.Target.Column.Length == 0)
            return new TableCounts(inputs.Inputs, by: null);
        var target = inputs.Target.AsInput();
        return divides
            ? new TableCounts(inputs.Inputs, target)
            : new TableCounts([target, .. inputs.Inputs], by: null);
    }

    private static bool CanGroupBy(TargetPlan target) => target.AsInput().Type != ColumnType.Category
        || target.Classes.Length >= 2 && target.Classes.Length <= PatientStatistics.FindMaxClasses(target.Column);

    // Empty for a sum that had nothing to ask.
    private static ImmutableArray<double> ReadTotals(AnalysisState state, int sum) =>
        state.Find<Sums>()!.Totals.Skip(sum).FirstOrDefault([]);

    private TableCounts PlanTable(AnalysisState state) =>
        PlanTable(divides: Cohort.Read(state).AdditionalCounts is [0] && CanGroupBy(inputs.Target));

    private long MeasureMaxLengths(bool divides)
    {
        var table = PlanTable(divides);
        return Math.Max(table.Length, TableQuantiles.MeasureMaxLengths(table));
    }

    private TableQuantiles PlanQuantiles(AnalysisState state)
    {
        var table = PlanTable(state);
        return new TableQuantiles(table, table.Read(ReadTotals(state, sum: 0).AsSpan()));
    }

    private SumStep? CreateSumStep(string name, int length, Func<PatientRecords, double[]> count)
    {
        if (length == 0)
            return null;
        var question = TableQuestion.AskForCounts(length, patients => count(Cohort.Selection.Apply(patients)));
        return new SumStep(name, inputs.Context, question with { Columns = inputs.Names });
    }

    [StatePart("described-sums")]
    private sealed record Sums(ImmutableArray<ImmutableArray<double>> Totals);
}
