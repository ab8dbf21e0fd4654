namespace FedActors.Analyses.Questions;

/// <summary>What a check has found in one hospital's own data. It stays at that hospital.</summary>
/// <param name="Text">One sentence that names the column and the kind. It has no figure, so a log may hold it.</param>
/// <param name="Details">The figures and the remedy, for the hospital's data officer.</param>
public sealed record OwnFinding(string Text, string Details);
