namespace FedActors.Runners.Scripts.Evaluation;

/// <summary>A picture of a patient that a script has drawn. Only a simulation may have it.</summary>
/// <param name="Image">A PNG file.</param>
/// <param name="Caption">What the script says about the picture.</param>
public sealed record ScriptPicture(byte[] Image, string Caption = "");
