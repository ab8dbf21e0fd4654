namespace FedActors.Data.Programs;

/// <summary>A picture of a patient that a program has drawn. Only a simulation may have it.</summary>
/// <param name="Image">A PNG file.</param>
/// <param name="Caption">What the program says about the picture.</param>
public sealed record ProgramPicture(byte[] Image, string Caption = "");
