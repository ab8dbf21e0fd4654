namespace FedActors.Protocol.Studies;

/// <summary>A column whose profile at one hospital suggests a harmonisation error.</summary>
/// <param name="Kind"><c>empty</c>, <c>unit</c>, <c>swapped</c> or <c>codes</c>.</param>
/// <param name="Text">The finding and its evidence, in sentences.</param>
public sealed record ProfileFinding(string Hospital, string Column, string Kind, string Text);
