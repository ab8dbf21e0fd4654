using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Protocol.Studies;

/// <summary>A job as signed and submitted by a researcher.</summary>
/// <param name="Study">The <see cref="SignedStudy.Hash"/> of the study's version at the job's first submission.</param>
/// <param name="NeedsAll">Whether every sum must hold all hospitals of the study. All hospitals must follow the same
/// rule. Otherwise some could repeat a sum without the others, and the difference would be the others' vectors.</param>
/// <param name="Author">The person who signed.</param>
public sealed record SignedJob(
    Digest Study, [property: JsonPropertyName("job")] CompiledJob Compiled, JobOutline Outline, bool NeedsAll,
    string Author)
{
    private static readonly ConditionalWeakTable<SignedJob, StrongBox<Digest>> Hashes = [];

    /// <summary>Of <see cref="ComputeHash"/>.</summary>
    public Signature Signature { get; init; }

    /// <summary>For a later run of a planned job: the hospitals' renewals. They prove themselves, so the job's hash
    /// leaves them out.</summary>
    public ImmutableArray<SignedSnapshot> Snapshots { get; init; } = [];

    /// <summary>The terms that the researcher signed.</summary>
    [JsonIgnore]
    public JobTerms Terms => Compiled.Terms;

    /// <summary>As <see cref="ComputeHash"/>, but computed only once.</summary>
    public Digest Hash => Hashes.GetValue(this, job => new(job.ComputeHash())).Value;

    /// <summary>Whether all sums of the job have the same hospitals. All its attempts are direct then.</summary>
    public bool HasFixedHospitals => NeedsAll || Outline.IsExact;

    /// <summary>Whether rounds of training invite only a share of the hospitals.</summary>
    public bool DrawsHospitals => !HasFixedHospitals && Compiled.Terms.Participation.Fraction < 1;

    /// <summary>The hospitals that a round needs, before its participants are known.</summary>
    public Quorum Quorum => new(Compiled.Terms.Participation, Outline.SharedNoise);

    /// <summary>The hospitals that a round with these participants needs.</summary>
    public Quorum ChooseQuorum(ImmutableArray<HospitalId> participants) =>
        HasFixedHospitals ? Quorum.NeedingAll(participants) : Quorum;

    public SignedJob SignedBy(SigningKey key) => this with { Signature = key.Sign(ComputeHash()) };

    /// <summary>Names the job. It covers everything but the signatures.</summary>
    public Digest ComputeHash() => ToHeader().ComputeHash();

    public JobHeader ToHeader() => new(Study, Compiled.Hash, Compiled.Terms, Outline, NeedsAll, Author, Signature);

    /// <summary>The signatures that the job's result needs: n_c + 1, for the smallest set of participants that the
    /// signed terms allow. The hub chooses the participants, so no larger number can be assumed.</summary>
    /// <param name="study">The version that the job names.</param>
    public int CountSigners(StudyPlan study) => (NeedsAll ? Quorum.NeedingAll(study.Hospitals) : Quorum).CountSigners();

    /// <summary>Whether a researcher of this roster has signed exactly this job.</summary>
    public bool HasValidSignature(Roster roster) =>
        roster.FindResearcherKey(Author)?.VerifyOnce(Hash, Signature) == true;
}
