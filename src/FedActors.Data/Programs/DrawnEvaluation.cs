using FedActors.Statistics.Evaluation;

namespace FedActors.Data.Programs;

/// <summary>A program's test of a model, with the pictures that the program has drawn.</summary>
public sealed record DrawnEvaluation(Predictions Predictions, IReadOnlyList<ProgramPicture> Pictures);
