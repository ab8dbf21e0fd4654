using FedActors.Core.Privacy;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Tables.PrivateQueries;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Evaluation;

/// <summary>Counts the patients who train, with noise. dp-auto takes the length of its steps from the count.
/// <see cref="CountHeldOut"/> must come first.</summary>
public sealed class CountWithNoise(TrainingJob job) : IAnalysis
{
    internal const string Sum = "counts of patients, with noise";

    // A count is believed if it is this many times as large as its noise.
    private const double Clear = 4;

    // The counts: patients without missing values, and patients with some.
    private const int CompleteAt = 0, MissingAt = 1;

    public Disclosure Limits => field ??= job.Budget!.Disclose(Sum, rounds: 1, Parts);

    // Only dp-auto fills missing values, and a program treats them itself.
    private bool CountsMissing => job.IsDpAuto && !job.Model.IsProgram;

    private int Cells => CountsMissing ? 2 : 1;

    private int Parts => job.Budget!.CountParts;

    public IEnumerable<Fault> FindFaults(int hospitals) =>
        job.Model is { IsProgram: false, Design.Columns.IsEmpty: false, IsDecided: true }
            ? ModelQuestion.DeclareColumns(job).FindFaults()
            : [];

    public Step? NextStep(State state) =>
        state.Sums < Limits.MostRounds ? job.Ask(state, "count", Parts, CreateQuestion(state)) : null;

    public State Update(State state, OpenSum sum)
    {
        var totals = sum.Totals;
        var noiseOfPart = sum.Noise * Math.Sqrt(Parts);
        // Most tables have no missing values. That count would only add its noise.
        var withMissing = totals[MissingAt] > Clear * sum.Noise ? totals[MissingAt] : 0;
        var counts = new NoisyCounts(totals[CompleteAt] + withMissing, sum.Noise, noiseOfPart, sum.Decoded.TotalWeight);
        return state.With(counts with { WithMissing = withMissing, Unbiased = totals[..Cells].Sum() });
    }

    public JobResult Finish(State state, JobResult result)
    {
        if (state.Find<NoisyCounts>() is not { } counts)
            return result;
        var least = Math.Max(job.Job.MinimumCount, Clear * counts.Noise);
        var holdsOut = job.Evaluation.HeldOut > 0 && TestFollows.ChooseTraining(job, state) == PatientSets.Training;
        var heldOut = holdsOut ? Show(state.Find<HeldOutCounts>()?.Total ?? double.NaN) : 0;
        var patients = new PatientCounts(
            Total: PublishedCount.Hidden, Show(counts.Unbiased), PublishedCount.Unrounded(heldOut), Events: null, []);
        return result with { Patients = patients with { Noise = Math.Ceiling(counts.Noise * Math.Sqrt(Cells)) } };

        double Show(double count) => count < least ? double.NaN : Math.Round(count);
    }

    private static ValueTask<IPatientVectors> SplitForScript(JobPatients patients, CancellationToken stop) =>
        new(new PatientVectors(((IPatientGradients)patients.Trainer).Patients, (_, counts) => counts[CompleteAt] = 1));

    private IQuestion CreateQuestion(State state) => job.Model.IsProgram
        ? new ScriptQuestion(job, state.Weights, Length: 2, SplitForScript)
        : job.CreateQuestion(state, length: 2, () => new CountQuery(CountsMissing)).AboutFilledInputs();

    private sealed record CountQuery(bool CountsMissing) : IPatientQuery
    {
        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
                vector[CountsMissing && row.Values.Count(double.NaN) > 0 ? MissingAt : CompleteAt] += row.Weight;
        }
    }
}
