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
    protected override JobResult AddWarnings(AnalysisState state, JobResult result) =>
        state.Find<ScriptHistory>()?.AddWarnings(result) ?? result;

    protected override AnalysisState ApplyUpdate(
        TrainingPlan resolved, AnalysisState state, int round, DecryptedSum sum)
    {
        var history = state.Find<ScriptHistory>() ?? ScriptHistory.None;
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
}
