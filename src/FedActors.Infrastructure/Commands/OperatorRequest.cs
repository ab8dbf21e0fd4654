using System.Text;
using System.Text.Json.Serialization;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Infrastructure.Commands;

/// <summary>
/// The base type for operator requests to a hub, with one request type per command. <see cref="OperatorPalette"/>
/// describes the commands and their arguments.
/// </summary>
public abstract record OperatorRequest
{
    /// <param name="Signed">A <see cref="Protocol.Studies.SignedStudy"/> as <see cref="Storage.StudyJson"/>.</param>
    public sealed record ProposeStudy(string Signed) : RequestWithFiles;

    public sealed record ListStudies : OperatorRequest;

    public sealed record ShowStudy(string Name) : OperatorRequest;

    public sealed record ListDatasets : OperatorRequest;

    /// <param name="Hospitals">Names, separated by commas. Only their dictionaries count. Null: all hospitals.</param>
    public sealed record ShowDataset(string Name, string? Hospitals = null) : OperatorRequest
    {
        /// <summary>Whether this hospital's dictionary counts.</summary>
        public bool Includes(HospitalId hospital) =>
            Hospitals?.Split(',', StringSplitOptions.TrimEntries).Contains($"{hospital}") != false;
    }

    /// <param name="Signed">A <see cref="Protocol.Studies.SignedJob"/> as <see cref="Storage.StudyJson"/>.</param>
    /// <param name="FilePath">The path of the job's file, for error messages.</param>
    /// <param name="KnownEnds">The <see cref="Api.JobStatus.Ends"/> that the client saw before it first sent this
    /// request. The job does not resume after a later end, so a retry undoes no abort. Null: it always resumes.</param>
    public sealed record SubmitJob(
        string Signed, [property: JsonPropertyName("file-path")] string FilePath = "job file",
        [property: JsonPropertyName("known-ends")] int? KnownEnds = null)
        : RequestWithFiles;

    public sealed record ListJobs : OperatorRequest;

    public sealed record ShowJob(string Name) : OperatorRequest;

    public sealed record WatchJob(string Name) : OperatorRequest;

    public sealed record AbortJob(string Name, string? Reason = null) : OperatorRequest;

    public sealed record PauseJob(string Name, string? Reason = null) : OperatorRequest;

    public sealed record ResumeJob(string Name) : OperatorRequest;

    /// <param name="Signatures">Whether the client shows <see cref="Api.JobSignatures"/> instead of the result.</param>
    public sealed record ExportJob(string Name, bool Signatures = false) : OperatorRequest;

    /// <param name="After">The caller knows the rounds up to this one.</param>
    public sealed record ListLetters(string Name, int After = 0) : OperatorRequest;

    public sealed record ListRounds(string? Job = null) : OperatorRequest;

    public sealed record ShowGrid(int? Round = null, string? Job = null) : OperatorRequest;

    public sealed record WatchRounds(string? Job = null) : OperatorRequest;

    public sealed record ShowRound(int Round, string? Job = null) : OperatorRequest;

    public sealed record ExplainRound(int? Round = null, string? Job = null, bool Last = false) : OperatorRequest;

    public sealed record ListHospitals : OperatorRequest;

    public sealed record ShowHospital(string Name, string? Job = null) : OperatorRequest;

    public sealed record SuspendHospital(string Name, string? Reason = null) : OperatorRequest;

    public sealed record ResumeHospital(string Name) : OperatorRequest;

    public sealed record ListMembers : OperatorRequest;

    public sealed record ListApplicants : OperatorRequest;

    public sealed record PullRequests : OperatorRequest;

    /// <param name="File">The text of the members file.</param>
    public sealed record PushMembers(string File) : OperatorRequest
    {
        /// <summary>Reads a members file on the machine where its path was typed.</summary>
        /// <exception cref="FaultException">The file cannot be read.</exception>
        public static PushMembers Read(string path) => new(Encoding.UTF8.GetString(MembersFile.ReadBytes(path)));
    }

    public sealed record ListTrail(string? Since = null, string? Person = null) : OperatorRequest;

    public sealed record ShowCluster : OperatorRequest;

    public sealed record ShowPrivacy : OperatorRequest;

    public sealed record VerifyAudit(string? Job = null, string? Link = null) : OperatorRequest;
}
