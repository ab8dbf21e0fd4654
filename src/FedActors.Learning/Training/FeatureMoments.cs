//  Feature standardisation, from the secure sum that precedes training
//      A column of the design matrix gets its mean as centre, and its standard deviation as scale. A column of 0 and 1
//      stays as it is.
//  Inputs:   missing numbers are imputed with the mean, and get an indicator term if they are frequent. A constant
//            input is left out. A formula keeps its terms, and its fit reports a constant one as aliased.

using System.Runtime.CompilerServices;
using FedActors.Core.Settings;
using FedActors.Learning.Networks;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Describe;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Training;

/// <summary>The sums over the columns of a design matrix and over its target, and what follows from them.</summary>
/// <param name="draft">The design with its terms and levels, but without missing-value indicators and scaling.</param>
internal sealed class FeatureMoments(ModelDesign draft)
{
    // A term marks the missing values of an input only if at least this many patients have one.
    private const int MinMissingForIndicator = 10;

    // A hospital computes this many cells of the matrix at once.
    private const int CellsPerBlock = 1 << 21;

    private readonly Design _design = draft.Matrix.Design;

    // A network keeps its terms, so only a category without an indicator needs a count there.
    private readonly Variable[] _inputs = draft.HasFixedTerms
        ? [.. NetworkInputs.ListUnmarked(draft).Where(input => input.HasLevels)]
        : [.. draft.Matrix.InputsThatMayBeMissing];

    /// <summary>The patients who lack each input, then the sums of each column, and then those of the target.</summary>
    public int Length => _inputs.Length + (_design.Columns.Length + 1) * ColumnSums.Length;

    /// <summary>One hospital's numbers.</summary>
    public double[] Sum(PatientRecords records)
    {
        var width = _design.Columns.Length;
        var sums = new ColumnSums[width + 1];
        foreach (var rows in records.InTableOrder.Rows.Chunk(1 + CellsPerBlock / width))
            ColumnSums.Add(_design.Evaluate(new PatientRecords(records.Table, rows, rows)), sums.AsSpan(..width));
        var unscaled = draft.Target with { Centre = 0, Scale = 1 };
        ColumnSums.Add(unscaled.ReadOutcomes(records, "job.target").Labels, sums.AsSpan(width));
        var missingRecords =
            _inputs.Select(variable => records.Keep(Array.ConvertAll(variable.Value.Evaluate(records), double.IsNaN)));
        return [.. missingRecords.Select(missing => missing.Count), .. sums.SelectMany(column => column.ToNumbers())];
    }

    /// <summary>Completes the design from the totals: drops constant inputs, adds missing-value indicators, and scales
    /// the features.</summary>
    /// <param name="notes">Receives one for each input that is left out.</param>
    /// <exception cref="FaultException">FA-2005, FA-2012: the target or all inputs have only one value. FA-4160: a
    /// network would misread a missing category.</exception>
    public ModelDesign CompleteDesign(double[] totals, JobContext job, List<ChangeNote> notes)
    {
        var summaries = totals[_inputs.Length..].Chunk(ColumnSums.Length).Select(ColumnSums.Read).ToList();
        var columns = _design.Columns.Zip(summaries).ToLookup(item => item.First.Term!.Name, item => item.Second);
        var design = draft with { Target = CompleteTarget(summaries[^1]) };
        foreach (var (input, missing) in _inputs.Zip(totals))
        {
            var isFrequent = missing >= Math.Max(MinMissingForIndicator, job.MinimumCount);
            if (draft.HasFixedTerms)
            {
                if (isFrequent && missing > NetworkInputs.MaxUnmarkedShare * summaries[^1].Count)
                    throw NetworkInputs.RefuseUnmarked(input);
                continue;
            }
            var name = input.Value.Column!.Name;
            // A category that has lost small levels stays, because it still selects the patients.
            var excludesPatients =
                draft.Categories.Any(category => category.Name == input.Name && !category.Small.IsEmpty);
            if (!excludesPatients && columns[input.Name].All(column => column.IsConstant))
            {
                var rows = summaries[^1].Count;
                // The advice depends on the value, which a small group must not reveal.
                var advice = rows - missing < job.MinimumCount ? "" : $" {AdviseOnEmpty(input, columns[input.Name])}";
                notes.Add(new ChangeNote(ExplainConstant(name, missing, rows, advice), [name]));
                design = design with { Inputs = design.Inputs.Remove(name) };
            }
            else if (isFrequent)
            {
                design = design with { Marked = design.Marked.Add(input.Name) };
            }
        }
        if (notes.Count > 0 && design.Inputs.IsEmpty)
            throw new FaultException(new Fault(DescribeFaults.ConstantColumn,
                $"No column can be an input of the model. {notes[0].Text}", "job.inputs",
                "Check the query. It needs columns with different values besides the target."));

        design = design.WithDeclarations(job.Columns);
        var features = design.Matrix.Design.Columns.GroupBy(column => column.Term!.Name).SelectMany(
            term => term.Select((column, k) => CreateFeature(column.Name, columns[term.Key].ElementAtOrDefault(k))));
        return design with { Features = [.. features] };
    }

    // The summary is null for a missing-value indicator.
    private static Feature CreateFeature(string name, ColumnSummary? column) => column switch
    {
        null => new Feature(name),
        { IsBinary: true } => new Feature(name) { Fill = column.Mean, Share = Math.Round(column.Mean, 2) },
        { IsConstant: true } => new Feature(name) { Fill = column.Mean },
        _ => new Feature(name, column.Mean, column.Deviation) { Fill = column.Mean },
    };

    private string AdviseOnEmpty(Variable constant, IEnumerable<ColumnSummary> columns)
    {
        var values = constant.HasLevels
            ? [draft.Matrix.GetReferenceLevelName(constant)]
            : columns.Select(column => Invariant($"{column.Mean}"));
        return ColumnChecks.GetCheckboxAdvice(constant.Value.Column!.Name, values);
    }

    private static string ExplainConstant(string input, double missing, long rows, string advice)
    {
        if (missing >= rows)
            return $"'{input}' has no value in the rows that have a target, so it is not used as an input. If the "
                + "values of a patient are in several rows, combine them into one row in the query: SELECT id AS "
                + "patient, max(age) AS age, max(died) AS died FROM ... GROUP BY id.";
        if (missing >= MinMissingForIndicator)
            return $"'{input}' has one value for some patients and is empty for the others, so it is not used as an "
                + "input."
                + advice;
        return $"'{input}' has the same value for all patients, so it is not used as an input.";
    }

    private TargetPlan CompleteTarget(ColumnSummary labels)
    {
        var target = draft.Target;
        if (target.Kind == OutcomeKind.Nothing)
            return target;
        if (target.Kind == OutcomeKind.Survival ? labels.Mean == 0 : labels.Deviation == 0)
            throw new FaultException(new Fault(AnalysisFaults.OneClassOnly,
                $"The target '{target.Name}' has the same value for all patients.", "job.target",
                "Check the condition in the query that defines the target."));
        return target.Kind switch
        {
            OutcomeKind.Binary => target with { Share = Metric.ChooseThreshold(labels.Mean) },
            OutcomeKind.Real =>
                target with { Centre = target.Centre ?? labels.Mean, Scale = target.Scale ?? labels.Deviation },
            _ => target,
        };
    }

    /// <param name="Count">The rows with a value.</param>
    /// <param name="IsBinary">Whether all values are 0 or 1.</param>
    private sealed record ColumnSummary(long Count, bool IsBinary, double Mean, double Deviation)
    {
        // Numbers that differ by less than this share of their size are the same number with rounding errors.
        public bool IsConstant => Deviation <= 1e-13 * Math.Abs(Mean);
    }

    private struct ColumnSums
    {
        private const int MomentsOffset = 2;

        private long _count;
        private long _notBinary;
        private DoubleDoubleSum _sum;
        private DoubleDoubleSum _squares;

        public static int Length => MomentsOffset + MomentSums.Length;

        // Code that is compiled ahead has no instruction for a fused multiply-add.
        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        public static void Add(ReadOnlySpan<double> matrix, Span<ColumnSums> columns)
        {
            for (var index = 0; index < matrix.Length; index++)
            {
                var value = matrix[index];
                if (double.IsNaN(value))
                    continue;
                ref var column = ref columns[index % columns.Length];
                column._count++;
                column._notBinary += value is 0 or 1 ? 0 : 1;
                column._sum.Add(value);
                column._squares.AddSquare(value);
            }
        }

        public static ColumnSummary Read(double[] totals)
        {
            var known = (long)totals[0];
            var (mean, variance) = known == 0 ? (0, 0) : MomentSums.Read(known, totals.AsSpan(MomentsOffset));
            return new ColumnSummary(known, IsBinary: totals[1] == 0, mean, Math.Sqrt(variance));
        }

        public readonly double[] ToNumbers()
        {
            var moments = new double[MomentSums.Length];
            MomentSums.Write(_sum, _squares, moments);
            return [_count, _notBinary, .. moments];
        }
    }
}
