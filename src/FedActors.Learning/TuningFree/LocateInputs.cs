using System.Numerics.Tensors;
using FedActors.Core.Privacy;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Trainers;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;
using FedActors.Tables.Questions;

namespace FedActors.Learning.TuningFree;

/// <summary>dp-auto's preparation of a table. Noisy sums centre and scale the inputs, and then a numeric target.
/// </summary>
internal sealed class LocateInputs(TrainingJob job) : IAnalysis
{
    // For each kind of sum: the length of the noise that it aims at, and the largest share of the budget.
    private static readonly SumAim Mean = new(Precision: 0.3, TrainingBudget.LargestShare);
    private static readonly SumAim Radius = new(Precision: 0.04, LargestShare: 0.02);
    private static readonly SumAim Spreads = new(Precision: 0.05, LargestShare: 0.05);

    public Disclosure Limits => field ??= new((HasNumericTarget ? 2 : 1) * Location.MostSums)
    {
        Sums = ["means and spreads of the columns, with noise"],
        Noise = [job.Budget!.PlanNoise(job.Budget.ToParts(Mean.LargestShare))],
    };

    public VectorLengths Longest => new(job.Model.Features.Length);

    private bool HasNumericTarget => job.Model.Outcome == OutcomeKind.Real;

    public State Start(State before)
    {
        var form = job.Model.Form;
        var canWiden = Spreads.IsAffordable(job, before, job.Model.Features.Length) && form.Inputs.Length > 1;
        bool[] mayWiden = [.. form.Inputs.SelectMany(ListNumbers).Select(isNumber => isNumber && canWiden)];
        var constants = new PublicConstants(job.Job.Columns);
        var inputs = Location.Begin(Spread(constants.ChooseGain), constants.BoundLength(form), mayWiden) with
        {
            Known = Spread(input => CountMissing.ReadKnown(before, input)),
        };
        var target = HasNumericTarget ? Location.Begin([1], PublicConstants.Reach, [false]) : null;
        return before.With(new Locations(inputs, target));
    }

    public Step? NextStep(State state)
    {
        var found = state.Find<Locations>()!;
        if (found.Open is not { } location)
            return null;
        var aim = location.Stage switch
        {
            LocationStage.Mean => Mean,
            LocationStage.Radius => Radius,
            _ => Spreads,
        };
        var question = new NoisyQuestion(job, state, location.Length, (own, _) => new(Split(own, found)));
        return question.ToStep("prepare", aim.ChooseParts(job, state, location.Length));
    }

    public State Update(State state, OpenSum sum)
    {
        var counts = state.Find<NoisyCounts>()!;
        var found = state.Find<Locations>()!;
        var next = found.Open!.Update(counts.Divide(sum), counts.Noise / counts.Patients);
        if (!found.HasInputs)
            return Refill(state, found.Inputs, next).With(found with { Inputs = next });
        var scale = new TargetScale(next.Centre[0], next.Radius / next.Gains[0]);
        return state.With(found with { Target = next }).With(scale);
    }

    public JobResult Finish(State state, JobResult result) => result;

    // One number for each feature: that of its input for the first feature of a number, and else 1.
    private double[] Spread(Func<InputPlan, double> measure) =>
    [
        .. job.Model.Form.Inputs.SelectMany(input =>
            input.Inputs.Select((_, index) => index == 0 && input.Kind == ColumnKind.Number ? measure(input) : 1)),
    ];

    // A missing number moves with the centre.
    private State Refill(State state, Location before, Location after)
    {
        if (before.Stage != LocationStage.Mean)
            return state;
        var fills = new List<double>();
        var feature = 0;
        foreach (var input in job.Model.Form.Inputs)
        {
            fills.Add(input.IsFilled ? Fill(input, after.Centre[feature]) : input.Fill);
            feature += input.Inputs.Length;
        }
        return state.With(new Fills([.. fills]));
    }

    // Noise can move a mean out of the declared range. A transformed number has another range.
    private double Fill(InputPlan input, double centre)
    {
        var fill = input.Centre!.Value + input.Scale!.Value * centre;
        if (input.Transform != Transform.None || job.Job.Columns.Find(input.Column) is not { } declared)
            return fill;
        var least = PublicConstants.FindMinimum(declared) ?? double.NegativeInfinity;
        return Math.Min(Math.Max(fill, least), PublicConstants.FindMaximum(declared) ?? double.PositiveInfinity);
    }

    // A rare indicator has a small spread too. But widening it would only make its few patients' rows long.
    private static IEnumerable<bool> ListNumbers(InputPlan input) =>
        input.Inputs.Select((_, index) => index == 0 && input is { Kind: ColumnKind.Number, IsBoolean: false });

    // A patient counts with the mean of her rows.
    private static PatientVectors Split(JobPatients patients, Locations found)
    {
        var table = ((TabularTrainer)patients.Trainer).Table;
        var location = found.Open!;
        var mean = new double[location.Centre.Length];
        return new PatientVectors(table.Units, (patient, vector) =>
        {
            var (first, count) = table.RowsOf(patient);
            Array.Clear(mean);
            for (var row = first; row < first + count; row++)
            {
                var values = found.HasInputs ? table.Labels.Slice(row, 1) : table.Row(row);
                TensorPrimitives.MultiplyAdd(values, 1.0 / count, mean, mean);
            }
            location.Describe(mean, vector);
        });
    }
}

/// <summary>The finding of <see cref="LocateInputs"/>.</summary>
/// <param name="Target">Null unless the target is a number.</param>
[StatePart("locations")]
internal sealed record Locations(Location Inputs, Location? Target)
{
    public bool HasInputs => Inputs.Stage == LocationStage.Done;

    /// <summary>The location that the next sum improves; null if both are done.</summary>
    public Location? Open
    {
        get
        {
            if (!HasInputs)
                return Inputs;
            return Target?.Stage == LocationStage.Done ? null : Target;
        }
    }
}
