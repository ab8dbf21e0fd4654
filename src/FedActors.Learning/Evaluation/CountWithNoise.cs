using FedActors.Core.Privacy;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Tables.Designs;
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

    public Step? NextStep(State state) => state.Sums < Limits.MostRounds
        ? new NoisyQuestion(job, state, Length: 2, Split).ToStep("count", Parts)
        : null;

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

    private ValueTask<IPatientVectors> Split(JobPatients patients, CancellationToken stop)
    {
        var hasMissing = BindMissing(patients);
        return new(new PatientVectors(
            ((IPatientGradients)patients.Trainer).Patients,
            (patient, counts) => counts[hasMissing(patient) ? MissingAt : CompleteAt] = 1));
    }

    // Reads the first row of a training patient.
    private Func<int, bool> BindMissing(JobPatients patients)
    {
        if (!CountsMissing)
            return _ => false;
        var design = job.Model.Design;
        var rows = patients.Train.Usable(design, onlyLearnable: true).FirstRows;
        var filled = design.Matrix.Filled.ConvertAll(input => input.Value.Bind(patients.Train.Table));
        return patient => filled.Exists(read => double.IsNaN(read(rows[patient])));
    }
}
