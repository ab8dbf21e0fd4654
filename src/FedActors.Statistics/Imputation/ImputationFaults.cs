using FedActors.Protocol.Faults;

namespace FedActors.Statistics.Imputation;

/// <summary>Warnings about multiple imputation.</summary>
internal static class ImputationFaults
{
    /// <summary>A job with <c>mice</c> excluded some patients or imputed nothing, so its result is partly or entirely a
    /// complete-case analysis.</summary>
    /// <remedy>See the patient flow for the reasons. To impute the outcome, list columns that predict it in
    /// <c>mice.auxiliary</c>. Report any remaining exclusions in your paper.</remedy>
    public static readonly FaultNumber NotImputed = new(4131, ExitCode.Done);
}
