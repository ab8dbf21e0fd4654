using System.Collections.Immutable;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Networks;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Evaluation;

/// <summary>Counts the patients who train, with noise. dp-auto takes the length of its steps from the count.
/// <see cref="HeldOutCountStage"/> must come first.</summary>
internal sealed class NoisyCountStage(TrainingJob job) : IAnalysis
{
    internal const string Sum = "counts of patients, with noise";

    // A count is believed if it is this many times as large as its noise.
    private const double Clear = 4;

    // A network's job stops if it has lost more than this share of its patients, by this many standard deviations.
    private const double MaxLostShare = 0.2;
    private const double CriticalValue = 3;

    // A patient is complete, or lacks a value, or has lost some of her files.
    private const int CompleteAt = 0, MissingAt = 1, LostFilesAt = 2;

    public AnalysisLimits Limits => field ??= job.Budget!.Disclose(Sum, rounds: 1, Parts);

    // Only dp-auto tells of missing values.
    private bool CountsMissing => job.IsDpAuto && !job.Model.Design.Columns.IsEmpty;

    private ImmutableArray<string> Files => job.Model.Design.Files;

    private int[] Cells => field ??= [.. ListCells()];

    private int Parts => job.Budget!.CountParts;

    public IEnumerable<Fault> FindFaults(int hospitals) =>
        job.IsDecided && (job.Model.IsNetwork || !job.Model.Design.Columns.IsEmpty)
            ? ModelQuestion.DeclareColumns(job).FindFaults()
            : [];

    public Step? NextStep(AnalysisState state) =>
        state.Sums < Limits.MaxRounds ? job.Ask(state, "count", Parts, CreateQuestion(state)) : null;

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var unbiased = Cells.Sum(cell => sum.Totals[cell]);
        if (job.Model.IsNetwork)
            RequireMax(
                unbiased, DroppedPatients.Read(state, HeldOutTestDecision.ChooseTraining(job, state)), sum.Noise);
        var training = sum.Totals[CompleteAt] + Believe(MissingAt) + Believe(LostFilesAt);
        return state.With(new NoisyCounts(training, sum.Noise, sum.Noise * Math.Sqrt(Parts), sum.Decoded.TotalWeight)
        {
            WithMissing = Believe(MissingAt),
            WithLostFiles = Believe(LostFilesAt),
            Unbiased = unbiased,
        });

        // Most patients are complete. The other counts would only add their noise.
        double Believe(int cell) => Cells.Contains(cell) && sum.Totals[cell] > Clear * sum.Noise ? sum.Totals[cell] : 0;
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        if (state.Find<NoisyCounts>() is not { } counts)
            return result;
        var min = Math.Max(job.Job.MinimumCount, Clear * counts.Noise);
        var holdsOut = job.Evaluation.HeldOut > 0
            && HeldOutTestDecision.ChooseTraining(job, state) == PatientSets.Training;
        var heldOut = holdsOut ? Show(state.Find<HeldOutCounts>()?.Total ?? double.NaN) : 0;
        var patients = new PatientCounts(
            Total: PublishedCount.Hidden, Show(counts.Unbiased), PublishedCount.Unrounded(heldOut), Events: null, []);
        if (counts.WithLostFiles > 0)
            result = result.Warn(AnalysisFaults.RowsLeftOut, $"About {counts.WithLostFiles:#,0} patients trained "
                + "without some of their rows, because a file is missing or unreadable.", Files);
        var noise = Math.Ceiling(counts.Noise * Math.Sqrt(Cells.Length));
        return result with { Patients = patients with { Noise = noise } };

        double Show(double count) => count < min ? double.NaN : Math.Round(count);
    }

    private IEnumerable<int> ListCells()
    {
        yield return CompleteAt;
        if (CountsMissing)
            yield return MissingAt;
        if (!Files.IsEmpty)
            yield return LostFilesAt;
    }

    private void RequireMax(double used, double lost, double noise)
    {
        const double KeptShare = 1 - MaxLostShare;
        var excess = KeptShare * lost - MaxLostShare * used;
        var error = noise * Math.Sqrt(KeptShare * KeptShare + Cells.Length * MaxLostShare * MaxLostShare);
        if (excess > CriticalValue * error)
            throw new FaultException(new Fault(NetworkFaults.TooManyLost,
                $"About {lost:#,0} of {lost + Math.Max(0, used):#,0} selected patients have no readable file, or no "
                + "outcome. The job has stopped before its first step of training.", "job.inputs",
                "The hospitals' logs say why files are unreadable. Select the patients who have an outcome with "
                + "job.where. Then submit the job under another name."));
    }

    // Here, a row without a file is no stand-in. Its last values say which files it has.
    private ModelQuestion CreateQuestion(AnalysisState state)
    {
        var query = new CountQuery(CountsMissing, Files.Length);
        var question = job.CreateQuestion(state, Files.IsEmpty ? 2 : 3, () => query).AboutFilledInputs();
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
            var readable = 0.0;
            var lost = 0.0;
            foreach (var row in patient)
            {
                vector[CountsMissing && row.Values.Count(double.NaN) > 0 ? MissingAt : CompleteAt] += row.Weight;
                if (row.Values[^Files..].Contains(0))
                    lost += row.Weight;
                else
                    readable += row.Weight;
            }
            if (lost == 0)
                return;
            vector.Clear();
            vector[LostFilesAt] = readable > 0 ? 1 : double.NaN;
        }
    }
}
