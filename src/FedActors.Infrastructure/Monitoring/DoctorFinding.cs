namespace FedActors.Infrastructure.Monitoring;

/// <summary>The result of one <c>fedactors doctor</c> check.</summary>
/// <param name="Check">The name of the check.</param>
/// <param name="Code">The fault's number; empty if the check passed.</param>
/// <param name="Fix">What to do; empty if there is nothing to do.</param>
public sealed record DoctorFinding(string Check, Health Health, string What, string Code, string Fix);

public enum Health
{
    Ok = 1,
    Warn = 2,
    Fail = 3,
}
