using FedActors.Core.Results;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Results;

namespace FedActors.Client.Results;

/// <summary>Writes what a hub has sent of a job into a folder.</summary>
/// <param name="Weights">Null for a job without a model.</param>
/// <param name="Signed">Null for a job that is not done.</param>
internal sealed record ResultExport(JobResult Result, GlobalModel? Weights, SignedResult? Signed)
{
    /// <summary>Writes the files, and says how to verify them.</summary>
    /// <exception cref="FaultException">A file cannot be written. FA-8210, after all files are written: a hospital
    /// computed another result.</exception>
    public void Write(string folder, Terminal terminal)
    {
        var files = new ResultFolder(folder);
        if (Signed is not { Signatures.Evidence: var evidence })
        {
            files.WriteExport(Result, Weights);
            return;
        }
        files.WriteExport(JobResult.Parse(Signed.Result), Weights);
        // Nobody signs the reason for a missing signature, so only the terminal shows it.
        var signed = evidence.Answers.RemoveAll(answer => answer.Verdict == ResultVerdict.Unsigned);
        files.WriteSignatures(Signed.Result, new SignatureFile(evidence with { Answers = signed }));
        if (evidence.FindDispute() is { } dispute)
            throw new FaultException(dispute with { Where = folder });
        terminal.Notes(ListNotes(evidence, folder));
    }

    private static IEnumerable<string> ListNotes(ResultEvidence evidence, string folder)
    {
        foreach (var answer in evidence.Answers.Where(answer => answer.Verdict == ResultVerdict.Unsigned))
            yield return PeerText.Safe($"{answer.Hospital} has not signed the result. {answer.Detail}");
        if (evidence.FindLackOfSigners() is { } lack)
            yield return $"{lack}";
        else
            yield return "Anybody can check the result offline: "
                + $"fedactors result verify {folder} --fingerprint {evidence.Claim.Study.Federation}";
    }
}
