using System.Collections.Immutable;
using FedActors.Hospital.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Approvals;

/// <summary>
/// A failure that is visible to the hub and may have been caused by one patient's rows. Epsilon does not cover this, so
/// the hospital stops all its differentially private jobs until its data officer acknowledges the incident. An exact
/// fit that appears to be manipulated is also an incident, but it stops nothing, because the hospital has withheld its
/// sums and the hub has seen no sign of it.
/// </summary>
/// <param name="Number">Counts the hospital's incidents, from 1.</param>
/// <param name="Failures">One error, or the crashes and missed deadlines of one study. Oldest first.</param>
public sealed record Incident(int Number, ImmutableList<StudyEvent.ReadingFailed> Failures)
{
    private const string RiskOfSteering =
        "Another hospital in the study can manipulate a fit to read individual patients' rows from the sums. Your node "
        + "sent random numbers instead of its sums. The job continues, and a partner can try again more carefully. The "
        + "cause can also be harmless: one of your columns may use a different unit or coding from that at the other "
        + "hospitals, or the search may have overshot. Ask their officers whether they have this incident too. If you "
        + "cannot explain it, refuse the job or withdraw from its study, and tell the federation's office.";

    private const string RiskOfFailure =
        "One patient's rows can cause such a failure, and the researchers have seen that this hospital stopped. A job "
        + "can be written to learn about a patient in this way, so read the study's earlier jobs too: many similar "
        + "ones can be a search for that patient's data. If you cannot explain the failure, refuse the job or "
        + "withdraw from its study before you let jobs with differential privacy continue. Also refuse the job if its "
        + "script is the cause: a running job keeps the old version, and would fail again. Tell its researchers why.";

    /// <summary>Null while the incident waits for the officer.</summary>
    public StudyEvent.IncidentAcknowledged? Acknowledgement { get; init; }

    public DateTimeOffset At => Failures[^1].At;

    public string Study => Failures[^1].GetStudy();

    public bool IsSteeredFit => Failures[^1].Kind == DataAccessFailure.SteeredFit;

    /// <summary>The incident and its consequence, without a full stop.</summary>
    public string Headline => IsSteeredFit
        ? $"Incident {Number}: a partner may have manipulated a fit"
        : $"Incident {Number} has stopped all jobs with differential privacy";

    /// <summary>Why an officer should look closely.</summary>
    public string Risk => IsSteeredFit ? RiskOfSteering : RiskOfFailure;

    /// <summary>What has happened, in sentences. They stay at the hospital.</summary>
    public string Describe()
    {
        var failures = string.Join(' ', Failures.Select(failure => failure.Describe()));
        if (Failures.Count == 1)
            return failures;
        return $"Study {Study} was interrupted {Failures.Count} times while it read patients. {failures}";
    }

    /// <summary>As <see cref="Describe"/>, with the number and the officer's answer.</summary>
    public string Summarise()
    {
        var text = $"Incident {Number}: {Describe()}";
        if (Acknowledgement is { } seen)
            return Invariant($"{text} {seen.Officer} acknowledged it at {seen.At:u}: {seen.Reason}");
        return IsSteeredFit
            ? $"{text} A partner may have manipulated the fit to read rows."
            : $"{text} It stops all jobs with differential privacy until you acknowledge it.";
    }

    /// <summary>For the hospital's own log and health checks.</summary>
    public Fault ToFault() => new(IsSteeredFit ? HospitalFaults.FitSteered : HospitalFaults.IncidentOpen,
        $"{Headline} at this hospital. {Describe()}", "",
        "Tell the data officer. The console's inbox and 'fedactors incidents list' say how to continue.");
}
