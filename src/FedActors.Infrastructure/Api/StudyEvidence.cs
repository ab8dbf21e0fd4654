using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;

namespace FedActors.Infrastructure.Api;

/// <summary>
/// Everything that users and hospitals have signed about a study, apart from its newest version. The client derives the
/// <see cref="StudyDetails"/> from it.
/// </summary>
/// <param name="Earlier">All other versions, oldest first.</param>
/// <param name="Answers">About the newest version. A hospital without an entry has not answered.</param>
/// <param name="Jobs">In the order of their submission.</param>
public sealed record StudyEvidence(
    ImmutableArray<SignedStudy> Earlier, ImmutableArray<StudyEvidence.Entry> Answers, ImmutableArray<JobHeader> Jobs)
{
    /// <summary>One hospital's signed answer.</summary>
    public sealed record Entry(HospitalId Hospital, StudyProtocol.RequestVerdict Answer);

    /// <summary>The same, with only those answers that a present key of their hospital has signed.</summary>
    public StudyEvidence KeepSignedAnswers(Roster roster) =>
        this with { Answers = Answers.RemoveAll(entry => !entry.Answer.IsSignedBy(entry.Hospital, roster)) };
}
