using FedActors.Core.Studies;
using FedActors.Hospital.Policy;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Approvals;

/// <summary>Compares the access level of a stored study with the hospital's policy.</summary>
public static class AccessCheck
{
    /// <summary>Why the policy refuses a version, with the jobs that count towards its level; otherwise null.</summary>
    /// <param name="further">A job that shall count too.</param>
    public static Fault? CheckAccess(
        this UpdateLimits limits, StudyEntry study, SignedStudy version, StudyReader reader, StudyJob? further = null)
    {
        // A study has the highest level of its parts. So a further job needs the others only to word its refusal.
        if (further is not null && limits.CheckAccess(version.Plan, [further]) is not null)
            return limits.CheckAccess(version.Plan, study.ListJobsForAccessLevel(version, reader).Append(further));
        return study.DeriveAccess(version, reader, limits.MinimumCount).Check(limits.MaximumAccess);
    }
}
