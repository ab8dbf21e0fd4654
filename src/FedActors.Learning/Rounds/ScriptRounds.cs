using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;

namespace FedActors.Learning.Rounds;

/// <summary>The training loop for a researcher's script. It also watches for restarted scripts and for rounds that
/// change no weight, and gives advice that suits a script if the model diverges.</summary>
internal sealed class ScriptRounds(TrainingPlan plan, Func<AnalysisState, TrainingPlan> resolvePlan)
    : TrainingRounds(plan, resolvePlan)
{
    // Rounding does not matter in an update that is so many times larger.
    private const double MinStepsInUpdate = 1000;

    protected override TrainingStep CreateStep(TrainingPlan resolved, AnalysisState state, int round) =>
        base.CreateStep(resolved, state, round) with { TypicalWeight = state.Find<ScriptHistory>()?.TypicalWeight };

    protected override JobResult AddWarnings(AnalysisState state, JobResult result) =>
        state.Find<ScriptHistory>()?.AddWarnings(result) ?? result;

    protected override AnalysisState ApplyUpdate(
        TrainingPlan resolved, AnalysisState state, int round, DecryptedSum sum)
    {
        var history = state.Find<ScriptHistory>() ?? ScriptHistory.None;
        history = RefineScale(resolved, history, round, sum.Decoded);
        try
        {
            return base.ApplyUpdate(resolved, state.With(history.Add(round, sum.Decoded)), round, sum);
        }
        catch (FaultException e)
        {
            throw new FaultException(
                e.Faults[0] with { Where = "job.model.run", Fix = DivergenceAdvice.ScriptChecks });
        }
    }

    // The first scale suits the job's rows, but a script may report far fewer patients as its weight. Later rounds then
    // get a finer scale, and make up for the rounding of this one.
    private static ScriptHistory RefineScale(TrainingPlan plan, ScriptHistory history, int round, DecodedSum sum)
    {
        var averageWeight = (double)sum.TotalWeight / sum.Parties;
        var step = 1 / (TrainingEncoding.Choose(plan, sum.Parties, history.TypicalWeight).Scale * averageWeight);
        if (step <= TrainingEncoding.MaxRoundingStep)
            return history;
        if (round == plan.Rounds && sum.Mean.Max(Math.Abs) < MinStepsInUpdate * step)
            throw new FaultException(TrainingEncoding.DescribeRounding(step));
        return history with { TypicalWeight = (int)Math.Ceiling(averageWeight) };
    }
}
