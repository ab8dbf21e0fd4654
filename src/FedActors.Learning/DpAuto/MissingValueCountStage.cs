using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.DpAuto;

/// <summary>Measures how often each number is missing. A missing value stands for the centre so far, so the mean of the
/// known values needs their share. There is no such sum unless the first count has clearly found patients with missing
/// values.
/// </summary>
internal sealed class MissingValueCountStage(TrainingPlan plan) : IAnalysis
{
    // A column that is nearly empty must not get a long step.
    private const double MinObservedFraction = 0.2;

    private static readonly BudgetAllocation Allocation = new(Precision: 0.01, LargestShare: 0.03);

    public AnalysisLimits Limits => field ??= new(MaxRounds: 1)
    {
        Sums = ["counts of missing values, with differential privacy"],
        Noise = [plan.Budget!.PlanNoise(plan.Budget.ToParts(Allocation.LargestShare))],
    };

    public MaxVectorLengths MaxVectorLengths => new(Inputs.Length);

    private Variable[] Inputs =>
        field ??= plan.Model.Design.Columns.IsEmpty ? [] : [.. plan.Model.Design.Matrix.ImputedVariables];

    private double Weight => 1 / Math.Sqrt(Inputs.Length);

    /// <summary>The share of the patients with a value in this column.</summary>
    public static double ReadObservedFraction(AnalysisState state, Variable input)
    {
        var column =
            state.Find<MissingShares>()?.Columns.FirstOrDefault(share => share.Column == input.Value.Column?.Name);
        return Math.Max(MinObservedFraction, 1 - (column?.Share ?? 0));
    }

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums > 0 || state.Find<NoisyCounts>()!.WithMissing == 0 || Inputs.Length == 0)
            return null;
        var question = plan.CreateQuestionAboutInputs(Inputs.Length, () => new MissingQuery(Weight));
        return plan.Ask(state, "prepare", Allocation.ChooseParts(plan, state, Inputs.Length), question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var means = state.Find<NoisyCounts>()!.ToMeans(sum);
        var clear = Inputs.Zip(means.Values).Where(item => item.Second > 2 * means.Noise);
        var shares = clear.Select(item => new MissingShare(item.First.Value.Column!.Name, item.Second / Weight));
        return state.With(new MissingShares([.. shares]));
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        if (state.Find<MissingShares>() is not { } shares)
            return result;
        var counts = state.Find<NoisyCounts>()!;
        var named = shares.Columns.Select(column => $"'{column.Column}'").ToList();
        var columns = named.Count == 0 ? "" : $", mainly in {TruncatedList.Of(named)}";
        var filling = InputScalingStage.AppliesTo(plan)
            ? "Missing values were replaced by the column's noisy mean."
            : "Missing values were filled in as in the model that the job started from.";
        return result.Warn(EvaluationFaults.ValuesFilledIn,
            Invariant($"About {100 * counts.WithMissing / counts.Patients:0}% of the patients lack a value{columns}. ")
            + filling,
            shares.Columns.Select(column => column.Column));
    }

    private sealed record MissingQuery(double Weight) : IPatientQuery
    {
        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
            {
                for (var k = 0; k < vector.Length; k++)
                    vector[k] += double.IsNaN(row.Values[k]) ? row.Weight * Weight : 0;
            }
        }
    }

    private sealed record MissingShare(string Column, double Share);

    [StatePart("missing")]
    private sealed record MissingShares(MissingShare[] Columns);
}
