using System.Runtime.CompilerServices;
using System.Text;
using FedActors.Client.Verification;
using FedActors.Core.Quantization;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Runtime.Api;
using FedActors.Runtime.Commands;
using FedActors.Runtime.Transport;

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

    /// <summary>Runs a command at a node and returns its answers one by one. For a researcher, this adds what the
    /// hospitals have encrypted to her.</summary>
    /// <exception cref="FaultException">The node cannot be reached, it refused the command, or its reply is false.
    /// </exception>
    public static async IAsyncEnumerable<VerifiedReply> RunAsync(
        OperatorRequest request, HubEndpoint node, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (request is OperatorRequest.ExportJob export)
        {
            yield return Show(await FetchResultAsync(node, export.Name, cancellationToken), export);
            yield break;
        }
        // A console runs for hours, and must not show an old members file.
        if (request is OperatorRequest.ListMembers && node.Person is not null)
            await node.RefreshMembersAsync(cancellationToken);
        // These commands help to replace an expired file.
        if (request is not (OperatorRequest.ListMembers or OperatorRequest.PullRequests or OperatorRequest.PushMembers))
            await node.RequireValidMembersAsync(cancellationToken);
        var seen = ReplyVerifier.NameStudy(request) is { } study ? node.Memory?.FindStudy(study) : null;
        await foreach (var reply in HubExchange.AskAsync(request, node, cancellationToken))
        {
            var passed = node.Person is null
                ? ShowUnchecked(reply.Document)
                : await CheckAsync(node, check => check.Check(request, reply, seen), cancellationToken);
            if (request is RequestWithFiles { Files: [_, ..] files }
                && await SendFilesAsync(node, NameStudy(passed.Document), files, cancellationToken))
                passed = passed with { Document = MarkAsNew(passed.Document) };
            if (node.Opener is { } opener)
                passed = passed with { Document = await opener.CompleteAsync(passed.Document, cancellationToken) };
            yield return passed with { Text = ReplyText.Write(request, passed.Document, node.Clock.GetUtcNow()) };
        }
    }

    /// <summary>Runs a command that has only one answer.</summary>
    /// <inheritdoc cref="RunAsync" path="/exception"/>
    public static async Task<VerifiedReply> AnswerAsync(
        HubEndpoint node, OperatorRequest request, CancellationToken cancellationToken)
    {
        await foreach (var reply in RunAsync(request, node, cancellationToken))
            return reply;
        throw HubExchange.DescribeStranger(node);
    }

    /// <summary>As <see cref="AnswerAsync"/>, without the text for people.</summary>
    public static async Task<TReply> AskAsync<TReply>(
        HubEndpoint node, OperatorRequest request, CancellationToken cancellationToken) where TReply : HubReply =>
        (await AnswerAsync(node, request, cancellationToken)).Document as TReply
            ?? throw HubExchange.DescribeStranger(node);

    /// <summary>The answers of <c>job watch</c>.</summary>
    public static IAsyncEnumerable<VerifiedReply> WatchAsync(
        HubEndpoint node, string job, CancellationToken cancellationToken) =>
        RunAsync(new OperatorRequest.WatchJob(job), node, cancellationToken);

    /// <summary>The newest version of a study, with its jobs and each hospital's answer.</summary>
    /// <inheritdoc cref="RunAsync" path="/exception"/>
    public static async Task<VerifiedStudy> FetchStudyAsync(
        HubEndpoint node, string name, CancellationToken cancellationToken)
    {
        var seen = node.Memory?.FindStudy(name);
        var reply = await ReceiveAsync<StudyDetails>(node, new OperatorRequest.ShowStudy(name), cancellationToken);
        return await CheckAsync(node, check => check.CheckStudy(name, reply, seen), cancellationToken);
    }

    /// <summary>Fetches, decrypts and checks a job's result, without its weights.</summary>
    /// <param name="job">STUDY.JOB, or only JOB.</param>
    /// <exception cref="FaultException">The node cannot be reached, or has no genuine result of the job.</exception>
    public static async Task<DecryptedResult> FetchResultAsync(
        HubEndpoint node, string job, CancellationToken cancellationToken)
    {
        if (node.Opener?.FindResult(job) is { } known)
            return known;
        var export = await ReceiveAsync<SealedExport>(node, new OperatorRequest.ExportJob(job), cancellationToken);
        var isOwn = await CheckAsync(node, check => check.CheckJob(job, export.Job), cancellationToken);
        var result = await CheckAsync(node, _ => DecryptedResult.Open(export, node.RequirePerson()), cancellationToken);
        if (isOwn)
            return result;

        // Other people may have a study of the same name at other hospitals.
        var study = await FetchStudyAsync(node, export.Job.Job.Terms.Study, cancellationToken);
        if (study.FindVersion(export.Study.Hash) is null)
            throw UnverifiedReply.Refuse(
                $"The hub has sent a result that belongs to no version of '{study.Plan.Name}'.");
        return result;
    }

    /// <summary>Downloads and decrypts the weights of a result, and checks them against its hash.</summary>
    /// <exception cref="FaultException">The node cannot be reached, or has sent other weights.</exception>
    public static async Task<GlobalModel> FetchWeightsAsync(
        HubEndpoint node, DecryptedResult result, TransferProgress progress, CancellationToken cancellationToken) =>
        result.OpenWeights(
            await HubExchange.GetAsync(
                node, $"models/{Uri.EscapeDataString(result.Job)}", progress, cancellationToken));

    /// <summary>Downloads a file that a signed job of this study names, and checks it against its hash.</summary>
    /// <exception cref="FaultException">The node cannot be reached, lacks the file, or sends another one.</exception>
    public static async Task<ByteString> FetchFileAsync(
        HubEndpoint node, string study, AttachedFile file, CancellationToken cancellationToken)
    {
        var progress = node.Progress.FollowTransfer($"Downloading the file {file.Name}");
        var bytes = new byte[file.Bytes];
        for (var at = 0; at < bytes.Length; at += AttachedFile.PartBytes)
        {
            var path = $"files/{study}/{file.Sha256}/{at / AttachedFile.PartBytes}";
            var part = await HubExchange.GetAsync(node, path, progress: null, cancellationToken);
            if (part.Length == 0 || !part.Span.TryCopyTo(bytes.AsSpan(at)))
                throw DescribeLack(file);
            progress.Report(at + part.Length, bytes.Length);
        }
        if (Digest.Of(bytes) != file.Sha256)
            throw UnverifiedReply.Refuse($"The hub has sent other bytes than those of the job's file '{file.Name}'.");
        return ByteString.Own(bytes);
    }

    /// <summary>The letters about a job. The job is checked here, and each letter when it is opened.</summary>
    /// <param name="after">The caller knows the rounds up to this one.</param>
    internal static async Task<SealedLetters> FetchProgressAsync(
        HubEndpoint node, string job, int after, CancellationToken cancellationToken)
    {
        var news =
            await ReceiveAsync<SealedLetters>(node, new OperatorRequest.ListLetters(job, after), cancellationToken);
        await CheckAsync(node, check => check.CheckJob(job, news.Job), cancellationToken);
        return news;
    }

    private static string NameStudy(HubReply accepted) =>
        accepted is JobAccepted job ? job.Job.Split('.')[0] : ((StudyDetails)accepted).Name;

    // A repeated command that completes an upload has changed something.
    private static HubReply MarkAsNew(HubReply accepted) =>
        accepted is JobAccepted job ? job with { New = true } : (StudyDetails)accepted with { New = true };

    // Returns whether the hub has lacked a file.
    private static async Task<bool> SendFilesAsync(
        HubEndpoint node, string study, IEnumerable<AttachedFile> files, CancellationToken cancellationToken)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await SendMissingFilesAsync(node, $"files/{study}", files, cancellationToken);
            }
            catch (FaultException e)
                when (e.ExitCode is ExitCode.CannotConnect or ExitCode.NotReady && attempt < MaxUploadAttempts)
            {
                if (attempt == 1)
                    node.Progress.Say($"{e.Faults[0].What} Trying the upload again.");
                await Task.Delay(UploadPause, node.Clock, cancellationToken);
            }
        }
    }

    // Whatever the hub lists, it gets only files that the person has just signed for.
    private static async Task<bool> SendMissingFilesAsync(
        HubEndpoint node, string path, IEnumerable<AttachedFile> files, CancellationToken cancellationToken)
    {
        var answer = await HubExchange.GetAsync(node, path, progress: null, cancellationToken);
        var missing = Encoding.ASCII.GetString(answer.Span).Split('\n');
        var ownFirst = files.OrderBy(file => file.FindContent() is null).DistinctBy(file => file.Sha256);
        var wanted = ownFirst.Where(file => missing.Contains($"{file.Sha256}")).ToList();
        foreach (var file in wanted)
        {
            var progress = node.Progress.FollowTransfer($"Uploading the file {file.Name}");
            var content = file.FindContent() ?? throw DescribeLack(file);
            await HubExchange.PutAsync(node, path, content, progress, cancellationToken);
        }
        return wanted.Count > 0;
    }

    private static FaultException DescribeLack(AttachedFile file) => new(new Fault(JobFaults.FileNotAtHub,
        $"The hub lacks the job's file '{file.Name}', whose SHA-256 is {file.Sha256}.", "",
        "On the machine that has this file, repeat the command that sent the study or the job."));

    private static async Task<TReply> ReceiveAsync<TReply>(
        HubEndpoint node, OperatorRequest request, CancellationToken cancellationToken) where TReply : HubReply
    {
        await node.RequireValidMembersAsync(cancellationToken);
        await foreach (var reply in HubExchange.AskAsync(request, node, cancellationToken))
            return reply.Document as TReply ?? throw UnverifiedReply.RefuseKind();
        throw HubExchange.DescribeStranger(node);
    }

    // The office may have admitted a signer since this program started. The second check is as strict as the first.
    private static async Task<T> CheckAsync<T>(
        HubEndpoint node, Func<ReplyVerifier, T> check, CancellationToken cancellationToken)
    {
        var person = node.RequirePerson();
        var members = person.Members;
        try
        {
            return check(new ReplyVerifier(members, node.Memory!));
        }
        catch (FaultException e) when (e.Faults[0].Number == StudyFaults.SignatureWrong)
        {
            await node.RefreshMembersAsync(cancellationToken);
            if (person.Members == members)
                throw;
        }
        return check(new ReplyVerifier(person.Members, node.Memory!));
    }

    private static VerifiedReply ShowUnchecked(HubReply reply) =>
        new(reply is StudyDetails study ? study with { Evidence = null } : reply);

    private static VerifiedReply Show(DecryptedResult opened, OperatorRequest.ExportJob request)
    {
        opened.RequireResult();
        var evidence = opened.Evidence;
        var result = new ExportedResult(opened.Outcome.Result!);
        var choice = opened.DescribeChoice(request.Name);
        if (!request.Signatures)
            return evidence.FindDispute() is { } dispute
                ? throw new FaultException(dispute)
                : new VerifiedReply(result, choice) { Text = result.ToJson().GetRawText() };

        var document = new JobSignatures(opened.Job, Encoding.UTF8.GetString(result.Json), new SignatureFile(evidence));
        var lines = evidence.Answers.Select(answer =>
            UntrustedText.Safe(
                $"{answer.Hospital} {ResultAnswer.Describe(answer.Verdict)}. {answer.Detail}".TrimEnd()));
        return new VerifiedReply(document, choice) { Text = string.Join('\n', lines) };
    }
}
