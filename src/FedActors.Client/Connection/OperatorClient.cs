using System.Runtime.CompilerServices;
using System.Text;
using FedActors.Client.Tracking;
using FedActors.Client.Verification;
using FedActors.Core.Quantization;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Client.Connection;

/// <summary>
/// Runs commands at a hub. It is the client's one enforcement point: every reply passes <see cref="ReplyVerifier"/>
/// here, and no other class can reach <see cref="HubExchange"/>. The commands, the console, Python and R all use it.
/// </summary>
/// <remarks>On the hub's own machine, there is no person and no members file. Nothing is signed or checked there.
/// </remarks>
public static class OperatorClient
{
    // A hub may restart during an upload.
    private const int MaxUploadAttempts = 60;

    private static readonly TimeSpan UploadPause = TimeSpan.FromSeconds(2);

    /// <summary>Runs a command at the hub, and streams the verified replies. For a researcher, it also decrypts and
    /// adds the values that the hospitals encrypted for the researchers.</summary>
    /// <exception cref="FaultException">The node cannot be reached, it refused the command, or its reply is false.
    /// </exception>
    public static async IAsyncEnumerable<VerifiedReply> RunAsync(
        OperatorRequest request, HubEndpoint hub, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (request is OperatorRequest.ExportJob export)
        {
            yield return CreateExportReply(await FetchResultAsync(hub, export.Name, cancellationToken), export);
            yield break;
        }
        // A console runs for hours, and must not show an old members file.
        if (request is OperatorRequest.ListMembers && hub.Person is not null)
            await hub.RefreshMembersAsync(cancellationToken);
        // These commands help to replace an expired file.
        if (OperatorPalette.Find(request).Group != "members")
            await hub.RequireValidMembersAsync(cancellationToken);
        var knownVersions = ReplyVerifier.GetStudyName(request) is { } study ? hub.StudyStore?.FindStudy(study) : null;
        var tracker = new JobProgressTracker();
        await foreach (var reply in HubExchange.AskAsync(request, hub, cancellationToken))
        {
            var verified = hub.Person is null
                ? CreateUncheckedReply(reply.Document)
                : await CheckAsync(hub, check => check.Check(request, reply, knownVersions), cancellationToken);
            if (request is RequestWithFiles { Files: [_, ..] files }
                && await SendFilesAsync(hub, GetStudyName(verified.Document), files, cancellationToken))
                verified = verified with { Document = MarkAsNew(verified.Document) };
            if (hub.Decryptor is { } decryptor)
                verified =
                    verified with { Document = await decryptor.CompleteAsync(verified.Document, cancellationToken) };
            verified = verified with { Text = ReplyText.Write(request, verified.Document, hub.Clock.GetUtcNow()) };
            if (request is OperatorRequest.WatchJob && hub.Decryptor is { } reader)
                verified = await reader.AddProgressAsync(verified, tracker, cancellationToken);
            yield return verified;
        }
    }

    /// <summary>Runs a command that has only one answer.</summary>
    /// <inheritdoc cref="RunAsync" path="/exception"/>
    public static async Task<VerifiedReply> RunSingleAsync(
        HubEndpoint hub, OperatorRequest request, CancellationToken cancellationToken)
    {
        await foreach (var reply in RunAsync(request, hub, cancellationToken))
            return reply;
        throw HubExchange.CreateNotAHubFault(hub);
    }

    /// <summary>As <see cref="RunSingleAsync"/>, without the text for people.</summary>
    public static async Task<TReply> AskAsync<TReply>(
        HubEndpoint hub, OperatorRequest request, CancellationToken cancellationToken) where TReply : HubReply =>
        (await RunSingleAsync(hub, request, cancellationToken)).Document as TReply
            ?? throw HubExchange.CreateNotAHubFault(hub);

    /// <summary>The answers of <c>job watch</c>.</summary>
    public static IAsyncEnumerable<VerifiedReply> WatchAsync(
        HubEndpoint hub, string job, CancellationToken cancellationToken) =>
        RunAsync(new OperatorRequest.WatchJob(job), hub, cancellationToken);

    /// <summary>The newest version of a study, with its jobs and each hospital's decision.</summary>
    /// <inheritdoc cref="RunAsync" path="/exception"/>
    public static async Task<VerifiedStudy> FetchStudyAsync(
        HubEndpoint hub, string name, CancellationToken cancellationToken)
    {
        var knownVersions = hub.StudyStore?.FindStudy(name);
        var reply = await ReceiveAsync<StudyDetails>(hub, new OperatorRequest.ShowStudy(name), cancellationToken);
        return await CheckAsync(hub, check => check.CheckStudy(name, reply, knownVersions), cancellationToken);
    }

    /// <summary>Fetches, decrypts and checks a job's result, without its weights.</summary>
    /// <param name="job">STUDY.JOB, or only JOB.</param>
    /// <exception cref="FaultException">The node cannot be reached, or has no genuine result of the job.</exception>
    public static async Task<DecryptedResult> FetchResultAsync(
        HubEndpoint hub, string job, CancellationToken cancellationToken)
    {
        if (hub.Decryptor?.FindResult(job) is { } cachedResult)
            return cachedResult;
        var export = await ReceiveAsync<SealedExport>(hub, new OperatorRequest.ExportJob(job), cancellationToken);
        var wasSubmittedLocally = await CheckAsync(hub, check => check.CheckJob(job, export.Job), cancellationToken);
        var result = await CheckAsync(hub, _ => DecryptedResult.Open(export, hub.RequirePerson()), cancellationToken);
        if (wasSubmittedLocally)
            return result;

        // Other people may have a study of the same name at other hospitals.
        var study = await FetchStudyAsync(hub, export.Job.Terms.Study, cancellationToken);
        if (study.FindVersion(export.Study.Hash) is null)
            throw UnverifiedReply.CreateVerificationFault(
                $"The hub sent a result that does not belong to any version of '{study.Plan.Name}'.");
        return result;
    }

    /// <summary>Downloads and decrypts the weights of a result, and checks them against its hash.</summary>
    /// <exception cref="FaultException">The node cannot be reached, or has sent other weights.</exception>
    public static async Task<GlobalModel> FetchWeightsAsync(
        HubEndpoint hub, DecryptedResult result, TransferProgress progress, CancellationToken cancellationToken) =>
        result.OpenWeights(
            await HubExchange.GetAsync(
                hub, $"models/{Uri.EscapeDataString(result.Job)}", progress, cancellationToken));

    /// <summary>Tells the hub that the job's model is saved. Until it hears this, the hub keeps its copy.</summary>
    public static async Task ConfirmExportAsync(HubEndpoint hub, string job, CancellationToken cancellationToken)
    {
        try
        {
            var path = $"models/{Uri.EscapeDataString(job)}/exported";
            var progress = hub.Progress.FollowTransfer("Confirming the export");
            await HubExchange.PutAsync(hub, path, bytes: default, progress, cancellationToken);
        }
        catch (FaultException)
        {
            // The export is complete. The hub merely keeps the model until the next one.
        }
    }

    /// <summary>Downloads a file that a signed job of this study names, and checks it against its hash.</summary>
    /// <exception cref="FaultException">The node cannot be reached, lacks the file, or sends another one.</exception>
    public static async Task<ByteString> FetchFileAsync(
        HubEndpoint hub, string study, AttachedFile file, CancellationToken cancellationToken)
    {
        var progress = hub.Progress.FollowTransfer($"Downloading the file {file.Name}");
        var bytes = new byte[file.Bytes];
        for (var index = 0; index < bytes.Length; index += AttachedFile.PartBytes)
        {
            var path = $"files/{study}/{file.Sha256}/{index / AttachedFile.PartBytes}";
            var part = await HubExchange.GetAsync(hub, path, progress: null, cancellationToken);
            if (part.Length == 0 || !part.Span.TryCopyTo(bytes.AsSpan(index)))
                throw CreateMissingFileFault(file);
            progress.Report(index + part.Length, bytes.Length);
        }
        if (Digest.Of(bytes) != file.Sha256)
            throw UnverifiedReply.CreateVerificationFault(
                $"The hub sent data that do not match the job's file '{file.Name}'.");
        return ByteString.Wrap(bytes);
    }

    /// <summary>Fetches the hospitals' encrypted progress reports of a job. The job is verified here, and each report
    /// when it is decrypted.</summary>
    /// <param name="after">The caller knows the rounds up to this one.</param>
    internal static async Task<SealedLetters> FetchProgressAsync(
        HubEndpoint hub, string job, int after, CancellationToken cancellationToken)
    {
        var reports =
            await ReceiveAsync<SealedLetters>(hub, new OperatorRequest.ListLetters(job, after), cancellationToken);
        await CheckAsync(hub, check => check.CheckJob(job, reports.Job), cancellationToken);
        return reports;
    }

    private static string GetStudyName(HubReply accepted) =>
        accepted is JobAccepted receipt ? receipt.Job.Split('.')[0] : ((StudyDetails)accepted).Name;

    // A repeated command that completes an upload has changed something.
    private static HubReply MarkAsNew(HubReply accepted) =>
        accepted is JobAccepted submitted ? submitted with { New = true } : (StudyDetails)accepted with { New = true };

    // Returns whether any file had to be uploaded.
    private static async Task<bool> SendFilesAsync(
        HubEndpoint hub, string study, IEnumerable<AttachedFile> files, CancellationToken cancellationToken)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await SendMissingFilesAsync(hub, $"files/{study}", files, cancellationToken);
            }
            catch (FaultException e)
                when (e.ExitCode is ExitCode.CannotConnect or ExitCode.NotReady && attempt < MaxUploadAttempts)
            {
                if (attempt == 1)
                    hub.Progress.WriteLine($"{e.Faults[0].What} Retrying the upload.");
                await Task.Delay(UploadPause, hub.Clock, cancellationToken);
            }
        }
    }

    // Uploads only files that the user has just signed, whatever the hub lists as missing.
    private static async Task<bool> SendMissingFilesAsync(
        HubEndpoint hub, string path, IEnumerable<AttachedFile> files, CancellationToken cancellationToken)
    {
        var response = await HubExchange.GetAsync(hub, path, progress: null, cancellationToken);
        var missing = Encoding.ASCII.GetString(response.Span).Split('\n');
        var localFirst = files.OrderBy(file => file.FindContent() is null).DistinctBy(file => file.Sha256);
        var missingFiles = localFirst.Where(file => missing.Contains($"{file.Sha256}")).ToList();
        foreach (var file in missingFiles)
        {
            var progress = hub.Progress.FollowTransfer($"Uploading the file {file.Name}");
            var content = file.FindContent() ?? throw CreateMissingFileFault(file);
            await HubExchange.PutAsync(hub, path, content, progress, cancellationToken);
        }
        return missingFiles.Count > 0;
    }

    private static FaultException CreateMissingFileFault(AttachedFile file) => new(new Fault(JobFaults.FileNotAtHub,
        $"The hub does not have the job's file '{file.Name}', whose SHA-256 is {file.Sha256}.", "",
        "On the machine that has this file, repeat the command that sent the study or the job."));

    private static async Task<TReply> ReceiveAsync<TReply>(
        HubEndpoint hub, OperatorRequest request, CancellationToken cancellationToken) where TReply : HubReply
    {
        await hub.RequireValidMembersAsync(cancellationToken);
        await foreach (var reply in HubExchange.AskAsync(request, hub, cancellationToken))
            return reply.Document as TReply ?? throw UnverifiedReply.CreateWrongTypeFault();
        throw HubExchange.CreateNotAHubFault(hub);
    }

    // The office may have admitted a signer since this program started. The second check is as strict as the first.
    private static async Task<T> CheckAsync<T>(
        HubEndpoint hub, Func<ReplyVerifier, T> check, CancellationToken cancellationToken)
    {
        var person = hub.RequirePerson();
        var members = person.Members;
        try
        {
            return check(new ReplyVerifier(members, hub.StudyStore!));
        }
        catch (FaultException e) when (e.Faults[0].Number == StudyFaults.SignatureWrong)
        {
            await hub.RefreshMembersAsync(cancellationToken);
            if (person.Members == members)
                throw;
        }
        return check(new ReplyVerifier(person.Members, hub.StudyStore!));
    }

    private static VerifiedReply CreateUncheckedReply(HubReply reply) =>
        new(reply is StudyDetails study ? study with { Evidence = null } : reply);

    private static VerifiedReply CreateExportReply(DecryptedResult decrypted, OperatorRequest.ExportJob request)
    {
        decrypted.RequireResult();
        var evidence = decrypted.Evidence;
        var result = new ExportedResult(decrypted.Outcome.Result!);
        var choice = decrypted.DescribeChoice(request.Name);
        if (!request.Signatures)
            return evidence.FindDispute() is { } dispute
                ? throw new FaultException(dispute)
                : new VerifiedReply(result, choice) { Text = result.ToJson().GetRawText() };

        var document =
            new JobSignatures(decrypted.Job, Encoding.UTF8.GetString(result.Json), new SignatureFile(evidence));
        var lines = evidence.Answers.Select(response =>
            UntrustedText.Sanitize(
                $"{response.Hospital} {ResultAnswer.Describe(response.Verdict)}. {response.Detail}".TrimEnd()));
        return new VerifiedReply(document, choice) { Text = string.Join('\n', lines) };
    }
}
