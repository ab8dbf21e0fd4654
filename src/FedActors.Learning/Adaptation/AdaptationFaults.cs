using FedActors.Protocol.Faults;

namespace FedActors.Learning.Adaptation;

/// <summary>The faults of <c>fedactors adapt</c>.</summary>
internal static class AdaptationFaults
{
    /// <summary>The hospital's table has too few patients with an outcome, or they all have the same outcome. No
    /// cross-validation could then tell whether an adapted model is better.</summary>
    /// <remedy>Give at least 20 patients whose outcomes differ. About 100 are a good start.</remedy>
    public static readonly FaultNumber TooFewToAdapt = new(4074, ExitCode.BadInput);
}
