using System.Collections.Immutable;
using System.Globalization;
using FedActors.Client.Faults;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Client.Results;

/// <summary>An exported result whose signatures and files are checked.</summary>
/// <param name="Members">The members of the federation when the result was exported.</param>
public sealed record VerifiedResult(SignatureFile Signatures, MembersList Members, VerifiedFiles Files)
{
    public const string AcceptMissingSigners = "--accept-missing-signers";

    private ResultEvidence Evidence => Signatures.Evidence;

    private SignedStudy Study => Evidence.Claim.Study;

    private ImmutableArray<ResultAnswer> Signed => Evidence.Answers;

    // Whoever forges a result also writes its list of hospitals, and its answers. But the researcher signed the study.
    private ImmutableArray<string> Missing =>
        [.. Study.Plan.Hospitals.Select(hospital => $"{hospital}").Except(Name(Signed))];

    /// <exception cref="FaultException">With exit code 6: the folder is not a confirmed result of this federation.
    /// </exception>
    public static VerifiedResult Check(string path, Digest fingerprint)
    {
        var folder = new ResultFolderVerifier(path);
        var signatures = folder.ReadSignatures();
        var evidence = signatures.Evidence;
        var where = Path.Combine(path, SignatureFile.Name);
        if (!evidence.List(ResultVerdict.Unsigned).IsEmpty)
            throw new FaultException(new Fault(StudyFaults.SignatureWrong,
                "The file contains an answer without a signature.", where, "Export the job again."));
        var members = MembersFile.Open([.. evidence.Members], fingerprint, where);
        var fault = evidence.FindInvalidSignature(members.Roster, members.ListFormerKeys)
            ?? evidence.FindDispute() ?? evidence.FindLackOfSigners();
        if (fault is not null)
            throw new FaultException(fault with { Where = where });
        var files = folder.Compare(signatures);
        if (evidence.Claim.Job.Terms.Name is var name && name != files.Result.Job)
            throw new FaultException(new Fault(StudyFaults.SignatureWrong,
                $"The researcher signed the job '{name}', but the result belongs to a different job.", where,
                "Do not use the result."));
        return new VerifiedResult(signatures, members.List, files);
    }

    /// <summary>Whoever holds the folder can delete the answer of a hospital that computed another result.</summary>
    /// <exception cref="FaultException">FA-8215: a hospital of the result has not signed.</exception>
    public void RequireAllSigners(string path)
    {
        var missing = Files.Result.Hospitals.Except(Name(Signed)).ToList();
        if (missing.Count > 0)
            throw new FaultException(new Fault(ClientFaults.SignerMissing,
                UntrustedText.Sanitize(
                    $"These hospitals contributed to the result but have not signed it: {string.Join(", ", missing)}."),
                path,
                "Ask them whether they were offline, updated FedActors during the job, or computed a different result. "
                    + $"To rely on the other hospitals alone, add {AcceptMissingSigners}."));
    }

    /// <summary>Replaces the report, the model card and the plots in a folder with those of this result.</summary>
    /// <returns>Their names.</returns>
    /// <exception cref="FaultException">FA-3001: a file could not be written.</exception>
    public ImmutableArray<string> WritePages(string path)
    {
        var scratch = Directory.CreateTempSubdirectory("fedactors-pages-");
        try
        {
            new ResultFolder(scratch.FullName)
                .WriteExport(Files.Result.ToBytes(), weights: null, Evidence, graph: default);
            var pages = scratch.GetFiles().Where(file => ResultFolderVerifier.IsPage(file.Name)).ToList();
            foreach (var page in pages)
                new ResultFolder(path).Write(page.Name, File.ReadAllBytes(page.FullName));
            return [.. pages.Select(page => page.Name).Order(StringComparer.Ordinal)];
        }
        finally
        {
            scratch.Delete(recursive: true);
        }
    }

    public object ToDocument() => new
    {
        Verified = true,
        Members.Federation,
        Members = new { Members.Version, Members.Issued },
        Study = new { Study.Plan.Name, Study.Plan.Purpose, Study.Plan.Ethics, Study.Author, Hash = $"{Study.Hash}" },
        Files.Result.Job,
        Files.Result.Analysis,
        Files.Result.Revision,
        AskedBy = Evidence.Claim.Job.Author,
        Computed = Name(Signed),
        Snapshots = Signed.Select(
            answer => new { Hospital = $"{answer.Hospital}", answer.Snapshot.Number, answer.Snapshot.Taken }),
        Versions = Signed.Select(answer => new { Hospital = $"{answer.Hospital}", answer.Version }),
        Missing,
        ResultSha256 = $"{Evidence.Claim.Result}",
        Files = new { Files.Matching, Files.NumbersOnly, Files.Absent, NotCovered = Files.Others },
        NotProven = ListLimits(),
    };

    /// <summary>The lines for people.</summary>
    public IEnumerable<string> Describe() => ListLines().Select(UntrustedText.Sanitize);

    private IEnumerable<string> ListLines()
    {
        var issued = Members.Issued.UtcDateTime.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
        yield return "The result is verified. Hospitals that computed it: "
            + $"{Signed.Length} of {Study.Plan.Hospitals.Length}.";
        yield return $"Federation  {Members.Federation}, members file version {Members.Version}, issued {issued}";
        yield return $"Study       {Study.Plan.Name}, version {Study.Plan.Version}, proposed by {Study.Author}";
        yield return $"Ethics      {(Study.Plan.Ethics.Length > 0 ? Study.Plan.Ethics : "not stated")}";
        yield return $"Purpose     {Study.Plan.Purpose}";
        yield return $"Job         {Files.Result.Job}, requested by {Evidence.Claim.Job.Author}";
        yield return $"Analysis    {Files.Result.Analysis}, revision {Files.Result.Revision}";
        foreach (var group in Signed.GroupBy(answer => answer.Verdict).OrderBy(group => group.Key))
            yield return $"Signed      {string.Join(", ", Name(group))}: {ResultAnswer.Describe(group.Key)}";
        foreach (var group in Signed.GroupBy(answer => answer.Snapshot))
            yield return $"Data        {string.Join(", ", Name(group))}: {group.Key}";
        foreach (var group in Signed.GroupBy(answer => answer.Version))
            yield return $"Software    {string.Join(", ", Name(group))}: FedActors {group.Key}";
        if (!Missing.IsEmpty)
            yield return $"Not signed  {string.Join(", ", Missing)}";
        yield return $"Unchanged   {string.Join(", ", Files.Matching)}";
        if (!Files.NumbersOnly.IsEmpty)
            yield return $"Numbers     {string.Join(", ", Files.NumbersOnly)}";
        if (!Files.Absent.IsEmpty)
            yield return $"Absent      {string.Join(", ", Files.Absent)}";
        // One line for each file, so that no long name can push another out of sight.
        foreach (var other in Files.Others)
            yield return $"Not covered {other}";
        yield return "";
        foreach (var limit in ListLimits())
            yield return limit;
    }

    private IEnumerable<string> ListLimits()
    {
        foreach (var warning in Files.Result.Warnings.Where(warning => warning.Code == JobFaults.JobNotDone.Code()))
            yield return warning.Text;
        if (!Files.NumbersOnly.IsEmpty)
            yield return $"Only the numbers are verified in {string.Join(", ", Files.NumbersOnly)}. The wording or "
                + "the choice of columns differs from this version's.";
        if (Files.Others.Any(ResultFolderVerifier.IsPage))
            yield return "The signatures do not cover reports and plots. 'fedactors result report' writes them again "
                + "from the verified result.";
        yield return "The signers have checked each of the hub's sums. Nobody can check a hospital's own data.";
        yield return "A hospital may have replaced its data since. 'fedactors study show' lists the current snapshots.";
        if (!Missing.IsEmpty)
            yield return "Not all of the study's hospitals have signed. The signers alone could have produced this "
                + "result.";
        yield return "The members file dates from the export. Ask the office whether it has revoked a signer since.";
        foreach (var former in Members.Revoked.Where(revoked => Name(Signed).Contains(revoked.Name)))
            yield return Invariant(
                $"The office replaced the key of {former.Name} on {former.At.UtcDateTime:u}. Only the office ")
                + "vouches for the new key. Ask this hospital whether it signed the result.";
    }

    private static IEnumerable<string> Name(IEnumerable<ResultAnswer> answers) =>
        answers.Select(answer => $"{answer.Hospital}");
}
