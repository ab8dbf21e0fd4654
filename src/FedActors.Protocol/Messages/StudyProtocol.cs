using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Protocol.Messages;

/// <summary>
/// The approval messages between JobScheduler and HospitalAgent. The hub relays signed studies and jobs, and asks what
/// the hospital has decided.
/// <code>
///   scheduler                                hospital
///      │ ── AnswersRequested ──────────────▶ │   while a job waits, and when a person asks
///      │ ◀─────────────────────── Answered ─ │
///      │ ── StudyRelayed, JobRelayed ──────▶ │   if the answer was Unknown
///      │ ◀─────────────────────── Answered ─ │   only if the hospital does not keep it
///      │ ── DatasetsRequested ─────────────▶ │
///      │ ◀───────────────── DatasetsListed ─ │
/// </code>
/// The answers only help the hub to schedule: a hospital checks every offer against its own records, so the hub gains
/// nothing by inventing one. Answers about a study are signed, because the hub forwards them to researchers. No answer
/// depends on patient data, except through differentially private releases.
/// </summary>
public static class StudyProtocol
{
    public interface IStudyQuestion : IWireMessage;

    /// <summary>Scheduler → hospital.</summary>
    /// <param name="Number">The answer repeats it, so that the hub can tell a new answer from an old one.</param>
    /// <param name="Requests">The hashes of studies, and then of unfinished jobs in the order of their
    /// submission. The hospital frees the memory and the reserved budget of all other jobs.</param>
    public sealed record AnswersRequested(long Number, ImmutableArray<Digest> Requests) : IStudyQuestion;

    /// <summary>Hospital → scheduler.</summary>
    /// <param name="Number">That of the question; 0 in reply to a relayed study or job.</param>
    public sealed record Answered(
        HospitalId Hospital, long Number, ImmutableArray<RequestVerdict> Answers) : IFromHospital;

    /// <summary>Scheduler → hospital. For the data officer's inbox.</summary>
    public sealed record StudyRelayed(SignedStudy Study) : IStudyQuestion;

    /// <summary>Scheduler → hospital.</summary>
    public sealed record JobRelayed(SignedJob Job) : IStudyQuestion;

    /// <summary>Scheduler → hospital.</summary>
    public sealed record DatasetsRequested : IStudyQuestion;

    /// <summary>Hospital → scheduler. Dictionaries are public within the federation.</summary>
    public sealed record DatasetsListed(HospitalId Hospital, ImmutableArray<OfferedDataset> Datasets) : IFromHospital
    {
        /// <summary>Null if the hospital has no ledger, or runs a release before 6.0.</summary>
        public BudgetStatement? Budget { get; init; }

        /// <summary>Whether the hospital has signed each dictionary, each profile and the budget.</summary>
        public bool IsSigned(Roster roster) => Budget?.IsSignedBy(Hospital, roster) != false
            && Datasets.All(dataset => dataset.IsSignedBy(Hospital, roster))
            && Datasets.All(dataset => dataset.Profile is not { } profile
                || profile.Dataset == dataset.Name && profile.IsSignedBy(Hospital, roster));
    }

    /// <summary>What has become of a study at one hospital.</summary>
    /// <param name="JobsLeft">The exploratory jobs that could still run without a decision.</param>
    /// <param name="Reviews">Whether the officer sees each result before the researchers do.</param>
    /// <param name="Outdated">The jobs that have read an earlier snapshot, as STUDY.JOB.</param>
    /// <param name="Held">The jobs whose result waits for the officer.</param>
    /// <param name="Begun">The jobs that have begun to read patients.</param>
    /// <param name="Today">The date of the signature in UTC, by the hospital's clock.</param>
    public sealed record StudyUse(
        SignedSnapshot Snapshot, int JobsLeft, bool Reviews, ImmutableArray<string> Outdated,
        ImmutableArray<string> Held, ImmutableArray<string> Begun, DateOnly Today)
    {
        internal void WriteTo(CanonicalWriter writer)
        {
            Snapshot.Name.WriteTo(writer.Hospital(Snapshot.Hospital)).Bytes(Snapshot.Signature.Span);
            writer.Int32(JobsLeft).Flag(Reviews);
            foreach (var jobs in (ImmutableArray<string>[])[Outdated, Held, Begun])
            {
                writer.Int32(jobs.Length);
                foreach (var job in jobs)
                    writer.Text(job);
            }
            writer.Int32(Today.DayNumber);
        }
    }

    /// <summary>What a hospital says about one study or job.</summary>
    /// <param name="Reason">Whole sentences for the researcher; may be empty if the request is approved.</param>
    public sealed record RequestVerdict(Digest Request, Verdict Verdict, string Reason = "", FaultNumber? Number = null)
    {
        /// <summary>For a study: the keys of its people in the officer's last approval. Empty if there was none.
        /// </summary>
        public ImmutableArray<Digest> Readers { get; init; } = [];

        /// <summary>For the newest version of a study that the hospital has ever approved; otherwise null.</summary>
        public StudyUse? Use { get; init; }

        /// <summary>True for the newest version of a study that the hospital has never approved.</summary>
        public bool IsUnused { get; init; }

        /// <summary>For a job: as <see cref="JobAuthorization.Revision"/>.</summary>
        public int? Revision { get; init; }

        /// <summary>For the newest version of a study with a privacy budget. It has a signature of its own, because an
        /// older hub does not forward it.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public BudgetStatement? Budget { get; init; }

        /// <summary>For a study: the hospital's signature of all other values. Otherwise default.</summary>
        public Signature Signature { get; init; }

        /// <summary>Whether only a new decision or a new request can change the answer.</summary>
        public bool IsFinal => Verdict is Verdict.Refused or Verdict.Withdrawn or Verdict.Ended;

        /// <summary>Whether the answer shows that the hospital has not begun this job. An answer about an older
        /// version shows nothing.</summary>
        /// <param name="job">STUDY.JOB.</param>
        public bool DeniesBeginning(string job) => IsUnused || Use?.Begun.Contains(job) == false;

        /// <summary>The hub shortens the reason and removes its control characters. So this is done first.</summary>
        public RequestVerdict SignedBy(SigningKey key)
        {
            var safe = this with { Reason = UntrustedText.Sanitize(Reason) };
            return safe with { Signature = key.Sign(safe.ComputeHash()), Budget = Budget?.SignedBy(key, Request) };
        }

        /// <summary>Whether this member has signed exactly this answer.</summary>
        public bool IsSignedBy(HospitalId hospital, Roster roster) =>
            roster.KeyOf(hospital)?.Verify(ComputeHash(), Signature) == true
            && Budget?.IsSignedBy(hospital, roster, Request) != false;

        public override string ToString() => Number is { } number ? $"{number.Code()}: {Reason}" : Reason;

        private Digest ComputeHash()
        {
            using var writer = new CanonicalWriter("FA/study-answer/v1");
            var number = Number.GetValueOrDefault();
            writer.Digest(Request).Int32((int)Verdict).Text(Reason).Int32(number.Value).Int32((int)number.ExitCode);
            writer.Flag(IsUnused).Int32(Readers.Length);
            foreach (var reader in Readers)
                writer.Digest(reader);
            Use?.WriteTo(writer);
            return writer.Hash();
        }
    }
}
