using FedActors.Protocol.Faults;

namespace FedActors.Statistics.Imputation;

/// <summary>The faults of a multiple imputation.</summary>
internal static class ImputationFaults
{
    /// <summary>A warning in a result. A job with <c>mice</c> has left patients out, or has imputed nothing. So its
    /// result is in part, or wholly, one of complete cases.</summary>
    /// <remedy>The flow of patients gives each reason. To impute the outcome, list columns that predict it in
    /// <c>mice.auxiliary</c>. Report the remaining loss in your paper.</remedy>
    public static readonly FaultNumber NotImputed = new(4131, ExitCode.Done);
}
