using FedActors.Statistics.Evaluation;

namespace FedActors.Runners.Scripts.Evaluation;

/// <summary>A script's test of a model, with the pictures that the script has drawn.</summary>
public sealed record EvaluationWithPictures(Predictions Predictions, IReadOnlyList<ScriptPicture> Pictures);
