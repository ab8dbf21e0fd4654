using System.Text;
using System.Text.Json.Serialization;
using FedActors.Actors.Configuration;
using FedActors.Actors.Membership;
using FedActors.Core.Faults;

namespace FedActors.Actors.Operations.Palette;

/// <summary>
/// What an operator asks of a hub. Each command has its own request. <see cref="OperatorPalette"/> describes the
/// commands and their arguments.
/// </summary>
public abstract record OperatorRequest
{
    /// <param name="File">The text of the job file.</param>
    /// <param name="FilePath">The file's path, for error messages.</param>
    public sealed record SubmitJob(string File, [property: JsonPropertyName("file-path")] string FilePath = "job file")
        : OperatorRequest
    {
        /// <summary>Reads a job file on the machine where its path was typed.</summary>
        /// <exception cref="FaultException">The file cannot be read.</exception>
        public static SubmitJob Read(string path)
        {
            var text = HoconStructure.ReadFile(path, FaultNumber.JobFileMissing,
                "Give the path of a job file, for example samples/breast-tumour/job.conf.");
            return new SubmitJob(text, path);
        }
    }

    public sealed record ListJobs : OperatorRequest;

    public sealed record ShowJob(string Name) : OperatorRequest;

    public sealed record WatchJob(string Name) : OperatorRequest;

    public sealed record AbortJob(string Name, string? Reason = null) : OperatorRequest;

    public sealed record PauseJob(string Name, string? Reason = null) : OperatorRequest;

    public sealed record ResumeJob(string Name) : OperatorRequest;

    /// <param name="Signatures">Whether the answer is a <see cref="SignedResult"/> instead of the result.</param>
    public sealed record ExportJob(string Name, bool Signatures = false) : OperatorRequest;

    public sealed record ListRounds(string? Job = null) : OperatorRequest;

    public sealed record WatchRounds(string? Job = null) : OperatorRequest;

    public sealed record ShowRound(int Round, string? Job = null) : OperatorRequest;

    public sealed record ExplainRound(int? Round = null, string? Job = null, bool Last = false) : OperatorRequest;

    public sealed record ListHospitals : OperatorRequest;

    public sealed record ShowHospital(string Name, string? Job = null) : OperatorRequest;

    public sealed record SuspendHospital(string Name, string? Reason = null) : OperatorRequest;

    public sealed record ResumeHospital(string Name) : OperatorRequest;

    public sealed record ListMembers : OperatorRequest;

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
