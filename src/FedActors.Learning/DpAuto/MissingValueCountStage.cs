using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.DpAuto;

/// <summary>Measures how often each input is missing. That decides which indicators train. Also, a missing number
/// stands for the centre so far, so the mean of the known values needs their share. There is no such sum unless the
/// first count suggests that some patients lack a value.</summary>
internal sealed class MissingValueCountStage(TrainingPlan plan) : IAnalysis
{
    // A column that is nearly empty must not get a long step.
    private const double MinObservedFraction = 0.2;

    // An indicator trains if its share exceeds so many standard deviations. Only a clear share stops a network.
    private const double HintValue = 2, CriticalValue = 4;

    private static readonly BudgetAllocation Allocation = new(Precision: 0.01, LargestShare: 0.03);

    public AnalysisLimits Limits => field ??= new(MaxRounds: 1)
    {
        Sums = ["counts of missing values, with differential privacy"],
        Noise = [plan.Budget!.PlanNoise(plan.Budget.ToParts(Allocation.LargestShare))],
    };

    public MaxVectorLengths MaxVectorLengths => new(2 * Inputs.Length);

    private Variable[] Inputs =>
        field ??= plan.Model.Design.Columns.IsEmpty ? [] : [.. plan.Model.Design.Matrix.InputsThatMayBeMissing];

    private HashSet<Variable> Unmarked => field ??= [.. NetworkInputs.ListUnmarked(plan.Model.Design)];

    private double Weight => 1 / Math.Sqrt(2 * Inputs.Length);

    /// <summary>Whether the sum has found patients who lack this input.</summary>
    public static bool HasMissingValues(AnalysisState state, Variable input) => FindShare(state, input) is not null;

    /// <summary>The share of the patients whose value in this column is not filled with the centre.</summary>
    public static double ReadObservedFraction(AnalysisState state, Variable input) =>
        input.HasLevels ? 1 : Math.Max(MinObservedFraction, 1 - (FindShare(state, input) ?? 0));

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums > 0 || !state.Find<NoisyCounts>()!.SuggestsMissing || Inputs.Length == 0)
            return null;
        var question = plan.CreateQuestionAboutInputs(2 * Inputs.Length, () => new MissingQuery(Weight));
        return plan.Ask(state, "prepare", Allocation.ChooseParts(plan, state, Inputs.Length), question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var means = state.Find<NoisyCounts>()!.ToMeans(sum);
        var shares = new List<MissingShare>();
        foreach (var (k, input) in Inputs.Index())
        {
            var plain = means.Values[k];
            var stressed = means.Values[Inputs.Length + k];
            if (Math.Max(plain, stressed) <= HintValue * means.Noise)
                continue;
            // If the noise hides the plain share, the stressed one gives a lower bound.
            var share = plain > HintValue * means.Noise ? plain / Weight : stressed * Math.Sqrt(2);
            var isClear = stressed > CriticalValue * means.Noise && share > NetworkInputs.MaxUnmarkedShare;
            if (isClear && input.HasLevels && plan.Model.IsNetwork && Unmarked.Contains(input))
                throw NetworkInputs.RefuseUnmarked(input);
            shares.Add(new MissingShare(input.Value.Column!.Name, share));
        }
        return state.With(new MissingShares([.. shares]));
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var counts = state.Find<NoisyCounts>()!;
        if (state.Find<MissingShares>() is not { } shares || counts.WithMissing == 0)
            return result;
        var named = shares.Columns.Select(column => $"'{column.Column}'").ToList();
        var columns = named.Count == 0 ? "" : $", mainly in {TruncatedList.Of(named)}";
        return result.Warn(EvaluationFaults.ValuesFilledIn,
            Invariant($"About {100 * counts.WithMissing / counts.Patients:0}% of the patients lack a value{columns}. ")
            + DescribeFilling(state),
            shares.Columns.Select(column => column.Column));
    }

    private static double? FindShare(AnalysisState state, Variable input) =>
        state.Find<MissingShares>()?.Columns.FirstOrDefault(share => share.Column == input.Value.Column?.Name)?.Share;

    private string DescribeFilling(AnalysisState state)
    {
        if (!InputScalingStage.AppliesTo(plan))
            return "Missing values were filled in as in the model that the job started from.";
        var unmarked = Inputs.Where(input => HasMissingValues(state, input) && Unmarked.Contains(input));
        if (unmarked.Select(input => $"'{input.Value.Column!.Name}'").ToList() is not [_, ..] names)
            return "Additional inputs indicate the missing values, so the model learns what they mean.";
        var remedy = plan.Model.IsNetwork ? "Add a variable with is.na() to the inputs." : "Train without start-from.";
        return $"The model has no missing-value indicator for {TruncatedList.Of(names)}, so a missing number counts as "
            + $"the noisy mean, and a missing category as the reference. {remedy}";
    }

    // The first half gives the shares. In a wide table the noise would hide them, so the second half stresses the few
    // inputs that a patient lacks. Each half has a squared length of at most 1/2.
    private sealed record MissingQuery(double Weight) : IPatientQuery
    {
        public void Write(PatientRows patient, Span<double> vector)
        {
            var plain = vector[..(vector.Length / 2)];
            foreach (var row in patient)
            {
                for (var k = 0; k < plain.Length; k++)
                    plain[k] += double.IsNaN(row.Values[k]) ? row.Weight : 0;
            }
            var squaredLength = Math.Max(1, DeterministicSum.Dot(plain, plain));
            TensorPrimitives.Divide(plain, Math.Sqrt(2 * squaredLength), vector[plain.Length..]);
            TensorPrimitives.Multiply(plain, Weight, plain);
        }
    }

    private sealed record MissingShare(string Column, double Share);

    [StatePart("missing")]
    private sealed record MissingShares(MissingShare[] Columns);
}
