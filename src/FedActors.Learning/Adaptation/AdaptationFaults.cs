using FedActors.Protocol.Faults;

namespace FedActors.Learning.Adaptation;

/// <summary>Errors reported by <c>fedactors adapt</c>.</summary>
internal static class AdaptationFaults
{
    /// <summary>The hospital's table has too few patients with an outcome, or they all have the same outcome, so
    /// cross-validation cannot tell whether an adapted model is better.</summary>
    /// <remedy>Provide at least 20 patients, not all with the same outcome. About 100 is a good starting
    /// point.</remedy>
    public static readonly FaultNumber TooFewToAdapt = new(4074, ExitCode.BadInput);
}
