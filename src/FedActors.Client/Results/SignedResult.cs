using System.Text;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Api;

namespace FedActors.Client.Results;

/// <summary>A result with its signatures.</summary>
/// <param name="Result">The exact bytes of <c>result.json</c>, which the hospitals signed.</param>
public sealed record SignedResult(byte[] Result, SignatureFile Signatures)
{
    /// <summary>Null if the job has no signatures.</summary>
    public static SignedResult? From(JobSignatures reply)
    {
        if (reply.Result is null || reply.Signatures is null)
            return null;
        return new SignedResult(Encoding.UTF8.GetBytes(reply.Result), reply.Signatures);
    }
}
