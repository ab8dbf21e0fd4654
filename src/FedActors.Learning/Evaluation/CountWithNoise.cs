using FedActors.Core.Privacy;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Evaluation;

/// <summary>The first sum of a training with noise counts its patients. dp-auto takes the length of its steps from
/// the count, and the test decides whether it is worth its cost.</summary>
public sealed class CountWithNoise(TrainingJob job) : IAnalysis
{
    // A count is believed if it is this many times as large as its noise.
    private const double Clear = 4;

    // The counts: training patients without missing values, held-out ones by outcome, and training patients with
    // missing values.
    private const int MissingAt = 3;

    public Disclosure Limits => field ??= DescribeLimits();

    private int Parts => job.Budget!.CountParts;

    public Step? NextStep(State state) => state.Sums < Limits.MostRounds
        ? new NoisyQuestion(job, state, Length: 4, Split).ToStep("count", Parts)
        : null;

    public State Update(State state, OpenSum sum)
    {
        var totals = sum.Totals;
        var noiseOfPart = sum.Noise * Math.Sqrt(Parts);
        // Most tables have no missing values. That count would only add its noise.
        var withMissing = totals[MissingAt] > Clear * sum.Noise ? totals[MissingAt] : 0;
        var counts = new NoisyCounts(
            totals[0] + withMissing, [.. totals[1..MissingAt]], sum.Noise, noiseOfPart, sum.Decoded.TotalWeight);
        return state.With(counts with { WithMissing = withMissing });
    }

    public JobResult Finish(State state, JobResult result)
    {
        if (state.Find<NoisyCounts>() is not { } counts)
            return result;
        var least = Math.Max(job.Job.MinimumCount, Clear * counts.Noise);
        var patients = new PatientCounts(double.NaN, Show(counts.Training), Show(counts.HeldOut.Sum()), null, []);
        return result with { Patients = patients with { Noise = Math.Ceiling(counts.Noise) } };

        double Show(double count) => count < least ? double.NaN : Math.Round(count);
    }

    private Disclosure DescribeLimits() => Parts == 0
        ? new Disclosure(MostRounds: 0)
        : new Disclosure(MostRounds: 1)
        {
            Sums = ["counts of patients, with noise"],
            Noise = [job.Budget!.PlanNoise(Parts)],
        };

    // Each patient adds 1 to one count. A held-out patient counts with the outcome of her first row.
    private ValueTask<IPatientVectors> Split(JobPatients patients, CancellationToken stop)
    {
        var form = job.Model.Form;
        var training = ((IPatientGradients)patients.Trainer).Patients;
        var canTest = job.MayEvaluateWithNoise && patients.Trainer is not IPatientGradients { CanPredict: false };
        var heldOut = canTest ? patients.Test.Usable(form, onlyLearnable: true).FirstRows : [];
        var outcomes = job.Model.Outcome == OutcomeKind.Binary
            ? patients.Test.Table.Find(form.Target.Column)
            : null;
        var hasMissing = BindMissing(patients);
        return new(new PatientVectors(training + heldOut.Length, (patient, counts) => counts[FindCell(patient)] = 1));

        int FindCell(int patient)
        {
            if (patient < training)
                return hasMissing(patient) ? MissingAt : 0;
            return outcomes?.Number(heldOut[patient - training]) == 1 ? 2 : 1;
        }
    }

    // Reads the first row of a training patient. Only dp-auto fills missing values, and a program treats them itself.
    private Func<int, bool> BindMissing(JobPatients patients)
    {
        if (!job.IsDpAuto || job.Model.IsProgram)
            return _ => false;
        var form = job.Model.Form;
        var rows = patients.Train.Usable(form, onlyLearnable: true).FirstRows;
        var filled = form.Inputs.Where(input => input.IsFilled)
            .Select(input => (Input: input, Column: patients.Train.Table.Find(input.Column)!)).ToList();
        return patient => filled.Exists(one => one.Input.IsMissing(one.Column, rows[patient]));
    }
}
