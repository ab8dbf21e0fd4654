using FedActors.Runners.Scripts.Evaluation;

namespace FedActors.Runners.Scripts.Tasks;

/// <summary>What a task is for. This decides which patients a script gets.</summary>
internal enum TaskKind
{
    /// <summary>The task has no test patient. Only its weights count.</summary>
    Training,

    /// <summary>The task has the test patients, or the validation patients. Only its predictions, metrics and pictures
    /// count.</summary>
    Test,

    /// <summary>A test in which the training patients have each other's outcomes. See <see cref="EvaluatedWeights"/>.
    /// </summary>
    Control,
}
