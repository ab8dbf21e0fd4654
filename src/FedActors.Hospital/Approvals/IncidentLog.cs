using System.Collections.Immutable;

namespace FedActors.Hospital.Approvals;

/// <summary>
/// Decides which job failures count as incidents. An error or a manipulated fit counts immediately, whereas crashes and
/// missed deadlines usually have ordinary causes, so only the third in a study counts. Immutable. See ClippedSum.md.
/// </summary>
public sealed record IncidentLog
{
    /// <summary>So many crashes and missed deadlines in one study make an incident. The count then begins anew.
    /// </summary>
    public const int InterruptionsPerIncident = 3;

    public static IncidentLog Empty { get; } = new();

    /// <summary>Oldest first.</summary>
    public ImmutableList<Incident> All { get; private init; } = [];

    /// <summary>The crashes and missed deadlines that belong to no incident yet, oldest first.</summary>
    public ImmutableList<StudyEvent.ReadingFailed> Interruptions { get; private init; } = [];

    /// <summary>The incidents that no officer has acknowledged.</summary>
    public ImmutableList<Incident> Open => All.FindAll(incident => incident.Acknowledgement is null);

    /// <summary>The open incidents of jobs with differential privacy. While there is one, no job with differential
    /// privacy runs.</summary>
    public ImmutableList<Incident> Stopping => Open.FindAll(incident => !incident.IsSteeredFit);

    /// <summary>Whether an open incident says that the fit of this job seems manipulated.</summary>
    public bool HasSteeredFit(string job) =>
        Open.Exists(incident => incident.IsSteeredFit && incident.Failures[^1].Job == job);

    public Incident? Find(int number) => All.Find(incident => incident.Number == number);

    public bool Contains(StudyEvent.ReadingFailed failure) =>
        Interruptions.Contains(failure) || All.Exists(incident => incident.Failures.Contains(failure));

    internal IncidentLog Add(StudyEvent.ReadingFailed failure)
    {
        if (failure.Kind is DataAccessFailure.Error or DataAccessFailure.SteeredFit)
            return Raise([failure]);

        var interruptions = Interruptions.Add(failure);
        var ofStudy = interruptions.FindAll(other => other.GetStudy() == failure.GetStudy());
        if (ofStudy.Count < InterruptionsPerIncident)
            return this with { Interruptions = interruptions };
        return Raise(ofStudy) with { Interruptions = interruptions.RemoveRange(ofStudy) };
    }

    internal IncidentLog Acknowledge(Incident incident, StudyEvent.IncidentAcknowledged acknowledgement) =>
        this with { All = All.Replace(incident, incident with { Acknowledgement = acknowledgement }) };

    private IncidentLog Raise(ImmutableList<StudyEvent.ReadingFailed> failures) =>
        this with { All = All.Add(new Incident(All.Count + 1, failures)) };
}
