using System.Collections.Immutable;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Groups;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Evaluation;

/// <summary>Counts the training patients with differential privacy. dp-auto derives its step size from the count.
/// <see cref="HeldOutCountStage"/> must run first.</summary>
internal sealed class NoisyCountStage(TrainingPlan plan) : IAnalysis
{
    internal const string Sum = "counts of patients, with differential privacy";

    // A count is used only if it exceeds this many standard deviations of its noise.
    private const double MinSignalToNoise = 4;

    // A network's job stops if it has lost too many of its rows, by this many standard deviations.
    private const double MaxLostShare = SkippedFiles.MaxShare;
    private const double CriticalValue = 3;

    // A patient's rows share a weight of 1. Each is complete, lacks a value, or is skipped because of a file.
    private const int CompleteOffset = 0, MissingOffset = 1, LostFilesOffset = 2;

    public AnalysisLimits Limits => field ??= plan.Budget!.DescribeLimits(Sum, rounds: 1, Parts);

    // Only dp-auto reports missing values.
    private bool CountsMissing => plan.Algorithm.EstimatesInputs && !plan.Model.Design.Columns.IsEmpty;

    private ImmutableArray<string> Files => plan.Model.Design.Files;

    private int[] Cells => field ??= [.. ListCells()];

    private int Parts => plan.Budget!.CountParts;

    public IEnumerable<Fault> FindFaults(int hospitals) =>
        plan.IsDecided && (plan.Model.IsNetwork || !plan.Model.Design.Columns.IsEmpty)
            ? ModelQuestion.DeclareColumns(plan.AsTableModel()).FindFaults()
            : [];

    public Step? NextStep(AnalysisState state) =>
        state.Sums < Limits.MaxRounds ? plan.Ask(state, "count", Parts, CreateQuestion()) : null;

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var unbiased = Cells.Sum(cell => sum.Totals[cell]);
        var sets = HeldOutEvaluationDecision.ChooseTraining(plan, state);
        if (plan.Model.IsNetwork)
            RequireFewLostRows(sum, DroppedPatients.Read(state, sets));
        DroppedPatients.RequireMostUsed(state, unbiased, sum.Noise * Math.Sqrt(Cells.Length), sets);
        var training = sum.Totals[CompleteOffset] + GetIfSignificant(MissingOffset) + GetIfSignificant(LostFilesOffset);
        return state.With(new NoisyCounts(training, sum.Noise, sum.Noise * Math.Sqrt(Parts), sum.Decoded.TotalWeight)
        {
            WithMissing = GetIfSignificant(MissingOffset),
            WithLostFiles = GetIfSignificant(LostFilesOffset),
            Unbiased = unbiased,
        });

        // Most patients are complete. The other counts would only add their noise.
        double GetIfSignificant(int cell) =>
            Cells.Contains(cell) && sum.Totals[cell] > MinSignalToNoise * sum.Noise ? sum.Totals[cell] : 0;
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        if (state.Find<NoisyCounts>() is not { } counts)
            return result;
        var min = Math.Max(plan.Context.MinimumCount, MinSignalToNoise * counts.Noise);
        var holdsOut = plan.Evaluation.HeldOut > 0
            && HeldOutEvaluationDecision.ChooseTraining(plan, state) == PatientSets.Training;
        var heldOut = holdsOut ? RoundOrSuppress(state.Find<HeldOutCounts>()?.Total ?? double.NaN) : 0;
        var patients = new PatientCounts(
            Total: PublishedCount.Hidden, RoundOrSuppress(counts.Unbiased), PublishedCount.Unrounded(heldOut),
            Events: null, []);
        if (counts.WithLostFiles > 0)
            result = result.Warn(AnalysisFaults.RowsLeftOut,
                Invariant($"About {100 * counts.WithLostFiles / counts.Patients:0}% of the training patients' rows ")
                + "were skipped because an image or mask is missing or unusable. "
                + "Each hospital's log gives the reason.", Files);
        var noise = Math.Ceiling(counts.Noise * Math.Sqrt(Cells.Length));
        return result with { Patients = patients with { Noise = noise } };

        double RoundOrSuppress(double count) => count < min ? double.NaN : Math.Round(count);
    }

    private IEnumerable<int> ListCells()
    {
        yield return CompleteOffset;
        if (CountsMissing)
            yield return MissingOffset;
        if (!Files.IsEmpty)
            yield return LostFilesOffset;
    }

    // Every patient counts equally, however many rows they have. Those without any usable row have been dropped.
    private void RequireFewLostRows(DecryptedSum sum, double dropped)
    {
        const double KeptShare = 1 - MaxLostShare;
        List<double> lostCounts = Files.IsEmpty ? [dropped] : [dropped, sum.Totals[LostFilesOffset]];
        var usedCounts = Cells.Where(cell => cell != LostFilesOffset).Select(cell => sum.Totals[cell]).ToList();
        var lost = lostCounts.Sum();
        var used = usedCounts.Sum();
        var variance = lostCounts.Count * KeptShare * KeptShare + usedCounts.Count * MaxLostShare * MaxLostShare;
        if (KeptShare * lost - MaxLostShare * used > CriticalValue * sum.Noise * Math.Sqrt(variance))
            throw new FaultException(new Fault(AnalysisFaults.TooManyLost,
                Invariant($"About {100 * lost / (lost + Math.Max(0, used)):0}% of the selected patients' rows have no ")
                + "usable image or mask, or no outcome. The job stopped before its first training step.",
                "job.inputs",
                "Each hospital's log says why it skipped files, such as a mask that does not fit its image or has "
                + "undeclared labels. Correct that, or exclude those rows with job.where, and then submit the job "
                + "under a different name."));
    }

    // Unlike other queries, this query keeps rows that lack a file. The last values of a row indicate which files it
    // has.
    private ModelQuestion CreateQuestion()
    {
        var query = new CountQuery(CountsMissing, Files.Length);
        var question = plan.CreateQuestionAboutInputs(Files.IsEmpty ? 2 : 3, () => query);
        var columns = question.Columns with
        {
            Rules = question.Columns.Rules.RemoveAll(rule => rule.Keeps.Columns.Any(Files.Contains)),
            Values = [.. question.Columns.Values, .. Files.Select(TargetRows.HasValue)],
        };
        return question with { Columns = columns };
    }

    private sealed record CountQuery(bool CountsMissing, int Files) : IPatientQuery
    {
        public void Write(PatientRows patient, Span<double> vector)
        {
            var hasUsableRow = false;
            foreach (var row in patient)
            {
                var isSkipped = row.Values[^Files..].Contains(0);
                var cell = CountsMissing && row.Values.Count(double.NaN) > 0 ? MissingOffset : CompleteOffset;
                vector[isSkipped ? LostFilesOffset : cell] += row.Weight;
                hasUsableRow |= !isSkipped && row.Weight > 0;
            }
            if (Files > 0 && !hasUsableRow && vector[LostFilesOffset] > 0)
                vector[LostFilesOffset] = double.NaN;
        }
    }
}
